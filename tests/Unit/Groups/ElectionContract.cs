using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Raft.Consensus;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Store.Log;
using Cheops.Tests.Twins;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Groups;

[InRealTime]
public sealed class DotNextElectionTests : ElectionContract
{
    private protected override TimeProvider Time => TimeProvider.System;

    private protected override ElectionFactory Elections => DotNextElection.Make;

    private protected override Task PassAsync() => Task.Delay(5);
}

[InSimulatedTime]
public sealed class SeededElectionTests : ElectionContract
{
    private readonly FakeTimeProvider _time = SimulatedTime.NewClock();

    private protected override TimeProvider Time => _time;

    private protected override ElectionFactory Elections => SeededElection.With(_time, new Random(SimulatedTime.Seed));

    private protected override Task PassAsync() => SimulatedTime.PassAsync(_time, 5, 5);
}

/// <summary>What the groups rely on in an election. The site under test is A; the test plays B and C.</summary>
public abstract class ElectionContract : IAsyncLifetime
{
    // No test lasts as long as the first, so only what the test does makes something happen.
    private static readonly TimeSpan Never = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(50);

    private readonly MemoryOperationLog _disk = new();
    private readonly GroupLog _log;
    private readonly ScriptedVoters _voters = new();
    private IElection _election = null!;

    protected ElectionContract() => _log = new GroupLog(default, _disk, new RecoveredGroup(), new RecentBudget(), 0);

    private protected abstract TimeProvider Time { get; }

    private protected abstract ElectionFactory Elections { get; }

    private protected abstract Task PassAsync();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _election.StopAsync();

    // ---- as a candidate -------------------------------------------------------------------------------------------------

    [Fact]
    public async Task A_candidate_with_a_majority_leads_in_the_next_term_which_begins_with_an_entry_of_its_own()
    {
        await FillLogAsync(3, 3);
        _voters.Vote = (voter, candidacy) => voter == "B" ? Granted(candidacy) : null;
        await LeadAsync();
        Assert.Equal(("A", 4, (3, 4)), (_log.VotedFor, _log.Term, _log.Last));
        Assert.Equal(EntryKind.Begin, (await _log.ReadAsync(3)).Kind);
        Assert.Equal(0, _log.CommitIndex);
        Assert.Equal([new Candidacy(4, 2, 3)], _voters.PreVotes.Concat(_voters.Votes).Distinct());
        Assert.Equal(["A"], _voters.Leaders);
        Assert.False(_election.LeadEnded.IsCancellationRequested);
    }

    [Fact]
    public async Task A_follower_that_hears_no_leader_campaigns_after_the_election_time()
    {
        var begun = Time.GetTimestamp();
        await StartAsync(4 * Short);
        await UntilAsync(() => _election.Leader == "A");
        Assert.True(Time.GetElapsedTime(begun) > 3 * Short);
    }

    [Fact]
    public async Task A_pre_vote_without_a_majority_changes_no_term_and_is_repeated()
    {
        _voters.PreVote = (voter, candidacy) => voter == "B" ? Refused(candidacy.Term + 5) : null;
        await StartAsync(Short);
        await UntilAsync(() => _voters.PreVotes.Count > 6);
        Assert.Equal((0, null), (_log.Term, _election.Leader));
        Assert.Empty(_voters.Votes);
    }

    [Fact]
    public async Task A_pre_vote_waits_for_every_voter_and_is_void_when_a_leader_is_heard_meanwhile()
    {
        await FillLogAsync(1);
        var slow = new TaskCompletionSource();
        _voters.Delay = voter => voter == "C" ? slow.Task : Task.CompletedTask;
        await StartAsync(Never, campaigns: true);
        await UntilAsync(() => _voters.PreVotes.Count == 3);
        await AppendAsync("B", term: 1, before: (1, 1));
        slow.SetResult();
        await PassAsync(4 * Short);
        Assert.Equal((1, "B"), (_log.Term, _election.Leader));
        Assert.Empty(_voters.Votes);
    }

    [Fact]
    public async Task A_candidate_without_a_majority_tries_again_in_a_later_term()
    {
        _voters.Vote = (_, candidacy) => candidacy.Term < 3 ? Refused(candidacy.Term) : Granted(candidacy);
        await StartAsync(Short);
        await UntilAsync(() => _election.Leader == "A");
        Assert.Equal(1, _log.LastIndex);
        Assert.True(_log.Last.Term >= 3);
    }

    [Fact]
    public async Task A_candidate_that_is_told_a_later_term_follows_in_it()
    {
        _voters.Vote = (_, _) => Refused(7);
        await StartAsync(Never, campaigns: true);
        await UntilAsync(() => _log.Term == 7);
        Assert.Equal((null, null, 0), (_log.VotedFor, _election.Leader, _log.LastIndex));
    }

    [Fact]
    public async Task A_vote_that_cannot_be_written_is_reported()
    {
        _disk.Capacity = 0;
        await StartAsync(Never, campaigns: true);
        await UntilAsync(() => !_voters.Failures.IsEmpty);
        Assert.Empty(_voters.Votes);
    }

    [Fact]
    public async Task A_voter_alone_leads_at_once_in_the_term_of_its_log()
    {
        await FillLogAsync(2);
        await StartAsync(Never, voters: ["A"]);
        Assert.Equal(("A", 2, 1), (_election.Leader, _log.Term, _log.LastIndex));
        Assert.False(_election.LeadEnded.IsCancellationRequested);
    }

    [Fact]
    public async Task On_standby_it_follows_but_campaigns_only_after_it_has_left()
    {
        await StartAsync(Short, isStandby: true);
        await _election.CampaignAsync(default);
        Assert.Equal(AppendResult.TakenWithLeaderTerm, (await AppendAsync("B", term: 1, before: (0, 0), 1)).Result);
        await UntilAsync(() => _voters.Leaders.ToArray() is ["B", null]);
        await PassAsync(4 * Short);
        Assert.True(_election.IsStandby);
        Assert.Empty(_voters.PreVotes);
        await _election.LeaveStandbyAsync(default);
        await UntilAsync(() => _election.Leader == "A");
    }

    [Fact]
    public async Task Whoever_votes_or_campaigns_at_once_keeps_the_time_that_was_drawn_for_it()
    {
        await StartAsync(Never);
        var drawn = _election.ElectionTime;
        Assert.InRange(drawn, Never, 2 * Never);
        _election.ForgetLeader();
        await _election.CampaignAsync(default);
        await UntilAsync(() => _election.Leader == "A");
        Assert.Equal(drawn, _election.ElectionTime);
    }

    [Fact]
    public async Task The_election_time_keeps_its_place_in_a_new_range()
    {
        await StartAsync(Never);
        var drawn = _election.ElectionTime.TotalMilliseconds;
        _election.SetElectionTime(6 * Never);
        Assert.Equal(6 * drawn, _election.ElectionTime.TotalMilliseconds, tolerance: 1);
        _election.SetElectionTime(Never);
        Assert.Equal(drawn, _election.ElectionTime.TotalMilliseconds, tolerance: 1);
    }

    // ---- as the leader --------------------------------------------------------------------------------------------------

    [Fact]
    public async Task A_leader_stays_and_refuses_candidates_while_a_majority_responds_to_its_heartbeats()
    {
        _voters.Heartbeat = (follower, term) => follower == "B" ? term : null;
        await LeadAsync();
        await UntilAsync(() => _voters.Heartbeats.Count(follower => follower == "B") > 3);
        Assert.Equal(Refused(1), await _election.TakeVoteAsync("C", new(2, 9, 1), default));
        Assert.False(_election.LeadEnded.IsCancellationRequested);
        Assert.Equal(["B", "C"], _voters.Heartbeats.Distinct().Order());
    }

    [Theory]
    [InlineData(null, 1)]
    [InlineData(5L, 5)]
    public async Task A_leader_steps_down_without_a_majority_or_for_a_later_term_but_is_still_named(long? termThere, long term)
    {
        await LeadAsync();
        var ended = _election.LeadEnded;
        _voters.Heartbeat = (_, _) => termThere;
        await UntilAsync(() => ended.IsCancellationRequested);
        Assert.Equal((term, "A"), (_log.Term, _election.Leader));
    }

    [Theory]
    [InlineData("B")]
    [InlineData("C")]
    public async Task A_leader_steps_down_for_a_later_term_of_one_follower_although_a_majority_has_responded_before(string ahead)
    {
        await LeadAsync();
        var (ended, rounds) = (_election.LeadEnded, 0);
        _voters.Heartbeat = (follower, term) =>
        {
            if (follower != ahead) return term;
            Thread.Sleep(2);
            Interlocked.Increment(ref rounds);
            return 5;
        };
        await UntilAsync(() => ended.IsCancellationRequested || rounds > 100);
        Assert.Equal((true, 5), (ended.IsCancellationRequested, _log.Term));
    }

    [Fact]
    public async Task A_leader_follows_a_later_one()
    {
        await LeadAsync();
        var ended = _election.LeadEnded;
        await AppendAsync("B", term: 2, before: (1, 1));
        Assert.Equal((true, "B", 2), (ended.IsCancellationRequested, _election.Leader, _log.Term));
    }

    [Fact]
    public async Task Only_a_leader_resigns()
    {
        await LeadAsync();
        var ended = _election.LeadEnded;
        Assert.True(await _election.ResignAsync(default));
        Assert.Equal((true, null, 1), (ended.IsCancellationRequested, _election.Leader, _log.Term));
        Assert.False(await _election.ResignAsync(default));
    }

    [Fact]
    public async Task A_leader_that_is_stopped_takes_part_in_nothing()
    {
        await LeadAsync();
        var ended = _election.LeadEnded;
        await _election.StopAsync();
        Assert.Equal((true, null), (ended.IsCancellationRequested, _election.Leader));
        var error = await Record.ExceptionAsync(() => AppendAsync("B", term: 2, before: (1, 1), 2));
        Assert.True(error is ObjectDisposedException or OperationCanceledException, $"{error}");
        Assert.Equal((1, 1), (_log.Term, _log.LastIndex));
    }

    // ---- as a voter -----------------------------------------------------------------------------------------------------

    [Theory]
    [InlineData("B", 4, 2, 3, true, 4)]
    [InlineData("B", 3, 2, 3, true, 3)]
    [InlineData("B", 5, 1, 4, true, 5)]
    [InlineData("B", 4, 1, 3, false, 4)]
    [InlineData("B", 4, 9, 2, false, 4)]
    [InlineData("B", 2, 2, 3, false, 3)]
    [InlineData("Z", 4, 2, 3, false, 3)]
    public async Task A_vote_goes_to_a_voter_whose_term_and_log_are_not_behind(
        string from, long term, long lastIndex, long lastTerm, bool isGranted, long termAfter)
    {
        await FillLogAsync(1, 3);
        await StartAsync(Never);
        var expected = new VoteResponse(3, isGranted ? VoteResult.Granted : VoteResult.Refused);
        Assert.Equal(expected, await _election.TakePreVoteAsync(from, new(term, lastIndex, lastTerm), default));
        Assert.Equal((3, null), (_log.Term, _log.VotedFor));
        Assert.Equal(expected, await _election.TakeVoteAsync(from, new(term, lastIndex, lastTerm), default));
        Assert.Equal((termAfter, isGranted ? from : null), (_log.Term, _log.VotedFor));
    }

    [Fact]
    public async Task A_site_votes_for_one_candidate_in_a_term()
    {
        await StartAsync(Never);
        Assert.Equal(VoteResult.Granted, (await _election.TakeVoteAsync("B", new(1, 0, 0), default)).Result);
        Assert.Equal(VoteResult.Refused, (await _election.TakeVoteAsync("C", new(1, 0, 0), default)).Result);
        Assert.Equal(VoteResult.Granted, (await _election.TakeVoteAsync("B", new(1, 0, 0), default)).Result);
        Assert.Equal(VoteResult.Granted, (await _election.TakeVoteAsync("C", new(2, 0, 0), default)).Result);
    }

    [Fact]
    public async Task A_follower_that_has_heard_a_leader_refuses_candidates_until_it_forgets_it()
    {
        await StartAsync(Never);
        await AppendAsync("B", term: 1, before: (0, 0));
        Assert.Equal(Refused(1), await _election.TakePreVoteAsync("C", new(2, 0, 0), default));
        Assert.Equal(Refused(1), await _election.TakeVoteAsync("C", new(2, 0, 0), default));
        Assert.Equal((1, "B"), (_log.Term, _election.Leader));
        _election.ForgetLeader();
        Assert.Equal(VoteResult.Granted, (await _election.TakeVoteAsync("C", new(2, 0, 0), default)).Result);
        Assert.Equal(["B", null], _voters.Leaders);
    }

    [Fact]
    public async Task A_site_that_knows_no_leader_votes_although_its_machine_has_booted_less_than_an_election_time_ago()
    {
        await StartAsync(TimeSpan.FromDays(10));
        Assert.Equal(VoteResult.Granted, (await _election.TakePreVoteAsync("B", new(1, 0, 0), default)).Result);
        Assert.Equal(VoteResult.Granted, (await _election.TakeVoteAsync("B", new(1, 0, 0), default)).Result);
        await AppendAsync("B", term: 1, before: (0, 0));
        _election.ForgetLeader();
        Assert.Equal(VoteResult.Granted, (await _election.TakeVoteAsync("C", new(2, 0, 0), default)).Result);
    }

    // ---- as a follower --------------------------------------------------------------------------------------------------

    [Theory]
    [InlineData(2, 3, 2, new long[] { 2 }, 2, 4, "1 2 2 2")]
    [InlineData(3, 3, 2, new long[] { 2 }, 1, 4, "1 2 2 2")]
    [InlineData(3, 1, 1, new long[] { 3 }, 2, 2, "1 3")]
    [InlineData(2, 0, 0, new long[] { 1 }, 1, 1, "1 2 2")]
    [InlineData(2, 2, 2, new long[] { }, 2, 2, "1 2 2")]
    [InlineData(3, 2, 2, new long[] { }, 1, 2, "1 2 2")]
    [InlineData(3, 4, 2, new long[] { 3 }, 0, 3, "1 2 2")]
    [InlineData(3, 3, 1, new long[] { 3 }, 0, 3, "1 2 2")]
    public async Task Entries_are_taken_where_they_continue_the_log(
        long term, long indexBefore, long termBefore, long[] entries, int result, long lastIndex, string termsAfter)
    {
        await FillLogAsync(1, 2, 2);
        await StartAsync(Never);
        var response = await AppendAsync("B", term, (indexBefore, termBefore), entries);
        Assert.Equal(new AppendResponse(2, (AppendResult)result, lastIndex), response);
        Assert.Equal(termsAfter, string.Join(' ', Enumerable.Range(1, (int)_log.LastIndex).Select(index => _log.TermOf(index))));
        Assert.Equal((term, "B", 0), (_log.Term, _election.Leader, _log.CommitIndex));
    }

    [Fact]
    public async Task A_leader_of_an_earlier_term_is_rejected_and_not_followed()
    {
        await FillLogAsync(2);
        await StartAsync(Never);
        Assert.Equal(new AppendResponse(2, AppendResult.Rejected, 1), await AppendAsync("B", term: 1, before: (0, 0), 1));
        Assert.Equal((null, (1, 2)), (_election.Leader, _log.Last));
    }

    [Fact]
    public async Task An_append_after_an_entry_within_a_snapshot_is_rejected()
    {
        await FillLogAsync(1, 1, 1);
        await _log.ReplaceAsync(3, 1);
        await StartAsync(Never);
        Assert.Equal(AppendResult.Rejected, (await AppendAsync("B", term: 1, before: (2, 1), 1)).Result);
        Assert.Equal(AppendResult.TakenWithLeaderTerm, (await AppendAsync("B", term: 1, before: (3, 1), 1)).Result);
    }

    [Fact]
    public async Task Entries_that_cannot_be_written_fail_the_append_but_not_the_election()
    {
        await FillLogAsync(1);
        await StartAsync(Never);
        _disk.Capacity = 0;
        await Assert.ThrowsAsync<OperationLogException>(() => AppendAsync("B", term: 1, before: (1, 1), 1));
        Assert.Empty(_voters.Failures);
    }

    private static VoteResponse Granted(Candidacy candidacy) => new(candidacy.Term - 1, VoteResult.Granted);

    private static VoteResponse Refused(long term) => new(term, VoteResult.Refused);

    private static List<LoggedEntry> EntriesOf(long[] terms) =>
        [.. terms.Select(term => LoggedEntry.Make(term, EntryKind.Proposed, 0, []))];

    private async Task FillLogAsync(params long[] terms)
    {
        await _log.VoteAsync(terms[^1], null);
        await _log.TakeAsync(1, EntriesOf(terms));
    }

    private Task StartAsync(TimeSpan electionTime, bool campaigns = false, bool isStandby = false, ImmutableArray<string>? voters = null)
    {
        _election = Elections(new ElectionSettings("A", voters ?? ["A", "B", "C"], electionTime, Short / 5, isStandby), _log, _voters);
        return _election.StartAsync(campaigns, default);
    }

    private async Task LeadAsync()
    {
        await StartAsync(Never, campaigns: true);
        await UntilAsync(() => !_voters.Heartbeats.IsEmpty);
    }

    private async Task<AppendResponse> AppendAsync(string from, long term, (long Index, long Term) before, params long[] entries) =>
        await _election.TakeEntriesAsync(from, new Append(term, before.Index, before.Term, EntriesOf(entries)), default);

    private async Task PassAsync(TimeSpan time)
    {
        for (var begun = Time.GetTimestamp(); Time.GetElapsedTime(begun) < time;) await PassAsync();
    }

    private async Task UntilAsync(Func<bool> holds)
    {
        for (var begun = Time.GetTimestamp(); !holds(); await PassAsync())
            Assert.True(Time.GetElapsedTime(begun) < TimeSpan.FromMinutes(3), $"in vain: term {_log.Term}, leader {_election.Leader}");
    }

    // A votes for itself. The others grant everything, until a test says otherwise.
    private sealed class ScriptedVoters : IElectorate
    {
        public Func<string, Candidacy, VoteResponse?> PreVote { get; set; } = (_, candidacy) => Granted(candidacy);

        public Func<string, Candidacy, VoteResponse?> Vote { get; set; } = (_, candidacy) => Granted(candidacy);

        public Func<string, long, long?> Heartbeat { get; set; } = (_, term) => term;

        public Func<string, Task> Delay { get; set; } = _ => Task.CompletedTask;

        public ConcurrentQueue<Candidacy> PreVotes { get; } = new();

        public ConcurrentQueue<Candidacy> Votes { get; } = new();

        public ConcurrentQueue<string> Heartbeats { get; } = new();

        public ConcurrentQueue<string?> Leaders { get; } = new();

        public ConcurrentQueue<Exception> Failures { get; } = new();

        public bool IsReachable(string voter) => true;

        public async Task<VoteResponse?> AskForPreVoteAsync(string voter, Candidacy candidacy, CancellationToken cancellation)
        {
            PreVotes.Enqueue(candidacy);
            await Delay(voter);
            return voter == "A" ? Granted(candidacy) : PreVote(voter, candidacy);
        }

        public Task<VoteResponse?> AskForVoteAsync(string voter, Candidacy candidacy, CancellationToken cancellation)
        {
            Votes.Enqueue(candidacy);
            return Task.FromResult(voter == "A" ? Granted(candidacy) : Vote(voter, candidacy));
        }

        public long? SendHeartbeat(string follower, long term)
        {
            Heartbeats.Enqueue(follower);
            return Heartbeat(follower, term);
        }

        public void OnLeaderChanged(string? leader) => Leaders.Enqueue(leader);

        public void OnFailed(Exception reason) => Failures.Enqueue(reason);
    }
}
