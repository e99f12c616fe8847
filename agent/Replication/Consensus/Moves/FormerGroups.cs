using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Moves;

/// <summary>What the groups that a replicant has left still hold of it, as far as this site is a member of them.</summary>
/// <remarks>
/// A move takes the record along, and no operation. One that has failed stays where a person can retry it. A lapse asks for no retry, so
/// its site records it anew in the present group, where the added sites see it too.
/// The members of the former group count a failed change as part of the replicant's backlog.
/// </remarks>
internal sealed class FormerGroups
{
    private readonly GroupRunnerParts _parts;
    private readonly WorkQueue<(GroupId Former, OperationId Lapse)> _lapses;

    public FormerGroups(GroupRunnerParts parts)
    {
        _parts = parts;
        _lapses = parts.Shared.Context.NewQueue<(GroupId, OperationId)>(CarryOverAsync);
    }

    /// <summary>The changes that have failed in former groups at a site of the present one, and are not resolved.</summary>
    public ImmutableArray<OperationView> FailedOf(GroupRunner present, ReplicantKey key) =>
    [
        .. from former in Of(present, key)
           from failed in former.Read(state => Array.ConvertAll(state.FailedOf(key), static operation => operation.View))
           where failed is { Kind: OperationKind.Update } or { IsGivenUp: true }
           where present.Founding.Sites.Any(site => failed.StepAt(site) == SiteStep.Failed)
           select failed,
    ];

    /// <summary>Whether the sites of the present group have executed all that former groups have ordered on a replicant.</summary>
    public bool AreDone(GroupRunner present, ReplicantKey key)
    {
        // Only the holds know of a former group whose log this site does not have yet.
        var sites = present.Founding.Sites;
        return present.Read(state => state.IsDrained(key, long.MaxValue, _parts.Site))
            && !Of(present, key).Any(former => former.Read(state => state.QueueOf(key).Any(operation => sites.Any(operation.IsOpenAt))));
    }

    /// <summary>The group that has an operation; the present one if none has.</summary>
    public GroupRunner Holding(GroupRunner present, OperationId id) =>
        _parts.Groups.Prepend(present).FirstOrDefault(runner => runner.Read(state => state.TryFind(id, out _))) ?? present;

    /// <summary>Has this site's lapses follow the replicants that have moved.</summary>
    public void Tick()
    {
        _lapses.Sync(
            from former in _parts.Groups
            from lapse in former.Read(LeftLapsesIn)
            where PresentOf(former, lapse.Key) is not null
            select (former.Founding.Id, lapse.Id));
        _lapses.Tick();
    }

    // Each opening names the group before. A later replicant of the name has made fewer moves than the marks show.
    private ImmutableArray<GroupRunner> Of(GroupRunner present, ReplicantKey key)
    {
        if (present.Read(state => state.LastOpeningOf(key)) is not { } opening) return [];
        var groups = new List<GroupRunner>();
        for (var moves = _parts.Index.Find(present.Founding.Id, key)?.Moves ?? 0; moves > 0; moves--)
        {
            if (_parts.Groups.Find(opening.Other) is not { } former) break;
            if (former != present && !groups.Contains(former)) groups.Add(former);
            var closedAt = opening.ClosedAt;
            if (former.Read(state => state.OpeningBefore(key, closedAt)) is not { } earlier) break;
            opening = earlier;
        }

        return [.. groups];
    }

    private OperationView[] LeftLapsesIn(GroupState state) =>
        [.. state.Diverged.Select(static one => one.View).Where(one => IsOwnLapse(one) && state.LeavesAfter(one.Key, 0))];

    private bool IsOwnLapse(OperationView operation) => operation.IsLapse && operation.StepAt(_parts.Site) == SiteStep.Failed;

    // Null while the move is under way, and when this site has no replica any more.
    private GroupRunner? PresentOf(GroupRunner former, ReplicantKey key) =>
        _parts.Index.Find(key) is { Moves: > 0 } record && record.Group != former.Founding.Id && record.LocalIds.ContainsKey(_parts.Site)
        && _parts.Groups.Find(record.Group) is { } present && present.Replicas.MembersLacking(PeerFeature.Returns) is []
            ? present
            : null;

    private async Task<WorkResult> CarryOverAsync((GroupId Former, OperationId Lapse) item)
    {
        var former = _parts.Groups.Find(item.Former)!;
        var lapse = Array.Find(former.Read(LeftLapsesIn), one => one.Id == item.Lapse);
        if (lapse is null || PresentOf(former, lapse.Key) is not { } present) return WorkResult.Done;

        // An earlier attempt may have ended between the two entries.
        if (!present.Read(state => state.FailedOf(lapse.Key).Any(failed => IsOwnLapse(failed.View))))
        {
            var principal = Principal.Operator(lapse.Key.Service, _parts.Shared.Context.ProfileOf(lapse.Key));
            var read = _parts.Shared.Instance.Operations.Read(principal, lapse.Key, lapse.Resource);
            await present.Proposer.ReportLapseAsync(read, lapse.ResultAt(_parts.Site)!, _parts.Closing);
        }

        await former.Proposer.ResolveAsync(new OperationResolution(lapse.Id, _parts.Site, Resolve.Skip), _parts.Closing);
        return WorkResult.Done;
    }
}
