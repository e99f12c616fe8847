using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Proto;
using Cheops.Raft.Groups;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Leading;

/// <summary>One term in which this site leads a group. It feeds each follower, commits what a majority holds, and confirms reads.</summary>
/// <remarks>
/// Each entry leaves at once. Replication in rounds, one at a time, would cost it up to a round trip more.
/// A heartbeat is an empty append at the index that the follower is known to hold. It may overtake a large append, and the next one does
/// not wait for it. A follower takes appends in their order. A released one may not, and what it rejects is sent again.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "A source without a timer or links holds nothing to dispose of.")]
internal sealed class Leadership
{
    /// <summary>How long an entry waits for those of other sites.</summary>
    private const int GatherMaxMs = 10;

    /// <summary>A wait for this site's sync from which on its disk counts as slow, and for how long it then does.</summary>
    private const int SlowSyncMs = 250, SlowKeptMs = 10_000;

    private readonly FollowerFeed[] _feeds;
    private readonly Queue<Confirmation> _confirmations = new();
    private readonly long _firstIndex;
    private readonly CancellationTokenSource _ending = new();
    private readonly CancellationTokenRegistration _closing;
    private int _hasEnded;
    private long _agreed;
    private long _heldByFollowers;
    private long? _slowAt;
    private TaskCompletionSource? _nextCommit;
    private int _gathered;
    private bool _isGathering;

    /// <summary>Begins a term whose first entry is the last one of the log.</summary>
    public Leadership(
        GroupSite site, GroupMembers members, GroupLog log, Applier applier, IEnumerable<string> followers, CancellationToken ended)
    {
        (Site, Members, Log, Applier, Ended) = (site, members, log, applier, _ending.Token);
        (Term, _firstIndex, AwaitedIndex) = (log.Term, log.LastIndex, log.LastIndex);
        _feeds = [.. followers.Select(follower => new FollowerFeed(this, follower, _firstIndex))];
        _closing = site.Closing.UnsafeRegister(static self => ((Leadership)self!).End(), this);
        ended.UnsafeRegister(static self => ((Leadership)self!).End(), this);
    }

    public GroupSite Site { get; }

    public GroupMembers Members { get; }

    public GroupLog Log { get; }

    public Applier Applier { get; }

    public long Term { get; }

    /// <summary>Cancelled when the node steps down or stops, the host closes, or <see cref="End"/> is called.</summary>
    public CancellationToken Ended { get; }

    /// <summary>Told when the log cannot be written.</summary>
    public required Action<Exception> Failed { get; init; }

    /// <summary>Whether proposals wait, so that the next leader can catch up.</summary>
    public bool IsHandingOver { get; set; }

    /// <summary>Whether the timer sends no heartbeats, which would wake the followers that have just fallen asleep.</summary>
    public bool IsFallingAsleep { get; set; }

    /// <summary>Guards this class and its feeds.</summary>
    public Lock Gate { get; } = new();

    /// <summary>The number of the last confirmation that was asked for. Each message carries it to its response.</summary>
    public long Round { get; private set; }

    /// <summary>The last index of whose commit the followers are told at once.</summary>
    public long AwaitedIndex { get; private set; }

    /// <summary>The last index that others may hear of as committed. With a slow disk it is ahead of this site's own.</summary>
    public long CommitIndex => Math.Max(Log.CommitIndex, Volatile.Read(ref _heldByFollowers));

    /// <summary>Whether this site's syncs are slow, so that followers who are a majority by themselves do not wait for them.</summary>
    public bool IsSlow
    {
        get
        {
            lock (Gate) return _slowAt is { } at && Site.Time.GetElapsedTime(at).TotalMilliseconds < SlowKeptMs;
        }
    }

    /// <summary>Whether the log is still this term's. The term changes before another leader replaces any entry.</summary>
    public bool IsCurrent => !Ended.IsCancellationRequested && Log.Term == Term;

    /// <summary>Whether an entry of this term is committed, and so all of earlier terms.</summary>
    public bool IsEstablished => Log.CommitIndex >= _firstIndex && IsCurrent;

    /// <summary>Whether this site and any one follower are a majority, and no change of the roster is under way.</summary>
    public bool NeedsOneFollower => Log.RosterAfter(Applier.Index) is null && _feeds.Length <= 2 && Members.Others.Length <= 2;

    /// <summary>The bytes of entries that wait for an acknowledgement.</summary>
    public int BytesInFlight => _feeds.Sum(static feed => feed.BytesInFlight);

    /// <inheritdoc cref="IReplicaGroup.LagEntries"/>
    public ImmutableDictionary<string, long> LagEntries
    {
        get
        {
            var (lags, committed) = (ImmutableDictionary<string, long>.Empty, Log.CommitIndex);
            lock (Gate)
            {
                foreach (var feed in _feeds)
                    lags = feed.LastMatchIndex > 0 ? lags.SetItem(feed.Follower, Math.Max(0, committed - feed.LastMatchIndex)) : lags;
            }

            return lags;
        }
    }

    public FollowerFeed? FeedOf(string site) => Array.Find(_feeds, feed => feed.Follower == site);

    /// <summary>Ends the term here, without a write or a lock: nothing more is sent or committed in it.</summary>
    /// <returns>False when it had ended before.</returns>
    public bool End()
    {
        if (Interlocked.Exchange(ref _hasEnded, 1) != 0) return false;
        _closing.Unregister();
        _ending.Cancel();
        return true;
    }

    /// <summary>Sends the entries that were appended.</summary>
    /// <param name="awaitedIndex">An index whose commit no later entry may come to announce; 0 for none.</param>
    public void Replicate(long awaitedIndex)
    {
        lock (Gate) (AwaitedIndex, _gathered) = (Math.Max(AwaitedIndex, awaitedIndex), 0);
        if (_feeds.Length == 0) _ = CommitAsync(Log.LastIndex);
        PumpAll();
    }

    /// <summary>Sends an entry of which every site but one proposes its own, once those of the sites that are up have come.</summary>
    /// <remarks>They then share one message and one sync at each member.</remarks>
    public void ReplicateTogether(long index)
    {
        var expected = -1;
        foreach (var site in Members.Founding.Sites) expected += Site.IsHere(site) || Members.IsReachable(site) ? 1 : 0;
        bool isComplete, startsWait;
        lock (Gate)
        {
            (AwaitedIndex, isComplete) = (Math.Max(AwaitedIndex, index), ++_gathered >= expected);
            startsWait = !isComplete && !_isGathering;
            _isGathering |= startsWait;
        }

        if (isComplete) Replicate(index);
        else if (startsWait) _ = EndGatheringAsync();
    }

    /// <summary>Shows a report to the sites where a client may wait for it, and whose logs would bring it a round trip later.</summary>
    public void Announce(string from, ReadOnlyMemory<byte> report)
    {
        if (!Site.IsHere(from)) Applier.Reported(from, report);
        if (NeedsOneFollower || Members.Founding.Sites.IndexOf(from) is not (>= 0 and var place)) return;
        foreach (var feed in _feeds.Where(feed => feed.HasClients && feed.Follower != from))
            _ = Members.TellAsync(feed.Follower, new GroupFrame { Kind = GroupFrameKind.Reported, A = place }, report);
    }

    /// <summary>Confirms that this site still leads, by a majority's responses to messages that leave from now on.</summary>
    /// <returns>A committed index that covers all that any member had applied at the call; -1 when the term has ended.</returns>
    /// <exception cref="TimeoutException">No majority has responded.</exception>
    public async Task<long> ConfirmAsync(TimeSpan timeout, CancellationToken cancellation)
    {
        // A follower may know an entry as committed before this site does.
        var index = Log.LastIndex;
        Confirmation confirmation;
        lock (Gate) _confirmations.Enqueue(confirmation = new Confirmation(++Round));
        Replicate(index);
        Count();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, Ended);
        try
        {
            await confirmation.Task.OrCancelled(timeout, Site.Time, ending.Token);
            await WaitCommittedAsync(index).OrCancelled(timeout, Site.Time, ending.Token);
            return IsCurrent ? index : -1;
        }
        catch (OperationCanceledException) when (!cancellation.IsCancellationRequested)
        {
            return -1;
        }
    }

    /// <summary>Notes that an entry has waited for this site's sync since a timestamp.</summary>
    public void NoteSyncedSince(long begun)
    {
        if (Site.Time.GetElapsedTime(begun).TotalMilliseconds < SlowSyncMs) return;
        lock (Gate) _slowAt = Site.Time.GetTimestamp();
    }

    /// <summary>Completes when <see cref="CommitIndex"/> has reached an index.</summary>
    public Task WaitCommittedAsync(long index) => IsSlow ? WaitForFollowersAsync(index) : Log.WaitCommittedAsync(index);

    private async Task WaitForFollowersAsync(long index)
    {
        while (true)
        {
            Task next;
            lock (Gate)
            {
                if (CommitIndex >= index) return;
                next = (_nextCommit ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
            }

            await next.OrCancelled(Ended);
        }
    }

    /// <summary>Counts the followers' responses.</summary>
    public void Count()
    {
        if (IsSlow) CountFollowersAlone();
        long index;
        lock (Gate)
        {
            var round = ReachedByMajority(static feed => feed.ConfirmedRound);
            while (_confirmations.TryPeek(out var next) && next.Round <= round) _confirmations.Dequeue().SetResult();
            index = Math.Min(ReachedByMajority(static feed => feed.MatchIndex), Log.LastIndex);

            // A majority commits only entries of the leader's own term, and with them all before.
            if (index <= _agreed || index < _firstIndex) return;
            _agreed = index;
        }

        _ = CommitAsync(index);
    }

    // A change of the roster is committed with this site's copy, as is everything beside it.
    private void CountFollowersAlone()
    {
        if (!IsCurrent || Log.RosterAfter(Applier.Index) is not null || Members.HasStrangers()) return;
        lock (Gate)
        {
            var index = Math.Min(ReachedByMajority(static feed => feed.MatchIndex, own: 0), Log.LastIndex);
            if (index <= _heldByFollowers || index < _firstIndex) return;
            _heldByFollowers = index;
        }

        TellCommitted();
    }

    private void TellCommitted()
    {
        lock (Gate)
        {
            _nextCommit?.SetResult();
            _nextCommit = null;
        }

        PumpAll();
    }

    private async Task EndGatheringAsync()
    {
        await Task.Delay(TimeSpan.FromMilliseconds(GatherMaxMs), Site.Time);
        bool hasLeftAny;
        lock (Gate) (_isGathering, hasLeftAny) = (false, _gathered > 0);
        if (hasLeftAny) Replicate(0);
    }

    // This site is one of the majority, unless its own progress is given.
    private long ReachedByMajority(Func<FollowerFeed, long> progress, long own = long.MaxValue)
    {
        Span<long> reached = stackalloc long[_feeds.Length + 1];
        for (var i = 0; i < _feeds.Length; i++) reached[i] = progress(_feeds[i]);
        reached[^1] = own;
        reached.Sort();
        return reached[_feeds.Length / 2];
    }

    private async Task CommitAsync(long index)
    {
        try
        {
            if (!IsCurrent) return;
            var begun = Site.Time.GetTimestamp();
            await Log.CommitAsync(index);
            NoteSyncedSince(begun);
            TellCommitted();
        }
        catch (OperationLogException e)
        {
            Failed(e);
        }
    }

    private void PumpAll()
    {
        foreach (var feed in _feeds) feed.Pump();
    }

    private sealed class Confirmation(long round) : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public long Round => round;
    }
}
