using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>What a baseline levels is watched where it is shown as written, and parts are compared when they change.</summary>
public sealed class ExactValueTests() : CheckedShops("""
    {
      "collection": "/items", "item": "/items/{id}",
      "copy": { "parts": { "branches": { "read": "{item}/branches", "fields": "sha" } } }
    }
    """)
{
    private const string Written = """["b","c","a"]""";

    private readonly Dictionary<string, string> _heads = Names.ToDictionary(site => site, _ => "one");

    public static TheoryData<string> Operators { get; } = ["&", "&&", "&~"];

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task Another_order_of_a_list_is_found_and_only_a_person_has_it_repaired(string by)
    {
        Sites["Site2"].Drift = DriftMode.Repair;
        await StockAsync(by, $"'steps':{Written}");
        At("Site2").Items["tea"]["steps"] = new JsonArray("a", "b", "c");
        await SendAsync("PATCH", Tea, "{'price':8}");
        await Sites.PassAsync(RoundMs + ReconcileRules.RepairPauseMs);
        AssertFindings($"Site2 wrong {Tea} steps");
        var values = await Sites.WithTimeAsync(Sites["Site1"].Replication!.Checking.ValuesAsync(new("shop", "/items", "tea")));
        Assert.Equal((Written, """["a","b","c"]"""), (values!["steps"]["Site1"], values["steps"]["Site2"]));

        await SucceedsAsync(CommandAsync("mend", "site=Site2"));
        await Sites.PassAsync(RoundMs);
        Assert.Equal(Written, At("Site2").Items["tea"]["steps"]!.ToJsonString());
        AssertFindings("");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task An_order_that_a_client_writes_is_the_right_one(string by)
    {
        await StockAsync(by, $"'steps':{Written}");
        await SendAsync("PATCH", Tea, "{'steps':['a','b','c']}", site: "Site3");
        await Sites.PassAsync(RoundMs);
        AssertFindings("");

        At("Site1").Items["tea"]["steps"] = JsonNode.Parse(Written);
        await Sites.PassAsync(RoundMs);
        AssertFindings($"Site1 wrong {Tea} steps");
    }

    [Fact]
    public async Task A_set_that_a_service_shows_in_changing_orders_is_no_drift()
    {
        await StockAsync("&", $"'steps':{Written}");
        At("Site2").Delay = () =>
        {
            var steps = At("Site2").Items["tea"]["steps"]!.AsArray();
            var first = steps[0];
            steps.RemoveAt(0);
            steps.Add(first);
            return Task.CompletedTask;
        };

        for (var passed = 0; passed < 5 * RoundMs; passed += 5_000)
        {
            await Sites.PassAsync(5_000);
            AssertFindings("");
        }
    }

    [Fact]
    public async Task A_list_that_one_service_sorts_is_not_watched_for_its_order()
    {
        At("Site3").Alters = static item => item["steps"] = new JsonArray("a", "b", "c");
        await StockAsync("&", $"'steps':{Written}");
        At("Site2").Items["tea"]["steps"] = new JsonArray("c", "b", "a");
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("");
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task An_empty_selector_that_was_removed_is_found_and_repaired(string by)
    {
        await StockAsync(by, "'selector':{}");
        At("Site2").Items["tea"].Remove("selector");
        await Sites.PassAsync(RoundMs);
        await SendAsync("PATCH", Tea, "{'price':8}");
        await Sites.PassAsync(RoundMs);
        AssertFindings($"Site2 wrong {Tea} selector");

        await SucceedsAsync(CommandAsync("mend", "site=Site2"));
        Assert.Equal("{}", At("Site2").Items["tea"]["selector"]?.ToJsonString());
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task Parts_that_differ_have_a_finding_without_a_culprit_until_they_are_equal(string by)
    {
        foreach (var site in Names) Serve(site);
        await StockAsync(by, "'note':'green'");
        foreach (var site in Names) _heads[site] = "two";
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("");

        _heads["Site2"] = "three";
        await Sites.PassAsync(RoundMs);
        AssertFindings($"Site2 differs {Tea} branches");
        var finding = Assert.Single(VitalsAt("Site3").Findings);
        Assert.Contains("bypassing the agent", finding.Advice, StringComparison.Ordinal);
        Assert.Equal([$"cheops replicants check {Tea} -s shop"], finding.Commands);
        var (_, screen) = await new Health.Terminals(Sites).RunAsync("Site3", $"cheops replicants {Tea}");
        Assert.Contains(finding.Commands[0], screen, StringComparison.Ordinal);
        Assert.DoesNotContain("replicants repair", screen, StringComparison.Ordinal);
        Assert.Contains("differ in branches. No repair", (await CommandAsync("mend", "site=Site2")).Told, StringComparison.Ordinal);

        (_heads["Site1"], _heads["Site3"]) = ("three", "three");
        await CommandAsync("check", site: "Site3");
        await Sites.PassAsync(5_000);
        AssertFindings("");

        void Serve(string site) => Sites[site].Services["shop"] = asked => asked.FirstLine.Contains("/branches ", StringComparison.Ordinal)
            ? Task.FromResult<string?>(PairOfSites.Answer(200, $$"""[{"sha":"{{_heads[site]}}"}]"""))
            : At(site).RespondAsync(asked);
    }

    private async Task StockAsync(string by, string members)
    {
        await SendAsync("PUT", Tea, $"{{'price':7,{members}}}", $"Scope: Site1 {by} Site2 {by} Site3\r\n");
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
    }
}
