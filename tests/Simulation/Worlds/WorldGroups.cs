using System.Collections.Immutable;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Raft.Groups;
using Cheops.Raft.Protocol;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>A world's groups as somebody sees them who looks at all sites at once: their members, leaders and committed entries.</summary>
internal sealed class WorldGroups(Func<IEnumerable<Site>> sites)
{
    private readonly Dictionary<GroupId, (ImmutableArray<string> Sites, List<byte[]?> Entries)> _committed = [];

    /// <summary>The newest roster of each group. A site that is down counts with what it knew last.</summary>
    public IEnumerable<FoundingRecord> Rosters => sites()
        .SelectMany(site => site.Host?.Groups ?? [])
        .Cast<ReplicaGroup>()
        .GroupBy(group => group.Id, (_, members) => members.Select(member => member.Record).MaxBy(record => record.Generation)!);

    /// <summary>The entries that some machine was given, and so are committed.</summary>
    public IEnumerable<GroupLog> Logs => _committed.Values.Select(log =>
        new GroupLog(log.Sites, log.Entries.Select(bytes => bytes is null ? null : Seals.Open(bytes))));

    /// <summary>Whether every voter that is not lost knows the newest roster, and has the data that it names.</summary>
    public bool AreRostersSettled => Rosters.All(roster => sites()
        .Where(site => !site.IsLost && roster.Voters.Contains(site.Name))
        .All(site => site.Host?.Find(roster.Founding.Id) is ReplicaGroup { BelongsHere: true } member
            && member.Record.Generation == roster.Generation));

    /// <summary>Whether a group has no other voter than this site, so that the site's data are all that there is of it.</summary>
    public bool IsOnlyVoter(string site) => Rosters.Any(roster => roster.Voters is [var only] && only == site);

    /// <summary>The site that leads a group; null when none does, as while the group sleeps.</summary>
    public string? LeaderOf(GroupId group) =>
        sites().FirstOrDefault(site => site.IsUp && site.Host?.Find(group) is ReplicaGroup { Node.Current.IsLeader: true })?.Name;

    /// <summary>A machine is given an entry.</summary>
    public void OnGiven(GroupFounding founding, long index, ReadOnlySpan<byte> entry)
    {
        if (!_committed.TryGetValue(founding.Id, out var log)) _committed.Add(founding.Id, log = (founding.Sites, []));
        while (log.Entries.Count < index) log.Entries.Add(null);
        log.Entries[(int)index - 1] ??= entry.ToArray();
    }
}
