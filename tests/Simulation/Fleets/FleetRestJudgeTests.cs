using static Cheops.Tests.Simulation.Fleets.FleetJudgeTests;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>Each lie about a fleet at rest, and the truth next to it.</summary>
public sealed class FleetRestJudgeTests
{
    private const int Last = FleetScenario.LastWave;

    private static FleetFact[] Begun =>
        [.. Write("w1", null, "ann"), Head("w1", "w1", 0), .. Write("w2", "w1", "bob"), Head("w2", "w2", 0)];

    private static ShopAtRest Shop => new("shop", Last, [("tea", "w2")]) { Head = ("office", 2), State = "ready", Edition = 2 };

    private static ShopAtRest Office => Shop with { Site = "office", Wave = null };

    private static ShopAtRest Drifted => Shop with { Values = [("tea", "drift")], State = "differs" };

    private static AuthorAtRest Author => Telling("ready");

    private static Signed TakenAtFirst => Head("w1", "w1", 0) with { Author = "spare", Epoch = (2, 0) };

    [Fact]
    public void A_fleet_at_rest_has_one_author_whose_head_all_know()
    {
        Finds(null, Shop, Author);
        Finds(FleetRestJudge.Rests, Shop);
        Finds(FleetRestJudge.Rests, Shop, Author, Author with { Site = "spare" });
        Finds(FleetRestJudge.Rests, Shop, Author with { State = "rolling out" });
        Finds(FleetRestJudge.Rests, Shop with { Head = ("office", 1) }, Author);
        Finds(FleetRestJudge.Rests, Shop with { State = "working" }, Telling("working"));
    }

    [Fact]
    public void A_ready_site_has_exactly_the_edition()
    {
        Finds(FleetRestJudge.Truth, Shop with { Values = [("tea", "w1")] }, Author);
        Finds(FleetRestJudge.Truth, Shop with { Values = [("tea", "w1")], Edition = 1 }, Author);
        Finds(FleetRestJudge.Truth, Shop with { Values = [] }, Author);
        Finds(FleetRestJudge.Truth, Shop with { Values = [("tea", "w2"), ("tea", "w2")] }, Author);
        Finds(FleetRestJudge.Truth, Shop with { Values = [("tea", "w2"), ("coffee", "w1")] }, Author);
    }

    [Fact]
    public void A_ready_site_keeps_another_resource_only_if_somebody_was_told()
    {
        FleetFact[] unanswered = [new Asked("w3", "coffee", "ann"), new Written("shop", "coffee", null, "w3", "ann") { Request = "w3" }];
        Assert.False(IsFound(unanswered));
        Assert.True(IsFound([.. unanswered, new Answered("w3", 201)]));
        Assert.True(IsFound([.. unanswered, new Answered("w3", 201), new DiskLost("shop")]));
        Assert.True(IsFound([new DiskLost("shop"), new LeftoversTold("shop"), .. unanswered, new Answered("w3", 201)]));
        Assert.False(IsFound([.. unanswered, new Answered("w3", 201), new DiskLost("shop"), new LeftoversTold("shop")]));

        static bool IsFound(FleetFact[] facts) => new FleetRestJudge(
            HistoryOf([.. Begun, .. facts]), [Author], [Office, Shop with { Values = [("tea", "w2"), ("coffee", "w3")] }])
            .JudgeSites().Any();
    }

    [Fact]
    public void The_author_tells_what_a_site_tells_and_that_is_true()
    {
        Finds(null, Drifted, Telling("differs"));
        Finds(FleetRestJudge.Truth, Drifted, Author);
        Finds(FleetRestJudge.Truth, Drifted, Telling("failed"));
        Finds(FleetRestJudge.Truth, Shop, Telling("differs"));
        Finds(FleetRestJudge.Truth, Shop, Telling("not heard"));
        Finds(FleetRestJudge.Truth, Shop with { State = "failed" }, Telling("failed"));
        Finds(FleetRestJudge.Truth, Shop with { Wave = 1 }, Author);
    }

    [Fact]
    public void A_site_behind_a_halt_has_the_edition_that_it_names()
    {
        var halted = Author with { State = "halted", Waves = new Dictionary<int, (int, bool)> { [Last] = (1, false) } };
        Finds(null, Shop with { Values = [("tea", "w1")], Edition = 1 }, halted);
        Finds(FleetRestJudge.Truth, Shop with { Edition = 1 }, halted);
    }

    [Fact]
    public void A_site_outside_the_fleet_tells_no_state()
    {
        var alone = Author with { Waves = new Dictionary<int, (int, bool)>() };
        Finds(null, Shop with { Wave = null, State = null }, alone);
        Finds(FleetRestJudge.Truth, Shop with { Wave = null }, alone);
    }

    [Fact]
    public void With_automatic_repair_no_drift_stays() => Assert.Equal(
        FleetRestJudge.Mends,
        new FleetRestJudge(HistoryOf(Begun), [Telling("differs")], [Office, Drifted]) { RepairsDrift = true }
            .JudgeSites().Single().Promise);

    [Fact]
    public void After_a_person_has_mended_nothing_differs_or_halts()
    {
        Assert.Empty(new FleetRestJudge(HistoryOf(Begun), [Author], [Office, Shop]).JudgeAllReady());
        Assert.Equal(
            2, new FleetRestJudge(HistoryOf(Begun), [Author with { State = "halted" }], [Office, Drifted]).JudgeAllReady().Count());
    }

    [Fact]
    public void An_acknowledged_write_is_in_the_edition_or_replaced()
    {
        Assert.Empty(Lost("office", []));
        Assert.Equal(["w3"], Lost("office", Write("w3", "w2", "ann")));
        Assert.Equal(["deletion"], Lost("office", Write(null, "w2", "ann")));
        Assert.Empty(Lost("office", [.. Write(null, "w2", "ann"), Head(null, "w2", 0)]));
        Assert.Equal(["w1", "w2"], Lost("office", [Head(null, "w2", 0)]));
        Assert.Equal(["w3"], Lost("office", [new Asked("w3", "tea", "ann"), new Answered("w3", 200)]));
        Assert.Empty(Lost("office", [new Asked("w3", "tea", "ann", IsDeletion: true), new Answered("w3", 404), Head(null, "w2", 0)]));
    }

    [Fact]
    public void A_write_that_a_take_lacks_is_a_conflict_also_if_the_item_is_written_again()
    {
        Assert.Equal(["w2"], Lost("spare", [TakenAtFirst]));
        Assert.Empty(Lost("spare", [TakenAtFirst], ("tea", "w2")));
        Assert.Equal(
            ["w2"], Lost("spare", [TakenAtFirst, .. Write("w3", "w1", "ann", "spare"), Head("w3", "w3", 0) with { Author = "spare" }]));
    }

    [Fact]
    public void A_deletion_spares_a_namesake_only_if_its_own_resource_has_never_left_its_site()
    {
        FleetFact[] own = [.. Write("w3", null, "ann", "spare"), .. Write(null, "w3", "ann", "spare")];
        Assert.Empty(Lost("office", own));
        Assert.Equal(["w3", "deletion"], Lost("office", [new Stored("shop", "w3"), .. own]));
        Assert.Equal(["deletion"], Lost("office", Write(null, "w2", "ann", "spare")));
        Assert.Equal(["w3", "deletion"], Lost("spare", [Head("w2", "w2", 0) with { Author = "spare", Epoch = (2, 0) }, .. own]));
    }

    [Fact]
    public void A_write_goes_with_its_disk_only_if_no_other_admin_site_has_had_it()
    {
        Assert.Empty(Lost("spare", [new Stored("shop", "w2"), new DiskLost("office"), TakenAtFirst]));
        Assert.Equal(["w2"], Lost("spare", [new Stored("spare", "w2"), new DiskLost("office"), TakenAtFirst]));
    }

    private static AuthorAtRest Telling(string state) => new(
        "office", "stable", new Dictionary<int, (int, bool)> { [Last] = (1, true) },
        state == "ready" ? [] : new Dictionary<string, string> { ["shop"] = state });

    private static void Finds(string? promise, ShopAtRest shop, params AuthorAtRest[] authors) => Assert.Equal(
        promise is null ? [] : [promise],
        new FleetRestJudge(HistoryOf(Begun), authors, [Office, shop]).JudgeSites().Select(one => one.Promise).Distinct());

    private static IEnumerable<string> Lost(string author, FleetFact[] facts, params (string, string?)[] conflicts) =>
        new FleetRestJudge(HistoryOf([.. Begun, .. facts]), [Author with { Site = author }], [Office with { Conflicts = conflicts }])
        {
            Admins = ["office", "spare"],
        }.JudgeWrites().Select(one => one.Detail.Split(' ')[1]);
}
