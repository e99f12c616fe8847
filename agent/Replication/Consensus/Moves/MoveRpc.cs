using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Interception;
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
internal readonly record struct ReplicantLocation(MoveStatus Status, ImmutableArray<string> Sites, string Detail);

/// <summary>
/// The calls between agents that moves need. A group's log says where a replicant has gone, but not whether it still exists there, so
/// that is asked from group to group. A site that leaves a replicant has another site found the new group.
/// </summary>
internal sealed class MoveRpc(ReplicationContext context, ReplicaGroups groups, ResourceIndex index)
    : AgentService(LinkService, Bounds.MoveCallSizeMax)
{
    /// <summary>
    /// Groups through which one replicant that has moved on and on is followed, when a request names sites that it has left.
    /// </summary>
    private const int MoveHopsMax = 64;

    public const string LinkService = "cheops.moves";

    private const string WherePath = "/where";
    private const string FoundPath = "/found";

    private readonly string _site = context.Site;
    private readonly AgentClient _client = context.ClientOf(LinkService, new(Bounds.MoveCallSizeMax, Bounds.MoveCallTimeMaxMs));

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
        var failures = await AskInTurnAsync(
            sites.Remove(_site),
            FoundPath,
            new EntryWriter().Texts(sites).Written,
            (site, response) => response.Status == 200 ? null : $"{site}: {Encoding.UTF8.GetString(response.Body.Span)}",
            cancellation);
        if (failures is not null)
            throw new GroupException(GroupError.NotFounded, $"the group of {string.Join(" & ", sites)} cannot be formed: {failures}");
    }

    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        try
        {
            return request switch
            {
                { Body: null } => new(413),
                { Target: WherePath, Body: { } body } => await HandleWhereAsync(request.Site, body),
                { Target: FoundPath, Body: { } body } => await HandleFoundAsync(request.Site, body),
                _ => new(404),
            };
        }
        catch (OperationCanceledException) when (context.Closing.IsCancellationRequested)
        {
            return AgentResponse.Text(503, $"the agent of {_site} is stopping");
        }
    }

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
                var reported = await AskWhereAsync(group, sites, key, former, hops, cancellation);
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

    private async Task<ReplicantLocation> AskWhereAsync(
        GroupId group,
        ImmutableArray<string> sites,
        ReplicantKey key,
        ImmutableArray<string> former,
        int hops,
        CancellationToken cancellation)
    {
        var request = new EntryWriter().Id(new OperationId(group.Value)).Texts(former).Small(hops);
        request.Text(key.Service).Text(key.Collection).Text(key.MetaId);
        ReplicantLocation location = default;
        var failures = await AskInTurnAsync(sites, WherePath, request.Written, WhyUnusable, cancellation);
        if (failures is null) return location;
        return Unknown(key, $"none of its new sites, {string.Join(" & ", sites)}, can tell ({failures})");

        string? WhyUnusable(string site, BufferedResponse response)
        {
            if (response.Status == 403) return Encoding.UTF8.GetString(response.Body.Span);
            var reader = new EntryReader(response.Body);
            location = new(
                (MoveStatus)reader.Byte(),
                [.. reader.Texts(Bounds.GroupSitesMax, Bounds.SiteNameLengthMax)],
                reader.Text(Bounds.MoveCallSizeMax));
            if (response.Status != 200 || !reader.IsWhole || !Enum.IsDefined(location.Status)) return $"{site} responded {response.Status}";
            return location.Status == MoveStatus.Unknown ? location.Detail : null;
        }
    }

    // Asks the sites, nearest first, until one response is usable. Returns null then, else the reasons of all.
    private async Task<string?> AskInTurnAsync(
        ImmutableArray<string> sites,
        string path,
        ReadOnlyMemory<byte> request,
        Func<string, BufferedResponse, string?> whyUnusable,
        CancellationToken cancellation)
    {
        var reasons = new List<string>();
        foreach (var site in context.Mesh.Sites.NearestFirst(sites))
        {
            cancellation.ThrowIfCancellationRequested();
            try
            {
                if (whyUnusable(site, await _client.PostAsync(site, path, request)) is not { } reason) return null;
                reasons.Add(reason);
            }
            catch (IOException e)
            {
                reasons.Add(e.Message);
            }
        }

        return string.Join("; ", reasons);
    }

    private async Task<AgentResponse> HandleWhereAsync(string from, ReadOnlyMemory<byte> request)
    {
        var reader = new EntryReader(request);
        var group = new GroupId(reader.Id().Value);
        var (former, hops) = (reader.Texts(Bounds.GroupSitesMax, Bounds.SiteNameLengthMax), reader.Small());
        var key = new ReplicantKey(
            reader.Text(Bounds.ServiceNameLengthMax), reader.Text(Bounds.TargetSizeMax), reader.Text(Bounds.LocalIdSizeMax));
        if (!reader.IsWhole || hops < 0) return new(400);
        if (context.Mesh.WhyNotWriter(key.Service, from, [_site]) is { } refusal) return AgentResponse.Text(403, refusal);

        var location = groups.Find(group) is { } runner && runner.Founding.Sites.Contains(_site)
            ? await LocateAsync(group, runner.Founding.Sites, key, [.. former], hops + 1, context.Closing)
            : Unknown(key, $"{_site} does not know the group");
        return AgentResponse.Binary(new EntryWriter().Byte((byte)location.Status).Texts(location.Sites).Text(location.Detail).Written);
    }

    private async Task<AgentResponse> HandleFoundAsync(string from, ReadOnlyMemory<byte> request)
    {
        var reader = new EntryReader(request);
        ImmutableArray<string> sites = [.. reader.Texts(Bounds.GroupSitesMax, Bounds.SiteNameLengthMax)];
        if (!reader.IsWhole || !sites.Contains(_site)) return AgentResponse.Text(400, $"{_site} is not a site of the group");
        if (context.Mesh.WhyNotWriter(null, from, [_site]) is { } refusal) return AgentResponse.Text(403, refusal);
        try
        {
            var runner = await groups.FoundAsync(sites, context.Closing);

            // Two sites that are both removed must not ask each other in turn.
            if (runner.Group!.Removed.Contains(_site)) return AgentResponse.Text(503, $"{_site} was removed from the group");
            if (Readmit is not null) await Readmit(runner, context.Closing);
            return new(200);
        }
        catch (GroupException e)
        {
            return AgentResponse.Text(503, e.Message);
        }
    }
}
