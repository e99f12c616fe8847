using Cheops.Agent.Health;
using Cheops.Agent.Replication.Handovers;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Status;

/// <summary>Counts what each member of this site's groups lacks. It asks no service and no other site.</summary>
internal sealed class VitalsReader(
    ReplicationContext context,
    GroupRegistry groups,
    SiteAdministration administration,
    DriftFindings findings,
    WriteConflictDetector writers,
    Func<int> countConflicts,
    Func<int> countAtRisk)
{
    private readonly Lock _gate = new();
    private ReplicationVitals? _last;
    private long _readAt;
    private int _keptMs;

    /// <summary>The present state. Counting holds the groups' locks, so a result is reused the longer, the more it has counted.</summary>
    public ReplicationVitals Read()
    {
        lock (_gate)
        {
            if (_last is not null && context.Time.GetElapsedTime(_readAt).TotalMilliseconds < _keptMs) return _last;
            var (members, all, counted) = (new Dictionary<string, MemberVitals>(), new List<GroupVitals>(), 0);
            foreach (var group in administration.DescribeGroups())
            {
                counted += group.OpenOperations;
                Tally(group, members);
                all.Add(new(string.Join(group.Operator == Operation.Mergeable ? " &~ " : " & ", group.Sites), group.Leader, group.Outage));
            }

            foreach (var finding in findings.Current())
            {
                var member = MemberOf(members, finding.Site);
                if (member.Differing++ == 0) member.DifferingPath = finding.Key.DisplayPath();
            }

            (_readAt, _keptMs) = (context.Time.GetTimestamp(), counted / Bounds.VitalsOperationsPerMs);
            return _last = new()
            {
                Members = Sorted(members),
                Groups = all,
                Conflicts = countConflicts(),
                AtRisk = countAtRisk(),
                Contested = [.. writers.Contested().Select(static key => key.DisplayPath())],
            };
        }
    }

    /// <summary>The members of one group, its witness included.</summary>
    public List<MemberVitals> MembersOf(GroupView group)
    {
        var members = new Dictionary<string, MemberVitals>();
        Tally(group, members);
        return Sorted(members);
    }

    private void Tally(GroupView view, Dictionary<string, MemberVitals> members)
    {
        var group = groups.Find(view.Id);
        foreach (var site in group?.RemainingSites ?? view.Sites) MemberOf(members, site);
        if (view.Witness is { } witness) MemberOf(members, witness);
        foreach (var (site, entries) in view.LagEntries)
        {
            var member = MemberOf(members, site);
            member.LagEntries = (member.LagEntries ?? 0) + entries;
        }

        // A site that was removed learns no outcomes any more, and is not to wait for them.
        if (group is null || view.IsRemoved) return;
        foreach (var operation in view.OpenOperations > 0 ? group.Open(static _ => true) : [])
        {
            for (var at = 0; at < operation.Sites.Length; at++)
            {
                var tally = operation.Steps[at] switch
                {
                    SiteStep.Pending or SiteStep.Replaced => MemberOf(members, operation.Sites[at]).Pending,
                    SiteStep.Failed => MemberOf(members, operation.Sites[at]).Failed,
                    SiteStep.InDoubt => MemberOf(members, operation.Sites[at]).InDoubt,
                    _ => null,
                };
                tally?.Add(operation.Id, operation.AtUnixMs);
            }
        }

        // Changes of a replicant wait for its move, so a move that hangs is a lag of the site that was asked for it.
        foreach (var move in administration.DescribeMoves(view.Id)) MemberOf(members, move.Origin).Pending.Add(move.Id, move.AtUnixMs);
    }

    private static MemberVitals MemberOf(Dictionary<string, MemberVitals> members, string site) =>
        members.TryGetValue(site, out var member) ? member : members[site] = new(site);

    private static List<MemberVitals> Sorted(Dictionary<string, MemberVitals> members) =>
        [.. members.Values.OrderBy(static member => member.Site, StringComparer.Ordinal)];
}
