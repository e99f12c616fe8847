using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Moves;

/// <summary>What has become of a replicant that has left a group. Agents send each other the numbers.</summary>
internal enum MoveStatus : byte
{
    Unknown,

    /// <summary>It exists where it has moved to.</summary>
    Lives,

    /// <summary>It is deleted, but one of its former sites has an operation on it left. Or it has another protocol.</summary>
    Leaves,

    /// <summary>It is deleted at all its sites, so its name is free.</summary>
    Gone,
}

/// <summary>Where a replicant is that has left a group.</summary>
/// <param name="Status">What has become of it.</param>
/// <param name="Sites">Its sites, if it exists; else empty.</param>
/// <param name="Detail">The same for a person, with what to do; empty when it is gone.</param>
internal sealed record ReplicantLocation(MoveStatus Status, ImmutableArray<string> Sites, string Detail);

/// <summary>
/// The calls between agents that moves need. A group's log says where a replicant has gone, but not whether it still exists there, so
/// that is asked from group to group. A site that leaves a replicant has another site found the new group.
/// </summary>
internal sealed class MoveRpc(ReplicationContext context, ReplicaGroups groups, ResourceIndex index) : AgentServer(Endpoint, context.Mesh)
{
    /// <summary>
    /// Groups through which one replicant that has moved on and on is followed, when a request names sites that it has left.
    /// </summary>
    private const int MoveHopsMax = 64;

    private static readonly AgentEndpoint Endpoint = new("cheops.moves", Bounds.MoveCallSizeMax) { Oversized = new(413) };

    private static readonly AgentCall<WhereRequest, ReplicantLocation> Where = new(Endpoint, "/where")
    {
        Request = new(
            static (writer, request) => request.Key.Write(writer.Id(new(request.Group.Value)).Texts(request.Former).Small(request.Hops)),
            static (ref reader) =>
                new(new(reader.Id().Value), [.. ReadSites(ref reader)], reader.Count(int.MaxValue), ReplicantKey.Read(ref reader))),
        Response = new(
            static (writer, location) => writer.Byte((byte)location.Status).Texts(location.Sites).Text(location.Detail),
            static (ref reader) => (MoveStatus)reader.Byte() is var status && Enum.IsDefined(status)
                ? new(status, [.. ReadSites(ref reader)], reader.Text(Bounds.MoveCallSizeMax))
                : null),
        Right = static (caller, request) => caller.RequireWriter(request.Key.Service),
        Limits = new(Bounds.MoveCallSizeMax, Bounds.MoveCallTimeMaxMs),
    };

    private static readonly AgentCall<string[], NoContent> Found = new(Endpoint, "/found")
    {
        Request = new(static (writer, sites) => writer.Texts(sites), ReadSites),
        Response = Codec.None,
        Malformed = NotOfGroup,
        Right = static (caller, sites) => sites.Contains(caller.Here) ? caller.RequireWriter(null) : NotOfGroup(caller),
        Limits = Where.Limits,
    };

    private readonly string _site = context.Site;

    private sealed record WhereRequest(GroupId Group, ImmutableArray<string> Former, int Hops, ReplicantKey Key);

    /// <summary>Takes a group's removed sites back. A site that was removed asks for that by having another one found the group.</summary>
    public Func<GroupRunner, CancellationToken, Task<ImmutableArray<(string Site, string Reason)>>>? Readmit { get; set; }

    /// <summary>Waits until a replicant's move is over, and finds the group that is to decide an operation on it.</summary>
    /// <exception cref="ReplicantMovedException">The operation cannot be decided at this site any more.</exception>
    /// <exception cref="GroupException">The replicant's whereabouts are not known now.</exception>
    public async Task<GroupRunner> FollowAsync(GroupRunner from, Operation operation, CancellationToken cancellation)
    {
        var key = operation.Replicant;
        for (var changed = from.Changed; from.Read(state => state.MoveOf(key)) is not null; changed = from.Changed)
            await changed.OrCancelled(cancellation);
        if (from.Read(state => state.LastMarkOf(key)) is not { Kind: MoveMarkKind.Closed } left) return from;

        // A witness of the new group is none of its sites.
        var location = await LocateAsync(left.Other, left.OtherSites, key, from.Founding.Sites, 0, cancellation);
        if (location.Status == MoveStatus.Lives && location.Sites.Contains(_site)
            && groups.Find(GroupId.Of(location.Sites.AsSpan())) is { Group: not null } runner)
        {
            return runner;
        }

        if (location.Status is MoveStatus.Lives or MoveStatus.Leaves) throw new ReplicantMovedException(location.Detail);
        if (location.Status == MoveStatus.Unknown) throw new GroupException(GroupError.NotMember, location.Detail);

        // A site that was left out may have kept its replica as a resource of its own. A change of the replicant must not hit that.
        if (operation.Kind == OperationKind.Update)
        {
            throw new ReplicantMovedException(
                $"{key.MetaId} moved to {string.Join(" & ", left.OtherSites)} before this change arrived, and was deleted there. "
                + "Nothing was changed");
        }

        // The old group can create the replicant anew only after this entry has given it the name back.
        await from.Proposer.ProposeAsync(new FreedEntry(left.Move, key), cancellation);
        return from;
    }

    /// <summary>The mark of a replicant that has become mergeable and has ended here since, so that its name can be freed.</summary>
    public MoveMark? EndedMergeable(GroupState state, ReplicantKey key) =>
        state.LastMarkOf(key) is { IsToMerging: true } left && index.Find(key) is null ? left : null;

    /// <summary>Has another site of a set found its group, and take the removed sites back that it reaches.</summary>
    /// <exception cref="GroupException">None of the sites could.</exception>
    public async Task FoundElsewhereAsync(ImmutableArray<string> sites, CancellationToken cancellation)
    {
        var (_, failures) = await AskInTurnAsync(sites.Remove(_site), Found.With([.. sites]), static _ => null, cancellation);
        if (failures is not null)
            throw new GroupException(GroupError.NotFounded, $"the group of {string.Join(" & ", sites)} cannot be formed: {failures}");
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [Where.HandledBy(HandleWhereAsync), Found.HandledBy(HandleFoundAsync)];

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller) => error switch
    {
        OperationCanceledException when context.Closing.IsCancellationRequested =>
            AgentResponse.Text(503, $"the agent of {_site} is stopping"),
        GroupException => AgentResponse.Text(503, error.Message),
        _ => null,
    };

    private static string[] ReadSites(ref EntryReader reader) => reader.Texts(Bounds.GroupSitesMax, Bounds.SiteNameLengthMax);

    private static AgentResponse NotOfGroup(CallingSite caller) => AgentResponse.Text(400, $"{caller.Here} is not a site of the group");

    // The name is free only when the replicant's former sites have executed its deletion, in whichever group on the way that was.
    private async Task<ReplicantLocation> LocateAsync(
        GroupId group,
        ImmutableArray<string> sites,
        ReplicantKey key,
        ImmutableArray<string> former,
        int hops,
        CancellationToken cancellation)
    {
        ReplicantLocation? unfinished = null;
        for (; hops < MoveHopsMax; hops++)
        {
            // No log says where a mergeable replicant goes. This site has been one of its sites, and holds the name while it is.
            if (group == GroupId.Of(sites.AsSpan(), Operation.Mergeable))
            {
                return index.Find(key) is null ? unfinished ?? new(MoveStatus.Gone, [], "")
                    : new(MoveStatus.Leaves, [], $"{key.MetaId} exists, and has another operator now. Nothing was done");
            }

            var named = string.Join(" & ", sites);
            if (!sites.Contains(_site))
            {
                var reported = await AskWhereAsync(sites, new(group, former, hops, key), cancellation);
                return reported.Status == MoveStatus.Gone ? unfinished ?? reported : reported;
            }

            if (groups.Find(group) is not { Group: { } raft } runner)
                return Unknown(key, $"{_site} has lost its data of the group of {named}, and has not recovered them from another site yet");

            // This site must not report less than the members have agreed on.
            try
            {
                await raft.BarrierAsync(cancellation);
            }
            catch (GroupException e)
            {
                return Unknown(key, $"its new sites, {named}, cannot agree now: {e.Message}");
            }

            var (isMoving, last, open) =
                runner.Read(state => (state.MoveOf(key) is not null, state.LastMarkOf(key), OpenAt(former, key, state.QueueOf(key))));
            unfinished ??= open;
            if (!isMoving && last is { Kind: MoveMarkKind.Closed })
            {
                (group, sites) = (last.Other, last.OtherSites);
                continue;
            }

            if (!isMoving && (runner.Read(state => state.IsDeletionPendingHere(key)) || index.Find(group, key) is null))
                return unfinished ?? new(MoveStatus.Gone, [], "");
            return new(
                MoveStatus.Lives,
                runner.Founding.Sites,
                $"{key.MetaId} has moved: it is at {string.Join(" & ", runner.Founding.Sites)}. "
                + "Name these sites in the scope, or leave the scope out at one of them");
        }

        return Unknown(key, $"it has moved more than {MoveHopsMax} times since");
    }

    private static ReplicantLocation? OpenAt(ImmutableArray<string> former, ReplicantKey key, IReadOnlyList<OperationState> queue) =>
        queue.FirstOrDefault(operation => former.Any(operation.IsOpenAt)) is not { } open ? null : new(
            MoveStatus.Leaves,
            [],
            $"{key.MetaId} was deleted after it moved, and operation {open.Id} on it is not finished at "
            + $"{string.Join(", ", former.Where(open.IsOpenAt))}. Retry when that operation has finished");

    private static ReplicantLocation Unknown(ReplicantKey key, string reason) =>
        new(MoveStatus.Unknown, [], $"{key.MetaId} has moved, and may or may not still exist: {reason}");

    private async Task<ReplicantLocation> AskWhereAsync(ImmutableArray<string> sites, WhereRequest request, CancellationToken cancellation)
    {
        var (location, failures) = await AskInTurnAsync(
            sites, Where.With(request), static found => found.Status == MoveStatus.Unknown ? found.Detail : null, cancellation);
        return location ?? Unknown(request.Key, $"none of its new sites, {string.Join(" & ", sites)}, can tell ({failures})");
    }

    // Asks the sites, nearest first, until one response is usable. Returns that, or else the reasons of all.
    private async Task<(T? Response, string? Failures)> AskInTurnAsync<T>(
        ImmutableArray<string> sites, OutgoingCall<T> call, Func<T, string?> whyUnusable, CancellationToken cancellation)
        where T : class
    {
        var reasons = new List<string>();
        foreach (var site in context.Mesh.Sites.NearestFirst(sites))
        {
            cancellation.ThrowIfCancellationRequested();
            var result = await context.Agents.SendAsync(site, call, CancellationToken.None);
            var reason = result.Value is { } response ? whyUnusable(response)
                : result.Refusal.Length > 0 ? $"{site}: {result.Refusal}"
                : result.Reason;
            if (reason is null) return (result.Value, null);
            reasons.Add(reason);
        }

        return (null, string.Join("; ", reasons));
    }

    private async Task<CallReply<ReplicantLocation>> HandleWhereAsync(string from, WhereRequest request) =>
        groups.Find(request.Group) is { } runner && runner.Founding.Sites.Contains(_site)
            ? await LocateAsync(request.Group, runner.Founding.Sites, request.Key, request.Former, request.Hops + 1, context.Closing)
            : Unknown(request.Key, $"{_site} does not know the group");

    private async Task<CallReply<NoContent>> HandleFoundAsync(string from, string[] sites)
    {
        var runner = await groups.FoundAsync([.. sites], context.Closing);

        // Two sites that are both removed must not ask each other in turn.
        if (runner.Group!.Removed.Contains(_site)) return AgentResponse.Text(503, $"{_site} was removed from the group");
        if (Readmit is not null) await Readmit(runner, context.Closing);
        return NoContent.Value;
    }
}
