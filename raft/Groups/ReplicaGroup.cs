using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Groups;

/// <summary>
/// One group at one site: its log, its machine and, while it is awake, its <see cref="RaftNode"/>. Asleep it is what this object holds
/// and sends nothing. Hands what the host, the agent and the other members want to the part that does it.
/// </summary>
internal sealed class ReplicaGroup : IReplicaGroup
{
    private readonly GroupSite _site;
    private readonly GroupLog _log;
    private readonly Applier _applier;
    private readonly GroupMembers _members;
    private readonly GroupNode _node;
    private readonly GroupProposals _proposals;
    private readonly RosterChanges _changes;
    private readonly GroupLead _lead;
    private readonly GroupSleep _sleep;
    private readonly SnapshotIntake _snapshots;
    private readonly GroupFollower _follower;

    /// <summary>Makes a group that is asleep.</summary>
    /// <param name="site">What it shares with others.</param>
    /// <param name="record">How it was founded; open.</param>
    /// <param name="recovered">What its log holds.</param>
    /// <param name="machine">What its entries drive.</param>
    public ReplicaGroup(GroupSite site, FoundingRecord record, RecoveredGroup recovered, IGroupMachine machine)
    {
        _site = site;
        var founding = record.Founding;
        if (machine.ReplayFrom < recovered.Entries.First)
        {
            throw new InvalidDataException(
                $"the machine of group {founding.Id} needs entry {machine.ReplayFrom}, but its log begins with {recovered.Entries.First}");
        }

        _log = new GroupLog(founding.Id, site.Log, recovered, site.Budget, machine.ReplayFrom - 1)
        {
            Committed = OnCommitted,
            TermsToSkip = TermsToSkip,
            ToStored = machine.ToStored,
            FromStored = machine.FromStored,
        };
        _applier = new Applier(_log, machine, site.Time, site.Closing) { IsPartial = !founding.Sites.Contains(site.Name) };
        var choice = new LeadChoice(site.Options);
        _members = new GroupMembers(site, record, _log, _applier);
        _node = new GroupNode(site, _members, _log, _applier, choice);
        _proposals = new GroupProposals(site, _members, _node, _log, _applier, choice);
        _changes = new RosterChanges(site, _members, _node, _proposals, _log, _applier);
        var vacancy = new Vacancy(site, _members, _node, _log);
        (_log.Voting, _log.Voted) = (_node.OnVoting, _node.OnVoted);
        _lead = new GroupLead(site, _members, _node, _proposals, _changes, _log, choice, vacancy);
        _sleep = new GroupSleep(site, _members, _node, _proposals, _changes, _log, _applier);
        _snapshots = new SnapshotIntake(site, _members, _node, _log, _applier);
        _follower = new GroupFollower(site, _members, _node, vacancy, _log, _applier);
        _applier.RosterChanged = _changes.OnRosterChangedAsync;
        if (record.Since > 0) _applier.Forgot(record.Index);
        if (site.Copy.IsDoubted) _applier.Forgot(Math.Max(_log.LastIndex, site.Copy.NewestOf(founding.Id).LastIndex));
        _node.Touch();
    }

    /// <summary>Its id.</summary>
    public GroupId Id => _log.Id;

    /// <inheritdoc/>
    public GroupFounding Founding => _members.Founding;

    /// <summary>How it was founded, with its members' incarnations.</summary>
    public FoundingRecord Record => _members.Record;

    /// <summary>Its members.</summary>
    public GroupMembers Members => _members;

    /// <summary>Its log.</summary>
    public GroupLog Log => _log;

    /// <summary>Its machine.</summary>
    public Applier Applier => _applier;

    /// <summary>Whether this site's data are the ones that belong to the group.</summary>
    public bool BelongsHere => _members.BelongsHere;

    /// <summary>Whether its log has all that this site may have acknowledged. Data that do not belong to it count for nothing.</summary>
    public bool IsWhole => !BelongsHere || _members.Guard.IsWhole(_members.Others);

    /// <summary>Its node, which it has while it is awake.</summary>
    public GroupNode Node => _node;

    /// <summary>Told of a member that does not know the group, or not as the one that belongs to it.</summary>
    public Action<ReplicaGroup, string> StrangerMet
    {
        init => _members.StrangerMet = site => value(this, site);
    }

    /// <inheritdoc/>
    public GroupStatus Status
    {
        get
        {
            // After the log has lost its end, the machine may hold entries that the log lacks. They count as a snapshot's do.
            var (node, applied) = (_node.Current, _applier.Index);
            var committed = Math.Max(_log.CommitIndex, applied);
            return new GroupStatus(
                node?.Leader, node is not null, _log.Term, _members.Record.Generation, Math.Max(_log.LastIndex, committed), committed,
                applied, _proposals.Problem)
            {
                Removed = Removed,
                Dispute = _members.Dispute,
                IsCaughtUp = _follower.IsCaughtUp,
                AwaitsFounder = node is null && _log.Term == 0 && Record is { Generation: 1, Founder: var founder }
                    && !_site.IsHere(founder) && BelongsHere && _node.Unused < _node.ElectionTime / 2,
            };
        }
    }

    /// <inheritdoc/>
    public ImmutableArray<string> Removed =>
        _members.IsRemoved ? [.. _members.Record.Removed.Remove(_site.Name), _site.Name] : _members.Record.Removed;

    /// <inheritdoc/>
    public ImmutableDictionary<string, long> LagEntries => _node.Current?.Leadership?.LagEntries ?? ImmutableDictionary<string, long>.Empty;

    // ---- for those who use it -------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public ValueTask<long> ProposeAsync(ReadOnlyMemory<byte> entry, bool drawsLead, CancellationToken cancellation = default) =>
        _proposals.ProposeAsync(entry, drawsLead ? ProposalKind.Request : ProposalKind.Record, cancellation);

    /// <inheritdoc/>
    public ValueTask<long> ReportAsync(ReadOnlyMemory<byte> entry, CancellationToken cancellation = default) =>
        _proposals.ProposeAsync(entry, ProposalKind.Report, cancellation);

    /// <inheritdoc/>
    public ValueTask<long> ProposeTogetherAsync(ReadOnlyMemory<byte> entry, CancellationToken cancellation = default) =>
        _proposals.ProposeAsync(entry, ProposalKind.Together, cancellation);

    /// <inheritdoc/>
    public ValueTask BarrierAsync(CancellationToken cancellation = default) => _proposals.BarrierAsync(cancellation);

    /// <inheritdoc/>
    public async ValueTask<ReadOnlyMemory<byte>> ReadAsync(long index, CancellationToken cancellation = default)
    {
        try
        {
            return (await _log.ReadAsync(index, cancellation)).Data;
        }
        catch (OperationLogException e)
        {
            throw GroupNode.Failure(e);
        }
    }

    /// <inheritdoc/>
    public async Task VisitUnappliedAsync(Action<ReadOnlyMemory<byte>> visit, CancellationToken cancellation = default)
    {
        try
        {
            for (long index = _applier.Index + 1, last = await _log.LastAfterAppendsAsync(cancellation); index <= last; index++)
            {
                if (await _log.ReadAsync(index, cancellation) is { Kind: EntryKind.Proposed } entry) visit(entry.Data);
            }
        }
        catch (OperationLogException e)
        {
            throw GroupNode.Failure(e);
        }
    }

    /// <inheritdoc/>
    public ValueTask LeadAsync(string site, CancellationToken cancellation = default) => _lead.LeadAsync(site, cancellation);

    // ---- for the host ---------------------------------------------------------------------------------------------------

    /// <summary>Gives the machine what is known as committed.</summary>
    public void Replay() => _applier.Signal();

    /// <inheritdoc cref="GroupSleep.SleepIfIdleAsync"/>
    public Task SleepIfIdleAsync() => _sleep.SleepIfIdleAsync();

    /// <inheritdoc cref="GroupSleep.WakeIfUndecidedAsync"/>
    public Task WakeIfUndecidedAsync() => _sleep.WakeIfUndecidedAsync();

    /// <inheritdoc cref="GroupLead.GiveLeadAsync"/>
    public Task GiveLeadAsync() => _lead.GiveLeadAsync();

    /// <inheritdoc cref="GroupLead.StandAsideAsync"/>
    public Task StandAsideAsync() => _lead.StandAsideAsync();

    /// <summary>Another site has told how the group stands there.</summary>
    public Task CompareAsync(string site, ComparedGroup there)
    {
        if (Record.IncarnationOf(site) == _site.IncarnationOf(site))
        {
            if (_members.Forks.Has(site) || (there.Generation == Record.Generation && _members.Forks.IsShownBy(there)))
                return _members.ReportForkAsync(site);
            _members.Guard.NoteCommitted(site, there.CommitIndex);
        }

        // Each waking would add an entry that the other site cannot take either. It tells again when its disk works.
        return _site.DiskOf(site) == DiskState.Working ? _sleep.CompareAsync(there) : Task.CompletedTask;
    }

    /// <inheritdoc cref="RosterChanges.Adopt"/>
    public void Adopt(FoundingRecord record) => _changes.Adopt(record);

    /// <inheritdoc cref="RosterChanges.OnMetAsync"/>
    public Task OnMetAsync() => _changes.OnMetAsync();

    /// <inheritdoc cref="RosterChanges.RemoveAsync"/>
    public ValueTask RemoveAsync(string site, CancellationToken cancellation) => _changes.RemoveAsync(site, cancellation);

    /// <summary>Makes a site that was removed a member again. This site takes the lead for that.</summary>
    /// <exception cref="GroupException">The members have not agreed in time; they may still.</exception>
    public async ValueTask ReadmitAsync(string site, Incarnation incarnation, CancellationToken cancellation)
    {
        for (var deadline = new Deadline(_site.Time, _members.ProposeTime); !Record.Voters.Contains(site);)
        {
            if (deadline.IsPast)
                throw new GroupException(GroupError.Unknown, $"group {Id} has not agreed in time to let {site} rejoin", false);
            await _lead.LeadAsync(_site.Name, cancellation);
            await _changes.ReadmitAsync(site, incarnation, cancellation);
        }
    }

    /// <inheritdoc cref="RosterChanges.AddWitnessAsync"/>
    public ValueTask<bool> AddWitnessAsync(string site, Incarnation incarnation, CancellationToken cancellation) =>
        _changes.AddWitnessAsync(site, incarnation, cancellation);

    /// <summary>A member came, went, or has other data.</summary>
    public void OnPeerChanged(string site)
    {
        if (!_site.Post.IsUp(site)) _members.Forks.Forget(site);
        if (_members.IsReachable(site))
        {
            _ = _lead.StandAsideAsync();
            if (_members.IsStranger(site)) _ = _changes.LetInAsync();
        }
        else if (_node.Current is { } node && node.Leader == site && !_members.IsWitness && _site.CanWrite(site))
        {
            // A leader that cannot write names its successor itself, and a campaign beside that would split the votes.
            _ = _lead.ReplaceLeaderAsync(node, site);
        }
    }

    // ---- for the other members ------------------------------------------------------------------------------------------

    /// <summary>Answers a question of a member.</summary>
    public async ValueTask AnswerAsync(string from, GroupMessage question)
    {
        if (_members.Record.IncarnationOf(from) is not { } belongs)
        {
            await _members.RefuseAsync(from, question.Frame, GroupRefusal.NotMember);
            return;
        }

        if (_members.IsUnheard(from) || _members.IsOut)
        {
            // Unable would tell a proposer that its entry may have been appended.
            var refusal = question.Frame.Kind == GroupFrameKind.Propose ? GroupRefusal.NotLeader : GroupRefusal.Unable;
            await _members.RefuseAsync(from, question.Frame, refusal);
            return;
        }

        if (belongs != question.Frame.Incarnation || !_members.BelongsHere || question.Frame.Generation < _members.Record.Since)
        {
            _members.StrangerMet?.Invoke(from);
            await _members.RefuseAsync(from, question.Frame, GroupRefusal.Incarnation);
            return;
        }

        // Whoever asks how far is committed has to know with whom.
        if (question.Frame.Kind == GroupFrameKind.Barrier && question.Frame.Generation < _members.Record.Generation)
            _members.StrangerMet?.Invoke(from);
        if (_members.MustMeetFirst(question.Frame.Kind) || !_members.Guard.Allows(question.Frame, _members.Others))
        {
            await _members.RefuseAsync(from, question.Frame, GroupRefusal.NotMet);
            return;
        }

        try
        {
            await AnswerMemberAsync(from, question);
        }
        catch (Exception e) when (e is OperationLogException or GroupException or ObjectDisposedException or OperationCanceledException
            or InvalidOperationException or TimeoutException or IOException)
        {
            await _members.RefuseAsync(from, question.Frame, RefusalOf(e));
        }
    }

    private ValueTask AnswerMemberAsync(string from, GroupMessage question) => question.Frame.Kind switch
    {
        GroupFrameKind.PreVote => _follower.AnswerPreVoteAsync(from, question.Frame),
        GroupFrameKind.Vote => _follower.AnswerVoteAsync(from, question.Frame),
        GroupFrameKind.Append => _follower.AnswerAppendAsync(from, question),
        GroupFrameKind.Propose => _proposals.AnswerProposeAsync(from, question),
        GroupFrameKind.Barrier => _proposals.AnswerBarrierAsync(from, question.Frame),
        GroupFrameKind.Committed => _follower.TakeCommittedAsync(question.Frame),
        GroupFrameKind.Reported => _follower.TakeReportedAsync(from, question),
        GroupFrameKind.Forked => _follower.TakeForkedAsync(from),
        GroupFrameKind.Sleep => _sleep.AnswerSleepAsync(from, question.Frame),
        GroupFrameKind.Grant => _lead.AnswerGrantAsync(from, question.Frame),
        GroupFrameKind.Lead => _lead.AnswerLeadAsync(from, question),
        GroupFrameKind.Leaderless => _lead.TakeLeadForAsync(from),
        GroupFrameKind.Remove => _changes.AnswerRemoveAsync(from, question),
        GroupFrameKind.Snapshot => _snapshots.AnswerSnapshotAsync(from, question),
        _ => _members.RefuseAsync(from, question.Frame, GroupRefusal.Unable),
    };

    private static GroupRefusal RefusalOf(Exception e) => e switch
    {
        GroupException { Error: GroupError.Busy } => GroupRefusal.Busy,
        GroupException { Error: GroupError.Full } => GroupRefusal.Full,
        _ => GroupRefusal.Unable,
    };

    private long TermsToSkip() => _members.Others.All(_members.IsReachable) ? 0 : _members.Forks.TermsToSkip;

    private void OnCommitted(long index) => _applier.Signal();
}
