using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Handovers;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reads;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Status;

/// <summary>Takes snapshots of replication at this site, for the API and the metrics. It asks no service and no other site.</summary>
internal sealed class ReplicationStatus(
    string site,
    IMesh mesh,
    GroupRegistry groups,
    SiteAdministration administration,
    ResourceIndex index,
    ReplicaChecks checks,
    WriteConflictDetector conflicts,
    RemoteReplicantLocator locator)
{
    public LocatorCounters Lookups => locator.Counters;

    public ImmutableArray<GroupView> Groups() =>
        [.. administration.DescribeGroups().OrderBy(group => string.Join('&', group.Sites), StringComparer.Ordinal)];

    /// <summary>The records of one service, or of all with an empty name, in the index's order.</summary>
    /// <exception cref="IOException">The disk is stalled. A scan of the table writes to it first.</exception>
    public Listing<ReplicantRecord> Records(string service, int limit)
    {
        if (mesh.Sites.Named(site)?.Disk == DiskState.Stalled)
            throw new IOException($"the disk of {site} is stalled, so its replicants cannot be listed. Ask another site");

        var records = new List<ReplicantRecord>();
        index.Visit(record =>
        {
            if (service.Length == 0 || record.Key.Service == service) records.Add(record);
            return records.Count <= limit;
        });
        return new([.. records.Take(limit)], records.Count > limit);
    }

    public ReplicantView Describe(ReplicantRecord record)
    {
        var group = groups.Find(record.Group);
        var backlog = group?.BacklogOf(record.Key);
        var verdict = index.Notes.FindingOn(record);
        var replicas = (group?.Sites ?? [.. record.LocalIds.Keys])
            .Select(member => DescribeReplica(record, group, backlog, member, verdict));
        var movingTo = index.Handovers.Find(record.Key)?.Handover.To ?? backlog?.MovingTo ?? [];
        return new(record, [.. replicas], movingTo, conflicts.WritersOf(record.Key) ?? []) { Finding = verdict };
    }

    private ReplicaView DescribeReplica(
        ReplicantRecord record, ISiteGroup? group, ReplicantBacklog? backlog, string member, Finding? verdict)
    {
        var pending = backlog?.OpenAt(member) ?? 0;
        var last = ReplicaStatus.Of(member, checks.LastAt(record.Key, member), verdict, site);
        var state = StateOf(record, backlog, member, last);
        var seemsIntact = pending == 0 && state is ReplicaState.Known or ReplicaState.KnownByNameOnly;
        var finding = seemsIntact && last is { IsWrong: true } ? last : null;
        return new ReplicaView(member, record.LocalIds.GetValueOrDefault(member), pending, finding?.State ?? state, finding)
        {
            FailedOperations = backlog?.Failed.Count(one => !one.IsGivenUp && one.StepAt(member) == SiteStep.Failed) ?? 0,
            GivenUpOperations = backlog?.Failed.Count(operation => operation.IsUnverifiedAt(member)) ?? 0,
            InDoubtOperations = backlog?.Queue.Count(operation => operation.StepAt(member) == SiteStep.InDoubt) ?? 0,
            IsRemoved = member != site && group?.RemainingSites.Contains(member) == false,
            OwnFields = index.Differences.NamesAt(record, member),
            NotAllowed = WhyNotFollowing(record.Key.Service, member, group),
        };
    }

    // A check compares an unconfirmed replica only if that shows no identity.
    private static ReplicaState StateOf(ReplicantRecord record, ReplicantBacklog? backlog, string member, ReplicaCheck? last)
    {
        var state = ReplicaCheck.RecordedState(record, backlog, member);
        var wasCompared = last is { State: ReplicaState.Same } or { IsWrong: true };
        return state == ReplicaState.Unconfirmed && !record.IsUnconfirmedAt(member) && wasCompared ? ReplicaState.KnownByNameOnly : state;
    }

    // Why the rights of sites keep a member's replica and this site's from following each other; null when they do not.
    private string? WhyNotFollowing(string service, string member, ISiteGroup? group) =>
        member == site || !mesh.IsNarrowed() || !mesh.Sites.Any(known => known.Name == member)
            ? null
            : mesh.WhyNotWriter(service, member, group?.Sites ?? [site]) ?? mesh.WhyNotWriter(service, site, [member]);

    /// <summary>Each group's moves and its newest operations, at most <paramref name="limit"/> of either.</summary>
    /// <param name="withFinished">Whether the operations that have finished lately are included.</param>
    /// <param name="limit">The limit for each group.</param>
    /// <param name="of">The replicant that they are on; null for any.</param>
    /// <param name="unresolved">Only the operations that have failed or are in doubt, and the moves that have a problem.</param>
    public Listing<GroupActivity> Activity(bool withFinished, int limit, ReplicantKey? of = null, bool unresolved = false)
    {
        var (activity, hasMore) = (ImmutableArray.CreateBuilder<GroupActivity>(), false);
        foreach (var group in groups.All)
        {
            var moves = administration.DescribeMoves(group.Id);
            if (unresolved) moves = moves.RemoveAll(static move => string.IsNullOrEmpty(move.Problem));
            var operations = unresolved ? group.Open(static one => one.IsDiverged || one.Steps.Contains(SiteStep.InDoubt))
                : withFinished ? group.History() : group.Open(static _ => true);
            if (of is not null) (moves, operations) = (moves.RemoveAll(one => one.Key != of), operations.RemoveAll(one => one.Key != of));
            activity.Add(new([.. moves.Take(limit)], [.. operations.TakeLast(limit).Select(operation => Describe(group, operation))]));
            hasMore |= moves.Length > limit || operations.Length > limit;
        }

        return new(activity.ToImmutable(), hasMore);
    }

    public OperationStatus Describe(ISiteGroup group, OperationView operation) =>
        new(group.Id, operation, operation.StepAt(site) == SiteStep.Pending ? group.WhyWaiting(operation.Id) : null);

    /// <summary>Finds an operation that is open or has finished lately.</summary>
    public (ISiteGroup Group, OperationView Operation)? FindOperation(OperationId id)
    {
        foreach (var group in groups.All)
        {
            if (group.Find(id) is { } operation) return (group, operation);
        }

        return null;
    }

    /// <summary>The ids of all operations and moves, open or finished lately, that a text abbreviates.</summary>
    public List<string> OperationIdsFor(string abbreviation)
    {
        var ids = new HashSet<string>();
        foreach (var group in groups.All)
        {
            foreach (var move in administration.DescribeMoves(group.Id)) Add(move.Id);
            foreach (var operation in group.History()) Add(operation.Id);
        }

        return [.. ids];

        void Add(OperationId id)
        {
            if (id.ToString() is var text && IdAbbreviation.Matches(abbreviation, text)) ids.Add(text);
        }
    }

    public MoveView? FindMove(OperationId id) =>
        groups.All.SelectMany(group => administration.DescribeMoves(group.Id)).FirstOrDefault(move => move.Id == id);
}
