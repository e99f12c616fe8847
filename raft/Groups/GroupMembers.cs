using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;

namespace Cheops.Raft.Groups;

/// <summary>The members of a group as this site knows them: whose data count, who is reached, what each is asked and answered.</summary>
/// <remarks>
/// A change of the roster is an entry of the log. From its append until it is known as committed the member that it changes counts
/// for nothing, neither with its old data nor with its new ones; so a majority of the others holds the change, and every entry
/// committed before it, when the new data begin to count.
/// </remarks>
internal sealed class GroupMembers
{
    /// <summary>How long a group shows that a member has not honoured a removal, in milliseconds.</summary>
    private const int DisputeShownMs = 24 * 3_600_000;

    private readonly GroupSite _site;
    private readonly GroupLog _log;
    private readonly Applier _applier;
    private FoundingRecord _record;
    private GroupFounding _founding;
    private bool _isAlone;
    private string _dispute = "";
    private long _disputedAt;

    /// <summary>Knows what a record tells.</summary>
    /// <param name="site">What the groups share.</param>
    /// <param name="record">How the group was founded.</param>
    /// <param name="log">Its log, which tells of changes that are not committed yet.</param>
    /// <param name="applier">Tells which are.</param>
    public GroupMembers(GroupSite site, FoundingRecord record, GroupLog log, Applier applier)
    {
        (_site, _log, _applier) = (site, log, applier);
        (Guard, Forks) = (new VoteGuard(site, log), new ForkWatch(site, log));
        (_record, _founding) = (record, record.Founding);
        Others = [.. record.Voters.Where(v => !_site.IsHere(v))];
    }

    /// <summary>The group.</summary>
    public GroupId Id => _log.Id;

    /// <summary>How it was founded, with its members' incarnations.</summary>
    public FoundingRecord Record => Volatile.Read(ref _record);

    /// <summary>Its sites and its witness.</summary>
    public GroupFounding Founding => Volatile.Read(ref _founding);

    /// <summary>The voters but this site.</summary>
    public ImmutableArray<string> Others { get; private set; }

    /// <summary>What keeps data from a backup from counting for more than they hold.</summary>
    public VoteGuard Guard { get; }

    /// <summary>The members with another history.</summary>
    public ForkWatch Forks { get; }

    /// <summary>
    /// Whether this site decides alone, for the moment in which it changes who counts: of two it is the one that is left.
    /// </summary>
    public bool IsAlone
    {
        get => Volatile.Read(ref _isAlone);
        set => Volatile.Write(ref _isAlone, value);
    }

    /// <inheritdoc cref="GroupStatus.Dispute"/>
    public string Dispute
    {
        get => _dispute.Length > 0 && _site.Time.GetElapsedTime(_disputedAt).TotalMilliseconds < DisputeShownMs ? _dispute : "";
        set => (_disputedAt, _dispute) = (_site.Time.GetTimestamp(), value);
    }

    /// <summary>The sites that hold replicants, without those that were removed.</summary>
    public ImmutableArray<string> Remaining => Founding.Sites.RemoveAll(site => Record.IncarnationOf(site) is null);

    /// <summary>Told of a member that does not know the group, or not as the one that belongs to it.</summary>
    public Action<string>? StrangerMet { get; set; }

    // ---- this site ------------------------------------------------------------------------------------------------------

    /// <summary>Whether this site is its witness, or was.</summary>
    public bool IsWitness => !Founding.Sites.Contains(_site.Name);

    /// <summary>Whether this site's data are the ones that belong to the group.</summary>
    public bool BelongsHere => Record.IncarnationOf(_site.Name) == _site.Post.Incarnation;

    /// <summary>
    /// Whether this site votes: it has met every other member, each of which told it of the groups that they share. Once it
    /// was let in, it votes only for members that hold what let it in: who is of an earlier generation is not heard.
    /// A member that is shut out can never be met, and is not waited for.
    /// </summary>
    public bool MayVote => Others.All(other => _site.Met.ContainsKey(other) || IsShutOut(other));

    /// <summary>Whether this site may lead. Whoever campaigns in a generation holds the entry with which that began.</summary>
    public bool MayCampaign => IsAlone || (MayVote && HoldsGeneration(Record) && !IsOutdated);

    /// <summary>Whether the members that are fit to lead are a majority without this site.</summary>
    public bool CanBeSpared =>
        !IsAlone && CountOthers(static (members, other) => members.IsFit(other) && !members.IsStranger(other)) > (Others.Length + 1) / 2;

    /// <summary>Whether this site leaves the lead to the others, since its disk does not work.</summary>
    public bool StandsAside => _site.Disk.State != DiskState.Working && CanBeSpared;

    /// <summary>Whether it does not even vote or follow, since it can write nothing.</summary>
    public bool IsOut => !_site.CanWrite(_site.Name) && CanBeSpared;

    /// <summary>Whether the log has a committed change of the roster that is not applied here.</summary>
    /// <remarks>
    /// The others may be two changes further then, and a majority of this site's voters need not share a member with one of theirs.
    /// A change that is not known as committed does not count: all members may hold it, and one of them has to lead.
    /// </remarks>
    public bool IsOutdated => _log.HasCommittedRosterAfter(Record.Generation);

    /// <summary>Whether it is no member any more: by decision of a person, or since another site is the witness in its place.</summary>
    public bool IsRemoved => Record.IncarnationOf(_site.Name) is null;

    /// <summary>Why this site's data are not the group's.</summary>
    public string ReasonNotToBelong() => IsRemoved
        ? $"{_site.Name} was removed from group {Id}"
        : $"{_site.Name} has lost its data of group {Id}, and the other sites have not let it rejoin yet";

    /// <summary>
    /// Whether a question has to wait. Until it has met all, a site's acknowledgements are no better than its votes: except where the
    /// others have let it in.
    /// </summary>
    public bool MustMeetFirst(GroupFrameKind kind) => kind switch
    {
        GroupFrameKind.PreVote or GroupFrameKind.Vote => !MayVote,
        GroupFrameKind.Append or GroupFrameKind.Snapshot => Record.Generation == 1 && !MayVote,
        _ => false,
    };

    private bool HoldsGeneration(FoundingRecord record) =>
        record.Index <= _log.CommitIndex || _log.RosterAfter(record.Index - 1)?.Generation == record.Generation;

    // ---- the others -----------------------------------------------------------------------------------------------------

    /// <summary>Whether a site is reached. One that can write nothing counts as down.</summary>
    public bool IsReachable(string site) => _site.Transport.Peer(site) is { IsUp: true, Disk: < DiskState.Stalled } && !IsUnheard(site);

    /// <summary>Whether a site is reached, and its disk works.</summary>
    public bool IsFit(string site) => _site.Transport.Peer(site) is { IsUp: true, Disk: DiskState.Working } && !IsUnheard(site);

    /// <summary>Whether a member gets nothing of this group and is not heard in it, although this site does not bar it.</summary>
    public bool IsUnheard(string site) => Forks.Has(site) || (IsWitness ? IsBarredByPartner(site) : IsUnfitWitness(site));

    /// <summary>Ceases to hear a member with another history. Neither may count the other's log as a copy of its own.</summary>
    public void NoteFork(string site)
    {
        if (Forks.Add(site)) _applier.Forked(site);
        Guard.Forget(site);
    }

    /// <summary>Notes a fork that this site has found, and tells the member, whose own log may not show it.</summary>
    public Task ReportForkAsync(string site)
    {
        NoteFork(site);
        return SendAsync(site, new GroupFrame { Kind = GroupFrameKind.Forked }, default);
    }

    // A site that does not know of the bar would go on with the witness, and its partner would get those changes later. Two that bar each
    // other are both heard, or a stolen site could keep its partner from removing it.
    private bool IsBarredByPartner(string site) => _site.Transport is { IsNarrowed: true } transport
        && Remaining.Remove(site) is [var partner] && transport.Bars(partner, site) && !transport.Bars(site, partner);

    /// <summary>Whether a site is the witness, and may not be any more.</summary>
    /// <remarks>A partner that this site bars has no say in that: only with the witness can this site remove it.</remarks>
    public bool IsUnfitWitness(string site) =>
        site == Founding.Witness && _site.Transport.IsNarrowed && !IsWitness && !_site.Transport.MayWitness(site, Remaining)
        && !_site.Transport.MayWitness(site, Remaining.RemoveAll(other => _site.Transport.Peer(other) is { IsBarred: true }));

    /// <summary>Whether no message passes between this site and a member, since one of them does not allow it.</summary>
    public bool IsShutOut(string site) => _site.Transport.Peer(site) is { IsBarred: true } or { Bars: true } || IsUnheard(site);

    /// <summary>How long a round trip to the slowest member that is up may take now.</summary>
    public TimeSpan Delay => Slowest(static peer => peer.Delay);

    /// <summary>How long a proposal or a barrier may take: long enough for an election that has to be repeated.</summary>
    public TimeSpan ProposeTime => _site.Options.ProposeTimeMax + (25 * Delay);

    /// <summary>The longest of some time over the members that are up.</summary>
    public TimeSpan Slowest(Func<GroupPeer, TimeSpan> time)
    {
        var longest = TimeSpan.Zero;
        foreach (var other in Others)
        {
            if (_site.Transport.Peer(other) is { IsUp: true } peer && time(peer) > longest) longest = time(peer);
        }

        return longest;
    }

    /// <summary>Whether a majority is reached.</summary>
    public bool ReachesMajority =>
        IsAlone || CountOthers(static (members, other) => members.IsReachable(other)) >= (Others.Length + 1) / 2;

    /// <summary>Whether a majority is known to be away. Waiting for one is worth it only while it may come back in a moment.</summary>
    public bool IsMajorityAway => !IsAlone
        && CountOthers(static (members, other) => !members.IsAway(other)) < (Others.Length + 1) / 2;

    /// <summary>Whether a majority is known to be away, or will be once the members that drain have ended.</summary>
    public bool IsMajorityLeaving => !IsAlone
        && CountOthers(static (members, other) => !members.IsAway(other) && !members.IsDraining(other)) < (Others.Length + 1) / 2;

    /// <summary>Whether the other members have a majority with this site, and none without it.</summary>
    public bool IsNeededByOthers => Others.Length > 0 && ReachesMajority
        && CountOthers(static (members, other) => members.IsReachable(other) && !members.IsDraining(other)) <= (Others.Length + 1) / 2;

    /// <summary>A clause that names the members that are not reached, or about to end: "Site2 and Site3 are down".</summary>
    public string Absence => Unreached() is [_, ..] sites
        ? string.Join(" and ", sites.GroupBy(StateOf, static (state, same) =>
            $"{string.Join(" and ", same)} {(same.Count() == 1 ? "is" : "are")} {state}"))
        : "another site was down";

    /// <summary>What to do about <see cref="Absence"/>.</summary>
    public string AbsenceAdvice => Unreached() switch
    {
        [] => "Retry",
        var sites when Array.Exists(sites, Forks.Has) => "Run 'cheops incidents'",
        var sites when Array.Exists(sites, IsShutOut) => "Check CHEOPS_ALLOW at these sites, then retry",
        var sites when Array.Find(sites, site => !_site.CanWrite(site)) is { } sick => $"Check the disk of {sick}, then retry",
        [var site] => $"Retry when {site} is up",
        _ => "Retry when enough of these sites are up",
    };

    private string[] Unreached() => [.. Others.Where(site => !IsReachable(site) || IsDraining(site))];

    private string StateOf(string site) => Forks.Has(site) ? "excluded for a different history of changes"
        : IsShutOut(site) ? "excluded by CHEOPS_ALLOW"
        : !_site.CanWrite(site) ? "unable to write to disk"
        : IsDraining(site) ? "draining"
        : "down";

    private bool IsAway(string site) => _site.Post.IsAway(site) || IsUnheard(site) || !_site.CanWrite(site);

    private bool IsDraining(string site) => _site.Transport.Peer(site) is { IsDraining: true };

    /// <summary>Whether a member has other data than belong to the group.</summary>
    public bool IsStranger(string site) =>
        _site.IncarnationOf(site) is { IsUnknown: false } now && Record.IncarnationOf(site) is { } belongs && now != belongs;

    /// <summary>Whether some member has.</summary>
    public bool HasStrangers() => Others.Any(IsStranger);

    /// <summary>Takes over a record that is newer than its own, and durable.</summary>
    public void Adopt(FoundingRecord record)
    {
        Others = [.. record.Voters.Where(v => !_site.IsHere(v))];
        Volatile.Write(ref _founding, record.Founding);
        Volatile.Write(ref _record, record);
    }

    private bool Counts(string site, Incarnation incarnation) =>
        Record.IncarnationOf(site) == incarnation
        && (_log.RosterAfter(_applier.Index) is not { } pending || pending.IncarnationOf(site) == incarnation);

    // ---- questions and answers ------------------------------------------------------------------------------------------

    /// <summary>Tells a member something that it also learns otherwise, should the message be lost.</summary>
    public Task TellAsync(string site, GroupFrame notice, ReadOnlyMemory<byte> body = default) =>
        IsReachable(site) ? SendAsync(site, notice, body) : Task.CompletedTask;

    private async Task SendAsync(string site, GroupFrame notice, ReadOnlyMemory<byte> body)
    {
        try
        {
            notice = notice with { Group = Id, Generation = (uint)Record.Generation };
            await _site.Post.SendAsync(site, notice, body, _site.Options.ProposeTimeMax);
        }
        catch (IOException)
        {
            // The next heartbeat tells it too.
        }
    }

    /// <summary>Asks a member. Only the incarnation that belongs to the group answers.</summary>
    /// <exception cref="IOException">It is not reached, or refuses.</exception>
    /// <exception cref="TimeoutException">It did not answer.</exception>
    public async Task<GroupFrame> AskAsync(
        string site, GroupFrame question, ReadOnlyMemory<byte> body, TimeSpan timeout, CancellationToken token)
    {
        if (!IsReachable(site)) throw new IOException($"{site} is down");
        if (question.Kind is GroupFrameKind.PreVote or GroupFrameKind.Vote && !Guard.Allows(question, Others))
            throw new IOException($"{_site.Name} may lack committed changes");
        var answer = await AskAnyAsync(site, question, body, timeout, token);
        if (answer.Frame.Kind == GroupFrameKind.Refused) throw new IOException($"{site} refuses: {(GroupRefusal)answer.Frame.A}");
        return answer.Frame;
    }

    /// <summary>Asks a member; a refusal is an answer too, unless one of the two does not belong to the group.</summary>
    public async Task<GroupMessage> AskAnyAsync(
        string site, GroupFrame question, ReadOnlyMemory<byte> body, TimeSpan timeout, CancellationToken token)
    {
        if (IsUnheard(site)) throw new IOException($"{site} may not take part in group {Id} now");
        var frame = question with { Group = Id, Generation = (uint)Record.Generation };
        var answer = await _site.Post.AskAsync(site, frame, body, timeout, token);
        // Who says that this site is no member knows less of the members than this site, or more.
        if (!Counts(site, answer.Frame.Incarnation) || answer.Refuses(GroupRefusal.UnknownGroup) || answer.Refuses(GroupRefusal.Incarnation)
            || answer.Refuses(GroupRefusal.NotMember))
        {
            StrangerMet?.Invoke(site);
            var reason = $"{site} does not belong to group {Id} now";

            // A leader may have appended the entry before its removal.
            var isAppended = question.Kind == GroupFrameKind.Propose && answer.Frame.Kind == GroupFrameKind.Reply;
            throw isAppended ? new GroupException(GroupError.Unknown, reason, false) : new IOException(reason);
        }

        return answer;
    }

    /// <summary>Answers a question of a member.</summary>
    public ValueTask ReplyAsync(string to, GroupFrame question, long a, long b = 0, long c = 0) =>
        _site.Post.AnswerAsync(to, question, Answer(GroupFrameKind.Reply, a, b, c));

    /// <summary>Refuses one.</summary>
    public ValueTask RefuseAsync(string to, GroupFrame question, GroupRefusal reason) =>
        _site.Post.AnswerAsync(to, question, Answer(GroupFrameKind.Refused, (long)reason, 0, 0));

    private GroupFrame Answer(GroupFrameKind kind, long a, long b, long c) =>
        new() { Kind = kind, Group = Id, Generation = (uint)Record.Generation, A = a, B = b, C = c };

    private int CountOthers(Func<GroupMembers, string, bool> counts)
    {
        var count = 0;
        foreach (var other in Others) count += counts(this, other) ? 1 : 0;
        return count;
    }
}
