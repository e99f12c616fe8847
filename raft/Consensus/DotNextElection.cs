using System.Runtime.CompilerServices;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using DotNext.Diagnostics;
using DotNext.Net.Cluster.Consensus.Raft;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Cheops.Raft.Consensus;

/// <summary>The election by DotNext's Raft. Its timers are the system's, and it runs on the thread pool.</summary>
internal sealed class DotNextElection : RaftCluster<DotNextMember>, IElection
{
    // What a node is given for a moment, in place of the time that was drawn for it.
    private const int AtOnce = 1;

    // DotNext's empty timestamp is the machine's boot, so a node would refuse all candidates for an election time after that.
    private static readonly Timestamp Never = TimestampOf(long.MinValue / 2);

    private readonly ElectionSettings _settings;
    private readonly IElectorate _electorate;
    private readonly Voters _voters;
    private readonly double _drawnShare;
    private int _drawnTimeout;
    private long _latestTerm;

    private DotNextElection(ElectionSettings settings, IElectorate electorate, Voters voters)
        : base(new Configuration(settings))
    {
        (_settings, _electorate, _voters, _drawnTimeout) = (settings, electorate, voters, ElectionTimeoutOf(this));
        _drawnShare = (double)_drawnTimeout / (int)settings.ElectionTimeMin.TotalMilliseconds;
        LeaderHeardAt(this) = Never;

        // DotNext raises this under its lock.
        LeaderChanged += (_, leader) => electorate.OnLeaderChanged(leader?.Site);
    }

    string? IElection.Leader => Leader?.Site;

    CancellationToken IElection.LeadEnded => ConsensusToken;

    bool IElection.IsStandby => Standby;

    TimeSpan IElection.ElectionTime => ElectionTimeout;

    /// <inheritdoc/>
    protected override ILogger Logger => NullLogger.Instance;

    /// <inheritdoc cref="ElectionFactory"/>
    public static IElection Make(ElectionSettings settings, GroupLog log, IElectorate electorate)
    {
        var voters = new Voters(settings.Voters);
        var trail = Consensus.AuditTrail.Make(log, voters, electorate.OnFailed);
        return new DotNextElection(settings, electorate, voters) { AuditTrail = trail };
    }

    async Task IElection.StartAsync(bool campaigns, CancellationToken cancellation)
    {
        var change = await ChangeConfigurationAsync(cancellation);
        foreach (var voter in _settings.Voters) change.MarkAsAdded(new DotNextMember(_electorate, this, voter, voter != _settings.Site));
        await change.DisposeAsync();
        if (campaigns) ShortenTimeout();
        await StartAsync(cancellation);
        StartFollowing();
        // The timer that runs keeps the short time; the vote that follows gets the whole one.
        if (campaigns) RestoreTimeout();
    }

    async ValueTask IElection.CampaignAsync(CancellationToken cancellation)
    {
        if (Standby) return;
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

    async ValueTask IElection.LeaveStandbyAsync(CancellationToken cancellation) => await RevertToNormalModeAsync(cancellation);

    ValueTask<bool> IElection.ResignAsync(CancellationToken cancellation) => ResignAsync(cancellation);

    void IElection.ForgetLeader() => Timestamp.VolatileWrite(ref LeaderHeardAt(this), Never);

    void IElection.SetElectionTime(TimeSpan least)
    {
        var (lower, now) = ((int)least.TotalMilliseconds, Volatile.Read(ref ElectionTimeoutOf(this)));
        if (now >= lower && now <= 2 * lower) return;
        Volatile.Write(ref _drawnTimeout, (int)(lower * _drawnShare));
        Volatile.Write(ref ElectionTimeoutOf(this), _drawnTimeout);
    }

    async ValueTask<VoteResponse> IElection.TakePreVoteAsync(string from, Candidacy candidacy, CancellationToken cancellation)
    {
        var result = await PreVoteAsync(_voters.IdOf(from), candidacy.Term, candidacy.LastIndex, candidacy.LastTerm, 1, cancellation);
        return new VoteResponse(result.Term, (VoteResult)result.Value);
    }

    async ValueTask<VoteResponse> IElection.TakeVoteAsync(string from, Candidacy candidacy, CancellationToken cancellation)
    {
        var result = await VoteAsync(_voters.IdOf(from), candidacy.Term, candidacy.LastIndex, candidacy.LastTerm, 1, cancellation);
        return new VoteResponse(result.Term, result.Value ? VoteResult.Granted : VoteResult.Refused);
    }

    async ValueTask<AppendResponse> IElection.TakeEntriesAsync(string from, Append append, CancellationToken cancellation)
    {
        var result = await AppendEntriesAsync(
            _voters.IdOf(from), append.Term, new ReceivedEntries(append.Entries), append.IndexBefore, append.TermBefore, commitIndex: 0,
            stateVersion: 1, cancellation);
        var taken = result.Value.Result switch
        {
            HeartbeatResult.Replicated => AppendResult.Taken,
            HeartbeatResult.ReplicatedWithLeaderTerm => AppendResult.TakenWithLeaderTerm,
            _ => AppendResult.Rejected,
        };
        return new AppendResponse(result.Term, taken, result.Value.LastIndex);
    }

    async Task IElection.StopAsync()
    {
        await StopAsync(CancellationToken.None);
        Dispose();
    }

    /// <summary>Notes a term that a follower has named, and gives the latest that any has.</summary>
    /// <remarks>
    /// DotNext discards the responses that come after a majority's. So every follower reports a later term: the one that has it would
    /// otherwise reject this leader's entries for as long as another responds first.
    /// </remarks>
    internal long LatestTermWith(long named)
    {
        var latest = Volatile.Read(ref _latestTerm);
        if (named > latest) Interlocked.CompareExchange(ref _latestTerm, named, latest);
        return Math.Max(named, latest);
    }

    private void ShortenTimeout()
    {
        var drawn = Interlocked.Exchange(ref ElectionTimeoutOf(this), AtOnce);
        if (drawn != AtOnce) Volatile.Write(ref _drawnTimeout, drawn);
    }

    // Each node keeps a time of its own, so that not all campaign at once when a leader is lost. DotNext draws anew after a vote that
    // nobody won: that time stays.
    internal void RestoreTimeout() => Interlocked.CompareExchange(ref ElectionTimeoutOf(this), Volatile.Read(ref _drawnTimeout), AtOnce);

    // No public member makes a node campaign, or vote at once. The version of the package is pinned, and tests elect leaders.
    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "electionTimeout")]
    private static extern ref int ElectionTimeoutOf(RaftCluster<DotNextMember> cluster);

    [UnsafeAccessor(UnsafeAccessorKind.Field, Name = "lastUpdated")]
    private static extern ref Timestamp LeaderHeardAt(RaftCluster<DotNextMember> cluster);

    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    private static extern Timestamp TimestampOf(long ticks);

    private sealed class Configuration(ElectionSettings settings) : IClusterMemberConfiguration
    {
        public ElectionTimeout ElectionTimeout => new() { LowerValue = LeastMs, UpperValue = 2 * LeastMs };

        public bool Standby => settings.IsStandby;

        public double HeartbeatThreshold => settings.HeartbeatTime / settings.ElectionTimeMin;

        public bool IsLeaderLeaseEnabled => false;

        private int LeastMs => (int)settings.ElectionTimeMin.TotalMilliseconds;
    }
}
