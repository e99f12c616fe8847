namespace Cheops.Tests.Simulation.Fleets;

/// <summary>Each lie about what services have got, and the truth next to it.</summary>
public sealed class FleetJudgeTests
{
    private const int Last = FleetScenario.LastWave;

    // The author "office" has written w1 and w2 of one item. The edition with w1 is stable, and that with w2 is open for the canary.
    private static FleetFact[] Begun =>
    [
        new Labelled("canary", 1, IsSettled: true), new Labelled("shop", Last, IsSettled: true),
        new Labelled("depot", null, IsSettled: true),
        .. Write("w1", null, "ann"), Head("w1", "w1", 0), .. Write("w2", "w1", "bob"), Head("w2", "w1", 1),
    ];

    private static Written First => new("canary", "tea", null, "w1", "ann");

    private static Written Second => new("canary", "tea", "w1", "w2", "bob");

    private static Written Back => new("canary", "tea", "w2", "w1", "ann");

    [Fact]
    public void A_roll_out_in_its_order_breaks_nothing() =>
        Finds(null, First, Second, First with { Site = "shop" }, Head("w2", "w1", Last), Second with { Site = "shop" });

    [Fact]
    public void A_site_outside_the_fleet_gets_neither_a_write_nor_a_file()
    {
        Finds(FleetJudge.Outside, First with { Site = "depot" });
        Finds(FleetJudge.Outside, new Stored("depot", "w1"));
        Finds(null, new Stored("spare", "w1"), new Stored("shop", "w1"));
        Finds(null, new Labelled("depot", Last), First with { Site = "depot" });
    }

    [Fact]
    public void A_site_that_is_known_to_have_left_gets_nothing()
    {
        Finds(null, new Labelled("canary", null), First);
        Finds(FleetJudge.Outside, new Labelled("canary", null, IsSettled: true), First);
    }

    [Fact]
    public void Another_tenant_is_left_alone_and_its_writes_are_not_acknowledged()
    {
        Finds(FleetJudge.Outside, First with { IsOfOtherTenant = true });
        Finds(FleetJudge.OfUsers, new Asked("w3", "tea", "ann") { IsOfOtherTenant = true }, new Answered("w3", 200));
        Finds(null, new Asked("w3", "tea", "ann") { IsOfOtherTenant = true }, new Answered("w3", 422));
    }

    [Fact]
    public void A_value_spreads_only_to_the_item_for_which_a_client_has_written_it()
    {
        Finds(FleetJudge.OfUsers, First with { After = "drift" });
        Finds(FleetJudge.OfUsers, First with { Item = "coffee" });
    }

    [Fact]
    public void Each_write_has_its_user()
    {
        Finds(FleetJudge.AsUser, First with { User = "bob" });
        Finds(FleetJudge.AsUser, new Asked("w3", "tea", "ann"), new Written("office", "tea", "w2", "w3", "root") { Request = "w3" });
        Finds(FleetJudge.AsUser, new Asked("w3", "tea", "ann", IsDeletion: true), new Written("canary", "tea", "w2", null, "root"));
    }

    [Theory]
    [InlineData("bob", null)]
    [InlineData("ann", FleetJudge.AsUser)]
    public void An_edition_names_the_user_of_each_value(string user, string? promise) =>
        Finds(promise, Head("w2", "w1", 1) with { Newest = Of("w2") with { Users = new Dictionary<string, string> { ["w2"] = user } } });

    [Fact]
    public void An_edition_waits_for_the_wave_of_a_site()
    {
        Finds(FleetJudge.InWaves, Second with { Site = "shop" });
        Finds(FleetJudge.InWaves, Second with { Site = "shop", IsRefused = true });
        Finds(FleetJudge.InWaves, [.. Write("w3", "w2", "ann"), Head("w3", "w1", 0), new Written("canary", "tea", "w2", "w3", "ann")]);
    }

    [Fact]
    public void An_edition_that_the_canary_refuses_goes_further_only_by_a_command()
    {
        FleetFact[] bad = [.. Write("w3", "w2", "ann", isBad: true), Head("w3", "w1", 1)];
        FleetFact[] further = [Head("w3", "w1", Last), new Written("shop", "tea", "w1", "w3", "ann") { IsRefused = true }];
        Finds(FleetJudge.Halts, [.. bad, .. further]);
        Finds(FleetJudge.Halts, [new Proceeded(), .. bad, .. further]);
        Finds(null, [.. bad, new Proceeded(), .. further]);
        Finds(null, [.. bad, new Labelled("canary", null), .. further]);
    }

    [Fact]
    public void A_site_goes_back_only_with_its_disk_or_with_another_author()
    {
        Finds(FleetJudge.Forward, Second, Back);
        Finds(FleetJudge.Forward, Back with { Site = "office" });
        Finds(null, Head(null, null, 0) with { Author = "spare", Epoch = (2, 0) }, Back with { Site = "office" });
        Finds(null, Second, new DiskLost("canary"), Back);
        Finds(null, Second, Head("w1", "w1", 0) with { Author = "spare", Epoch = (2, 0) }, Back);
        Finds(null, Second, new DiskLost("office"), Head("w1", "w1", 0), Back);
        Finds(null, Second, new Restored("tea", "w1"), Back);
        Finds(FleetJudge.Forward, Second, Head("w2", "w1", 1) with { Author = "spare", Epoch = (2, 0) }, Back);
    }

    [Fact]
    public void What_is_deleted_does_not_return()
    {
        FleetFact[] deleted = [Second, .. Write(null, "w2", "ann"), new Written("canary", "tea", "w2", null, "bob")];
        Finds(null, deleted);
        Finds(FleetJudge.Forward, [.. deleted, Second with { Before = null }]);
    }

    [Fact]
    public void A_deletion_needs_a_user_who_has_asked_for_it_or_a_repair()
    {
        var (deletion, asked) = (new Written("canary", "tea", "w2", null, "bob"), new Asked("w3", "tea", "ann", IsDeletion: true));
        Finds(FleetJudge.Deletions, deletion);
        Finds(FleetJudge.Deletions, asked, new Answered("w3", 503, IsRetrySafe: true), deletion);
        Finds(FleetJudge.Deletions, asked, new Answered("w3", 403), deletion);
        Finds(FleetJudge.Deletions, asked with { IsOfOtherTenant = true }, deletion);
        Finds(FleetJudge.Deletions, [.. Write(null, "w2", "ann"), .. Write("w4", null, "bob"), deletion with { Before = "w4" }]);
        Finds(null, asked, new Answered("w3", 404), deletion);
        Finds(null, new Repaired("canary"), deletion);
    }

    [Fact]
    public void A_create_makes_one_resource()
    {
        Finds(FleetJudge.Once, First with { IsDuplicate = true });
        Finds(FleetJudge.Once, new Written("office", "tea", null, "w1", "ann") { Request = "w1" });
        Finds(FleetJudge.Once, new Written("spare", "tea", "w1", "w2", "bob") { Request = "w2" });
    }

    [Fact]
    public void A_client_is_not_told_that_an_executed_write_was_refused()
    {
        FleetFact[] executed = [new Asked("w3", "tea", "ann"), new Written("office", "tea", "w2", "w3", "ann") { Request = "w3" }];
        Finds(FleetJudge.Refusals, [.. executed, new Answered("w3", 503, IsRetrySafe: true)]);
        Finds(null, [.. executed, new Answered("w3", 502)]);
    }

    [Fact]
    public void Only_a_site_that_has_lost_data_says_so()
    {
        Finds(FleetRestJudge.Truth, new DiskLost("canary"), new LeftoversTold("shop"));
        Finds(null, new DiskLost("shop"), new LeftoversTold("shop"));
    }

    /// <summary>An acknowledged write of the item "tea". Without a value, it is a deletion.</summary>
    internal static FleetFact[] Write(string? value, string? before, string user, string site = "office", bool isBad = false)
    {
        var id = value ?? $"deletion of {before}";
        return
        [
            new Asked(id, "tea", user, IsDeletion: value is null) { IsBad = isBad },
            new Written(site, "tea", before, value, user) { Request = id }, new Answered(id, 200),
        ];
    }

    /// <summary>A head with the values of "tea" in the newest and the stable edition. An edition has its value's number.</summary>
    internal static Signed Head(string? newest, string? stable, int wave) => new("office", (1, 0), Of(newest), Of(stable), wave);

    internal static FleetHistory HistoryOf(IEnumerable<FleetFact> facts)
    {
        var history = new FleetHistory();
        foreach (var fact in facts) history.Add(fact);
        return history;
    }

    private static EditionValues Of(string? value) =>
        value is null ? EditionValues.None with { Number = 9 } : new(value[1] - '0', new Dictionary<string, string> { ["tea"] = value });

    private static void Finds(string? promise, params FleetFact[] facts) => Assert.Equal(
        promise is null ? [] : [promise],
        new FleetJudge(HistoryOf([.. Begun, .. facts]), ["office", "spare"]).Judge().Select(one => one.Promise).Distinct());
}
