using System.Diagnostics.CodeAnalysis;
using System.Net;
using Cheops.Raft.Protocol;
using DotNext.IO;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;

namespace Cheops.Raft.Consensus;

/// <summary>A voter as DotNext calls it: a vote becomes a question to its site, and a round a heartbeat.</summary>
internal sealed class RaftMember(IMemberContext context, RaftNode node, Ballot ballot, string site, bool isRemote)
    : IRaftClusterMember, IDisposable
{
    private IRaftClusterMember.ReplicationState _state;
    private bool _grantsPreVote;

    /// <summary>
    /// Whether the first pre-vote is taken as granted, where the site is reached: it fell asleep together with this one, or the
    /// group is new. Should one lead by now after all, it does in a term that is no earlier than the vote's.
    /// </summary>
    public bool GrantsPreVote
    {
        init => _grantsPreVote = value;
    }

    /// <summary>Its site.</summary>
    public string Site => site;

    /// <inheritdoc/>
    public EndPoint EndPoint { get; } = Voters.EndPointOf(site);

    /// <inheritdoc/>
    public bool IsRemote => isRemote;

    bool IClusterMember.IsLeader => node.Leader == this;

    ClusterMemberStatus IClusterMember.Status => context.IsReachable(site) ? ClusterMemberStatus.Available : ClusterMemberStatus.Unavailable;

    ref IRaftClusterMember.ReplicationState IRaftClusterMember.State => ref _state;

    event Action<ClusterMemberStatusChangedEventArgs> IClusterMember.MemberStatusChanged
    {
        add { }
        remove { }
    }

    ValueTask<IReadOnlyDictionary<string, string>> IClusterMember.GetMetadataAsync(bool refresh, CancellationToken token) =>
        ValueTask.FromResult<IReadOnlyDictionary<string, string>>(new Dictionary<string, string>());

    Task<bool> IClusterMember.ResignAsync(CancellationToken token) => Task.FromResult(false);

    ValueTask IRaftClusterMember.CancelPendingRequestsAsync() => ValueTask.CompletedTask;

    async Task<Result<PreVoteResult>> IRaftClusterMember.PreVoteAsync(
        long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        // The vote that may follow must have time for the link as it is now.
        if (!isRemote) node.SetElectionTime(context.CampaignTime);
        var isGranted = !isRemote || (_grantsPreVote && context.IsReachable(site));
        _grantsPreVote = false;
        if (isGranted) return new Result<PreVoteResult> { Term = term, Value = PreVoteResult.Accepted };

        // DotNext hands the current term, and expects the next one at the other end.
        var question = new GroupFrame { Kind = GroupFrameKind.PreVote, A = term + 1, B = lastLogIndex, C = lastLogTerm };
        var answer = await AskAsync(question, token);
        return new Result<PreVoteResult> { Term = answer.A, Value = (PreVoteResult)Math.Min(answer.B, (long)PreVoteResult.RejectedByLeader) };
    }

    async Task<Result<bool>> IRaftClusterMember.VoteAsync(long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        if (!isRemote) return new Result<bool> { Term = term, Value = true };
        var question = new GroupFrame { Kind = GroupFrameKind.Vote, A = term, B = lastLogIndex, C = lastLogTerm };
        var (won, asking) = (ballot.WonAsync(term), AskAsync(question, token));
        if (await Task.WhenAny(asking, won) == won) return new Result<bool> { Term = term, Value = false };
        var answer = await asking;
        if (answer.B == 1) ballot.Count(term);
        return new Result<bool> { Term = answer.A, Value = answer.B == 1 };
    }

    // DotNext steps down when a majority is unavailable, or a member has a later term.
    Task<Result<ReplicationStatus>> IRaftClusterMember.AppendEntriesAsync<TEntry, TList>(
        long term, TList entries, long prevLogIndex, long prevLogTerm, long commitIndex, CancellationToken token)
    {
        if (node.Leadership?.FeedOf(site) is not { } feed || !(feed.TermThere > term || feed.Beat(context.ElectionTime)))
            return Task.FromException<Result<ReplicationStatus>>(new MemberUnavailableException(this, $"{site} does not respond"));
        var result = feed.TermThere > term ? HeartbeatResult.Rejected : HeartbeatResult.ReplicatedWithLeaderTerm;
        return Task.FromResult(new Result<ReplicationStatus> { Term = feed.TermThere, Value = new() { Result = result, LastIndex = 0 } });
    }

    Task<Result<HeartbeatResult>> IRaftClusterMember.InstallSnapshotAsync(
        long term, IRaftLogEntry snapshot, long snapshotIndex, IDataTransferObject configuration, long configurationVersion,
        CancellationToken token) => throw new NotSupportedException("the group sends snapshots");

    Task<long?> IRaftClusterMember.SynchronizeAsync(long commitIndex, CancellationToken token) =>
        throw new NotSupportedException("the group passes barriers");

    /// <inheritdoc/>
    [SuppressMessage("Usage", "CA1816", Justification = "There is no finalizer.")]
    public void Dispose()
    {
        // Nothing is held.
    }

    private async Task<GroupFrame> AskAsync(GroupFrame question, CancellationToken token)
    {
        try
        {
            return await context.AskAsync(site, question, token);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            throw new MemberUnavailableException(this, e.Message, e);
        }
    }
}

/// <summary>What a member needs of its group.</summary>
internal interface IMemberContext
{
    /// <summary>How long a member may be silent, by the links as they are now.</summary>
    TimeSpan ElectionTime { get; }

    /// <summary>How long nobody leads, at least, before this site campaigns.</summary>
    TimeSpan CampaignTime { get; }

    /// <summary>Whether a site can be asked.</summary>
    bool IsReachable(string site);

    /// <summary>Asks a member for a vote.</summary>
    /// <returns>The answer; only ever one by the incarnation that belongs to the group.</returns>
    /// <exception cref="IOException">It is not reached, or refuses.</exception>
    /// <exception cref="TimeoutException">It did not answer.</exception>
    Task<GroupFrame> AskAsync(string site, GroupFrame question, CancellationToken token);
}
