using Cheops.Agent.Health;
using Cheops.Agent.Replication.Handovers;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Status;

/// <summary>Counts what each member of this site's groups lacks. It asks no service and no other site.</summary>
internal sealed class VitalsReader(
    ReplicationContext context,
    GroupRegistry groups,
    SiteAdministration administration,
    ResourceIndex index,
    FindingsReader findings,
    LeftOutReader leftOut,
    WriteConflictDetector writers,
    Func<int> countConflicts,
    Func<int> countAtRisk)
{
    /// <summary>A count of operations is reused for a millisecond per this many of them.</summary>
    private const int VitalsOperationsPerMs = 10;

    private readonly Lock _gate = new();
    private readonly GroupExamples _outages = new(context, index, emptyFor: TimeSpan.Zero);
    private readonly LossReader _losses = new(context, groups, index);
    private ReplicationVitals? _last;
    private long _readAt;
    private int _keptMs;
    private Dictionary<string, HashSet<OperationId>> _failed = [];

    /// <summary>The present state. Counting holds the groups' locks, so a result is reused the longer, the more it has counted.</summary>
    public ReplicationVitals Read()
    {
        lock (_gate)
        {
            if (_last is not null && context.Time.GetElapsedTime(_readAt).TotalMilliseconds < _keptMs) return _last;
            var (members, all, counted) = (new Dictionary<string, MemberVitals>(), new List<GroupVitals>(), 0);
            var failed = new Dictionary<string, HashSet<OperationId>>();
            var views = administration.DescribeGroups().ToList();
            var examples = _outages.Find(
                views.Where(static group => group.Outage.Length > 0).Select(static group => group.Id),
                record => record.LocalIds.ContainsKey(context.Site));
            foreach (var group in views)
            {
                counted += group.OpenOperations;
                Tally(group, members, failed);
                var outage = examples.ContainsKey(group.Id) || groups.Unreadable.WhyRefused(group.Id) is not null ? group.Outage : "";
                all.Add(new(LeftOutReader.NameOf(group), group.Leader, outage));
            }

            _failed = failed;
            (_readAt, _keptMs) = (context.Time.GetTimestamp(), counted / VitalsOperationsPerMs);
            var vitals = new ReplicationVitals
            {
                Groups = all,
                LeftOut = leftOut.Read(views),
                Conflicts = countConflicts(),
                AtRisk = countAtRisk(),
                Contested = [.. writers.Contested().Select(static key => key.DisplayPath())],
            };
            vitals = findings.AddTo(vitals, members);
            _losses.AddTo(members);
            return _last = vitals with { Members = Sorted(members) };
        }
    }

    /// <summary>The members of one group, its witness included.</summary>
    public List<MemberVitals> MembersOf(GroupView group)
    {
        var members = new Dictionary<string, MemberVitals>();
        lock (_gate) Tally(group, members, []);
        return Sorted(members);
    }

    private void Tally(GroupView view, Dictionary<string, MemberVitals> members, Dictionary<string, HashSet<OperationId>> failed)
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
                // A failed operation is pending during each automatic retry. It counts as failed until one succeeds.
                var (site, step) = (operation.Sites[at], operation.Steps[at]);
                if (step == SiteStep.Pending && _failed.GetValueOrDefault(site)?.Contains(operation.Id) == true) step = SiteStep.Failed;
                if (step == SiteStep.Failed) (failed.GetValueOrDefault(site) ?? (failed[site] = [])).Add(operation.Id);
                Count(operation, site, step, members);
                if (step is SiteStep.Failed or SiteStep.InDoubt) CountCause(view, operation, MemberOf(members, site), step);
            }
        }

        // Changes of a replicant wait for its move, so a move that hangs is a lag of the site that was asked for it.
        foreach (var move in administration.DescribeMoves(view.Id)) MemberOf(members, move.Origin).Pending.Add(move.Id, move.AtUnixMs);
    }

    private void Count(OperationView operation, string site, SiteStep step, Dictionary<string, MemberVitals> members)
    {
        var tally = step switch
        {
            SiteStep.Pending or SiteStep.Replaced => MemberOf(members, site).Pending,
            SiteStep.Failed when operation.IsGivenUp => MemberOf(members, site).GivenUp,
            SiteStep.Failed => MemberOf(members, site).Failed,
            SiteStep.InDoubt => MemberOf(members, site).InDoubt,
            _ => null,
        };
        tally?.Add(operation.Id, operation.AtUnixMs, operation.Key);
        if (step == SiteStep.Pending && site == context.Site && context.Unauthorized.IsLasting(operation.Id))
            MemberOf(members, site).Unauthorized.Add(operation.Id, operation.AtUnixMs, operation.Key);
    }

    private static void CountCause(GroupView view, OperationView operation, MemberVitals member, SiteStep step)
    {
        var tally = Lapses.KindOf(operation) switch
        {
            LapseKind.Behind or LapseKind.Unseen => member.Behind,
            LapseKind.Revived => member.Revived,
            LapseKind.Outrun => member.Outrun,
            _ when step == SiteStep.InDoubt => Lapses.IsForgottenAt(operation, member.Site) ? member.Forgotten : null,
            _ => operation.IsGivenUp ? null : member.Refused,
        };
        tally?.Add(operation.Id, operation.AtUnixMs, operation.Key);
        if (tally == member.Outrun && tally.Oldest == operation.Id) member.OutrunBy = Lapses.AheadIn(operation);
        member.WasRemoved |= operation.IsLapse && view.Returned.Contains(member.Site);
    }

    private static MemberVitals MemberOf(Dictionary<string, MemberVitals> members, string site) =>
        members.TryGetValue(site, out var member) ? member : members[site] = new(site);

    private static List<MemberVitals> Sorted(Dictionary<string, MemberVitals> members) =>
        [.. members.Values.OrderBy(static member => member.Site, StringComparer.Ordinal)];
}
