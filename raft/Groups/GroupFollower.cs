using Cheops.Raft.Consensus;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;

namespace Cheops.Raft.Groups;

/// <summary>This site as a voter and a follower: it responds to candidates, and takes the leader's entries.</summary>
internal sealed class GroupFollower(GroupSite site, GroupMembers members, GroupNode node, Vacancy vacancy, GroupLog log, Applier applier)
{
    private long _votedTerm;
    private long _electedTerm = long.MaxValue;

    /// <inheritdoc cref="GroupStatus.IsCaughtUp"/>
    public bool IsCaughtUp => log.TermOf(applier.Index) >= Volatile.Read(ref _electedTerm);

    public async ValueTask AnswerPreVoteAsync(string from, GroupFrame question)
    {
        var (index, term) = log.Last;

        // Whoever asks lacks entries that this site has: it cannot win, but this one may.
        var lacks = question.C < term || (question.C == term && question.B < index);
        var awake = await node.WakeAsync(campaigns: lacks, site.Closing);

        // An asker with a longer log may be the only one that can win. A further vote would only queue up behind one that is being written.
        var hasMore = !lacks && (question.B, question.C) != (index, term);
        if (log.IsVoting || (vacancy.IsForOtherThan(from) && !hasMore))
        {
            await members.ReplyAsync(from, question, log.Term, (long)VoteResult.Refused);
            return;
        }

        var isVacant = vacancy.IsOpen;
        if (isVacant) awake.Election.ForgetLeader();

        // A pre-vote for an earlier term is refused, and the asker learns no term from the refusal. The vote that follows tells it.
        var candidacy = new Candidacy(Math.Max(question.A, log.Term), question.B, question.C);
        var response = await awake.Election.TakePreVoteAsync(from, candidacy, site.Closing);
        await members.ReplyAsync(from, question, response.Term, (long)response.Result);
        if (lacks && isVacant) await awake.CampaignAsync(site.Closing);
    }

    public async ValueTask AnswerVoteAsync(string from, GroupFrame question)
    {
        var awake = await node.WakeAsync(campaigns: false, site.Closing);
        if (vacancy.IsOpen) awake.Election.ForgetLeader();
        var awaited = new Deadline(site.Time, site.Options.ElectionTimeMin);
        var response = await awake.Election.TakeVoteAsync(from, new Candidacy(question.A, question.B, question.C), site.Closing);
        if (response.Result == VoteResult.Granted) Volatile.Write(ref _votedTerm, question.A);
        await members.ReplyAsync(from, question, response.Term, (long)response.Result);

        // A candidate with a faster disk has given up by now, and would again. It has time for this site's write if this site stands.
        if (response.Result == VoteResult.Granted && awaited.IsPast && awake.Leader is null) await awake.CampaignAsync(site.Closing);
    }

    /// <summary>Completes when the entries are in the log. The response follows when they are durable, so appends share syncs.</summary>
    public async ValueTask AnswerAppendAsync(string from, GroupMessage question)
    {
        var append = question.Frame;
        if (EntryBatch.Read(question.Body) is not { } entries)
        {
            await members.RefuseAsync(from, append, GroupRefusal.Unable);
            return;
        }

        if (members.Forks.IsShownBy(append, entries))
        {
            await members.ReportForkAsync(from);
            await members.RefuseAsync(from, append, GroupRefusal.Unable);
            return;
        }

        var awake = await node.WakeAsync(campaigns: false, site.Closing);
        if (entries.Count > 0) node.Touch();
        var response = await awake.Election.TakeEntriesAsync(from, new Append(append.A, append.B, append.C, entries), site.Closing);
        if (response.Result == AppendResult.Rejected)
        {
            await members.ReplyAsync(from, append, response.Term, (long)response.Result, response.LastIndex);
            return;
        }

        if (append.A == Volatile.Read(ref _votedTerm) && log.VotedFor == from && log.Term == append.A)
            Volatile.Write(ref _electedTerm, Math.Min(_electedTerm, append.A));
        _ = AcknowledgeAsync(from, append, response, entries.Count > 0 ? entries[^1].Term : append.C);
    }

    /// <summary>Takes a commit notice. Entries are alike up to one that has the same index and term.</summary>
    /// <remarks>It does not wait for the sync, since the leader's heartbeats wait behind it.</remarks>
    public ValueTask TakeCommittedAsync(GroupFrame notice)
    {
        if (log.TermOf(notice.A) == notice.B) _ = CommitAsync(notice.A);
        return default;
    }

    /// <summary>Takes another site's report from the leader.</summary>
    public ValueTask TakeReportedAsync(string from, GroupMessage notice)
    {
        if (members.Founding.Sites is var sites && notice.Frame.A < sites.Length && node.Current?.Leader == from)
            applier.Reported(sites[(int)notice.Frame.A], notice.Body);
        return default;
    }

    /// <summary>Takes a member's notice that it has another history.</summary>
    public ValueTask TakeForkedAsync(string from)
    {
        members.NoteFork(from);
        return default;
    }

    private async Task CommitAsync(long index)
    {
        try
        {
            await log.CommitAsync(index);
        }
        catch (Exception e) when (e is OperationLogException or ObjectDisposedException)
        {
            // The response to the append has told the leader.
        }
    }

    private async Task AcknowledgeAsync(string from, GroupFrame append, AppendResponse taken, long lastTerm)
    {
        try
        {
            var committing = log.CommitAsync(Math.Min(append.D, taken.LastIndex));
            await log.WaitEntryDurableAsync(taken.LastIndex);

            // A later leader may have replaced the entries during the sync.
            var isKept = log.Term == append.A || log.TermOf(taken.LastIndex) == lastTerm;
            await members.ReplyAsync(from, append, log.Term, (long)(isKept ? taken.Result : AppendResult.Rejected), taken.LastIndex);
            await committing;
        }
        catch (Exception e) when (e is OperationLogException or ObjectDisposedException)
        {
            await members.RefuseAsync(from, append, GroupRefusal.Unable);
        }
    }
}
