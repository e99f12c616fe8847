using Cheops.Agent.Fleets.State;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>What fleets need of the agent beside replication.</summary>
/// <param name="Trust">The membership.</param>
/// <param name="Labels">The labels of all sites.</param>
/// <param name="Files">The files of a folder, which are encrypted.</param>
/// <param name="IsMetered">Whether this site's line is metered.</param>
/// <param name="Tell">Writes a line to the log.</param>
internal sealed record FleetSurroundings(
    IFleetTrust Trust, LabelBook Labels, Func<string, SmallFiles> Files, bool IsMetered, Action<string> Tell)
{
    /// <summary>Those of a site that has no invited sites, and so no fleets.</summary>
    public static FleetSurroundings None(string site, TimeProvider time)
    {
        var (trust, files) = (new NoMembers(site), new SmallFiles(null));
        return new(trust, new(trust, files, time), _ => files, IsMetered: false, static _ => { });
    }

    private sealed class NoMembers(string site) : IFleetTrust
    {
        public string Site => site;

        public string Key => "";

        public long Version => 0;

        public IEnumerable<string> Members => [];

        public IEnumerable<string> Dissenting => [];

        public byte[] Sign(byte[] content) => throw new IOException($"{site} has not joined a mesh by invitation");

        public string? NameOf(string key) => null;

        public string? SignerOf(Statement statement) => null;

        public bool IsProven(string other) => false;

        public bool IsAdmin(string other) => false;

        public bool MayWrite(string other, string service) => false;
    }
}
