using System.Collections.Immutable;
using Cheops.Tests.Simulation.Fleets;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>Each lie that the judges of a chain are to find, and the truth next to it.</summary>
public sealed class ChainJudgeTests
{
    private const int Last = FleetScenario.LastWave;
    private const string Office = "office", Canary = "shop1", North = "shop2", Shop = "shop3";

    private static readonly FleetScenario Plan =
        new(ImmutableSortedDictionary<string, int>.Empty.Add(Canary, 1).Add(North, Last).Add(Shop, Last)) { Chain = new([North], [Shop]) };

    // The canary refuses write4, and migrate1 fails in the north.
    private static readonly Stock[] Stocks =
        [new(0, 4, Office, "chart1") { RefusedAt = Canary }, new(0, 1, Office, "web") { HookFailsAt = North }];

    private static readonly ChainEdition First = Edition(1, "web=write1"), Second = Edition(2, "web=write2");
    private static readonly ChainEdition Refused = Edition(3, "chart1=write4 chart2=write5 price=write6");

    private static ChainHead Stable => Head(1, First, First, 0);

    private static ChainHead Rolling => Head(2, Second, First, 1);

    private static ChainHead Deletion => Head(2, ChainEdition.None, ChainEdition.None, 0) with { IsDeleted = true, Removes = true };

    private static StoreOverride Numbering => new("web", "", "kind=shop", "${labels.store}");

    [Theory]
    [InlineData(Canary, "", "${site} $${site}", "shop1 ${site}")]
    [InlineData("", "kind=shop,wave=1", "more", "more")]
    [InlineData("", "", "fewer", "no1")]
    [InlineData("", "wave=1", "no1", "no1")]
    [InlineData("", "wave=1", "tied", null)]
    [InlineData("", "kind=shop,wave=1", "${labels.region}", null)]
    [InlineData(Shop, "", "another's", "no1")]
    public void A_site_beats_labels_and_more_labels_beat_fewer(string site, string labels, string text, string? store) => Assert.Equal(
        store,
        Edition(1, "web=write1", Numbering, new("web", site, labels, text)).GoodsAt(Canary, FactsOf().LabelsOf(Canary), "web")?.Store);

    [Fact]
    public void A_site_writes_only_its_own_value_and_none_without_its_label()
    {
        var edition = Edition(1, "web=write1", Numbering);
        var head = Head(1, edition, edition, 0);
        Finds(null, head, Wrote(Canary, "web", "write1", "no1"), Wrote(Office, "web", "write1"));
        Finds(ChainJudge.OwnValues, head, Wrote(Canary, "web", "write1"));
        Finds(ChainJudge.OwnValues, head, Wrote(Shop, "web", "write1"));
        var share = Wrote(Canary, "web", "earlier", "no1");
        Finds(ChainJudge.Gates, head, share);
        Finds(null, head, head with { Author = "spare" }, share);
        Finds(ChainJudge.OwnValues, head, head with { Author = "spare" }, share with { After = new("earlier", "no2") });
        Finds(ChainJudge.NoLeak, head, new Leaked("web", 1));
    }

    [Fact]
    public void An_edition_without_the_target_of_an_override_halts()
    {
        var (stable, without) = (Edition(1, "web=write1", Numbering), Edition(2, "", Numbering));
        Finds(null, Head(1, stable, stable, 0), Head(2, without, stable, 0) with { IsHalted = true });
        Finds(ChainJudge.Targets, Head(1, stable, stable, 0), Head(2, without, stable, 1));
    }

    [Fact]
    public void A_wave_a_pause_a_pin_a_window_and_a_turn_each_hold_a_site()
    {
        var began = new Began(Canary, Second, (Rolling.Id, Rolling.Id), 30);
        Finds(null, Rolling with { Window = (30, 31), AtOnce = 1, Admitted = [Canary], Pinned = [Shop] }, began);
        Finds(null, Rolling with { Window = (0, 30) }, began with { Minutes = [] });
        Finds(ChainJudge.Gates, Rolling, began with { Site = Shop });
        Finds(ChainJudge.Gates, Rolling, Wrote(Shop, "web", "write2"));
        Finds(ChainJudge.Gates, Rolling with { IsPaused = true }, began);
        Finds(ChainJudge.Gates, Rolling with { Pinned = [Canary] }, began);
        Finds(ChainJudge.Gates, Rolling with { Window = (0, 30) }, began);
        Finds(ChainJudge.Gates, Rolling with { AtOnce = 1, Admitted = [Shop] }, began);
    }

    [Fact]
    public void Only_a_pause_that_a_site_has_heard_holds_it()
    {
        var paused = Head(3, Second, First, 1) with { IsPaused = true };
        Finds(null, Rolling, paused, new Began(Canary, Second, (Rolling.Id, paused.Id)));
        Finds(ChainJudge.Gates, Rolling, paused, new Began(Canary, Second, (paused.Id, paused.Id)));
    }

    [Fact]
    public void Too_many_sites_work_at_once_only_beside_a_fault()
    {
        var (head, work) = (Rolling with { AtOnce = 1 }, new Sight(North, Second, Sight.Working));
        var other = work with { Site = Shop, Ms = 500 };
        Finds(ChainJudge.Few, head, work, other);
        Finds(null, head, work, other, work with { State = Sight.Ready, Ms = 500 });
        Finds(null, head, work with { IsCalm = false }, other);
    }

    [Theory]
    [InlineData(15_000, true, null)]
    [InlineData(15_250, true, ChainJudge.Tells)]
    [InlineData(60_000, false, null)]
    public void A_crash_is_reported_in_time(int toldMs, bool isCalm, string? promise)
    {
        var crashed = new Sight(Shop, First, Sight.Ready) { HasCrashed = true, CountsAsReady = true, IsCalm = isCalm };
        Finds(promise, crashed, crashed with { CountsAsReady = false, Ms = toldMs });
    }

    [Theory]
    [InlineData(20, 21_000, null)]
    [InlineData(20, 20_000, ChainJudge.Soaks)]
    [InlineData(null, 61_000, null)]
    [InlineData(null, 21_000, ChainJudge.Soaks)]
    public void A_wave_soaks_from_when_it_is_ready_unless_a_person_passes_it(int? soak, int passedMs, string? promise)
    {
        FleetFact[] soaking = [Rolling with { SoakSeconds = soak }, new Sight(Canary, Second, Sight.Ready) { Ms = 1_000 }];
        var passed = Head(3, Second, First, Last) with { Ms = passedMs };
        Finds(promise, [.. soaking, passed]);
        Finds(null, [.. soaking, new Commanded("proceed") { Ms = passedMs }, passed]);
    }

    [Fact]
    public void A_third_replacement_waits_unless_the_edition_halts_or_stands_still()
    {
        var heads = Enumerable.Range(2, 4).Select(number => Head(number, Edition(number, $"web=write{number}"), First, 1)).ToArray();
        Finds(null, [Stable, .. heads[..3]]);
        Finds(ChainJudge.Turn, [Stable, .. heads]);
        Finds(null, [Stable, .. heads[..2], heads[2] with { IsHalted = true }, heads[3]]);
        Finds(null, [Stable, .. heads[..3], heads[3] with { StoodStill = true }]);
        Finds(ChainJudge.Turn, [Stable, .. heads[..3], new Commanded(Commanded.Unstock, "web"), heads[3]]);
    }

    [Fact]
    public void A_site_deletes_only_for_a_user_or_a_removal()
    {
        var deleted = new Stocked(Shop, "web", new("write1"), null);
        Finds(null, Asked("web", "write1"), Stable, Deletion, deleted);
        Finds(null, Stable, new Commanded(Commanded.Unstock, "web"), deleted);
        Finds(ChainJudge.Keeps, Asked("web", "write1"), Stable, Deletion with { Removes = false }, deleted);
        Finds(ChainJudge.Keeps, Stable, Deletion, Asked("web", "write1"), deleted);
    }

    [Fact]
    public void A_refusal_holds_the_later_writes_of_its_release_back()
    {
        var later = Asked("chart2", "write5") with { Before = new("earlier") };
        FleetFact[] begun = [Asked("chart1", "write4"), later, Head(1, Refused, Refused, 0)];
        Finds(null, [.. begun, Wrote(Canary, "price", "write6"), Wrote(Shop, "chart2", "write5")]);
        Finds(ChainJudge.HeldBack, [.. begun, Wrote(Canary, "chart2", "write5")]);
    }

    [Fact]
    public void A_hook_has_succeeded_once_before_the_next_write()
    {
        FleetFact[] begun = [Asked("migrate1", "migrate1"), new Migrated("migrate1", "web", "write1"), Stable];
        var (run, write) = (new Stocked(Shop, "migrate1", null, new("migrate1")), Wrote(Shop, "web", "write1"));
        Finds(null, [.. begun, run, write with { Ms = Cluster.WorkMs }]);
        Finds(null, [.. begun, Asked("migrate2", "migrate2"), write]);
        Finds(null, [.. begun, Asked("web", "again"), write]);
        Finds(null, [.. begun, run, new DiskLost(Shop), run]);
        Finds(ChainJudge.Migrates, [.. begun, write]);
        Finds(ChainJudge.Migrates, [.. begun, run, write]);
        Finds(ChainJudge.Migrates, [.. begun, run, run]);
        Finds(ChainJudge.Migrates, [.. begun, run with { Site = North }, write with { Site = North, Ms = Cluster.WorkMs }]);
        FindsAtRest(null, [.. begun, run with { Site = North }], Box(North, Stable, "", Sight.Failed));
        FindsAtRest(ChainJudge.Migrates, [.. begun, run with { Site = North }], Box(North, Stable, "web=write1"));
        FindsAtRest(null, [.. begun, run], Box(Shop, Stable, "web=write1"));
        FindsAtRest(ChainJudge.Migrates, begun, Box(Shop, Stable, "web=write1"));
    }

    [Fact]
    public void At_rest_each_site_has_its_own_value_and_the_author_none()
    {
        var edition = Edition(1, "web=write1", Numbering);
        var head = Head(1, edition, edition, 0);
        FindsAtRest(null, [head], Box(Canary, head, "web=write1=no1"), Box(Shop, head, "", Sight.Failed));
        FindsAtRest(ChainRestJudge.HasOwn, [head], Box(Canary, head, "web=write1"));
        FindsAtRest(ChainRestJudge.HasOwn, [head], Box(Shop, head, "web=write1"));
        FindsAtRest(ChainRestJudge.HasOwn, [head], Box(Office, head, "web=write1=no1"));
    }

    [Fact]
    public void At_rest_a_site_lacks_only_what_depends_on_a_refusal()
    {
        var head = Head(1, Refused, Refused, 0);
        FindsAtRest(null, [head], Box(Canary, head, "price=write6", Sight.Failed));
        FindsAtRest(ChainRestJudge.BlocksLittle, [head], Box(Canary, head, "", Sight.Failed));
        FindsAtRest(ChainRestJudge.BlocksLittle, [Stable], Box(Shop, Stable, "web=write1", Sight.Failed));
    }

    [Fact]
    public void At_rest_only_a_held_site_lacks_the_stable_edition_and_no_crashed_one_is_ready()
    {
        var (box, later) = (Box(Shop, Stable, "web=write1"), Head(1, Second, Second, 0));
        FindsAtRest(FleetRestJudge.Rests, [later], box);
        FindsAtRest(null, [later with { Pinned = [Shop] }], box);
        FindsAtRest(null, [later with { Window = (1, 2) }], box);
        FindsAtRest(FleetRestJudge.Truth, [Stable], box with { Sight = box.Sight with { HasCrashed = true } });
    }

    [Fact]
    public void At_rest_a_removal_has_reached_every_site()
    {
        FindsAtRest(ChainRestJudge.Removed, [Stable, Deletion], Box(Shop, Deletion, "web=write1"));
        FindsAtRest(null, [Stable, Deletion], Box(Shop, Deletion, ""));
        FindsAtRest(null, [Stable, Deletion with { Removes = false }], Box(Shop, Deletion, "web=write1"));
    }

    private static Dictionary<string, Goods> ItemsIn(string items) =>
        items.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(item => item.Split('='))
            .ToDictionary(parts => parts[0], parts => new Goods(parts[1], parts.ElementAtOrDefault(2) ?? Goods.Common));

    private static ChainEdition Edition(long number, string items, params StoreOverride[] overrides) =>
        new(number, ItemsIn(items), overrides);

    private static ChainHead Head(long number, ChainEdition newest, ChainEdition stable, int wave) =>
        new(Office, (0, 0, number), newest, stable, wave);

    private static Stocked Asked(string item, string value) => new(Office, item, null, new(value), IsOfAgent: false);

    private static Stocked Wrote(string site, string item, string value, string store = Goods.Common) =>
        new(site, item, new("earlier"), new(value, store));

    private static BoxAtRest Box(string site, ChainHead head, string items, string state = Sight.Ready) => new(
        new(site, head.Newest, state) { Head = head.Id, IsAuthor = site == Office, CountsAsReady = state == Sight.Ready }, ItemsIn(items));

    private static ChainFacts FactsOf(params FleetFact[] facts)
    {
        var history = new FleetHistory();
        foreach (var fact in facts) history.Add(fact);
        return new(history, Plan, Stocks);
    }

    private static void Finds(string? promise, params FleetFact[] facts) =>
        Assert.Equal(promise, new ChainJudge(FactsOf(facts)).Judge().Select(one => one.Promise).Distinct().SingleOrDefault());

    // The author has its newest edition, unless the boxes say otherwise.
    private static void FindsAtRest(string? promise, FleetFact[] facts, params BoxAtRest[] boxes)
    {
        var head = facts.OfType<ChainHead>().Last();
        var author = Box(Office, head, "") with { Items = head.Newest.Items };
        var judge = new ChainRestJudge(FactsOf(facts), [.. boxes.Append(author).DistinctBy(box => box.Sight.Site)]);
        Assert.Equal(promise, judge.Judge().Select(one => one.Promise).Distinct().SingleOrDefault());
    }
}
