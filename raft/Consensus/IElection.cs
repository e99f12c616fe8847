using System.Collections.Immutable;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;

namespace Cheops.Raft.Consensus;

/// <summary>
/// Raft's roles for one group at one site: follower, candidate and leader, with their timers. It changes the term and the vote, judges
/// candidates, checks and takes the leader's entries, and appends the first entry of a term. It sends no entry and commits none.
/// </summary>
internal interface IElection
{
    /// <summary>The leader as this site knows it. A leader that has stepped down is named until the election time has passed.</summary>
    string? Leader { get; }

    /// <summary>While this site leads: cancelled when it steps down or stops.</summary>
    CancellationToken LeadEnded { get; }

    /// <summary>Whether it follows and votes, but never campaigns.</summary>
    bool IsStandby { get; }

    /// <summary>How long a follower waits for a leader, and refuses candidates after it has heard one.</summary>
    TimeSpan ElectionTime { get; }

    /// <summary>Starts as a follower. A voter alone leads at once, in the term that its log has.</summary>
    /// <param name="campaigns">Whether it campaigns at once, instead of after the election time.</param>
    Task StartAsync(bool campaigns, CancellationToken cancellation);

    /// <summary>Campaigns at once, unless it is on standby.</summary>
    ValueTask CampaignAsync(CancellationToken cancellation);

    ValueTask LeaveStandbyAsync(CancellationToken cancellation);

    /// <summary>Gives the lead up; false when it does not lead.</summary>
    ValueTask<bool> ResignAsync(CancellationToken cancellation);

    /// <summary>Lets the next candidate have the vote, although a leader was heard lately.</summary>
    void ForgetLeader();

    /// <summary>Brings the election time between <paramref name="least"/> and twice that. It keeps its place in that range.</summary>
    void SetElectionTime(TimeSpan least);

    /// <summary>Tells whether a candidate would get the vote, and changes nothing.</summary>
    ValueTask<VoteResponse> TakePreVoteAsync(string from, Candidacy candidacy, CancellationToken cancellation);

    /// <summary>Votes or refuses. A vote is durable when this completes.</summary>
    ValueTask<VoteResponse> TakeVoteAsync(string from, Candidacy candidacy, CancellationToken cancellation);

    /// <summary>Takes a leader's entries if they continue the log. They are not durable when this completes.</summary>
    ValueTask<AppendResponse> TakeEntriesAsync(string from, Append append, CancellationToken cancellation);

    /// <summary>Stops for good.</summary>
    Task StopAsync();
}

/// <summary>What an election needs of its group: the voters to ask, and somebody to tell.</summary>
internal interface IElectorate
{
    bool IsReachable(string voter);

    /// <summary>Asks a voter, also this site, whether it would vote; null when it does not respond.</summary>
    Task<VoteResponse?> AskForPreVoteAsync(string voter, Candidacy candidacy, CancellationToken cancellation);

    /// <summary>Asks a voter, also this site, for its vote; null when it does not respond.</summary>
    Task<VoteResponse?> AskForVoteAsync(string voter, Candidacy candidacy, CancellationToken cancellation);

    /// <summary>Sends a follower a heartbeat, and does not wait for it.</summary>
    /// <returns>The latest term that the follower has named; null when it has not responded lately.</returns>
    long? SendHeartbeat(string follower, long term);

    /// <summary><see cref="IElection.Leader"/> has changed. Neither the term nor the role changes during the call.</summary>
    void OnLeaderChanged(string? leader);

    /// <summary>A term, a vote or a term's first entry could not be written. The election is stuck, and has to be replaced.</summary>
    void OnFailed(Exception reason);
}

/// <summary>Makes an election that does nothing yet.</summary>
internal delegate IElection ElectionFactory(ElectionSettings settings, GroupLog log, IElectorate electorate);

/// <summary>What an election is started with.</summary>
/// <param name="Voters">All voters, this site among them.</param>
/// <param name="ElectionTimeMin">The election time is drawn between this and twice that.</param>
/// <param name="HeartbeatTime">The time between two heartbeats of a leader.</param>
internal sealed record ElectionSettings(
    string Site, ImmutableArray<string> Voters, TimeSpan ElectionTimeMin, TimeSpan HeartbeatTime, bool IsStandby);

/// <summary>The term for which a candidate stands, and where its log ends.</summary>
internal readonly record struct Candidacy(long Term, long LastIndex, long LastTerm);

/// <summary>A voter's verdict, with the term that it had before it was asked.</summary>
internal readonly record struct VoteResponse(long Term, VoteResult Result);

/// <summary>A leader's entries, with the index and the term of the entry before them.</summary>
internal readonly record struct Append(long Term, long IndexBefore, long TermBefore, List<LoggedEntry> Entries);

/// <summary>A follower's verdict, with the term that it had before the append.</summary>
/// <param name="LastIndex">The append's last index if it was taken; otherwise the log's.</param>
internal readonly record struct AppendResponse(long Term, AppendResult Result, long LastIndex);
