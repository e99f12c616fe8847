using System.Diagnostics.CodeAnalysis;
using System.Net;
using Cheops.Raft.Protocol;
using DotNext.IO;
using DotNext.Net.Cluster;
using DotNext.Net.Cluster.Consensus.Raft;

namespace Cheops.Raft.Consensus;

/// <summary>A voter as DotNext calls it: a vote becomes a question to the electorate, and a round a heartbeat.</summary>
internal sealed class DotNextMember(IElectorate electorate, DotNextElection election, string site, bool isRemote)
    : IRaftClusterMember, IDisposable
{
    private IRaftClusterMember.ReplicationState _state;

    public string Site => site;

    /// <inheritdoc/>
    public EndPoint EndPoint { get; } = Voters.EndPointOf(site);

    /// <inheritdoc/>
    public bool IsRemote => isRemote;

    bool IClusterMember.IsLeader => ((IElection)election).Leader == site;

    ClusterMemberStatus IClusterMember.Status =>
        electorate.IsReachable(site) ? ClusterMemberStatus.Available : ClusterMemberStatus.Unavailable;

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

    // DotNext hands the current term, and expects the next one at the other end.
    async Task<Result<PreVoteResult>> IRaftClusterMember.PreVoteAsync(
        long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        // The vote may begin before whoever has shortened the time restores it.
        if (!isRemote) election.RestoreTimeout();
        var response = await electorate.AskForPreVoteAsync(site, new(term + 1, lastLogIndex, lastLogTerm), token) ?? throw Unavailable();
        return new Result<PreVoteResult> { Term = response.Term, Value = (PreVoteResult)response.Result };
    }

    async Task<Result<bool>> IRaftClusterMember.VoteAsync(long term, long lastLogIndex, long lastLogTerm, CancellationToken token)
    {
        var response = await electorate.AskForVoteAsync(site, new(term, lastLogIndex, lastLogTerm), token) ?? throw Unavailable();
        return new Result<bool> { Term = response.Term, Value = response.Result == VoteResult.Granted };
    }

    // DotNext steps down when a majority is unavailable, or a member has a later term.
    Task<Result<ReplicationStatus>> IRaftClusterMember.AppendEntriesAsync<TEntry, TList>(
        long term, TList entries, long prevLogIndex, long prevLogTerm, long commitIndex, CancellationToken token)
    {
        if (electorate.SendHeartbeat(site, term) is not { } named) return Task.FromException<Result<ReplicationStatus>>(Unavailable());
        var termThere = election.LatestTermWith(named);
        var result = termThere > term ? HeartbeatResult.Rejected : HeartbeatResult.ReplicatedWithLeaderTerm;
        return Task.FromResult(new Result<ReplicationStatus> { Term = termThere, Value = new() { Result = result, LastIndex = 0 } });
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

    private MemberUnavailableException Unavailable() => new(this, $"{site} does not respond");
}
