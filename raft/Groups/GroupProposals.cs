using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Leading;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Groups;

/// <summary>What a proposed entry is for.</summary>
internal enum ProposalKind
{
    /// <summary>It records what has come of a request.</summary>
    Record,

    /// <summary>A client asks for it. It draws the lead, and its site proposes a record of it soon.</summary>
    Request,

    /// <summary>A record that the leader's machine sees at once (<see cref="IReplicaGroup.ReportAsync"/>).</summary>
    Report,

    /// <summary>A record beside which other sites propose theirs (<see cref="IReplicaGroup.ProposeTogetherAsync"/>).</summary>
    Together,
}

/// <summary>Gets entries into the group's log, here or where its leader is, and waits until they are applied here.</summary>
/// <remarks>
/// When a majority is known to be down, a proposal fails after half a second (<c>AwayTimeMax</c>), unless <see cref="Departures"/> doubts
/// that. For a client's request, a member that drains counts as down, since it may end before the outcome is committed.
/// </remarks>
internal sealed class GroupProposals(GroupSite site, GroupMembers members, GroupNode node, GroupLog log, Applier applier, LeadChoice choice)
{
    /// <summary>Most entries that are proposed at one site to one group and not applied yet; further ones are refused as busy.</summary>
    private const int GroupProposalsMax = 4096;

    // How often it is looked, while an entry waits, whether there is anybody to wait for.
    private static readonly TimeSpan LookPause = TimeSpan.FromMilliseconds(100);

    private readonly GroupSite _site = site;
    private readonly GroupMembers _members = members;
    private readonly GroupNode _node = node;
    private readonly GroupLog _log = log;
    private readonly Applier _applier = applier;
    private readonly LeadChoice _choice = choice;
    private Task? _look;
    private int _proposing;
    private long _toldLeaderlessAt;

    /// <summary>How many are under way here.</summary>
    public int Count => Volatile.Read(ref _proposing);

    /// <summary>What keeps the group from being changed here; empty when nothing does.</summary>
    public string Problem
    {
        get
        {
            if (_applier.Problem.Length > 0) return _applier.Problem;
            if (_node.Problem.Length > 0) return _node.Problem;
            if (!_members.BelongsHere) return _members.ReasonNotToBelong();
            if (_members.Guard.Awaited(_members.Others) is [_, ..] unheard)
            {
                return $"the data of {_site.Name} are a copy, perhaps a backup, "
                    + $"so the site takes no part until it has heard from {string.Join(", ", unheard)}";
            }

            if (!_members.ReachesMajority) return $"no quorum: {_members.Absence}";
            return _node.Current is { Leader: null } && Count > 0 ? GroupStatus.Electing : "";
        }
    }

    /// <inheritdoc cref="IReplicaGroup.ProposeAsync(ReadOnlyMemory{byte}, bool, CancellationToken)"/>
    public async ValueTask<long> ProposeAsync(ReadOnlyMemory<byte> entry, ProposalKind kind, CancellationToken cancellation)
    {
        if (entry.Length > Bounds.GroupEntrySizeMax)
        {
            throw new GroupException(
                GroupError.TooLarge, $"the change has {entry.Length} bytes, and the limit is {Bounds.GroupEntrySizeMax}");
        }

        var carrying = GroupPeer.TimeToCarry(entry.Length);
        return await WithinBoundAsync(
            deadline => ProposeOnceAsync(entry, kind, deadline with { Bound = deadline.Bound + carrying }, cancellation),
            kind, cancellation);
    }

    /// <inheritdoc cref="IReplicaGroup.BarrierAsync"/>
    public async ValueTask BarrierAsync(CancellationToken cancellation) =>
        await WithinBoundAsync(deadline => PassBarrierAsync(deadline, cancellation), cancellation);

    /// <summary>Tries again while nothing has been appended anywhere, until it is done or the bound has passed.</summary>
    public Task<long> WithinBoundAsync(Func<Deadline, ValueTask<long>> attempt, CancellationToken cancellation) =>
        WithinBoundAsync(attempt, ProposalKind.Record, cancellation);

    private async Task<long> WithinBoundAsync(
        Func<Deadline, ValueTask<long>> attempt, ProposalKind kind, CancellationToken cancellation)
    {
        var deadline = new Deadline(_site.Time, _members.ProposeTime);
        Deadline? away = null;
        Deadline? leaderless = null;
        if (Interlocked.Increment(ref _proposing) > GroupProposalsMax)
        {
            Interlocked.Decrement(ref _proposing);
            throw new GroupException(GroupError.Busy, $"{GroupProposalsMax} changes of group {_members.Id} are in progress at "
                + $"{_site.Name}. Retry later");
        }

        try
        {
            while (true)
            {
                if (kind == ProposalKind.Request ? _members.StandsAside : _members.IsOut) throw _site.DiskRefusal(_site.Name);
                _node.Touch();
                if (await attempt(deadline) is > 0 and var index) return index;
                cancellation.ThrowIfCancellationRequested();
                if (_site.IsClosing) throw new GroupException(GroupError.Closed, $"the agent of {_site.Name} is stopping");
                away = LacksMajority(kind) ? away ?? new Deadline(_site.Time, _site.Options.AwayTimeMax) : null;
                if (IsOver(away)) throw WithoutMajority();
                leaderless = _node.HasLeader ? null : leaderless ?? new Deadline(_site.Time, _node.ElectionTime);
                if (leaderless is { } wait && (wait.IsPast || _members.StandsAside)) TellLeaderless();
                if (deadline.IsPast) throw WithoutLeader();
            }
        }
        finally
        {
            Interlocked.Decrement(ref _proposing);
            _node.Touch();
        }
    }

    // The members are asked from the first moment of the wait on.
    private bool IsOver(Deadline? away) => away is { } wait && !_site.Departures.AskAfter(_members.Others) && wait.IsPast;

    // A request needs a second commit for its outcome. A member that drains may end between the two, and leave the client waiting.
    private bool LacksMajority(ProposalKind kind) => kind == ProposalKind.Request ? _members.IsMajorityLeaving : _members.IsMajorityAway;

    // The others may follow a leader that this site does not reach. They give no vote then, but one of them may take the lead.
    private void TellLeaderless()
    {
        if (_site.Time.GetElapsedTime(Volatile.Read(ref _toldLeaderlessAt)) < _node.ElectionTime / 2) return;
        Volatile.Write(ref _toldLeaderlessAt, _site.Time.GetTimestamp());
        foreach (var other in _members.Others) _ = _members.TellAsync(other, new GroupFrame { Kind = GroupFrameKind.Leaderless });

        // This site does not campaign, so another has to wake the group. A barrier does that in every release.
        if (_members.StandsAside && _members.Others.FirstOrDefault(_members.IsFit) is { } fit)
            _ = _members.TellAsync(fit, new GroupFrame { Kind = GroupFrameKind.Barrier });
    }

    // 0 when the term has passed. The entry need not wait for the term's first one to be committed.
    private async Task<long> AppendHereAsync(
        Leadership leadership, string from, ReadOnlyMemory<byte> entry, ProposalKind kind, CancellationToken cancellation)
    {
        try
        {
            var isRequest = kind == ProposalKind.Request;
            var room = isRequest ? RoomFor.Beginning : RoomFor.Record;
            var index = await _log.TryAppendAsync(leadership.Term, EntryKind.Proposed, entry, room, cancellation);
            if (index == 0) return 0;
            if (isRequest) _choice.Count(from, _site.Now);
            if (isRequest) leadership.FeedOf(from)?.HasClients = true;
            if (kind == ProposalKind.Report) leadership.Announce(from, entry);

            // The followers hear of the commit of this site's own request with its record.
            if (kind == ProposalKind.Together) leadership.ReplicateTogether(index);
            else leadership.Replicate(isRequest && _site.IsHere(from) ? 0 : index);
            return index;
        }
        catch (OperationLogException e)
        {
            throw GroupNode.Failure(e);
        }
    }

    /// <summary>Whether the entry that was applied at its index is the one that was appended there; 0 when it surely is not.</summary>
    public async ValueTask<long> AppliedAsync(long index, long term, Deadline deadline, CancellationToken cancellation)
    {
        if (!await IsAppliedInTimeAsync(_applier.WaitAsync(index), (index, term), deadline, cancellation))
        {
            if (IsSuperseded((index, term))) return 0;
            var reason = _members.IsOut ? $"{_site.DiskRefusal(_site.Name).Failure}. The other sites may still execute the change"
                : _members.IsMajorityAway ? $"{_members.Absence}. The change may still be executed when the group has a quorum again"
                : $"group {_members.Id} has not committed the change in time, but still may";
            throw new GroupException(GroupError.Unknown, reason, false);
        }

        var applied = _log.TermOf(index);
        if (applied == term) return index;
        return applied is not null ? 0 : throw new GroupException(
            GroupError.Unknown, $"{_site.Name} caught up with group {_members.Id} from a snapshot, "
                + "and cannot tell whether the change was committed", false);
    }

    // Terms never fall along the log. So the entry is lost for good, although nothing may take its index for a long time.
    private bool IsSuperseded((long Index, long Term) entry) => _log.TermOf(Math.Min(_log.CommitIndex, entry.Index)) > entry.Term;

    /// <summary>Another member proposes an entry, and this site leads; answered when it is committed, or could not be in time.</summary>
    /// <remarks>A refusal other than <see cref="GroupRefusal.Unable"/> says that nothing was appended, so the member may retry.</remarks>
    public async ValueTask AnswerProposeAsync(string from, GroupMessage question)
    {
        _node.Touch();
        if (await WakeLeadershipAsync() is not { Term: var term, IsHandingOver: false } leadership || !_members.ReachesMajority)
        {
            await _members.RefuseAsync(from, question.Frame, GroupRefusal.NotLeader);
            return;
        }

        var kind = question.Frame switch
        {
            { A: 1 } => ProposalKind.Request,
            { B: 1 } => ProposalKind.Report,
            { C: 1 } => ProposalKind.Together,
            _ => ProposalKind.Record,
        };
        var index = await AppendForMemberAsync(leadership, from, question.Body, kind);
        if (index == 0)
        {
            await _members.RefuseAsync(from, question.Frame, GroupRefusal.NotLeader);
            return;
        }

        var isCommitted = true;
        try
        {
            await leadership.WaitCommittedAsync(index).OrCancelled(_members.ProposeTime, _site.Time, leadership.Ended);
        }
        catch (Exception e) when (e is TimeoutException or OperationCanceledException)
        {
            // The next leader may still commit the entry, so the member must learn its index.
            isCommitted = false;
        }

        await _members.ReplyAsync(from, question.Frame, index, term, isCommitted && _log.TermOf(index) == term ? 1 : 0);
    }

    // 0 when nothing was appended, and the member is to try again.
    private async ValueTask<long> AppendForMemberAsync(Leadership leadership, string from, ReadOnlyMemory<byte> entry, ProposalKind kind)
    {
        // The member may not have heard of the drain yet.
        if (_members.StandsAside || (kind == ProposalKind.Request && _site.IsDraining && _members.IsNeededByOthers)) return 0;
        try
        {
            return await AppendHereAsync(leadership, from, entry, kind, leadership.Ended);
        }
        catch (OperationCanceledException)
        {
            return 0;
        }
        catch (GroupException e) when (e.Error is GroupError.Full or GroupError.Closed && _members.CanBeSpared)
        {
            // The disk's state follows a moment after the log's refusal, and ends the term.
            await Task.Delay(_site.Options.ElectionTimeMin, _site.Time, leadership.Ended).Ended();
            if (leadership.IsCurrent) throw;
            return 0;
        }
    }

    // Null where this site does not lead, or its host closes.
    private async ValueTask<Leadership?> WakeLeadershipAsync()
    {
        try
        {
            var node = await _node.WakeAsync(campaigns: false, _site.Closing);
            return _site.IsClosing ? null : node.Leadership;
        }
        catch (Exception e) when (e is OperationCanceledException or ObjectDisposedException
            or GroupException { Error: not (GroupError.Full or GroupError.Busy) })
        {
            return null;
        }
    }

    /// <summary>Another member asks how far is committed, and this site leads.</summary>
    public async ValueTask AnswerBarrierAsync(string from, GroupFrame question)
    {
        var node = await _node.WakeAsync(campaigns: _site.DiskOf(from) != DiskState.Working, _site.Closing);
        var index = node.Leadership is { } leadership ? await leadership.ConfirmAsync(_node.ElectionTime, _site.Closing) : -1;
        await _members.ReplyAsync(from, question, index < 0 ? 0 : 1, Math.Max(index, 0));
    }

    // The index; 0 when nothing was appended for want of a leader.
    private async ValueTask<long> ProposeOnceAsync(
        ReadOnlyMemory<byte> entry, ProposalKind kind, Deadline deadline, CancellationToken cancellation)
    {
        var node = await _node.WakeAsync(campaigns: true, cancellation);
        if (LacksMajority(kind)) return await _node.PauseAsync(cancellation);
        if (node.Leadership is { } leadership)
        {
            // What is appended while no majority is there may be committed long after whoever proposed it was told.
            if (!_members.ReachesMajority || leadership.IsHandingOver) return await _node.PauseAsync(cancellation);
            var index = await AppendHereAsync(leadership, _site.Name, entry, kind, cancellation);

            // The entry waits behind those that are on the line.
            deadline = deadline with { Bound = deadline.Bound + GroupPeer.TimeToCarry(leadership.BytesInFlight / 2) };
            return index == 0 ? 0 : await AppliedAsync(index, leadership.Term, deadline, cancellation);
        }

        if (node.RemoteLeader is not { } leader || !_members.IsReachable(leader))
            return await _node.WaitForLeaderAsync(node, cancellation);
        return await ProposeThereAsync(leader, entry, kind, deadline, cancellation);
    }

    private async Task<long> ProposeThereAsync(
        string leader, ReadOnlyMemory<byte> entry, ProposalKind kind, Deadline deadline, CancellationToken cancellation)
    {
        GroupMessage answer;
        try
        {
            var proposal = new GroupFrame
            {
                Kind = GroupFrameKind.Propose,
                A = kind == ProposalKind.Request ? 1 : 0,
                B = kind == ProposalKind.Report ? 1 : 0,
                C = kind == ProposalKind.Together ? 1 : 0,
            };
            answer = await _members.AskAnyAsync(leader, proposal, entry, deadline.Left, cancellation);
        }
        catch (TimeoutException e)
        {
            throw new GroupException(GroupError.Unknown, $"{leader}, the leader of group {_members.Id}, did not respond", false, e);
        }
        catch (IOException e) when (e is not GroupException)
        {
            return _site.IsClosing
                ? throw new GroupException(GroupError.Unknown, e.Message, false, e)
                : await _node.PauseAsync(cancellation);
        }

        var (index, term, isCommitted) = (answer.Frame.A, answer.Frame.B, answer.Frame.C == 1);
        switch (answer.Frame.Kind, (GroupRefusal)answer.Frame.A)
        {
            case (GroupFrameKind.Refused, GroupRefusal.Busy):
                throw new GroupException(GroupError.Busy, $"{leader}, the leader of group {_members.Id}, is overloaded. Retry later");
            case (GroupFrameKind.Refused, GroupRefusal.Full):
                throw new GroupException(GroupError.Full, $"the disk of {leader}, the leader of group {_members.Id}, is full. "
                    + "Free some space there");
            case (GroupFrameKind.Refused, GroupRefusal.Unable):
                throw new GroupException(
                    GroupError.Unknown, $"{leader}, the leader of group {_members.Id}, "
                        + "failed or stopped after it received the change", false);
            case (GroupFrameKind.Refused, _):
                return await _node.PauseAsync(cancellation);
        }

        if (isCommitted && _log.TermOf(index) == term) await CommitHereAsync(index);
        return await AppliedAsync(index, term, deadline, cancellation);
    }

    private async ValueTask CommitHereAsync(long index)
    {
        try
        {
            await _log.CommitAsync(index);
        }
        catch (OperationLogException e)
        {
            throw new GroupException(
                GroupError.Unknown, $"the group has recorded the change, but the disk of {_site.Name} has failed: {e.Message}", false, e);
        }
    }

    // Not longer than it may take for a majority to be back that has gone meanwhile.
    private async Task<bool> IsAppliedInTimeAsync(
        Task applied, (long Index, long Term)? entry, Deadline deadline, CancellationToken cancellation)
    {
        Deadline? away = null;
        for (var seen = applied.Seen(); !applied.IsCompleted;)
        {
            var look = deadline.Left < LookPause ? Task.Delay(deadline.Left, _site.Time, CancellationToken.None) : NextLook();
            await Task.WhenAny(seen, look).WaitAsync(cancellation);
            away = !applied.IsCompleted && _members.IsMajorityAway ? away ?? new Deadline(_site.Time, _site.Options.AwayTimeMax) : null;
            if (applied.IsCompleted) break;
            if (deadline.IsPast || IsOver(away) || _members.IsOut || (entry is { } awaited && IsSuperseded(awaited))) return false;
        }

        await applied;
        return true;
    }

    // All proposals that wait share one timer.
    private Task NextLook() => _look is { IsCompleted: false } look ? look : _look = Task.Delay(LookPause, _site.Time);

    private async ValueTask<long> PassBarrierAsync(Deadline deadline, CancellationToken cancellation)
    {
        var node = await _node.WakeAsync(campaigns: true, cancellation);
        if (_members.IsMajorityAway) return await _node.PauseAsync(cancellation);
        try
        {
            long index;
            var timeout = deadline.Left < _node.ElectionTime ? deadline.Left : _node.ElectionTime;
            if (node.Leadership is { } leadership)
            {
                index = await leadership.ConfirmAsync(timeout, cancellation);
            }
            else if (node.RemoteLeader is { } leader && _members.IsReachable(leader))
            {
                var question = new GroupFrame { Kind = GroupFrameKind.Barrier, A = _log.CommitIndex };
                index = await _members.AskAsync(leader, question, default, timeout, cancellation) is { A: 1 } answer ? answer.B : -1;
            }
            else
            {
                return await _node.WaitForLeaderAsync(node, cancellation);
            }

            if (index >= 0 && await IsAppliedInTimeAsync(_applier.WaitAsync(index), null, deadline, cancellation)) return 1;
        }
        catch (Exception e) when (e is (IOException and not GroupException) or TimeoutException)
        {
            // Another site may lead by the next attempt.
        }

        return await _node.PauseAsync(cancellation);
    }

    private string NoLeaderReason() => Problem is { Length: > 0 } problem ? problem : "an election takes too long";

    private GroupException WithoutLeader() =>
        new(GroupError.NoMajority, $"{string.Join(" & ", _members.Founding.Sites)} has no leader ({NoLeaderReason()}). Retry later");

    private GroupException WithoutMajority() =>
        new(GroupError.NoMajority, $"{_members.Absence}, so {string.Join(" & ", _members.Founding.Sites)} has no quorum")
        {
            Advice = _members.AbsenceAdvice,
        };
}
