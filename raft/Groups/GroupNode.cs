using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Consensus;
using Cheops.Raft.Leading;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store;
using Cheops.Store.Log;

namespace Cheops.Raft.Groups;

/// <summary>
/// The <see cref="RaftNode"/> of a group while that is awake: started by whoever needs it, stopped when the group falls asleep, and
/// started anew when it is stuck or the voters are others.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing to dispose of; the node is stopped.")]
internal sealed class GroupNode(GroupSite site, GroupMembers members, GroupLog log, Applier applier, LeadChoice choice)
{
    private readonly GroupSite _site = site;
    private readonly GroupMembers _members = members;
    private readonly GroupLog _log = log;
    private readonly Applier _applier = applier;
    private readonly LeadChoice _choice = choice;

    // Held while the node is started or stopped.
    private readonly SemaphoreSlim _lifecycle = new(1, 1);
    private RaftNode? _node;
    private ImmutableArray<string> _startedWith = [];
    private TaskCompletionSource? _leaderChanged;
    private string _failure = "";
    private long _lastUse;
    private long _votedAt = long.MinValue;
    private long _voteTicks;
    private bool _sleepsTogether;
    private volatile bool _owes;

    /// <summary>The node; null while the group is asleep.</summary>
    public RaftNode? Current => Volatile.Read(ref _node);

    /// <summary>Whether the group exchanges messages.</summary>
    public bool IsAwake => Current is not null;

    /// <summary>Whether this site leads, or follows a leader that it reaches.</summary>
    public bool HasLeader =>
        Current is { } node && (node.IsLeader || (node.RemoteLeader is { } leader && _members.IsReachable(leader)));

    /// <summary>
    /// Whether another member lacks what this one has, and nobody has led since: until then whoever falls asleep leaves it behind.
    /// </summary>
    public bool Owes
    {
        get => _owes;
        set => _owes = value;
    }

    /// <summary>Why the last one failed; empty when it did not.</summary>
    public string Problem => _failure;

    /// <summary>How long nobody has used it.</summary>
    public TimeSpan Unused => _site.Time.GetElapsedTime(Volatile.Read(ref _lastUse));

    /// <summary>How long a member may be silent, by the links as they are now.</summary>
    public TimeSpan ElectionTime => TimeSpan.FromTicks(
        Math.Max(ElectionTimeAt(_members.Slowest(static peer => peer.RoundTrip ?? default)).Ticks, 8 * _members.Delay.Ticks));

    /// <summary>How long nobody leads, at least, before this site campaigns.</summary>
    /// <remarks>A witness leads only where it alone has what was committed, until a site has that from it: sites go first.</remarks>
    public TimeSpan CampaignTime => _members.IsWitness ? 2 * ElectionTime : ElectionTime;

    /// <summary>How long a candidate waits for votes. A voter needs two syncs, which may be as slow as this site's.</summary>
    public TimeSpan BallotTime => _site.Options.ElectionTimeMin + (3 * SlowVoteTime);

    /// <summary>Whether the candidate for which this site has voted last may still be waiting for votes.</summary>
    public bool HasJustVoted => Volatile.Read(ref _votedAt) is > long.MinValue and var at && _site.Time.GetElapsedTime(at) < BallotTime;

    // Zero unless the last vote took long to write.
    private TimeSpan SlowVoteTime => TimeSpan.FromTicks(Volatile.Read(ref _voteTicks));

    private string ReasonNotToCampaign => $"{_site.Name} has not applied a change of the members of group {_members.Id} yet. Retry later";

    /// <inheritdoc cref="GroupMembers.StandsAside"/>
    public bool StandsAside => _members.StandsAside;

    public bool IsReachable(string site) => _members.IsReachable(site);

    /// <summary>Asks a member for a vote or a pre-vote. Only the incarnation that belongs to the group responds.</summary>
    /// <remarks>An election campaigns by its own timer, and counts the votes among the voters that it was started with.</remarks>
    /// <exception cref="IOException">The member is not reached or refuses, or this site must not campaign.</exception>
    /// <exception cref="TimeoutException">The member did not respond.</exception>
    public Task<GroupFrame> AskVoterAsync(string site, GroupFrame question, CancellationToken cancellation) =>
        _members.IsOutdated || !_startedWith.SequenceEqual(_members.Record.Voters)
            ? Task.FromException<GroupFrame>(new IOException(ReasonNotToCampaign))
            : _members.AskAsync(site, question, default, TimeFor(question.Kind), cancellation);

    private TimeSpan TimeFor(GroupFrameKind kind) => kind == GroupFrameKind.Vote ? BallotTime : _site.Options.ElectionTimeMin / 2;

    /// <summary>This site votes now, for itself or another.</summary>
    public void OnVoting() => Volatile.Write(ref _votedAt, _site.Time.GetTimestamp());

    /// <summary>The vote is durable. The election ends a ballot after its election time, so a slow disk lengthens that.</summary>
    public void OnVoted()
    {
        var time = _site.Time.GetElapsedTime(Volatile.Read(ref _votedAt));
        var isSlow = time > _site.Options.ElectionTimeMin / 4 && time < DiskWatch.StallTime;
        Volatile.Write(ref _voteTicks, isSlow ? time.Ticks : 0);
        if (isSlow && _log.VotedFor == _site.Name) Current?.Election.SetElectionTime(CampaignTime + (3 * time));
    }

    /// <summary>A node names another leader. A voter alone has no role yet at that moment, so it begins to lead after its start.</summary>
    public void OnLeaderChanged(RaftNode node, string? leader)
    {
        if (leader == _site.Name && node.Settings.Voters.Length > 1) Lead(node);
        Interlocked.Exchange(ref _leaderChanged, null)?.SetResult();
    }

    /// <summary>A node could not write what it must, and is stuck: whoever needs the group next starts it anew.</summary>
    public void OnFailed(RaftNode node, Exception reason)
    {
        _failure = reason.Message;
        _ = StopSoonAsync();

        // The election reports under its lock, which its stop needs.
        async Task StopSoonAsync()
        {
            await Task.Yield();
            await StopAsync(node);
        }
    }

    /// <summary>Somebody uses the group.</summary>
    public void Touch() => Volatile.Write(ref _lastUse, _site.Time.GetTimestamp());

    /// <summary>Lets the election time follow the links.</summary>
    public void FollowLinks()
    {
        if (Current is { Leader: not null } node) node.Election.SetElectionTime(CampaignTime);
    }

    /// <summary>The node; started when the group is asleep.</summary>
    /// <param name="campaigns">Whether a node that is started campaigns at once.</param>
    /// <param name="cancellation">Cancels the waiting.</param>
    /// <exception cref="GroupException">The host is closing, this site's data do not belong to the group, or the disk is full.</exception>
    public async ValueTask<RaftNode> WakeAsync(bool campaigns, CancellationToken cancellation)
    {
        if (Current is { } awake) return awake;
        await _lifecycle.EnterAsync(cancellation);
        try
        {
            if (_node is { } node) return node;
            if (_site.IsClosing) throw new GroupException(GroupError.Closed, $"the agent of {_site.Name} is stopping");
            if (!_members.BelongsHere) throw new GroupException(GroupError.NotFounded, _members.ReasonNotToBelong());
            Touch();
            return await StartNodeAsync(campaigns && !StandsAside, cancellation);
        }
        finally
        {
            _lifecycle.Release();
        }
    }

    /// <summary>Stops the node; the group is asleep.</summary>
    /// <param name="only">Only when this is the node; null for any.</param>
    /// <param name="together">Whether the others are asleep too, and hold what this site holds.</param>
    public async Task StopAsync(RaftNode? only = null, bool together = false)
    {
        await _lifecycle.WaitAsync();
        try
        {
            if (_node is not { } node || (only is not null && node != only)) return;
            Volatile.Write(ref _node, null);
            _sleepsTogether = together;
            await node.Election.StopAsync();
            _log.Forget();
            Interlocked.Exchange(ref _leaderChanged, null)?.SetResult();
        }
        finally
        {
            _lifecycle.Release();
        }
    }

    /// <summary>The voters have changed: a node that has others is started anew.</summary>
    public async Task FollowVotersAsync()
    {
        // The caller may be applying an entry, which must not wait for a restart.
        await Task.Yield();

        // A node that is starting may have read the voters before the change.
        await _lifecycle.WaitAsync();
        var outdated = _startedWith.SequenceEqual(_members.Record.Voters) ? null : _node;
        _lifecycle.Release();
        if (outdated is not null) await RestartAsync(outdated);
    }

    private async Task RestartAsync(RaftNode node)
    {
        var campaigns = node.IsLeader;
        await StopAsync(node);
        // A member that was added lacks everything.
        if (campaigns) Owes = true;
        try
        {
            if (campaigns && !_site.IsClosing) await WakeAsync(campaigns: true, _site.Closing);
        }
        catch (Exception e) when (e is GroupException or OperationCanceledException)
        {
            // Whoever needs the group next wakes it.
        }
    }

    /// <summary>The term in which this site leads, once all entries of earlier terms are committed; null when it does not lead.</summary>
    public async Task<Leadership?> EstablishedAsync(RaftNode node, CancellationToken cancellation)
    {
        for (var deadline = new Deadline(_site.Time, ElectionTime); node.Leadership is { } leadership && !deadline.IsPast;)
        {
            if (leadership.IsEstablished) return leadership;
            await PauseAsync(cancellation);
        }

        return null;
    }

    /// <summary>Waits a moment for a leader that is reached; 0, since nothing was done.</summary>
    public async Task<long> WaitForLeaderAsync(RaftNode node, CancellationToken cancellation)
    {
        var signal = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        signal = Interlocked.CompareExchange(ref _leaderChanged, signal, null) ?? signal;
        if (node != Current || HasLeader) return 0;
        await signal.Task.OrCancelled(TimeSpan.FromMilliseconds(100), _site.Time, cancellation).Ended();
        cancellation.ThrowIfCancellationRequested();
        return 0;
    }

    /// <summary>Waits a moment; 0, since nothing was done.</summary>
    public async ValueTask<long> PauseAsync(CancellationToken cancellation)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(10), _site.Time, cancellation);
        return 0;
    }

    /// <summary>What whoever uses the group is told when the site's log fails.</summary>
    public static GroupException Failure(OperationLogException e) => new(ErrorOf(e), e.Message, cause: e);

    private async Task<RaftNode> StartNodeAsync(bool campaigns, CancellationToken cancellation)
    {
        var voters = _startedWith = _members.IsAlone ? [_site.Name] : _members.Record.Voters;
        if (voters.Length == 1) await CampaignAloneAsync();
        var node = new RaftNode(this, Settings(voters), _log, _site.Elections, campaigns && (_sleepsTogether || _log.Term == 0));
        await node.Election.StartAsync(campaigns && _members.MayCampaign && voters.Length > 1, cancellation);
        if (voters.Length == 1 && node.Leader is not null) Lead(node);
        _failure = "";
        Volatile.Write(ref _node, node);
        return node;
    }

    private void Lead(RaftNode node)
    {
        if (!_members.IsWitness) _choice.Stay(_site.Now);
        var followers = node.Settings.Voters.Remove(_site.Name);
        var leadership = node.Leadership = new Leadership(_site, _members, _log, _applier, followers, node.Election.LeadEnded)
        {
            Failed = reason => OnFailed(node, reason),
        };
        leadership.Replicate(awaitedIndex: 0);
    }

    // Heartbeats come as often as the nearest follower may expect them.
    private ElectionSettings Settings(ImmutableArray<string> voters)
    {
        var (least, nearest) = (CampaignTime, ElectionTime);
        foreach (var other in _members.Others)
        {
            if (ElectionTimeAt(_site.Transport.Peer(other)?.RoundTrip ?? default) is var there && there < nearest) nearest = there;
        }

        return new ElectionSettings(_site.Name, voters, least, HeartbeatTime: 0.3 * nearest, IsStandby: !_members.MayCampaign);
    }

    private TimeSpan ElectionTimeAt(TimeSpan roundTrip) =>
        10 * roundTrip > _site.Options.ElectionTimeMin ? 10 * roundTrip : _site.Options.ElectionTimeMin;

    // A voter alone leads without an election: it needs a term of its own all the same.
    private async Task CampaignAloneAsync()
    {
        if (_members.IsOutdated) throw new GroupException(GroupError.NoMajority, ReasonNotToCampaign);
        try
        {
            await _log.CampaignAsync(_site.Name);
        }
        catch (OperationLogException e)
        {
            throw Failure(e);
        }
    }

    private static GroupError ErrorOf(OperationLogException e) => e.Error switch
    {
        OperationLogError.Full => GroupError.Full,
        OperationLogError.Busy => GroupError.Busy,
        OperationLogError.TooLarge => GroupError.TooLarge,
        _ => GroupError.Closed,
    };
}
