using System.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;

namespace Cheops.Raft.Groups;

/// <summary>
/// Who leads the group: the site that a person asks for; by itself the one that sends most of the group's operations; a new one, at
/// once, when the leader is known to be gone; the member between, when a site is cut off from the leader. A witness gives the lead to
/// the first site that has what it has, and reaches what it reaches. A site whose disk does not work gives it up, and is not given it.
/// </summary>
/// <remarks>
/// Members take turns: one that has granted a vote does not campaign beside it. A site that has waited an election time for a leader says
/// so. The member between then asks for the lead, without waiting for the leader's least stay. A bar is no cut. By itself the lead never
/// goes to a member that is cut off from a site which the leader reaches. So it moves at most once for each site while a cut lasts and the
/// group is awake. A witness campaigns too, after the sites.
/// </remarks>
internal sealed class GroupLead(
    GroupSite site, GroupMembers members, GroupNode node, GroupProposals proposals, RosterChanges changes, GroupLog log, LeadChoice choice,
    Vacancy vacancy)
{
    // What a grant is asked for.
    private const long GrantLeaderLost = 0;
    private const long GrantHandOver = 1;
    private const long GrantCampaign = 2;

    private readonly GroupSite _site = site;
    private readonly GroupMembers _members = members;
    private readonly GroupNode _node = node;
    private readonly GroupProposals _proposals = proposals;
    private readonly RosterChanges _changes = changes;
    private readonly GroupLog _log = log;
    private readonly LeadChoice _choice = choice;
    private readonly Vacancy _vacancy = vacancy;
    private readonly MemberLinks _links = new(site, members);
    private long _grantedAt;
    private int _isReplacing;
    private int _isGiving;
    private int _isHandingOver;
    private int _isTaking;

    private bool HasGranted => Volatile.Read(ref _grantedAt) is > 0 and var at && _site.Time.GetElapsedTime(at) < GrantTime / 2;

    // Also for its own election: a second campaign would end the first.
    private bool StandsBack => HasGranted || _vacancy.Candidate is not null || _members.StandsAside;

    // Long enough for the others to hear of whoever went before.
    private TimeSpan TurnTime => GrantTime / 8;

    private TimeSpan GrantTime => _vacancy.Time;

    // ---- asked for ------------------------------------------------------------------------------------------------------

    /// <inheritdoc cref="IReplicaGroup.LeadAsync"/>
    public async ValueTask LeadAsync(string site, CancellationToken cancellation)
    {
        if (!_members.Founding.Sites.Contains(site))
            throw new GroupException(GroupError.NotMember, $"{site} is not a site of group {_members.Id}");
        await _proposals.WithinBoundAsync(
            async _ =>
            {
                if (_site.DiskOf(site) != DiskState.Working) throw _site.DiskRefusal(site);
                var node = await _node.WakeAsync(campaigns: _site.IsHere(site), cancellation);
                if (await _node.EstablishedAsync(node, cancellation) is not null)
                    return await LeadFromHereAsync(node, site, cancellation) ? 1 : 0;
                if (node.RemoteLeader is not { } leader) return await _node.WaitForLeaderAsync(node, cancellation);
                return await AskForHandOverAsync(leader, site, isAsked: true, cancellation) ? 1 : await _node.PauseAsync(cancellation);
            },
            cancellation);
    }

    /// <summary>A member passes on that a person has asked, or wants the lead itself.</summary>
    public async ValueTask AnswerLeadAsync(string from, GroupMessage question)
    {
        var site = Encoding.ASCII.GetString(question.Body.Span);
        var isAsked = question.Frame.A == 0;
        var isDone = (isAsked ? _members.Founding.Sites.Contains(site) : site == from) && _node.Current is { } node
            && await _node.EstablishedAsync(node, _site.Closing) is not null
            && await (isAsked ? LeadFromHereAsync(node, site, _site.Closing) : HandOverAsync(node, site, isAsked: false, _site.Closing));
        await _members.ReplyAsync(from, question.Frame, isDone ? 1 : 0);
    }

    private async Task<bool> AskForHandOverAsync(string leader, string site, bool isAsked, CancellationToken cancellation)
    {
        try
        {
            var question = new GroupFrame { Kind = GroupFrameKind.Lead, A = isAsked ? 0 : 1 };
            var answer = await _members.AskAsync(leader, question, Encoding.ASCII.GetBytes(site), 2 * _node.ElectionTime, cancellation);
            return answer.A == 1;
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            return false;
        }
    }

    // A person has asked; this site leads.
    private async Task<bool> LeadFromHereAsync(RaftNode node, string site, CancellationToken cancellation)
    {
        if (!_site.IsHere(site)) return await HandOverAsync(node, site, isAsked: true, cancellation);
        _choice.Asked(_site.Now);
        return true;
    }

    // ---- by itself ------------------------------------------------------------------------------------------------------

    /// <summary>Gives the lead away when this site has it and it belongs to another one. Sends nothing otherwise.</summary>
    public async Task GiveLeadAsync()
    {
        if (_node.Current is not { IsLeader: true } node || BetterLeaders() is not [_, ..] sites) return;
        if (Interlocked.Exchange(ref _isGiving, 1) != 0) return;
        try
        {
            if (await FirstCaughtUpAsync(node, sites, _site.Closing) is not { } site) return;
            // Whatever comes of it, not again at the next tick.
            if (!_members.IsWitness) _choice.Stay(_site.Now);
            if (!await _links.ServesLessAsync(site)) await HandOverAsync(node, site, isAsked: false, _site.Closing);
        }
        catch (Exception e) when (e is IOException or TimeoutException or InvalidOperationException or OperationCanceledException)
        {
            // Another one leads by now, or none: whoever leads next counts anew.
        }
        finally
        {
            Volatile.Write(ref _isGiving, 0);
        }
    }

    /// <summary>A site reaches no leader. A member that follows one takes the lead if it would serve that site and all others.</summary>
    public async ValueTask TakeLeadForAsync(string leaderless)
    {
        if (_node.Current is not { RemoteLeader: { } leader } || leader == leaderless) return;
        if (!_members.Founding.Sites.Contains(leaderless) || !_members.MayCampaign || !_members.ReachesMajority) return;
        if (_site.Disk.State != DiskState.Working || Interlocked.Exchange(ref _isTaking, 1) != 0) return;
        try
        {
            if (await _links.ServesMoreAsync(leader, leaderless))
                await AskForHandOverAsync(leader, _site.Name, isAsked: false, _site.Closing);
        }
        finally
        {
            Volatile.Write(ref _isTaking, 0);
        }
    }

    // A witness asks either site: one that lacks more than the log holds gets it only from the other.
    private string[] BetterLeaders() =>
        _members.IsWitness ? [.. _members.Others.Where(MayBeGiven)]
            : _choice.Better(_site.Name, _site.Now) is { } site && MayBeGiven(site) ? [site]
            : [];

    // Not while the members change: a site that is let in, or left out, first.
    private bool MayBeGiven(string site) =>
        _members.Founding.Sites.Contains(site) && _members.Record.Voters.Contains(site) && _members.IsFit(site)
        && !_members.HasStrangers() && _members.ReachesMajority
        && !_changes.IsUnderWay;

    // A site that lags would first have to be given all: until then nobody would lead.
    private async Task<string?> FirstCaughtUpAsync(RaftNode node, string[] sites, CancellationToken cancellation)
    {
        var index = _log.LastIndex;
        for (var deadline = new Deadline(_site.Time, GrantTime); node.Leadership is { } leadership && !deadline.IsPast;)
        {
            if (leadership.IsEstablished && Array.Find(sites, site => leadership.FeedOf(site)?.MatchIndex >= index) is { } first)
                return first;
            await _node.PauseAsync(cancellation);
        }

        return null;
    }

    // ---- handed over ----------------------------------------------------------------------------------------------------

    // The target has to have what this site has; the others, and this site, have to vote although they heard of a leader.
    private async Task<bool> HandOverAsync(RaftNode node, string site, bool isAsked, CancellationToken cancellation)
    {
        // The voters back the successor that was named last.
        if (Interlocked.Exchange(ref _isHandingOver, 1) != 0) return false;
        try
        {
            if (await FirstCaughtUpAsync(node, [site], cancellation) is null || !_members.IsFit(site)) return false;
            await NameSuccessorAsync(site);
            if (!await ResignAsync(node, site, cancellation)) return false;
        }
        finally
        {
            Volatile.Write(ref _isHandingOver, 0);
        }

        _vacancy.Open(site);
        if (!await GrantsAsync(site, GrantCampaign, isAsked)) return false;
        for (var deadline = new Deadline(_site.Time, GrantTime); !deadline.IsPast; await _node.PauseAsync(cancellation))
        {
            if (node.Leader == site) return true;
        }

        return false;
    }

    private Task<bool[]> NameSuccessorAsync(string successor) =>
        Task.WhenAll(_members.Others.Where(other => other != successor).Select(v => GrantsAsync(v, GrantHandOver, successor: successor)));

    // A successor that lacks the last entry would lose the vote, so new entries wait from here on.
    private async Task<bool> ResignAsync(RaftNode node, string successor, CancellationToken cancellation)
    {
        if (node.Leadership is not { } leadership) return false;
        leadership.IsHandingOver = true;
        try
        {
            return await FirstCaughtUpAsync(node, [successor], cancellation) is not null && await node.Election.ResignAsync(cancellation);
        }
        finally
        {
            leadership.IsHandingOver = false;
        }
    }

    private async Task<bool> GrantsAsync(string site, long reason, bool isAsked = false, string? successor = null)
    {
        try
        {
            var place = successor is null ? 0 : _members.Founding.Voters.IndexOf(successor) + 1;
            var question = new GroupFrame { Kind = GroupFrameKind.Grant, A = reason, B = isAsked ? 1 : 0, C = place };
            var answer = await _members.AskAsync(site, question, default, GrantTime, _site.Closing);
            return answer.A == 1;
        }
        catch (Exception e) when (e is IOException or TimeoutException or OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>A member asks whether it may have this site's vote.</summary>
    public async ValueTask AnswerGrantAsync(string from, GroupFrame question)
    {
        var node = await _node.WakeAsync(campaigns: false, _site.Closing);
        var leader = node.Leader;
        var isGranted = question.A switch
        {
            GrantLeaderLost => (leader is null || (!_site.IsHere(leader) && await IsLostAsync(leader))) && !GoesBefore(from)
                && !_vacancy.IsForOtherThan(from) && (node.Leader ?? leader) == leader,
            GrantCampaign when _members.StandsAside => false,
            _ => leader is null || string.Equals(leader, from, StringComparison.Ordinal),
        };
        if (isGranted)
        {
            Volatile.Write(ref _grantedAt, _site.Time.GetTimestamp());
            var voters = _members.Founding.Voters;
            var named = question.C > 0 && question.C <= voters.Length ? voters[(int)question.C - 1] : null;
            _vacancy.Open(question.A == GrantCampaign ? _site.Name : named);
        }

        await _members.ReplyAsync(from, question, isGranted ? 1 : 0);
        if (!isGranted) return;
        if (question.B == 1) _choice.Asked(_site.Now);
        if (question.A == GrantCampaign) await node.CampaignAsync(_site.Closing);
    }

    // ---- given up -------------------------------------------------------------------------------------------------------

    /// <summary>Gives the lead up if this site's disk does not work and the others can do without it. This writes nothing.</summary>
    /// <remarks>The successor only saves time. Without it the others elect a leader when they miss the heartbeats.</remarks>
    public async Task StandAsideAsync()
    {
        if (!_members.StandsAside || _node.Current?.Abdicate() is not { } ended) return;

        // Of those that hold the same the first is taken, so a site goes before the witness.
        if (_members.Others.Where(_members.IsFit).MaxBy(other => ended.FeedOf(other)?.LastMatchIndex ?? 0) is not { } successor) return;
        await NameSuccessorAsync(successor);
        _vacancy.Open(successor);
        await GrantsAsync(successor, GrantCampaign);
    }

    // ---- lost -----------------------------------------------------------------------------------------------------------

    /// <summary>The mesh knows that the leader is gone: nobody has to wait until it has been silent for long.</summary>
    public async Task ReplaceLeaderAsync(RaftNode node, string lost)
    {
        try
        {
            var term = _log.Term;
            var turn =
                TurnTime * _members.Founding.Sites.Where(s => _site.IsHere(s) || _members.IsFit(s)).ToList().IndexOf(_site.Name);
            await Task.Delay(turn, _site.Time, _site.Closing);
            for (var attempt = 0; attempt < 10 && _node.Current == node && (node.Leader is null || node.Leader == lost); attempt++)
            {
                // An entry of a later term shows that another one was elected, although this site may not follow it yet.
                if (_members.IsReachable(lost) || _log.Last.Term > term) return;
                if (!StandsBack) await AskAndCampaignAsync(node);
                await Task.Delay((GrantTime / 2) + turn, _site.Time, _site.Closing);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException)
        {
            // The group is asleep, or the host closes.
        }
    }

    private async Task AskAndCampaignAsync(RaftNode node)
    {
        var term = _log.Term;
        Volatile.Write(ref _isReplacing, 1);
        try
        {
            var grants = await Task.WhenAll(_members.Others.Where(_members.IsReachable).Select(v => GrantsAsync(v, GrantLeaderLost)));
            if (_log.Term != term || StandsBack) return;
            _vacancy.Open();

            // Where the others still follow the leader, a campaign could only disturb the hand-over that they may begin for this site.
            if (grants.Count(static isGranted => isGranted) >= (_members.Others.Length + 1) / 2) await node.CampaignAsync(_site.Closing);
        }
        finally
        {
            Volatile.Write(ref _isReplacing, 0);
        }
    }

    // That a site is gone is known when something was sent to it: then it answers, or the mesh learns that nobody is there.
    // The question ends when the host closes. A wait that was cancelled too would spin until then.
    private async Task<bool> IsLostAsync(string leader)
    {
        var answer = AnswersAsync(leader);
        for (var deadline = new Deadline(_site.Time, GrantTime / 2);
            !answer.IsCompleted && _members.IsReachable(leader) && !deadline.IsPast;)
            await answer.WaitAsync(TimeSpan.FromMilliseconds(5), _site.Time).Ended();
        return !_members.IsReachable(leader);
    }

    private async Task<bool> AnswersAsync(string site)
    {
        try
        {
            await _members.AskAsync(
                site, new GroupFrame { Kind = GroupFrameKind.Barrier, A = _log.CommitIndex }, default, GrantTime / 2, _site.Closing);
            return true;
        }
        catch (Exception e) when (e is IOException or TimeoutException or OperationCanceledException)
        {
            return false;
        }
    }

    // Of two that ask each other at the same moment one has to stand: the one whose turn comes first.
    private bool GoesBefore(string other) =>
        Volatile.Read(ref _isReplacing) != 0 && _members.Founding.Sites.IndexOf(_site.Name) < _members.Founding.Sites.IndexOf(other);
}
