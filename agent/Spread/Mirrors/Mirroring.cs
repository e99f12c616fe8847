using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Transport;
using Cheops.Store;

namespace Cheops.Agent.Spread.Mirrors;

/// <summary>
/// The parts that keep, send and show mirrors. They live on while the handling of requests is composed anew.
/// </summary>
internal sealed class Mirroring : IDisposable
{
    /// <summary>Opens what is kept, and begins to tell it.</summary>
    /// <param name="files">Where it is kept.</param>
    /// <param name="tokens">Tells whose tokens are.</param>
    /// <param name="deadlines">Where the time to answer is counted.</param>
    /// <param name="warn">Told what a person should know of.</param>
    /// <exception cref="IOException">It cannot be read.</exception>
    public Mirroring(
        string site, ProfileSet profiles, IMesh mesh, SmallFiles files, IDiskHealth disk, TokenUsers tokens, Deadlines deadlines,
        TimeProvider time, Action<string> warn)
    {
        var mirrors = Store = new MirrorStore(site, profiles, files, disk, time, warn);
        var readers = new MirrorReaders(tokens);
        Shown = new MirrorsShown(site, mirrors, readers, new AccessVerdicts(time), mesh);
        Refresher = new MirrorRefresher(site, mirrors, readers, Shown, time);
        Sender = new MirrorSender(mesh, mirrors, deadlines, time);
    }

    /// <summary>Keeps the mirrors of this site's resources up to date.</summary>
    public MirrorRefresher Refresher { get; }

    /// <summary>Shows people the mirrors of other sites.</summary>
    public MirrorsShown Shown { get; }

    /// <summary>Sends this site's resources to other sites.</summary>
    public MirrorSender Sender { get; }

    /// <summary>This site's mirrors, and those that other sites have sent.</summary>
    public MirrorStore Store { get; }

    /// <summary>Stops sending.</summary>
    public void Dispose() => Sender.Dispose();
}
