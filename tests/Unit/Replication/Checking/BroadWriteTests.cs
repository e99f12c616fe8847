using System.Text;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Settings;
using Cheops.Store;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>No automatic repair undoes a write that names no replica, and drift without such a write is still repaired.</summary>
public sealed class BroadWriteTests : CheckedShops
{
    private const string Reprice = "/actions/reprice";
    private const int RepairMs = RoundMs + (2 * ReconcileRules.RepairPauseMs);

    public BroadWriteTests() => Sites["Site1"].Drift = DriftMode.Repair;

    [Theory]
    [InlineData("&", "POST", Reprice, 200, "", "Site1")]
    [InlineData("&&", "PUT", Reprice, 204, "", "Site1")]
    [InlineData("&~", "PATCH", "/items?kind=drink", 200, "", "Site1")]
    [InlineData("&", "POST", "/items/_bulk", 201, "", "Site1")]
    [InlineData("&", "POST", Reprice, 500, "", "Site1")]
    [InlineData("&", "POST", Reprice, 200, "Scope: Site1\r\n", "Site2")]
    [InlineData("&", "POST", Reprice, 200, "Scope: Site1 & Site2\r\n", "Site2")]
    [InlineData("&~", "POST", Reprice, 200, "Scope: Site1 &~ Site2\r\n", "Site1")]
    public async Task A_change_by_a_filter_is_reported_and_waits_for_a_person(
        string by, string method, string target, int status, string scope, string from)
    {
        await CreateAsync(by);
        var request = $"{method} {target.Split('?')[0]}";
        Serve("Site1", request, () => RepriceAsync(status));
        Serve("Site2", request, () => RespondAsync(status));
        await SendAsync(method, target, "{}", scope, from);
        await Sites.PassAsync(RepairMs);

        Assert.Equal("9 7 7", Prices());
        AssertFindings("Site1 differs /items/tea price");
        Assert.All(Names, site =>
            Assert.Equal($"differs at Site1 in price, possibly by {request} at Site1", VitalsAt(site).Findings.Single().Text));

        await SucceedsAsync(CommandAsync("mend", "site=Site1", "Site2"));
        Assert.Equal("7 7 7", Prices());
        await DriftAsync("7 7 7");
    }

    [Theory]
    [InlineData("PUT")]
    [InlineData("PATCH")]
    public async Task A_merged_change_of_another_field_does_not_undo_a_change_by_a_filter(string method)
    {
        await CreateAsync("&~");
        Serve("Site1", $"POST {Reprice}", () => RepriceAsync(200));
        await SendAsync("POST", Reprice, "{}");
        var whole = At("Site2").Items["tea"].DeepClone();
        whole["note"] = "new";
        await SendAsync(method, "/items/tea", whole.ToJsonString(), "", "Site2");
        await Sites.PassAsync(RepairMs);

        Assert.Equal(("9 7 7", "new"), (Prices(), $"{At("Site1").Items["tea"]["note"]}"));
        Assert.Contains($"in price, possibly by POST {Reprice}", VitalsAt("Site2").Findings.Single().Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_merged_put_does_not_remove_a_field_that_a_filter_has_added()
    {
        await CreateAsync("&~");
        Serve("Site1", $"POST {Reprice}", () => RespondAsync(At("Site1").Items["tea"].AsObject().TryAdd("discount", 20) ? 200 : 500));
        await SendAsync("POST", Reprice, "{}");
        var whole = At("Site2").Items["tea"].DeepClone();
        whole["price"] = 8;
        await SendAsync("PUT", "/items/tea", whole.ToJsonString(), "", "Site2");
        await Sites.PassAsync(RepairMs);

        Assert.Equal(("8 8 8", "20"), (Prices(), $"{At("Site1").Items["tea"]["discount"]}"));
    }

    [Theory]
    [InlineData("&", "/items/tea/ring", "7 7 7")]
    [InlineData("&~", "/items/tea/ring", "7 7 7")]
    [InlineData("&~", "/items/tea/parts/_bulk", "9 7 7")]
    public async Task An_action_of_one_replicant_is_no_broad_write(string by, string path, string prices)
    {
        await CreateAsync(by);
        foreach (var site in Names) Serve(site, $"POST {path}", () => RespondAsync(200));
        await CreateAsync(by, path: "/items/milk");
        await SendAsync("POST", path, "{}", $"Scope: Site1 {by} Site2 {by} Site3\r\n");
        At("Site1").Items["milk"]["price"] = 9;
        await Sites.PassAsync(RepairMs);
        Assert.Equal(prices, Prices("milk"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_deletion_by_a_filter_is_not_undone(string by)
    {
        await CreateAsync(by);
        Serve("Site1", "POST /erase", () => RespondAsync(At("Site1").Items.Remove("tea") ? 200 : 404));
        await SendAsync("POST", "/erase");
        await Sites.PassAsync(RepairMs);
        Assert.Equal("- 7 7", Prices());
        Assert.Equal("is missing at Site1, possibly by POST /erase at Site1", VitalsAt("Site2").Findings.Single().Text);
    }

    [Theory]
    [InlineData("POST", Reprice, 403, "")]
    [InlineData("POST", "/orders", 201, "Location: /orders/1\r\n")]
    [InlineData("PUT", "/notes/first", 201, "")]
    [InlineData("PATCH", "/items/own", 200, "")]
    [InlineData("DELETE", "/orders/17", 204, "")]
    public async Task A_refusal_a_create_and_a_write_to_one_item_keep_no_drift_from_its_repair(
        string method, string path, int status, string headers)
    {
        await CreateAsync();
        Serve("Site1", $"{method} {path}", () => RespondAsync(status, headers));
        await SendAsync(method, path, "{}");
        await DriftAsync("7 7 7");
    }

    [Fact]
    public async Task A_write_concerns_no_replica_that_was_found_clean_or_was_created_since()
    {
        await CreateAsync();
        Serve("Site1", "POST /search", () => RespondAsync(200));
        await SendAsync("POST", "/search");
        await Sites.PassAsync(RoundMs);
        await DriftAsync("7 7 7");

        await SendAsync("POST", "/search");
        await CreateAsync(path: "/items/milk");
        At("Site1").Items["milk"]["price"] = 9;
        await DriftAsync("9 7 7");
        Assert.Equal("7 7 7", Prices("milk"));
    }

    [Theory]
    [InlineData(202)]
    [InlineData(0)]
    public async Task A_check_does_not_end_a_write_that_the_service_may_still_execute(int status)
    {
        await CreateAsync();
        Serve("Site1", $"POST {Reprice}", () => status == 0 ? Task.FromResult<string?>(null) : RespondAsync(status));
        await SendAsync("POST", Reprice);
        await CommandAsync("mend", "site=Site1");
        await DriftAsync("9 7 7");
    }

    [Fact]
    public async Task A_write_that_is_in_flight_at_a_kill_is_not_undone()
    {
        await CreateAsync();
        var (disk, released) = (new SmallFiles(null), new TaskCompletionSource<string?>());
        Serve("Site1", $"POST {Reprice}", () =>
        {
            disk.Write(BroadWrites.FileName, Sites["Site1"].Files.Read(BroadWrites.FileName));
            return released.Task;
        });
        _ = Sites["Site1"].AskAsync("shop", "POST", Reprice, Json, "{}");
        await Sites.PassAsync(500);
        await CrashAsync("Site1");
        Sites["Site1"].Files = disk;
        await StartAsync("Site1");
        await Sites.PassAsync(20_000);

        await DriftAsync("9 7 7");
        Assert.Contains($"POST {Reprice}", VitalsAt("Site1").Findings.Single().Text, StringComparison.Ordinal);
        released.SetResult(null);
    }

    [Fact]
    public async Task Many_writes_cost_few_stores_and_the_last_outlives_a_restart()
    {
        var stores = 0;
        await CreateAsync();
        Serve("Site1", "POST /orders", () => RespondAsync(200));
        for (var (number, stored) = (0, Array.Empty<byte>()); number < 200; number++)
        {
            await SendAsync("POST", $"/orders/{number}/pay");
            var now = Sites["Site1"].Files.Read(BroadWrites.FileName);
            (stores, stored) = (stores + (now == stored ? 0 : 1), now);
        }

        Assert.InRange(stores, 1, 50);
        await CrashAsync("Site1");
        At("Site1").Items["tea"]["price"] = 9;
        await StartAsync("Site1");
        await Sites.PassAsync(RepairMs);
        Assert.Equal("9 7 7", Prices());
    }

    [Fact]
    public async Task A_repair_that_its_site_executes_late_undoes_no_write_that_came_meanwhile()
    {
        await CreateAsync();
        var isBusy = true;
        foreach (var method in (string[])["PUT", "PATCH"])
        {
            var serve = Sites["Site1"].Services["shop"];
            Sites["Site1"].Services["shop"] = asked =>
                isBusy && asked.FirstLine.StartsWith(method, StringComparison.Ordinal) ? RespondAsync(503) : serve(asked);
        }

        await DriftAsync("9 7 7");
        Serve("Site1", $"POST {Reprice}", () => RepriceAsync(200, price: 11));
        await SendAsync("POST", Reprice);
        isBusy = false;
        await Sites.PassAsync(RepairMs);
        Assert.Equal("11 7 7", Prices());
    }

    [Theory]
    [InlineData("/actions/reprice;jsessionid=abc", "POST /actions/reprice")]
    [InlineData("/hooks/T0123456789abcdefgh/run", "POST /hooks/*/run")]
    [InlineData("/tokens/short/revoke", "POST /tokens/*/*")]
    public void A_request_is_named_without_its_secrets(string path, string name) => Assert.Equal(
        name, WriteReach.NameOf(Sites["Site1"].ProtocolParts!.Context.Profiles.For("shop"), "POST"u8, Encoding.ASCII.GetBytes(path)));

    private static Task<string?> RespondAsync(int status, string headers = "") =>
        Task.FromResult<string?>(SimulatedSites.Answer(status, status == 204 ? "" : "{}", headers));

    private Task<string?> RepriceAsync(int status, int price = 9)
    {
        At("Site1").Items["tea"]["price"] = price;
        return RespondAsync(status);
    }

    private void Serve(string site, string request, Func<Task<string?>> respond)
    {
        var serve = Sites[site].Services["shop"];
        Sites[site].Services["shop"] = asked => asked.FirstLine.StartsWith(request, StringComparison.Ordinal) ? respond() : serve(asked);
    }

    private async Task DriftAsync(string prices)
    {
        At("Site1").Items["tea"]["price"] = 9;
        await Sites.PassAsync(RepairMs);
        Assert.Equal(prices, Prices());
    }
}
