using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Differences;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>What <c>only(Site2)</c> has changed stays Site2's own, in a service without a profile.</summary>
public sealed class OwnFieldTests : MergingSites
{
    private const string Only = "only(Site2)";

    public static TheoryData<string> Operators => ["&", "&~"];

    private static string Name => Uri.EscapeDataString(Item);

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task Common_changes_leave_an_own_field_and_warn_until_a_reset_brings_the_latest_common_value(string symbol)
    {
        await DifferAsync(symbol);
        var patched = await AskAsync(1, "PATCH", "{'price':2,'stock':11}");
        Assert.Contains($"cheops replicants reset {Item} --site Site2", patched.ToString(), StringComparison.Ordinal);
        Assert.Equal(("2 7 -", "11 11 -"), (Values("price"), Values("stock")));
        await AskAsync(1, "PUT", "{'price':3,'stock':12}");
        Assert.Equal(("3 7 -", "12 12 -"), (Values("price"), Values("stock")));
        await AskAsync(2, "PATCH", "{'price':4}");
        Assert.Equal(("4 7 -", ""), (Values("price"), await CheckAsync()));

        await SucceedsAsync(CommandAsync($"{Name}/reset", "site=Site2"));
        Assert.Equal("4 4 -", Values("price"));
        Assert.DoesNotContain("reset", (await AskAsync(1, "PATCH", "{'price':5}")).ToString(), StringComparison.Ordinal);
        Assert.Equal("5 5 -", Values("price"));
        Assert.Empty(await ConflictsAsync("Site1"));
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_patch_renews_the_common_value_whichever_read_before_it_fails(string symbol)
    {
        await DifferAsync(symbol);
        for (var failing = 1; failing <= 3; failing++)
        {
            var (reads, isPatched, price) = (0, false, 10 + failing);
            Stores["Site2"].Refuses = asked =>
                !(isPatched |= asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal)) && ++reads == failing ? 503 : 0;

            // A client that gets 503 retries.
            await Sites.WithTimeAsync(Sites["Site2"].AskAsync(Service, "PATCH", Item, Json, $$"""{"price":{{price}}}"""));
            if (!isPatched) await AskAsync(2, "PATCH", $"{{'price':{price}}}");
            await Sites.PassAsync(2500);
            Assert.Equal(($"{price} 7 -", ""), (Values("price"), await CheckAsync()));
        }
    }

    [Theory]
    [InlineData("&", true)]
    [InlineData("&", false)]
    [InlineData("&~", true)]
    [InlineData("&~", false)]
    public async Task A_backup_that_undoes_a_reset_raises_an_incident(string symbol, bool isReset)
    {
        await DifferAsync(symbol);
        var site = Sites["Site2"];
        var backup = SavedFields.WriteFile(0, [.. site.Replication!.Index.Differences.All]);
        if (isReset) await SucceedsAsync(CommandAsync($"{Name}/reset", "site=Site2"));
        await Sites.PassAsync(3_000);
        await CrashAsync("Site2");
        site.RestoredFile = backup;
        await StartAsync("Site2");
        await Sites.PassAsync(30_000);

        Assert.Empty(site.RestoredFile);
        Assert.Equal(isReset, site.Incidents.All.Any(one => one.Summary.Contains("reset after the backup", StringComparison.Ordinal)));
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task An_own_value_does_not_travel_in_a_document_that_was_read_and_put_back(string symbol)
    {
        await DifferAsync(symbol);
        await AskAsync(2, "PUT", "{'price':7,'stock':11}");
        Assert.Equal(("1 7 -", "11 11 -"), (Values("price"), Values("stock")));
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_field_that_one_site_has_added_or_removed_stays_so(string symbol)
    {
        await DifferAsync(symbol, "{'price':null,'tax':19}");
        await AskAsync(1, "PUT", "{'price':3,'stock':12}");
        Assert.Equal(("3 - -", "- 19 -", "12 12 -"), (Values("price"), Values("tax"), Values("stock")));
        await SucceedsAsync(CommandAsync($"{Name}/reset", site: "Site2"));
        Assert.Equal(("3 3 -", "- - -"), (Values("price"), Values("tax")));
    }

    [Theory]
    [InlineData("&", "Site1", "10 10 -")]
    [InlineData("&", "Site2", "99 99 -")]
    [InlineData("&~", "Site1", "10 10 -")]
    [InlineData("&~", "Site2", "99 99 -")]
    public async Task A_repair_ends_drift_and_leaves_an_own_field(string symbol, string right, string stocks)
    {
        await DifferAsync(symbol);
        Stores["Site2"].Documents[Item]["stock"] = 99;
        Assert.Equal("Site2 differs stock", await CheckAsync());
        Sites["Site2"].Log.Clear();
        var repaired = CommandAsync($"{Name}/repair", site: right);
        await SucceedsAsync(repaired);
        Assert.DoesNotContain(Sites["Site2"].Log, one => one.Asked.Content.Contains("\"price\":1", StringComparison.Ordinal));
        Assert.Equal(right == "Site2", (await repaired).ToString().Contains("notCompared", StringComparison.Ordinal));
        Assert.Equal(("1 7 -", stocks), (Values("price"), Values("stock")));
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task An_own_field_outlasts_a_crash_a_new_site_and_another_operator(string symbol)
    {
        await DifferAsync(symbol);
        await CrashAsync("Site2");
        await StartAsync("Site2");
        await Sites.PassAsync(5000);
        await SucceedsAsync(CommandAsync($"{Name}/sites", "add=Site3&wait=1", "Site2"));
        Assert.Equal("1 7 1", Values("price"));
        await SucceedsAsync(CommandAsync($"{Name}/mode", $"operator={Uri.EscapeDataString(symbol == "&" ? "&~" : "&")}"));
        await Sites.PassAsync(11_000);
        Assert.Contains("--site Site2", (await AskAsync(3, "PUT", "{'price':2,'stock':3}")).ToString(), StringComparison.Ordinal);
        Assert.Equal(("2 7 2", "3 3 3", ""), (Values("price"), Values("stock"), await CheckAsync()));
        await FailsAsync(CommandAsync($"{Name}/mode", "operator=%26%26"), "--site Site2", 422);
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task An_action_leaves_an_own_value_and_counts_in_the_common_one(string symbol)
    {
        await DifferAsync(symbol, "{'stock':50}");
        await AskAsync(1, "POST", "{}", $"Site1 {symbol} Site2", path: $"{Item}/sell");
        Assert.Equal("9 50 -", Values("stock"));
        Assert.Equal("", await CheckAsync());
        await SucceedsAsync(CommandAsync($"{Name}/reset", "site=Site2"));
        Assert.Equal("9 9 -", Values("stock"));
    }

    [Fact]
    public async Task A_refused_change_makes_no_field_own()
    {
        await AskAsync(1, "PUT", "{'price':1,'stock':10}", "Site1 & Site2", 201);
        await AskAsync(1, "PATCH", "{'stock':-1}", Only, 422);
        await AskAsync(1, "PATCH", "{'stock':4}");
        Assert.Equal("4 4 -", Values("stock"));
    }

    [Fact]
    public async Task A_reset_that_the_service_refuses_fails_and_keeps_the_field_own()
    {
        await DifferAsync("&");
        Stores["Site2"].Refuses = static asked => asked.FirstLine.StartsWith("GET", StringComparison.Ordinal) ? 0 : 403;
        await FailsAsync(CommandAsync($"{Name}/reset", "site=Site2"), "403");
        Stores["Site2"].Refuses = static _ => 0;
        await AskAsync(1, "PATCH", "{'price':2}");
        Assert.Equal("2 7 -", Values("price"));
    }

    [Theory]
    [InlineData("&", 201)]
    [InlineData("&", 200)]
    [InlineData("&~", 201)]
    [InlineData("&~", 200)]
    public async Task A_lost_replica_gets_its_own_values_again_with_its_copy(string symbol, int created)
    {
        await DifferAsync(symbol);
        Stores["Site2"].CreatedStatus = created;
        Stores["Site2"].Documents.Remove(Item);
        await SucceedsAsync(CommandAsync($"{Name}/repair"));
        await Sites.PassAsync(6000);
        Assert.Equal(("1 7 -", "10 10 -", ""), (Values("price"), Values("stock"), await CheckAsync()));
    }

    [Theory]
    [MemberData(nameof(Operators))]
    public async Task A_replicant_that_is_made_again_has_no_own_field(string symbol)
    {
        await DifferAsync(symbol);
        await AskAsync(1, "DELETE", "");
        await AskAsync(1, "PUT", "{'price':2}", $"Site1 {symbol} Site2", 201);
        Assert.DoesNotContain("reset", (await AskAsync(1, "PATCH", "{'price':3}")).ToString(), StringComparison.Ordinal);
        Assert.Equal("3 3 -", Values("price"));
    }

    [Theory]
    [InlineData("&", Only, "DELETE", Item, 422, "cannot delete")]
    [InlineData("&", Only, "POST", "/v1/things", 422, "cannot create")]
    [InlineData("&", Only, "PUT", "/v1/things/b", 422, "not a replicant")]
    [InlineData("&", "only(Site3)", "PATCH", Item, 422, "Site3")]
    [InlineData("&&", Only, "PATCH", Item, 422, "one copy")]
    [InlineData("&", "Site2", "PATCH", Item, 409, Only)]
    public async Task What_no_site_can_keep_is_refused(string symbol, string scope, string method, string path, int status, string reason)
    {
        await AskAsync(1, "PUT", "{'price':1}", $"Site1 {symbol} Site2", 201);
        var refusal = await AskAsync(1, method, method == "DELETE" ? "" : "{'price':7}", scope, status, path);
        Assert.Contains(reason, refusal.Content, StringComparison.Ordinal);
        Assert.Equal(("1 1 -", 2), (Values("price"), Stores.Values.Sum(store => store.Documents.Count)));
    }

    [Theory]
    [InlineData("PATCH", "{'stock':10}", true)]
    [InlineData("PATCH", "{'stock':11}", false)]
    [InlineData("PATCH", "{'price':7}", false)]
    [InlineData("PATCH", "{'tax':null}", false)]
    [InlineData("PUT", "{'price':7,'stock':10}", false)]
    public async Task A_request_that_makes_no_field_an_own_one_is_warned(string method, string body, bool isWarned)
    {
        await AskAsync(1, "PUT", "{'price':1,'stock':10,'tax':19}", "Site1 & Site2", 201);
        await AskAsync(1, "PATCH", "{'price':7,'tax':null}", Only);
        Assert.Equal(isWarned, (await AskAsync(1, method, body, Only)).Head.Contains(Wording.NoOwnField, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_failed_request_is_not_warned_of_its_fields()
    {
        await AskAsync(1, "PUT", "{'price':1}", "Site1 & Site2", 201);
        Stores["Site2"].Refuses = static asked => asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal) ? 500 : 0;
        Assert.DoesNotContain(Wording.NoOwnField, (await AskAsync(1, "PATCH", "{'price':7}", Only, 500)).Head, StringComparison.Ordinal);
    }

    private async Task DifferAsync(string symbol, string patch = "{'price':7}")
    {
        await AskAsync(1, "PUT", "{'price':1,'stock':10}", $"Site1 {symbol} Site2", 201);
        await AskAsync(1, "PATCH", patch, Only);
        Assert.True(JsonNode.DeepEquals(Parse("{'price':1,'stock':10}"), Stores["Site1"].Documents[Item]));
        Assert.False(JsonNode.DeepEquals(Stores["Site1"].Documents[Item], Stores["Site2"].Documents[Item]));
    }

    private async Task<Asked> AskAsync(int site, string method, string body, string scope = "", int status = 200, string path = Item)
    {
        var fields = Json + (scope.Length > 0 ? $"Scope: {scope}\r\n" : "");
        var answer = await Sites.WithTimeAsync(Sites[$"Site{site}"].AskAsync(Service, method, path, fields, body.Replace('\'', '"')));
        Assert.True(answer.FirstLine.Contains($" {status} ", StringComparison.Ordinal), answer.ToString());
        await Sites.PassAsync(2500);
        return answer;
    }

    private string Values(string field) =>
        string.Join(' ', Names.Select(site => Stores[site].Documents.GetValueOrDefault(Item)?[field]?.ToString() ?? "-"));
}
