using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>An account of two sites is opened by request 1. Request 2 sets <c>a</c>, and request 3 adds an entry.</summary>
public sealed class LedgerJudgeTests
{
    private const string Right = "a=2 b=1 seats=1 fixed=1 entry3=1";

    private readonly List<Posting> _postings = [];

    public LedgerJudgeTests()
    {
        Post(Booking.Open);
        Post(Booking.Set, "a");
        Post(Booking.Add);
    }

    [Theory]
    [InlineData(Right, Right, "")]
    [InlineData(Right, "a=1 b=1 seats=1 fixed=1 entry3=1", LedgerJudge.Kept)]
    [InlineData("a=2 b=1 seats=1 fixed=1", "a=2 b=1 seats=1 fixed=1", LedgerJudge.Kept)]
    [InlineData(Right, "a=2 b=1 seats=1 fixed=7 entry3=1", LedgerJudge.Kept)]
    [InlineData(Right, "a=2 b=1 seats=1 fixed=1 entry3=2", LedgerJudge.Once)]
    [InlineData(Right, $"{Right} own=5", LedgerJudge.StaysOwn)]
    [InlineData(Right, $"{Right} other=1", LedgerJudge.Equal)]
    [InlineData(Right, null, LedgerJudge.Placed)]
    [InlineData(null, null, LedgerJudge.Placed)]
    public void Replicas_have_what_clients_were_told(string? atA, string? atB, string broken) =>
        Assert.Equal(broken, FirstOf(JudgeOf("&", Found(atA, atB)).Judge()));

    [Theory]
    [InlineData("A")]
    [InlineData("C")]
    public void A_second_replica_and_one_outside_the_sites_are_found(string site)
    {
        var found = Found(Right, Right);
        Assert.Equal(LedgerJudge.Placed, FirstOf(JudgeOf("&", found with { Held = [.. found.Held, Held(site, Right)] }).Judge()));
    }

    [Theory]
    [InlineData(Told.Accepted, null, null, "")]
    [InlineData(Told.Accepted, Right, null, LedgerJudge.Placed)]
    [InlineData(Told.Accepted, Right, Right, LedgerJudge.Placed)]
    [InlineData(Told.Nothing, null, null, "")]
    [InlineData(Told.Nothing, Right, Right, "")]
    [InlineData(Told.Nothing, Right, null, LedgerJudge.Placed)]
    [InlineData(Told.Refused, null, null, LedgerJudge.Placed)]
    public void What_is_closed_is_gone_at_all_sites(Told told, string? atA, string? atB, string broken)
    {
        Post(Booking.Close).Told = told;
        Assert.Equal(broken, FirstOf(JudgeOf("&", Found(atA, atB)).Judge()));
    }

    [Theory]
    [InlineData(Told.Nothing, 2, 2, "")]
    [InlineData(Told.Nothing, 4, 4, "")]
    [InlineData(Told.Nothing, 2, 4, LedgerJudge.Equal)]
    [InlineData(Told.Refused, 4, 4, LedgerJudge.Kept)]
    public void A_value_without_a_response_shows_everywhere_or_nowhere(Told told, int atA, int atB, string broken)
    {
        Post(Booking.Set, "a").Told = told;
        Assert.Equal(broken, FirstOf(JudgeOf("&", Found($"{Right} a={atA}", $"{Right} a={atB}")).Judge()));
    }

    [Theory]
    [InlineData(24, 2, "")]
    [InlineData(24, 4, "")]
    [InlineData(26, 2, LedgerJudge.Kept)]
    public void Of_two_writes_either_may_show_only_if_they_overlap(int atMs, int shown, string broken)
    {
        _postings.Add(new(4, "account1", "B", Booking.Set, "a", atMs) { Told = Told.Accepted, AnsweredAtMs = 45 });
        Assert.Equal(broken, FirstOf(JudgeOf("&", Found($"{Right} a={shown}", $"{Right} a={shown}")).Judge()));
    }

    [Theory]
    [InlineData("a=4 b=4 seats=4 fixed=4", "")]
    [InlineData("a=4 b=1 seats=4 fixed=4", LedgerJudge.Kept)]
    public void A_put_writes_every_field(string held, string broken)
    {
        Post(Booking.Put);
        Assert.Equal(broken, FirstOf(JudgeOf("&", Found($"{Right} {held}", $"{Right} {held}")).Judge()));
    }

    [Fact]
    public void An_entry_that_was_refused_is_found()
    {
        _postings[2].Told = Told.Refused;
        Assert.Equal(LedgerJudge.Refused, FirstOf(JudgeOf("&", Found(Right, Right)).Judge()));
    }

    [Theory]
    [InlineData(0, "")]
    [InlineData(1, LedgerJudge.Kept)]
    public void Shares_add_up(int atB, string broken) =>
        Assert.Equal(broken, FirstOf(JudgeOf("%", Found(Right, $"{Right} seats={atB}")).Judge()));

    [Theory]
    [InlineData("&~", 2, 0, "")]
    [InlineData("&~", 0, 2, "")]
    [InlineData("&~", 3, 3, LedgerJudge.Kept)]
    [InlineData("&", 2, 2, LedgerJudge.Kept)]
    public void Only_a_merge_may_lose_a_value_and_only_to_a_conflict_or_with_its_machine(
        string symbol, int inConflict, int onLostMachine, string broken)
    {
        var found = Found($"{Right} a=1", $"{Right} a=1") with
        {
            InConflicts = new HashSet<int> { inConflict },
            OnlyOnLostMachine = new HashSet<int> { onLostMachine },
        };
        Assert.Equal(broken, FirstOf(JudgeOf(symbol, found).Judge()));
    }

    [Theory]
    [InlineData("&", Told.Accepted, "own=4", "", "")]
    [InlineData("&", Told.Accepted, "", "", LedgerJudge.StaysOwn)]
    [InlineData("&", Told.Accepted, "own=4", "own=4", LedgerJudge.StaysOwn)]
    [InlineData("&&", Told.Accepted, "own=4", "", LedgerJudge.StaysOwn)]
    [InlineData("&&", Told.Refused, "own=4", "", LedgerJudge.StaysOwn)]
    [InlineData("&&", Told.Refused, "", "", "")]
    public void An_own_value_stays_at_its_site_and_one_copy_has_none(string symbol, Told told, string atA, string atB, string broken)
    {
        Post(Booking.SetOwn).Told = told;
        Assert.Equal(broken, FirstOf(JudgeOf(symbol, Found($"{Right} {atA}", $"{Right} {atB}")).Judge()));
    }

    [Theory]
    [InlineData("&&", 2L, "")]
    [InlineData("&&", 1L, LedgerJudge.OneCopy)]
    [InlineData("&&", null, LedgerJudge.OneCopy)]
    [InlineData("&", 1L, "")]
    public void A_read_of_one_copy_shows_what_was_acknowledged_before_it(string symbol, long? seen, string broken)
    {
        Post(Booking.Read, "a").Seen = seen;
        Assert.Equal(broken, FirstOf(JudgeOf(symbol, Found(Right, Right)).JudgeUnrepaired()));
    }

    // From --recovery 1: 700048 at 571aecb1.
    [Theory]
    [InlineData(null, true, -1, "")]
    [InlineData(null, true, 1, LedgerJudge.OneCopy)]
    [InlineData(null, false, -1, LedgerJudge.OneCopy)]
    [InlineData(1L, true, -1, LedgerJudge.OneCopy)]
    public void A_read_may_find_nothing_after_a_deletion_past_its_sites_agent(long? seen, bool isSameSite, int laterMs, string broken)
    {
        var read = Post(Booking.Read, "a");
        read.Seen = seen;
        var bypassed = new Dictionary<string, double> { [isSameSite ? read.Site : "another"] = read.AnsweredAtMs + laterMs };
        Assert.Equal(broken, FirstOf(JudgeOf("&&", Found(Right, Right) with { BypassedAtMs = bypassed }).JudgeUnrepaired()));
    }

    [Theory]
    [InlineData("a=1", false, LedgerJudge.RightOrTold)]
    [InlineData("a=1", true, "")]
    [InlineData("entry3=2", true, LedgerJudge.Once)]
    public void Before_a_repair_a_site_may_be_wrong_if_that_is_told(string atB, bool isTold, string broken)
    {
        var found = Found(Right, $"{Right} {atB}") with { Alarms = isTold ? ["B differs"] : [] };
        Assert.Equal(broken, FirstOf(JudgeOf("&", found).JudgeUnrepaired()));
    }

    [Theory]
    [InlineData(3, "")]
    [InlineData(2, LedgerJudge.RightOrTold)]
    public void A_conflict_tells_of_its_own_action_until_a_repair(int inConflict, string broken)
    {
        var judge = JudgeOf("&~", Found(Right, "a=2 b=1 seats=1 fixed=1") with { InConflicts = new HashSet<int> { inConflict } });
        Assert.Equal(broken, FirstOf(judge.JudgeUnrepaired()));
        Assert.NotEmpty(judge.Judge());
    }

    [Fact]
    public void A_change_that_has_stayed_at_its_site_without_a_warning_is_found()
    {
        _postings[1].IsSilentlyLocal = true;
        Assert.Equal(LedgerJudge.Replicated, FirstOf(JudgeOf("&", Found(Right, Right) with { Alarms = ["B differs"] }).JudgeUnrepaired()));
    }

    [Theory]
    [InlineData(false, "")]
    [InlineData(true, LedgerJudge.GoesOn)]
    public void After_the_repair_no_change_is_refused(bool isAfterRepair, string broken)
    {
        _postings.Add(new(4, "account1", "A", Booking.Add, "", 40) { Told = Told.Refused, IsAfterRepair = isAfterRepair });
        Assert.Equal(broken, FirstOf(JudgeOf("&", Found(Right, Right)).Judge()));
    }

    [Fact]
    public void An_alarm_about_right_replicas_is_found() =>
        Assert.Equal(LedgerJudge.NoFalseAlarm, FirstOf(JudgeOf("&", Found(Right, Right) with { Alarms = ["B differs"] }).Judge()));

    private static string FirstOf(IEnumerable<Violation> broken) => broken.FirstOrDefault()?.Promise ?? "";

    private static AccountAtRest Found(string? atA, string? atB) =>
        new(["A", "B"], [.. atA is null ? [] : new[] { Held("A", atA) }, .. atB is null ? [] : new[] { Held("B", atB) }]);

    // Of two values for a field, the later counts.
    private static HeldAccount Held(string site, string fields) => new(site, fields.Split(' ', StringSplitOptions.RemoveEmptyEntries)
        .Select(field => field.Split('=')).GroupBy(field => field[0]).ToDictionary(all => all.Key, all => (long)(all.Last()[1][0] - '0')));

    private Posting Post(Booking booking, string field = "")
    {
        var number = _postings.Count + 1;
        _postings.Add(new(number, "account1", "A", booking, field, 10 * number) { Told = Told.Accepted, AnsweredAtMs = (10 * number) + 5 });
        return _postings[^1];
    }

    private LedgerJudge JudgeOf(string symbol, AccountAtRest found) => new(new("account1", symbol, ["A", "B"]), _postings, found, new());
}
