using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Requests;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// A site that was removed stays out of its groups when it is in the mesh again. If it has lost its data too, only the other sites know
/// that some of its resources were replicas. They tell it in their reports, and it warns its clients until the groups have it back.
/// </summary>
internal sealed class LeftOutSites(ReplicationContext context, GroupRegistry groups, ResourceIndex index)
{
    /// <summary>What this site's clients are told.</summary>
    public StandingWarning Warning { get; } = new(context.Site);

    /// <summary>The sites of the mesh that this site's groups leave out, with the group.</summary>
    public ImmutableArray<(GroupId Group, string Site)> All() =>
    [
        .. from candidate in groups.All
           let remaining = candidate.RemainingSites
           where remaining.Length < candidate.Sites.Length && remaining.Contains(context.Site)
           from site in candidate.Sites
           where !remaining.Contains(site) && context.Mesh.Sites.Named(site) is not null
           select (candidate.Id, site),
    ];

    /// <summary>The groups that leave a site out, and have replicants.</summary>
    public ImmutableArray<GroupId> GroupsWithout(string site)
    {
        GroupId[] ids = [.. All().Where(one => one.Site == site).Select(static one => one.Group)];
        var empty = ids.ToHashSet();
        if (empty.Count > 0) index.Visit(record => !(empty.Remove(record.Group) && empty.Count == 0));
        return [.. ids.Except(empty).Take(HealthReport.ListedMax)];
    }

    /// <summary>Takes the groups that have this site out, as the other sites' reports say.</summary>
    public void Judge(IEnumerable<GroupId> reported) => Warning.Text = reported.All(id => groups.Find(id) is { HasHistory: true })
        ? null
        : $"{context.Site} was removed and is back without its data, so it treats its former replicas as local resources: "
            + $"run 'cheops replicants repair --site {context.Site} --wait'";
}
