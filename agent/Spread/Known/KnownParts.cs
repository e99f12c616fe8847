using Cheops.Agent.Identity;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Transport;
using Cheops.Store;

namespace Cheops.Agent.Spread.Known;

/// <summary>What sites know of resources that live at one of them and were made for all: it goes on while the handling of requests is composed anew.</summary>
internal sealed class KnownParts : IDisposable
{
    /// <summary>Opens what is kept, and begins to tell it.</summary>
    /// <param name="site">This site.</param>
    /// <param name="profiles">What is known of the services.</param>
    /// <param name="mesh">The other sites.</param>
    /// <param name="files">Where it is kept.</param>
    /// <param name="tokens">Tells whose tokens are.</param>
    /// <param name="deadlines">Where the time to answer is counted.</param>
    /// <param name="time">The clock.</param>
    /// <param name="warn">Told what a person should know of.</param>
    /// <exception cref="IOException">It cannot be read.</exception>
    public KnownParts(string site, ProfileSet profiles, IMesh mesh, SmallFiles files, TokenUsers tokens, Deadlines deadlines, TimeProvider time, Action<string> warn)
    {
        var things = Things = new KnownThings(site, profiles, files, time, warn);
        var readers = new KnownReaders(tokens);
        Shown = new KnownShown(site, things, readers, new KnownVerdicts(time), mesh);
        Looks = new KnownLooks(site, things, readers, Shown, time);
        Sender = new KnownSender(mesh, things, deadlines, time);
    }

    /// <summary>Notices what becomes of this site's.</summary>
    public KnownLooks Looks { get; }

    /// <summary>Shows people those of other sites.</summary>
    public KnownShown Shown { get; }

    /// <summary>Sends this site's resources to other sites.</summary>
    public KnownSender Sender { get; }

    /// <summary>This site's, and those that other sites have sent.</summary>
    public KnownThings Things { get; }

    /// <summary>Tells nothing more.</summary>
    public void Dispose() => Sender.Dispose();
}
