using System.Runtime.CompilerServices;
using Cheops.Raft.Leading;
using Cheops.Raft.Protocol;
using DotNext.Diagnostics;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cheops.Raft.Consensus;

/// <summary>DotNext's Raft for one group at one site, while the group is awake.</summary>
internal sealed class RaftNode : RaftCluster<RaftMember>
{
    // What a node is given for a moment, in place of the time that was drawn for it.
    private const int AtOnce = 1;

    private readonly RaftSettings _settings;
    private readonly double _drawnShare;
    private int _drawnTimeout;
    private volatile Leadership? _leadership;

    /// <summary>Makes a node that does nothing yet.</summary>
    public RaftNode(RaftSettings settings)
        : base(settings)
    {
        (_settings, _drawnTimeout) = (settings, ElectionTimeoutOf(this));
        _drawnShare = (double)_drawnTimeout / settings.ElectionTimeout.LowerValue;
    }

    /// <summary>Whether it was started as one that never campaigns.</summary>
    public bool IsStandby => _settings.Standby;

    /// <summary>Whether this site leads; it may not know yet that it does no longer.</summary>
    public bool IsLeader => Leadership is not null;

    /// <summary>The term in which this site leads; null when it does not.</summary>
    public Leadership? Leadership
    {
        get => _leadership is { IsCurrent: true } leadership ? leadership : null;
        set => _leadership = value;
    }

    /// <inheritdoc/>
    protected override ILogger Logger => NullLogger.Instance;

    /// <summary>Starts it.</summary>
    /// <param name="members">All voters, this site among them.</param>
    /// <param name="campaigns">Whether it is to campaign at once, instead of when it has not heard of a leader for a while.</param>
    /// <param name="cancellation">Cancels the starting.</param>
    public async Task StartAsync(IEnumerable<RaftMember> members, bool campaigns, CancellationToken cancellation)
    {
        var change = await ChangeConfigurationAsync(cancellation);
        foreach (var member in members) change.MarkAsAdded(member);
        await change.DisposeAsync();
        if (campaigns) ShortenTimeout();
        await base.StartAsync(cancellation);
        StartFollowing();
        // The timer that runs keeps the short time; the vote that follows gets the whole one.
        if (campaigns) RestoreTimeout();
    }

    /// <summary>Campaigns at once, unless it leads.</summary>
    public async ValueTask CampaignAsync(CancellationToken cancellation)
    {
        if (IsLeader || Standby) return;
        ShortenTimeout();
        try
        {
            await EnableStandbyModeAsync(cancellation);
            await RevertToNormalModeAsync(cancellation);
        }
        finally
        {
            RestoreTimeout();
        }
    }

    /// <summary>Votes for the next candidate, although it has heard of a leader lately.</summary>
    public void ForgetLeader() => Timestamp.VolatileWrite(ref LeaderHeardAt(this), default);

    /// <summary>Brings the election time between <paramref name="least"/> and twice that. It keeps its place in that range.</summary>
    public void SetElectionTime(TimeSpan least)
    {
        var (lower, now) = ((int)least.TotalMilliseconds, Volatile.Read(ref ElectionTimeoutOf(this)));
        if (now >= lower && now <= 2 * lower) return;
        Volatile.Write(ref _drawnTimeout, (int)(lower * _drawnShare));
        Volatile.Write(ref ElectionTimeoutOf(this), _drawnTimeout);
    }

    /// <summary>Gives the leadership up.</summary>
    public new ValueTask<bool> ResignAsync(CancellationToken cancellation) => base.ResignAsync(cancellation);

    /// <summary>Takes a question about a vote that may be asked.</summary>
    public ValueTask<Result<PreVoteResult>> TakePreVoteAsync(ClusterMemberId from, GroupFrame question, CancellationToken token) =>
        PreVoteAsync(from, question.A, question.B, question.C, 1, token);

    /// <summary>Takes a question for a vote.</summary>
    public ValueTask<Result<bool>> TakeVoteAsync(ClusterMemberId from, GroupFrame question, CancellationToken token) =>
        VoteAsync(from, question.A, question.B, question.C, 1, token);

    /// <summary>Takes entries.</summary>
    public ValueTask<Result<ReplicationStatus>> TakeEntriesAsync(
        ClusterMemberId from, GroupFrame question, List<LoggedEntry> entries, CancellationToken token) =>
        AppendEntriesAsync(from, question.A, new ReceivedEntries(entries), question.B, question.C, question.D, 1, token);

    private void ShortenTimeout()
    {
        var drawn = Interlocked.Exchange(ref ElectionTimeoutOf(this), AtOnce);
        if (drawn != AtOnce) Volatile.Write(ref _drawnTimeout, drawn);
    }

    // Each node keeps a time of its own, so that not all campaign at once when a leader is lost. DotNext draws anew after a vote that
    // nobody won: that time stays.
    private void RestoreTimeout() => Interlocked.CompareExchange(ref ElectionTimeoutOf(this), Volatile.Read(ref _drawnTimeout), AtOnce);

    // No public member makes a node campaign, or vote at once. The version of the package is pinned, and tests elect leaders.
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "electionTimeout")]
    private static extern ref int ElectionTimeoutOf(RaftCluster<RaftMember> cluster);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "lastUpdated")]
    private static extern ref Timestamp LeaderHeardAt(RaftCluster<RaftMember> cluster);
}

/// <summary>What a node is started with.</summary>
internal sealed class RaftSettings : IClusterMemberConfiguration
{
    /// <summary>Shortest and longest time without a leader before a node campaigns.</summary>
    public required ElectionTimeout ElectionTimeout { get; init; }

    /// <summary>Whether it never campaigns.</summary>
    public required bool Standby { get; init; }

    /// <summary>Share of the shortest election time between two heartbeats of a leader.</summary>
    public double HeartbeatThreshold { get; init; } = 0.3;

    /// <inheritdoc/>
    public bool IsLeaderLeaseEnabled => false;
}
