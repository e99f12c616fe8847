using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Settings;
using Cheops.Proto.Scopes;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication.Guards;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>The same drift is found at the same site, and ends in the same way, under every operator.</summary>
public sealed class DriftCaseTests : CheckedShops
{
    private const string Fleet = "fleet";

    private const int RepairMs = RoundMs + ReconcileRules.RepairPauseMs;

    /// <summary>Long enough for a checkpoint of the table.</summary>
    private const int DurableMs = 10_000;

    private static readonly string[] All = ["&", "&&", "&~", "%", Fleet];

    // A fleet takes no action, and each of its editions repairs the followers.
    private static readonly string[] OfGroups = All[..^1];

    private string _scope = "";

    public DriftCaseTests()
        : base("""{ "collection": "/items", "id": "name", "idChosenBy": "client", "divisible": "count" }""")
    {
        foreach (var name in Names) Sites[name].Fleets = new InvitedSite(name, Names).Surroundings(Sites.Time);
    }

    public static TheoryData<string> Operators { get; } = [.. All];

    public static TheoryData<string> GroupOperators { get; } = [.. OfGroups];

    public static TheoryData<string, string> OperatorsAndSites { get; } = With(All, "Site1", "Site3");

    public static TheoryData<string, string> GroupOperatorsAndSites { get; } = With(OfGroups, "Site1", "Site3");

    public static TheoryData<string, string> OperatorsAndChanges { get; } = With(OfGroups, "patches", "sales");

    public static TheoryData<string, string> OperatorsAndFieldCounts { get; } = With(OfGroups, "40", "68");

    [Fact]
    public void Each_operator_has_its_cases() => Assert.Equal(Enum.GetValues<ReplicationOperator>().Length, All.Length);

    [Theory]
    [MemberData(nameof(OperatorsAndSites))]
    public async Task A_changed_field_is_found_and_repaired(string by, string site)
    {
        await StockAsync(by);
        At(site).Items["tea"]["price"] = 666;
        await AssertRepairedAsync(site, "price", "7 7 7");
    }

    [Theory]
    [MemberData(nameof(OperatorsAndSites))]
    public async Task A_lost_replica_is_found_and_copied(string by, string site)
    {
        await StockAsync(by);
        At(site).Items.Clear();
        await AssertRepairedAsync(site, "", "7 7 7");
    }

    [Theory]
    [MemberData(nameof(GroupOperators))]
    public async Task A_field_that_was_set_by_its_own_path_is_watched(string by)
    {
        await StockAsync(by);
        AssertStatus(200, await SendAsync("PUT", $"{Tea}/color", "'red'"));
        await Sites.PassAsync(DurableMs);
        At("Site2").Items["tea"]["color"] = "blue";
        await AssertRepairedAsync("Site2", "color", "7 7 7");
        Assert.Equal("red", (string?)At("Site2").Items["tea"]["color"]);
    }

    [Theory]
    [MemberData(nameof(OperatorsAndFieldCounts))]
    public async Task Drift_outlasts_the_folding_of_many_fields(string by, string fieldsBefore)
    {
        await StockAsync(by);
        for (var field = 0; field < Baseline.FieldsMax + 8; field++)
        {
            if ($"{field}" == fieldsBefore) At("Site3").Items["tea"]["price"] = 666;
            AssertStatus(200, await SendAsync("PATCH", Tea, $"{{'f{field}':1}}"));
        }

        await Sites.PassAsync(RoundMs);
        AssertFindings($"Site3 wrong {Tea} price");
    }

    [Theory]
    [MemberData(nameof(OperatorsAndFieldCounts))]
    public async Task Writers_at_all_sites_shift_no_blame_among_folded_fields(string by, string fieldsBefore)
    {
        await StockAsync(by);
        for (var field = 0; field < 2 * Baseline.FieldsMax; field++)
        {
            if ($"{field}" == fieldsBefore) At("Site3").Items["tea"]["price"] = 666;

            // Concurrent changes take turns with lone ones, which carry their effects to the other sites.
            var writers = field % 4 == 0 ? Names : [Names[field % Names.Length]];
            await Sites.WithTimeAsync(Task.WhenAll(writers.Select(site =>
                Sites[site].AskAsync("shop", "PATCH", Tea, Json, $$"""{"f{{field}}":1,"shared":"{{site}} {{field}}"}"""))));
            await Sites.PassAsync(300);
            Assert.All(Names, site => Assert.DoesNotMatch("Site[12] wrong", FindingsAt(site)));
        }

        await AssertRepairedAsync("Site3", "price", "7 7 7");
    }

    [Theory]
    [MemberData(nameof(GroupOperators))]
    public async Task Drift_during_a_write_is_not_spread_as_its_effect(string by)
    {
        foreach (var name in Names) Sites[name].Drift = DriftMode.Repair;
        await StockAsync(by);
        Sites["Site1"].Services["shop"] = asked =>
        {
            if (asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal)) At("Site1").Items["tea"]["price"] = 666;
            return At("Site1").RespondAsync(asked);
        };
        AssertStatus(200, await SendAsync("PATCH", Tea, "{'stock':5}"));
        Sites["Site1"].Services["shop"] = At("Site1").RespondAsync;

        await Sites.PassAsync(2 * RepairMs);
        Assert.Equal("666 7 7", Prices());
        Assert.All(Names, site => Assert.Contains($"differs {Tea} price", FindingsAt(site), StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(GroupOperators))]
    public async Task Drift_during_a_frequent_action_is_not_spread_as_its_effect(string by)
    {
        foreach (var name in Names) Sites[name].Drift = DriftMode.Repair;
        await StockAsync(by);
        await SellAsync();
        Sites["Site1"].Services["shop"] = asked =>
        {
            if (asked.FirstLine.StartsWith("POST", StringComparison.Ordinal)) At("Site1").Items["tea"]["price"] = 666;
            return At("Site1").RespondAsync(asked);
        };
        await SellAsync();
        Sites["Site1"].Services["shop"] = At("Site1").RespondAsync;

        await Sites.PassAsync(2 * RepairMs);
        Assert.Equal("666 7 7", Prices());
        Assert.All(Names, site => Assert.Contains($"differs {Tea} price", FindingsAt(site), StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    public async Task A_site_that_declines_a_frequent_action_is_the_wrong_one(string by)
    {
        await StockAsync(by);
        await SellAsync();
        Sites["Site3"].Services["shop"] = asked => asked.FirstLine.StartsWith("POST", StringComparison.Ordinal)
            ? Task.FromResult<string?>(SimulatedSites.Answer(200, "{}"))
            : At("Site3").RespondAsync(asked);
        await SellAsync();

        await Sites.PassAsync(RoundMs);
        AssertFindings($"Site3 wrong {Tea} stock");
    }

    private async Task SellAsync()
    {
        AssertStatus(200, await SendAsync("POST", $"{Tea}/sell", "{}"));
        await Sites.PassAsync(1_000);
    }

    [Theory]
    [MemberData(nameof(GroupOperatorsAndSites))]
    public async Task The_wrong_site_is_known_after_a_power_cut(string by, string site)
    {
        await StockAsync(by);
        At(site).Items["tea"]["price"] = 666;
        await SendAsync("PATCH", Tea, "{'stock':5}");
        await CutPowerAsync();
        await AssertRepairedAsync(site, "price", "7 7 7");
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    public async Task The_log_gives_the_value_of_a_field_whose_baseline_a_power_cut_has_lost(string by)
    {
        await StockAsync(by);
        await SendAsync("PATCH", Tea, "{'price':8}");
        At("Site3").Items["tea"]["price"] = 666;
        await CutPowerAsync();
        await AssertRepairedAsync("Site3", "price", "8 8 8");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task Services_that_lose_a_write_in_a_power_cut_do_not_undo_it_at_the_third(string by)
    {
        foreach (var name in Names) Sites[name].Drift = DriftMode.Repair;
        await StockAsync(by);
        await SendAsync("PATCH", Tea, "{'price':8}", _scope);
        At("Site1").Items["tea"]["price"] = 7;
        At("Site2").Items["tea"]["price"] = 7;
        await CutPowerAsync();
        await Sites.PassAsync(2 * RepairMs);
        Assert.Equal(8, (int)At("Site3").Items["tea"]["price"]!);
        Assert.True(Prices() == "8 8 8" || FindingsAt("Site3").Length > 0, $"the prices are {Prices()} in silence");
    }

    [Fact]
    public async Task A_client_is_warned_when_its_write_takes_the_drift_of_a_fleets_author_along()
    {
        await StockAsync(Fleet);
        Assert.DoesNotContain("also gets", (await SendAsync("PATCH", Tea, "{'stock':6}", _scope)).Warnings, StringComparison.Ordinal);
        At("Site1").Items["tea"]["price"] = 666;
        var response = await SendAsync("PATCH", Tea, "{'stock':5}", _scope);
        Assert.Contains("also gets a change of price, which was made at Site1 before", response.Warnings, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(OperatorsAndChanges))]
    public async Task A_busy_resource_is_repaired_and_keeps_its_clients_changes(string by, string changes)
    {
        Sites["Site3"].Drift = DriftMode.Repair;
        await StockAsync(by);
        At("Site3").Items["tea"]["price"] = 666;

        var stock = 1_000;
        for (var round = 0; round < 300 && Prices() != "7 7 7"; round++)
        {
            string[] sellers = changes == "sales" ? ["Site1", "Site2"] : [Names[round % Names.Length]];
            var body = $$"""{"stock":{{stock -= sellers.Length}}}""";
            var responses = await Sites.WithTimeAsync(Task.WhenAll(sellers.Select(site => changes == "sales"
                ? Sites[site].AskAsync("shop", "POST", $"{Tea}/sell", Json, "{}")
                : Sites[site].AskAsync("shop", "PATCH", Tea, Json, body))));
            Assert.All(responses, response => AssertStatus(200, response));
            await Sites.PassAsync(250);
        }

        Assert.Equal("7 7 7", Prices());
        await Sites.PassAsync(RoundMs);
        Assert.All(Names, name => Assert.Equal(stock, (int)At(name).Items["tea"]["stock"]!));
        AssertFindings("");
    }

    [Theory]
    [InlineData("&", 0)]
    [InlineData("&", 7)]
    [InlineData("&~", 0)]
    public async Task An_overwritten_own_value_is_found_and_written_again(string by, int overwritten)
    {
        await StockWithOwnPriceAsync(by);
        At("Site2").Items["tea"]["price"] = overwritten;
        Assert.Equal("Site2 differs price", await CheckAsync());

        // A common change neither undoes the difference, nor makes it right.
        await SendAsync("PATCH", Tea, "{'stock':5}");
        await Sites.PassAsync(DurableMs);
        await CrashAsync("Site2");
        await StartAsync("Site2");
        Assert.Equal($"7 {overwritten} 7", Prices());
        await AssertRepairedAsync("Site2", "price", "7 9 7");
    }

    [Theory]
    [InlineData("&", "only", "7 0 7")]
    [InlineData("&", "Site2", "7 0 7")]
    [InlineData("&~", "Site2", "7 0 7")]
    [InlineData("&", "Site1", "7 9 7")]
    public async Task A_person_says_which_own_value_is_right(string by, string right, string prices)
    {
        await StockWithOwnPriceAsync(by);
        At("Site2").Items["tea"]["price"] = 0;
        await Sites.PassAsync(RoundMs);
        if (right == "only") await SendAsync("PATCH", Tea, "{'price':0}", "Scope: only(Site2)\r\n");
        else await SucceedsAsync(CommandAsync($"{Uri.EscapeDataString(Tea)}/mend", $"from={right}", "Site3"));

        await Sites.PassAsync(RoundMs);
        Assert.Equal(prices, Prices());
        AssertFindings("");
    }

    [Fact]
    public async Task Another_own_field_does_not_make_an_overwritten_one_right()
    {
        await StockWithOwnPriceAsync("&");
        At("Site2").Items["tea"]["price"] = 0;
        await SendAsync("PATCH", Tea, "{'stock':1}", "Scope: only(Site2)\r\n");
        await AssertRepairedAsync("Site2", "price", "7 9 7");
        Assert.Equal(1, (int)At("Site2").Items["tea"]["stock"]!);
    }

    private static TheoryData<string, string> With(string[] operators, params string[] values)
    {
        var rows = new TheoryData<string, string>();
        foreach (var by in operators) Array.ForEach(values, value => rows.Add(by, value));
        return rows;
    }

    private static void AssertStatus(int status, Asked response) => Assert.Equal($"{status}", response.FirstLine.Split(' ')[1]);

    private async Task StockAsync(string by)
    {
        if (by == Fleet)
        {
            _scope = "Scope: fleet(till, kind=shop)\r\n";
            Sites["Site1"].Fleets!.Labels.Sign(Names[1..].ToDictionary(site => site, _ => Labels.Parse("kind=shop")!));
        }

        var scope = by == Fleet ? _scope : $"Scope: Site1 {by} Site2 {by} Site3\r\n";

        // Only a POST is divided.
        AtAll(static shop => shop.TakesPosts = true);
        var (method, path) = by == "%" ? ("POST", "/items") : ("PUT", Tea);
        AssertStatus(201, await SendAsync(method, path, "{'name':'tea','price':7,'stock':1000,'count':3}", scope));
        await Sites.PassAsync(DurableMs);
    }

    private async Task StockWithOwnPriceAsync(string by)
    {
        await StockAsync(by);
        AssertStatus(200, await SendAsync("PATCH", Tea, "{'price':9}", "Scope: only(Site2)\r\n"));
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
    }

    private async Task CutPowerAsync()
    {
        foreach (var name in Names) await CrashAsync(name);
        foreach (var name in Names) await StartAsync(name);
    }

    private async Task AssertRepairedAsync(string site, string field, string prices)
    {
        await Sites.PassAsync(RoundMs);
        if (_scope.Length == 0) AssertFindings($"{site} wrong {Tea} {field}".TrimEnd());
        else Assert.Equal([$"{site} {Tea} {(field.Length > 0 ? $"differs in {field}" : "is missing")}"], FleetFindings());

        Sites[site].Drift = DriftMode.Repair;
        await Sites.PassAsync(RepairMs);
        Assert.Equal(prices, Prices());
        AssertFindings("");
        Assert.Empty(FleetFindings());
    }

    private IEnumerable<string> FleetFindings() =>
        from site in Names
        from fleet in Sites[site].Replication!.Fleets.Site.All
        from finding in fleet.Follower.Drift.Findings
        select $"{site} {finding}";
}
