using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Recovering;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Ailing;

/// <summary>An account is at A, B and C from the start. A is sick from second 10 to second 50.</summary>
public sealed class SickJudgeTests
{
    private static readonly string[] Sites = ["A", "B", "C"];

    private readonly List<Spell> _spells = [];
    private readonly List<Posting> _postings = [];
    private readonly Dictionary<(string, int), long> _added = [];
    private readonly Allowances _allowances = new();
    private readonly SickHistory _history;

    public SickJudgeTests()
    {
        Account[] accounts = [new("old", "&", [.. Sites]), new("new", "&", [.. Sites]), new("strong", "&&", [.. Sites])];
        _history = new(_spells, accounts, _postings) { AddedAtMs = _added };
        Post("B", Booking.Open, 0);
        Post("B", Booking.Open, 0, account: "strong");
    }

    private string Broken => string.Join(", ", new SickJudge(_history, _allowances).Judge().Select(one => one.Promise).Distinct());

    [Theory]
    [InlineData("B", 200, 10_000, "")]
    [InlineData("B", 200, 10_001, SickJudge.GoesOn)]
    [InlineData("B", 503, 10, SickJudge.GoesOn)]
    [InlineData("B", 507, 10, SickJudge.GoesOn)]
    [InlineData("B", 404, 10, SickJudge.GoesOn)]
    [InlineData("B", 0, 10, SickJudge.GoesOn)]
    [InlineData("A", 504, 30_000, "")]
    public void A_change_at_a_healthy_site_succeeds_in_time(string site, int status, int tookMs, string broken)
    {
        Sicken(isDisk: true, Ailment.Hanging);
        Post(site, Booking.Set, 35_000, status, tookMs);
        Assert.Equal(broken, Broken);
    }

    [Theory]
    [InlineData(true, true, 200, 20_000, "")]
    [InlineData(true, true, 200, 20_001, SickJudge.GoesOn)]
    [InlineData(true, true, 504, 11_000, SickJudge.GoesOn)]
    [InlineData(true, false, 200, 11_000, SickJudge.GoesOn)]
    [InlineData(false, true, 200, 11_000, SickJudge.GoesOn)]
    public void Only_a_slow_disk_excuses_a_late_read(bool isDisk, bool isRead, int status, int tookMs, string broken)
    {
        Sicken(isDisk, Ailment.Slow);
        Post("B", isRead ? Booking.ReadFirst : Booking.Set, 35_000, status, tookMs, "strong");
        Assert.Equal((broken, broken.Length == 0), (Broken, _allowances.Counts.ContainsKey(Allowance.BehindSlowDisk)));
    }

    [Theory]
    [InlineData(35_005, "")]
    [InlineData(35_020, SickJudge.GoesOn)]
    public void Only_a_deletion_that_has_begun_excuses_a_404(int closedMs, string broken)
    {
        Post("B", Booking.Set, 35_000, 404);
        Post("C", Booking.Close, closedMs);
        Assert.Equal(broken, Broken);
    }

    [Theory]
    [InlineData(Ailment.Hanging, "old", 200, false, 10, "")]
    [InlineData(Ailment.Hanging, "old", 200, false, 11_000, SickJudge.GoesOn)]
    [InlineData(Ailment.Hanging, "strong", 503, true, 11_000, "")]
    [InlineData(Ailment.Failing, "old", 500, false, 10, "")]
    [InlineData(Ailment.Failing, "old", 502, true, 10, SickJudge.GoesOn)]
    [InlineData(Ailment.Full, "old", 500, false, 10, SickJudge.GoesOn)]
    public void A_read_with_alternatives_ends_well_at_the_sick_site_too(
        Ailment ailment, string account, int status, bool isAgentsError, int tookMs, string broken)
    {
        Sicken(isDisk: false, ailment);
        Post("A", Booking.ReadFirst, 20_000, status, tookMs, account).IsAgentsError = isAgentsError;
        Assert.Equal(broken, Broken);
    }

    [Theory]
    [InlineData("A", null, "")]
    [InlineData("C", 55_010L, "")]
    [InlineData("C", 55_011L, SickJudge.Spreads)]
    [InlineData("C", null, SickJudge.Spreads)]
    public void An_action_reaches_each_healthy_site(string site, long? atMs, string broken)
    {
        Sicken(isDisk: true, Ailment.Hanging);
        var number = Post("B", Booking.Add, 35_000).Number;
        foreach (var other in Sites.Where(other => other != site)) _added[(other, number)] = 35_005;
        if (atMs is { } late) _added[(site, number)] = late;
        Assert.Equal(broken, Broken);
    }

    [Theory]
    [InlineData(Ailment.Full, "ABC", "A", 32_010, "")]
    [InlineData(Ailment.Full, "ABC", "A", 32_011, SickJudge.Named)]
    [InlineData(Ailment.Full, "ABC", "A", 9_000, SickJudge.Named)]
    [InlineData(Ailment.Full, "BC", "A", 15_000, SickJudge.Named)]
    [InlineData(Ailment.Full, "AB", "A", 15_000, SickJudge.Named)]
    [InlineData(Ailment.Full, "ABC", "B", 15_000, SickJudge.Named)]
    [InlineData(Ailment.Slow, "", "A", 15_000, "")]
    public void Each_site_names_the_sick_one_once_that_has_a_change_to_execute(
        Ailment ailment, string tellers, string named, int atMs, string broken)
    {
        Sicken(isDisk: false, ailment);
        Post("B", Booking.Set, 12_000);
        _history.Alerts.AddRange(tellers.Select(site => new SeenAlert(atMs, $"{site}", named, "operations")));
        Assert.Equal(broken, Broken);
    }

    [Theory]
    [InlineData(Ailment.Hanging, "A", "disk", 74_999, "")]
    [InlineData(Ailment.Hanging, "A", "disk", 75_000, SickJudge.Returns)]
    [InlineData(Ailment.Hanging, "A", "disk", 9_000, SickJudge.OnlySick)]
    [InlineData(Ailment.Hanging, "A", "services", 20_000, SickJudge.OnlySick)]
    [InlineData(Ailment.Hanging, "C", "disk", 20_000, SickJudge.OnlySick)]
    [InlineData(Ailment.Slow, "A", "disk", 20_000, SickJudge.OnlySick)]
    public void An_alert_names_the_part_that_is_sick_and_ends(Ailment ailment, string named, string topic, int atMs, string broken)
    {
        Sicken(isDisk: true, ailment);
        _history.Alerts.Add(new(atMs, "B", named, topic));
        Assert.Equal(broken, Broken);
    }

    // A look is a term, and whether the group is led (L), awake without a leader (-) or asleep (z).
    [Theory]
    [InlineData(Ailment.Slow, "1L 1L 1L", "")]
    [InlineData(Ailment.Slow, "1L 2L", SickJudge.NoElection)]
    [InlineData(Ailment.Slow, "1L 1- 2-", SickJudge.NoElection)]
    [InlineData(Ailment.Slow, "1L 1z 2- 2L", "")]
    [InlineData(Ailment.Slow, "1z 2L 3L", SickJudge.NoElection)]
    [InlineData(Ailment.Hanging, "1L 2L", "")]
    public void Beside_a_slow_disk_only_a_group_that_wakes_has_an_election(Ailment ailment, string looks, string broken)
    {
        Sicken(isDisk: true, ailment);
        _history.Group.AddRange(
            looks.Split(' ').Select((look, index) => new SeenGroup(20_000 + index, look[0] - '0', look[1] == 'L', look[1] != 'z')));
        Assert.Equal(broken, Broken);
    }

    [Theory]
    [InlineData(true, "old", 69_000, "")]
    [InlineData(true, "old", 71_000, SickJudge.Returns)]
    [InlineData(false, "old", 71_000, "")]
    [InlineData(false, "new", 71_000, SickJudge.Returns)]
    public void A_healed_site_serves_again_but_for_what_may_wait_for_a_person(bool isDisk, string account, int atMs, string broken)
    {
        Sicken(isDisk, Ailment.Hanging);
        Post("B", Booking.Open, 70_000, account: "new");
        Post("A", Booking.Set, atMs, 503, account: account);
        Assert.Equal(broken, Broken);
    }

    private void Sicken(bool isDisk, Ailment ailment) => _spells.Add(new("A", isDisk, ailment, 10_000) { UntilMs = 50_000 });

    private Posting Post(string site, Booking booking, int atMs, int status = 200, int tookMs = 10, string account = "old")
    {
        _postings.Add(new(_postings.Count + 1, account, site, booking, "a", atMs)
        {
            Status = status,
            Told = status == 200 ? Told.Accepted : Told.Nothing,
            AnsweredAtMs = atMs + tookMs,
        });
        return _postings[^1];
    }
}
