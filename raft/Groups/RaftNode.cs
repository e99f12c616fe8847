using Cheops.Raft.Consensus;
using Cheops.Raft.Leading;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;

namespace Cheops.Raft.Groups;

/// <summary>
/// One group at one site, from its waking until it falls asleep: its election, and the term in which this site leads. It turns what the
/// election asks into messages.
/// </summary>
internal sealed class RaftNode : IElectorate
{
    private readonly GroupNode _group;
    private readonly Ballot _ballot;
    private readonly HashSet<string> _grantingPreVote;
    private readonly long _nextTerm;
    private volatile Leadership? _leadership;
    private volatile Leadership? _abdicated;

    /// <summary>Makes a node that does nothing yet.</summary>
    /// <param name="skipsPreVote">
    /// Whether each voter's first pre-vote is taken as granted, where it is reached: it fell asleep together with this site, or the group
    /// is new. That holds for the next term only. Should one lead by now after all, it does in a term that is no earlier than the vote's.
    /// </param>
    public RaftNode(GroupNode group, ElectionSettings settings, GroupLog log, ElectionFactory elections, bool skipsPreVote)
    {
        (_group, Settings, _ballot) = (group, settings, new Ballot(settings.Voters.Length));
        (_grantingPreVote, _nextTerm) = (skipsPreVote ? [.. settings.Voters] : [], log.Term + 1);
        Election = elections(settings, log, this);
    }

    public ElectionSettings Settings { get; }

    public IElection Election { get; }

    /// <inheritdoc cref="IElection.Leader"/>
    /// <remarks>Not this site after <see cref="Abdicate"/>, since the election may still be waiting for the disk.</remarks>
    public string? Leader => Election.Leader is { } leader && !(IsHere(leader) && HasAbdicated) ? leader : null;

    /// <summary>The leader, if it is another site.</summary>
    public string? RemoteLeader => Leader is { } leader && !IsHere(leader) ? leader : null;

    /// <summary>Whether this site leads; it may not know yet that it does no longer.</summary>
    public bool IsLeader => Leadership is not null;

    /// <summary>The term in which this site leads; null when it does not.</summary>
    public Leadership? Leadership
    {
        get => _leadership is { IsCurrent: true } leadership ? leadership : null;
        set => _leadership = value;
    }

    private bool HasAbdicated => _abdicated is { } ended && ended == _leadership;

    /// <summary>Ends this site's term at once. The election steps down by itself, when it finds that no follower responds.</summary>
    /// <returns>The term; null when there was none to end.</returns>
    public Leadership? Abdicate() => _leadership is { } leadership && leadership.End() ? _abdicated = leadership : null;

    /// <summary>Campaigns at once, unless it leads.</summary>
    public ValueTask CampaignAsync(CancellationToken cancellation) => IsLeader ? default : Election.CampaignAsync(cancellation);

    bool IElectorate.IsReachable(string voter) => _group.IsReachable(voter);

    async Task<VoteResponse?> IElectorate.AskForPreVoteAsync(string voter, Candidacy candidacy, CancellationToken cancellation)
    {
        if (_group.StandsAside) return null;

        // The vote that may follow must have time for the link as it is now.
        if (IsHere(voter)) Election.SetElectionTime(_group.CampaignTime);
        bool isGranted;
        lock (_grantingPreVote) isGranted = candidacy.Term == _nextTerm && _grantingPreVote.Remove(voter);
        if (IsHere(voter) || (isGranted && _group.IsReachable(voter))) return new VoteResponse(candidacy.Term - 1, VoteResult.Granted);
        if (await AskAsync(voter, GroupFrameKind.PreVote, candidacy, cancellation) is not { } response) return null;
        return new VoteResponse(response.A, (VoteResult)Math.Min(response.B, (long)VoteResult.RefusedByLeader));
    }

    async Task<VoteResponse?> IElectorate.AskForVoteAsync(string voter, Candidacy candidacy, CancellationToken cancellation)
    {
        if (IsHere(voter)) return new VoteResponse(candidacy.Term, VoteResult.Granted);
        var (won, asking) = (_ballot.WonAsync(candidacy.Term), AskAsync(voter, GroupFrameKind.Vote, candidacy, cancellation));
        if (await Task.WhenAny(asking, won) == won) return new VoteResponse(candidacy.Term, VoteResult.Refused);
        if (await asking is not { } response) return null;
        if (response.B != (long)VoteResult.Granted) return new VoteResponse(response.A, VoteResult.Refused);
        _ballot.Count(candidacy.Term);
        return new VoteResponse(response.A, VoteResult.Granted);
    }

    long? IElectorate.SendHeartbeat(string follower, long term) =>
        Leadership?.FeedOf(follower) is { } feed && (feed.TermThere > term || feed.Beat(_group.ElectionTime)) ? feed.TermThere : null;

    void IElectorate.OnLeaderChanged(string? leader) => _group.OnLeaderChanged(this, leader);

    void IElectorate.OnFailed(Exception reason) => _group.OnFailed(this, reason);

    private bool IsHere(string site) => site == Settings.Site;

    // Null when the voter is not reached, refuses the question, or does not respond.
    private async Task<GroupFrame?> AskAsync(string voter, GroupFrameKind kind, Candidacy candidacy, CancellationToken cancellation)
    {
        try
        {
            var question = new GroupFrame { Kind = kind, A = candidacy.Term, B = candidacy.LastIndex, C = candidacy.LastTerm };
            return await _group.AskVoterAsync(voter, question, cancellation);
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return null;
        }
    }
}
