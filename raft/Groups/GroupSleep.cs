using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Leading;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Groups;

/// <summary>
/// Decides when a group that nobody uses falls asleep, together with the others, and when it wakes since another one lacks something.
/// </summary>
/// <remarks>
/// Members that fell asleep together, and those of a new group, need no pre-vote: no vote could disturb a leader. The proposal follows the
/// term's first entry at once. A change of the roster waits until that entry is committed.
/// </remarks>
internal sealed class GroupSleep(
    GroupSite site, GroupMembers members, GroupNode node, GroupProposals proposals, RosterChanges changes, GroupLog log, Applier applier)
{
    private readonly GroupSite _site = site;
    private readonly GroupMembers _members = members;
    private readonly GroupNode _node = node;
    private readonly GroupProposals _proposals = proposals;
    private readonly RosterChanges _changes = changes;
    private readonly GroupLog _log = log;
    private readonly Applier _applier = applier;

    // Only a leader can commit the log's last entries or drop them, also where all members hold the same.
    private bool HasUndecidedEnd => _log.CommitIndex < _log.LastIndex;

    /// <summary>
    /// Puts the group to sleep when nobody has used it for a while: at the leader, when all members that are reached have
    /// what it has; elsewhere only when nobody leads, and there is nothing to wait for.
    /// </summary>
    public async Task SleepIfIdleAsync()
    {
        if (_node.Current is not { } node) return;
        await _changes.RejoinAsync(node);
        if (node.Leader is not null) _node.Owes = false;
        if (!IsIdle() || ((_node.Owes || HasUndecidedEnd) && _members.ReachesMajority)) return;
        if (node.Leader is null) await _node.StopAsync(node);
        if (node.Leadership is not { IsEstablished: true, IsFallingAsleep: false } leadership || _members.HasStrangers()) return;
        if (!_members.Others.All(other => !_members.IsFit(other) || HasAll(leadership, other))) return;
        leadership.IsFallingAsleep = true;
        try
        {
            if (await AllSleepAsync(leadership)) await FallAsleepAsync(node);
        }
        finally
        {
            leadership.IsFallingAsleep = false;
        }
    }

    /// <summary>Another member stands elsewhere: whoever has more campaigns, and gives it to the other.</summary>
    public Task CompareAsync(ComparedGroup there)
    {
        var (index, term) = _log.Last;
        var isAhead = term > there.LastTerm || (term == there.LastTerm && index > there.LastIndex);
        var isAlike = term == there.LastTerm && index == there.LastIndex;
        if (isAhead || (isAlike && _log.CommitIndex > there.CommitIndex)) return WakeForElectionAsync();
        return isAlike ? WakeIfUndecidedAsync() : Task.CompletedTask;
    }

    /// <summary>Wakes a sleeping group whose last entries can be decided now. A group of one site has no comparison that would.</summary>
    public Task WakeIfUndecidedAsync() =>
        !_node.IsAwake && HasUndecidedEnd && _members.ReachesMajority ? WakeForElectionAsync() : Task.CompletedTask;

    /// <summary>The leader asks whether this site can fall asleep too: not when it is used, or holds something else.</summary>
    public async ValueTask AnswerSleepAsync(string from, GroupFrame question)
    {
        if (_log.Last != (question.A, question.B) || _proposals.Count > 0)
        {
            await _members.ReplyAsync(from, question, 0);
            return;
        }

        // The leader says so only when all of its entries are committed.
        await _log.CommitAsync(question.A);
        await _applier.WaitAsync(question.A).OrCancelled(_site.Closing);
        if (_node.Current is { } node) await FallAsleepAsync(node);
        await _members.ReplyAsync(from, question, 1);
    }

    private async Task WakeForElectionAsync()
    {
        if (!_members.BelongsHere) return;
        try
        {
            _node.Touch();
            _node.Owes = true;
            await _node.WakeAsync(campaigns: !_members.IsWitness, _site.Closing);
        }
        catch (Exception e) when (e is GroupException or OperationCanceledException or OperationLogException or ObjectDisposedException)
        {
            // The next tick, comparison or use tries again.
        }
    }

    private bool HasAll(Leadership leadership, string member) => leadership.FeedOf(member)?.MatchIndex == _log.LastIndex;

    private bool IsIdle() =>
        _proposals.Count == 0 && _node.Unused >= _site.Options.IdleTime && _applier.Index == _log.CommitIndex;

    private async Task<bool> AllSleepAsync(Leadership leadership)
    {
        var (index, term) = _log.Last;
        if (_log.CommitIndex != index) return false;
        var question = new GroupFrame { Kind = GroupFrameKind.Sleep, A = index, B = term };

        // A member with a full disk may never get what it lacks.
        var asked = _members.Others.Where(other => _members.IsFit(other) || (_members.IsReachable(other) && HasAll(leadership, other)));
        var answers = await Task.WhenAll(asked.Select(v => SleepsAsync(v, question)));
        return answers.All(a => a) && IsIdle() && _log.Last == (index, term);
    }

    private async Task<bool> SleepsAsync(string site, GroupFrame question)
    {
        try
        {
            var answer = await _members.AskAsync(site, question, default, _site.Options.ElectionTimeMin, _site.Closing);
            return answer.A == 1;
        }
        catch (Exception e) when (e is IOException or TimeoutException or OperationCanceledException)
        {
            return false;
        }
    }

    private async Task FallAsleepAsync(RaftNode node)
    {
        await _log.RecordCommitAsync();
        await _node.StopAsync(node, together: true);
    }
}
