using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Threading.Channels;
using Cheops.Proto.Operations;
using Cheops.Raft.Consensus;
using Cheops.Raft.Log;
using Cheops.Store.Log;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;

namespace Cheops.Raft.Groups;

/// <summary>
/// The <see cref="RaftNode"/> of a group while that is awake: started by whoever needs it, stopped when the group falls asleep, and
/// started anew when it is stuck or the voters are others.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "A semaphore without a wait handle holds nothing to dispose of; the node is stopped.")]
internal sealed class GroupNode(GroupSite site, GroupMembers members, GroupLog log, Applier applier, LeadChoice choice) : IMemberContext
{
    private readonly GroupSite _site = site;
    private readonly GroupMembers _members = members;
    private readonly GroupLog _log = log;
    private readonly Applier _applier = applier;
    private readonly LeadChoice _choice = choice;
    private readonly Voters _voters = new(members.Founding.Voters);

    // Held while the node is started or stopped.
    private readonly SemaphoreSlim _lifecycle = new(1, 1);
    private RaftNode? _node;
    private ImmutableArray<string> _startedWith = [];
    private Channel<byte>? _pumpSignal;
    private string _failure = "";
    private long _lastUse;
    private bool _sleepsTogether;
    private volatile bool _owes;

    /// <summary>The node; null while the group is asleep.</summary>
    public RaftNode? Current => Volatile.Read(ref _node);

    /// <summary>Whether the group exchanges messages.</summary>
    public bool IsAwake => Current is not null;

    /// <summary>Whether another member lacks what this one has, and nobody has led since: until then whoever falls asleep leaves it behind.</summary>
    public bool Owes
    {
        get => _owes;
        set => _owes = value;
    }

    /// <summary>Why the last one failed; empty when it did not.</summary>
    public string Problem => _failure;

    /// <summary>How long nobody has used it.</summary>
    public TimeSpan Unused => _site.Time.GetElapsedTime(Volatile.Read(ref _lastUse));

    /// <summary>How long nobody leads before a site campaigns: longer where the others are far.</summary>
    public ElectionTimeout ElectionTime
    {
        get
        {
            var roundTrip = _members.Others.Length == 0 ? TimeSpan.Zero : _members.Others.Max(v => _site.Transport.Peer(v)?.RoundTrip ?? TimeSpan.Zero);
            var lower = Math.Max(_site.Options.ElectionTimeMin.TotalMilliseconds, 10 * roundTrip.TotalMilliseconds);
            return new ElectionTimeout { LowerValue = (int)lower, UpperValue = (int)(2 * lower) };
        }
    }

    TimeSpan IMemberContext.VoteTimeout => TimeSpan.FromMilliseconds(ElectionTime.LowerValue / 2);

    TimeSpan IMemberContext.AppendTimeout => TimeSpan.FromMilliseconds(ElectionTime.LowerValue);

    TimeSpan IMemberContext.RestoreTimeout => _site.Options.RestoreTimeMax;

    bool IMemberContext.IsLeader(string site) => string.Equals(Current?.Leader?.Site, site, StringComparison.Ordinal);

    bool IMemberContext.IsReachable(string site) => _members.IsReachable(site);

    // A witness leads only where it alone has what was committed, until a site has that from it: sites go first.
    private ElectionTimeout CampaignTime => _members.IsWitness
        ? new ElectionTimeout { LowerValue = 2 * ElectionTime.LowerValue, UpperValue = 2 * ElectionTime.UpperValue }
        : ElectionTime;

    Task<Protocol.GroupFrame> IMemberContext.AskAsync(
        string site, Protocol.GroupFrame question, ReadOnlyMemory<byte> body, TimeSpan timeout, CancellationToken token) =>
        _members.AskAsync(site, question, body, timeout, token);

    /// <summary>What DotNext calls a site.</summary>
    public ClusterMemberId IdOf(string site) => _voters.IdOf(site);

    /// <summary>Somebody uses the group.</summary>
    public void Touch() => Volatile.Write(ref _lastUse, _site.Time.GetTimestamp());

    /// <summary>There is something to replicate.</summary>
    public void Pump() => _pumpSignal?.Writer.TryWrite(0);

    /// <summary>The node; started when the group is asleep.</summary>
    /// <param name="campaigns">Whether a node that is started campaigns at once.</param>
    /// <param name="cancellation">Cancels the waiting.</param>
    /// <exception cref="GroupException">The host is closing, this site's data do not belong to the group, or the disk is full.</exception>
    public async ValueTask<RaftNode> WakeAsync(bool campaigns, CancellationToken cancellation)
    {
        if (Current is { } awake) return awake;
        await _lifecycle.WaitAsync(cancellation);
        try
        {
            if (_node is { } node) return node;
            if (_site.IsClosing) throw new GroupException(GroupError.Closed, $"the host of group {_members.Id} is closing");
            if (!_members.BelongsHere) throw new GroupException(GroupError.NotFounded, _members.ReasonNotToBelong());
            Touch();
            return await StartNodeAsync(campaigns, cancellation);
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
            _pumpSignal!.Writer.TryComplete();
            await node.StopAsync(CancellationToken.None);
            node.Dispose();
            _log.Forget();
        }
        finally
        {
            _lifecycle.Release();
        }
    }

    /// <summary>The voters have changed: a node that has others is started anew.</summary>
    public async Task FollowVotersAsync()
    {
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

    /// <summary>The term in which this site leads and may append; null when it does not.</summary>
    public async ValueTask<long?> LeadingTermAsync(RaftNode node, CancellationToken cancellation)
    {
        // Read first: should this site lead by then in a later term, nothing is appended in this one.
        var term = _log.CandidateTerm;
        if (!node.IsLeader) return null;
        if (IsLive(node)) return term;
        try
        {
            await node.WaitForLeadershipAsync(cancellation).WaitAsync(_site.Options.ElectionTimeMin, _site.Time, cancellation);
        }
        catch (Exception e) when (e is TimeoutException or ObjectDisposedException or QuorumUnreachableException or System.Diagnostics.UnreachableException)
        {
            return null;
        }

        term = _log.CandidateTerm;
        return IsLive(node) ? term : null;
    }

    /// <summary>Whether a node leads, and knows that from others.</summary>
    public static bool IsLive(RaftNode node)
    {
        try
        {
            return !node.LeadershipToken.IsCancellationRequested;
        }
        catch (System.Diagnostics.UnreachableException)
        {
            return false;
        }
    }

    /// <summary>Waits a moment for a leader; 0, since nothing was done.</summary>
    public static async ValueTask<long> WaitForLeaderAsync(RaftNode node, CancellationToken cancellation)
    {
        try
        {
            await node.WaitForLeaderAsync(TimeSpan.FromMilliseconds(100), cancellation);
        }
        catch (Exception e) when (e is TimeoutException or ObjectDisposedException or QuorumUnreachableException)
        {
            // Perhaps the node was stopped: the next attempt starts another.
        }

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

    private async ValueTask<RaftNode> StartNodeAsync(bool campaigns, CancellationToken cancellation)
    {
        var voters = _startedWith = _members.IsAlone ? [_site.Name] : _members.Record.Voters;
        if (voters.Length == 1) await CampaignAloneAsync();
        RaftNode? started = null;
        var settings = new RaftSettings { ElectionTimeout = CampaignTime, Standby = !_members.MayCampaign };
        var node = started = new RaftNode(settings)
        {
            AuditTrail = AuditTrail.Make(_log, _applier, _voters, reason => OnFailed(started, reason)),
        };
        var signal = Channel.CreateBounded<byte>(new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite });
        node.LeaderChanged += (_, leader) =>
        {
            if (leader is not { IsRemote: false }) return;
            if (!_members.IsWitness) _choice.Stay(_site.Now);
            signal.Writer.TryWrite(0);
        };
        var grantsPreVote = _sleepsTogether && campaigns;
        await node.StartAsync(
            voters.Select(v => new RaftMember(this, v, !_site.IsHere(v)) { GrantsPreVote = grantsPreVote }), campaigns && _members.MayCampaign && voters.Length > 1, cancellation);
        _pumpSignal = signal;
        _ = PumpAsync(node, signal.Reader);
        _failure = "";
        Volatile.Write(ref _node, node);
        return node;
    }

    // A voter alone leads without an election: it needs a term of its own all the same.
    private async ValueTask CampaignAloneAsync()
    {
        try
        {
            await _log.CampaignAsync(_site.Name);
        }
        catch (OperationLogException e)
        {
            throw Failure(e);
        }
    }

    // DotNext could not write what it must, and is stuck: whoever needs the group next starts it anew.
    private void OnFailed(RaftNode? node, Exception reason)
    {
        _failure = reason.Message;
        _ = Task.Run(() => StopAsync(node));
    }

    // Replicates as long as there is something: what is proposed during a round shares the next.
    private async Task PumpAsync(RaftNode node, ChannelReader<byte> signal)
    {
        while (await signal.WaitToReadAsync())
        {
            signal.TryRead(out _);
            try
            {
                // A new leader's first round is always rejected, and its first entry must be committed before others are.
                do await node.ForceReplicationAsync(_site.Closing);
                while (node.IsLeader && !IsLive(node));
            }
            catch (Exception e) when (e is NotLeaderException or OperationCanceledException or ObjectDisposedException)
            {
                // Another one leads, or none.
            }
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
