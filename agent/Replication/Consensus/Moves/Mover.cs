using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Consensus.Groups;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Moves;

/// <summary>Moves a replicant to a set of sites with one site more or less, and so to another group.</summary>
/// <remarks>
/// A move is three entries. A closing entry in the old group's log passes later proposals on; of two moves the first counts. An opening
/// entry in the new group's log carries the copies for a new site, since replaying the history would need every patch for ever; the first
/// opening counts, also one that cancels the move. A moved entry in the old log ends it. The site where the move was requested proposes
/// all three. If that site falls silent, another site of both groups completes the move.
/// </remarks>
internal sealed class Mover
{
    /// <summary>How long whoever moves a replicant may take before another member completes the move, in milliseconds.</summary>
    private const int MoverSilentMaxMs = 10_000;

    private readonly GroupRunnerParts _parts;
    private readonly MoveRpc _rpc;
    private readonly SiteReturns _returns;
    private readonly WorkQueue<(GroupId From, OperationId Move)> _queue;
    private readonly ConcurrentDictionary<OperationId, long> _firstSeen = new();
    private readonly ConcurrentDictionary<OperationId, string> _reasons = new();
    private readonly ConcurrentDictionary<OperationId, bool> _cancelled = new();

    public Mover(GroupRunnerParts parts, MoveRpc rpc, SiteReturns returns)
    {
        (_parts, _rpc, _returns) = (parts, rpc, returns);
        _queue = parts.Shared.Context.NewQueue<(GroupId, OperationId)>(CompleteAsync, isConcurrent: true, onError: Report);
    }

    /// <summary>What a move waits for, as far as this site knows; empty for nothing.</summary>
    public string WhyWaiting(GroupRunner from, MoveState move) =>
        _reasons.GetValueOrDefault(move.Id) is { Length: > 0 } reason ? reason
        : IsResponsible(from, move) ? ""
        : ResponsibleFor(from, move) is { } other ? $"{other} completes the move: run 'cheops operations' there"
        : $"every site that can complete the move is down ({string.Join(", ", move.Staying)})";

    /// <inheritdoc cref="IGroupMoves.MoveAsync"/>
    public async Task MoveAsync(
        ReplicantRecord record, ImmutableArray<string> to, MoveOptions options, Operation? reader, CancellationToken cancellation)
    {
        var (key, deletesReplica) = (record.Key, options == MoveOptions.DeleteReplica);
        var from = _parts.Groups.Find(record.Group)
            ?? throw new CommandException(503, $"the group of {key} is not known here yet. Retry later");
        if (from.Read(state => state.MoveOf(key)) is { } underWay)
        {
            if (!underWay.To.SequenceEqual(to)) throw ConflictingMove(underWay.To);
            await WaitAsync(from, underWay, cancellation);
            return;
        }

        if (from.Read(state => state.QueueOf(key).FirstOrDefault(operation => operation.Steps.Contains(SiteStep.InDoubt))) is { } doubtful)
        {
            throw new CommandException(
                409, $"operation {doubtful.Id} on the replicant is in doubt. Resolve it first, with 'cheops operations retry' or 'skip'");
        }

        // A new site's copy could have the change, and would pass for sound.
        var givenUp = from.Read(state => Array.Find(state.FailedOf(key), static one => one.View.IsGivenUp)?.View);
        if (givenUp is not null && to.Except(from.Founding.Sites).Any() && givenUp.Sites.First(givenUp.IsUnverifiedAt) is var unverified)
            throw new CommandException(409, $"the replica at {unverified} is unverified: run {key.Advice("repair", "--site", unverified)}");

        if (WhyNotAllowed(from, key, to) is { } refusal) throw new GroupException(GroupError.NotAllowed, refusal);
        foreach (var added in to.Where(site => !from.Founding.Sites.Contains(site)))
            await WaitForFormerReplicaAsync(key, added, cancellation);

        // A removed site that is there again takes part in the new group. Its return settles which replicas it has.
        if (from.Read(state => to.Any(state.Removed.ContainsKey))) await _returns.ReadmitAsync(from, cancellation);

        // The new group is founded before anything is closed. A group that cannot be founded then blocks nobody, and a site that is lost
        // later can be removed from it. A site that leaves has another one found it.
        if (to.Contains(_parts.Site)) await FoundWithAddedAsync(from, to, cancellation);
        else await _rpc.FoundElsewhereAsync(to, cancellation);

        var profile = _parts.Shared.Context.ProfileOf(key);
        var principal = reader is null ? Principal.OperatorOf(record, profile) : Principal.AssertedIn(reader, profile);
        var read = _parts.Shared.Instance.Operations.Read(principal, record);
        var operation = (deletesReplica ? read.AsDeletion() : read) with { Kind = OperationKind.Move, Operator = record.Operator };
        if (options == MoveOptions.WithoutCopy) operation = operation.Tying(to.RemoveRange(from.Founding.Sites));

        // The old group would close the replicant, and the new one could not open it.
        if ((record.HasWideUser || operation.HasWideUser) && TooOldForWideUsers(to) is { Length: > 0 } old)
            throw new GroupException(GroupError.TooOld, $"{key} stays where it is: {UserNames.UpgradeFirst(string.Join(" and ", old))}");
        using (_parts.Index.Handovers.TryEnter(key) ?? throw new CommandException(409, $"the operator of {key} is being changed"))
            await from.Proposer.ProposeAsync(new ClosingEntry(operation, to, deletesReplica), cancellation);

        // When two ask for the same move, or one asks again after a crash, the first entry counts for both.
        var (begun, last) = from.Read(state => (state.MoveOf(key), state.LastMarkOf(key)));
        var first = begun?.To ?? (last is { Kind: MoveMarkKind.Closed } ? last.OtherSites : []);
        if (!first.SequenceEqual(to)) throw ConflictingMove(first);
        if (begun is not null) await WaitAsync(from, begun, cancellation);
    }

    private string[] TooOldForWideUsers(ImmutableArray<string> sites) =>
        _parts.Groups.Find(GroupId.Of(sites.AsSpan()))?.Replicas.MembersLacking(PeerFeature.WideUsers)
        ?? [.. sites.Where(site => !PeerFeatures.Includes(_parts.Shared.EntryVersionOf(site), PeerFeature.WideUsers))];

    /// <inheritdoc cref="IGroupMoves.CancelMoveAsync"/>
    public async Task<bool> CancelAsync(MoveView move, CancellationToken cancellation)
    {
        var (from, staying) = (_parts.Groups.Find(move.Group)!, move.From.RemoveAll(site => !move.To.Contains(site)));
        if (!staying.Contains(_parts.Site))
            throw new CommandException(409, $"{_parts.Site} cannot cancel this move. Run the command at {string.Join(" or ", staying)}");

        _cancelled[move.Id] = true;
        while (from.Read(state => state.MoveOf(move.Key)?.Id == move.Id)) await AdvanceAsync(from, move.Id, cancellation);
        return from.Read(state => state.LastMarkOf(move.Key)) is { Kind: MoveMarkKind.Returned };
    }

    /// <summary>Goes on with the moves that this site is responsible for.</summary>
    public void Tick()
    {
        var (open, own) = (new HashSet<OperationId>(), new List<(GroupId, OperationId)>());
        foreach (var runner in _parts.Groups)
        {
            runner.ReleaseDrained();
            foreach (var move in runner.Read(state => state.Moving.ToArray()))
            {
                open.Add(move.Id);
                if (IsResponsible(runner, move)) own.Add((runner.Founding.Id, move.Id));
            }
        }

        _queue.Sync(own);
        _queue.Tick();
        foreach (var ended in _firstSeen.Keys.Where(id => !open.Contains(id)))
        {
            _firstSeen.TryRemove(ended, out _);
            _reasons.TryRemove(ended, out _);
            _cancelled.TryRemove(ended, out _);
        }
    }

    // The new group may be an old one, from which the added site was removed. It would skip that site's copy.
    private async Task FoundWithAddedAsync(GroupRunner from, ImmutableArray<string> to, CancellationToken cancellation)
    {
        foreach (var (site, reason) in await _returns.ReadmitAsync(await _parts.Groups.FoundAsync(to, cancellation), cancellation))
        {
            if (site == _parts.Site || !from.Founding.Sites.Contains(site))
                throw new CommandException(503, ReplicationProblems.StaysRemoved(site, to, reason));
        }
    }

    // Any member may have asked for the move. One that is not allowed here must not get a resource copied to another site.
    private string? WhyNotAllowed(GroupRunner from, ReplicantKey key, ImmutableArray<string> to) =>
        _parts.Shared.Context.Mesh.WhyNotTogether(key.Service, to.RemoveRange(from.Founding.Sites.RemoveRange(from.Replicas.Members)))
        ?? (to.All(from.Founding.Sites.Contains) ? null : from.Replicas.WhyNotTaken(key.Service));

    private static CommandException ConflictingMove(ImmutableArray<string> to) => new(
        409,
        to.IsDefaultOrEmpty
            ? "the replicant's sites have changed meanwhile. Check them, then retry"
            : $"another move of the replicant, to {string.Join(" & ", to)}, came first. Retry when that move has finished");

    // At an added site, the copy waits for the operations on a replica that the site had before (GroupState.IsOver). Those that are known
    // here are reported before anything is closed, since a person may have to resolve them.
    private async Task WaitForFormerReplicaAsync(ReplicantKey key, string added, CancellationToken cancellation)
    {
        foreach (var runner in _parts.Groups.ToArray())
        {
            for (var isCaughtUp = false; ; isCaughtUp = true)
            {
                var changed = runner.Changed;
                if (runner.Read(state => state.QueueOf(key).FirstOrDefault(operation => operation.IsOpenAt(added))) is not { } left) break;
                if (!isCaughtUp)
                {
                    await TryCatchUpAsync(runner, cancellation);
                    continue;
                }

                if (cancellation.IsCancellationRequested || left.StepAt(added) == SiteStep.InDoubt)
                {
                    throw new CommandException(
                        409,
                        $"{added} has not finished operation {left.Id} on its former replica. Wait for that operation, "
                        + "or resolve it with 'cheops operations'");
                }

                await changed.OrCancelled(cancellation).IgnoringErrors();
            }
        }
    }

    // A sleeping group updates a site that was away only when it is asked.
    private static async Task TryCatchUpAsync(GroupRunner runner, CancellationToken cancellation)
    {
        try
        {
            if (runner.Group is { } group) await group.BarrierAsync(cancellation);
        }
        catch (Exception e) when (e is GroupException or OperationCanceledException)
        {
            // Then this site's own knowledge counts.
        }
    }

    private async Task WaitAsync(GroupRunner from, MoveState move, CancellationToken cancellation)
    {
        while (true)
        {
            var changed = from.Changed;
            if (from.Read(state => state.MoveOf(move.Key)?.Id != move.Id)) break;
            if (IsResponsible(from, move)) await AdvanceAsync(from, move.Id, cancellation);
            else await changed.OrCancelled(cancellation);
        }

        if (from.Read(state => state.LastMarkOf(move.Key)) is { Kind: MoveMarkKind.Returned } mark && mark.Move == move.Id)
            throw new CommandException(409, $"the move was cancelled: {_reasons.GetValueOrDefault(move.Id)}");
    }

    // A person waits, so the attempt does not wait for a tick.
    private async Task AdvanceAsync(GroupRunner from, OperationId move, CancellationToken cancellation)
    {
        _queue.Add((from.Founding.Id, move));
        if (!await _queue.RunNowAsync((from.Founding.Id, move)).WaitAsync(cancellation))
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), _parts.Time, cancellation);
    }

    // After a long time every staying site tries, in case the responsible one is up and stuck.
    private bool IsResponsible(GroupRunner from, MoveState move)
    {
        if (!move.Staying.Contains(_parts.Site)) return false;
        var age = _parts.Time.GetElapsedTime(_firstSeen.GetOrAdd(move.Id, _ => _parts.Time.GetTimestamp()));
        return age > TimeSpan.FromMilliseconds(_parts.Shared.Context.TimeoutMs(MoverSilentMaxMs, LinkDelays.GroupRoundTrips))
            || ResponsibleFor(from, move) == _parts.Site;
    }

    // The copy is read at that site, so a site whose replica is intact is preferred.
    private string? ResponsibleFor(GroupRunner from, MoveState move)
    {
        var record = _parts.Index.Find(from.Founding.Id, move.Key);
        string[] intact = [.. move.Staying.Where(IsIntactAt)];
        IEnumerable<string> candidates = intact.Length > 0 ? intact : move.Staying;
        return ResponsibleSite.ForMove(_parts.Shared.Context.Mesh.Sites, _parts.Site, move.Closing.Move.Origin, candidates);

        bool IsIntactAt(string site) =>
            record?.LocalIds.ContainsKey(site) != false && !from.Read(state => state.HasDiverged(move.Key, site));
    }

    private (GroupRunner From, MoveState Move)? Find((GroupId From, OperationId Move) key) =>
        _parts.Groups.Find(key.From) is { } from
        && from.Read(state => state.Moving.FirstOrDefault(move => move.Id == key.Move)) is { } found
            ? (from, found)
            : null;

    private void Report((GroupId From, OperationId Move) key, Exception error)
    {
        if (_parts.Closing.IsCancellationRequested || _reasons.GetValueOrDefault(key.Move) == error.Message) return;
        if (Find(key) is not var (_, move)) return;
        _reasons[move.Id] = error.Message;
        _parts.Events.Publish(new MoveWaiting(move.Key, move.To, error.Message));
    }

    private async Task<WorkResult> CompleteAsync((GroupId From, OperationId Move) key)
    {
        if (Find(key) is not var (from, move)) return WorkResult.Done;
        if (!_cancelled.ContainsKey(move.Id) && !from.IsDrained(move.Key, move.Index))
        {
            foreach (var runner in _parts.Groups) runner.ReleaseDrained();
            _reasons[move.Id] = $"{_parts.Site} has not finished the earlier operations yet";
            return WorkResult.Poll;
        }

        var to = await _parts.Groups.FoundAsync(move.To, _parts.Closing);
        var settled = to.Read(state => state.SettledOf(move.Key, move.Id)) ?? await OpenAsync(from, to, move);
        var openedAt = settled.Kind == MoveMarkKind.Opened ? settled.Index : 0;
        await from.Proposer.ProposeAsync(new MovedEntry(move.Id, move.Key, openedAt), _parts.Closing);
        if (settled.Kind == MoveMarkKind.Opened) _reasons.TryRemove(move.Id, out _);
        return WorkResult.Done;
    }

    private async Task<MoveMark> OpenAsync(GroupRunner from, GroupRunner to, MoveState move)
    {
        // An entry is written without what an old member cannot read, and the replicant would lose its division.
        if (_parts.Index.Find(from.Founding.Id, move.Key) is { Shares.Length: > 0 }
            && to.Replicas.MembersLacking(PeerFeature.Shares) is { Length: > 0 } old)
        {
            throw new IOException(
                $"the agent of {string.Join(" and ", old)} is not known to support divided resources: upgrade it, or check its link");
        }

        using var lease = new BlobLease(_parts.Blobs);
        await to.Proposer.ProposeAsync(await MakeOpeningAsync(from, move, lease), _parts.Closing);
        lease.Complete();
        return to.Read(state => state.SettledOf(move.Key, move.Id)) ?? throw new IOException("the new group has not recorded the move yet");
    }

    private async Task<OpeningEntry> MakeOpeningAsync(GroupRunner from, MoveState move, BlobLease lease)
    {
        if (_cancelled.ContainsKey(move.Id)) return Cancellation("an administrator cancelled it");
        if (_parts.Index.Find(from.Founding.Id, move.Key) is not { } record) return Cancellation("the replicant was deleted first");
        if (WhyNotAllowed(from, move.Key, move.To) is { } refusal) return Cancellation(refusal);

        string[] added = [.. move.To.Except(move.From)];
        var (instance, context) = (_parts.Shared.Instance, _parts.Shared.Context);
        Operation request;
        try
        {
            request = added.Length == 0 ? move.Closing.Move : await from.Payloads.ReadAsync(move);
        }
        catch (KeyMissingException e) when (e.IsLost)
        {
            return Cancellation("no site has the key of its request any more");
        }

        var copy = Array.TrueForAll(added, request.TiesAt)
            ? new CopyResult([], "")
            : await instance.Copier.CopyAsync(context.Decode(instance.Origins.TakeOver(request)), record, lease, _parts.Closing);
        if (copy.Refusal.Length > 0) return Cancellation(copy.Refusal);

        // The new group may have another machine of a removed site's name, where the old ids mean nothing.
        var staying = from.Read(state => move.Staying.RemoveRange(state.Removed.Keys));
        var moved = record with
        {
            Group = GroupId.Of(move.To.AsSpan()),
            LocalIds = record.LocalIds.RemoveRange([.. record.LocalIds.Keys.Except(staying)]),
            Shares = Division.Parse(record.Shares) is { } division
                ? added.Aggregate(division, static (now, site) => now.AddedAgain(site)).ToString()
                : record.Shares,
            Moves = record.Moves + 1,
        };
        return new OpeningEntry(move.Id, move.Key, from.Founding.Id, move.From, move.Index, moved, "", copy.All)
        {
            Former = from.Read(state => state.FormerAfter(move)),
        };

        OpeningEntry Cancellation(string reason)
        {
            _reasons[move.Id] = reason;
            return new OpeningEntry(move.Id, move.Key, from.Founding.Id, move.From, move.Index, null, Excerpts.Of(reason), []);
        }
    }
}
