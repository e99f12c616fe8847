using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Handovers;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Replication.Handovers;

/// <summary>A replicant changes its operator, and a mergeable one its sites, without a change being lost or left at one site.</summary>
public sealed class HandoverTests : StockedSites
{
    /// <summary>Each site of three gets five steps, so the driver makes ten calls.</summary>
    public static TheoryData<string, string, string, int> Crashes()
    {
        var all = new TheoryData<string, string, string, int>();
        foreach (var (from, to) in new[] { ("&", "&~"), ("&~", "&&"), ("&&", "&") })
        {
            for (var calls = 1; calls < 10; calls++) all.Add(from, to, "Site1", calls);
            for (var calls = 2; calls < 10; calls += 2) all.Add(from, to, "Site3", calls);
        }

        return all;
    }

    [Fact]
    public async Task Every_sale_counts_once_at_each_site_through_all_changes_of_operator_and_sites()
    {
        await CreateAsync("&", 2);
        var (sold, isOver, at) = (0, false, 0);
        var selling = Task.WhenAll(SellAsync("Site1", Tea), SellAsync("Site2", $"/items/{Shops["Site2"]["tea"]["id"]}"));
        foreach (var symbol in (string[])["&&", "&", "&~", "&&", "&~", "&", "&~"])
        {
            await Sites.PassAsync(100);
            await SucceedsAsync(ModeAsync(symbol, Names[at++ % 2]));
            Assert.Equal($"{symbol} {symbol} -", Operators());
        }

        await SucceedsAsync(AddAsync(Tea, "Site3"));
        await SucceedsAsync(RemoveAsync("Site3", "delete", "Site3"));
        Assert.Equal(("&~ &~ -", "1 1 -"), (Operators(), Values("price")));
        await SucceedsAsync(AddAsync(Tea, "Site3"));
        await SucceedsAsync(ModeAsync("&", "Site3"));
        isOver = true;
        await Sites.UntilAsync("the sales are over", () => selling.IsCompleted);
        await selling;
        Assert.InRange(sold, 20, 1000);
        await BecomesAsync("stock", $"{1000 - sold} {1000 - sold} {1000 - sold}");
        Assert.Empty(await ListAsync("Site1", "conflicts"));

        async Task SellAsync(string site, string path)
        {
            for (; !isOver; sold++)
            {
                var answer = await Sites[site].AskAsync("shop", "POST", $"{path}/sell", Json, "{}");
                Assert.True(answer.FirstLine.Contains(" 200 ", StringComparison.Ordinal), answer.ToString());
                await Task.Delay(TimeSpan.FromMilliseconds(10), Sites.Time);
            }
        }
    }

    [Theory]
    [InlineData("&", "&&", 503, 503)]
    [InlineData("&~", "&&", 503, 503)]
    [InlineData("&&", "&", 200, 503)]
    [InlineData("&&", "&~", 200, 200)]
    public async Task A_site_keeps_the_new_promise_as_soon_as_the_command_is_done(string from, string to, int read, int write)
    {
        await CreateAsync(from);
        await SucceedsAsync(ModeAsync(to));
        Cut("Site3");
        await AskAsync("Site3", "GET", Tea, "", read);
        await SetPriceAsync("Site3", 2, write);
    }

    [Fact]
    public async Task Nothing_changes_without_all_sites_or_with_an_old_one()
    {
        await CreateAsync("&", 2);
        await FailsAsync(ModeAsync("%"), "the operator is", 422);
        Sites.Old.Add("Site2");
        Assert.EndsWith("upgrade-first", (await Sites.WithTimeAsync(BeginAsync("&~")))["type"]!.ToString(), StringComparison.Ordinal);
        Sites.Old.Clear();
        Cut("Site2");
        await FailsAsync(ModeAsync("&~"), "Site2 is down", 503);
        await FailsAsync(ModeAsync("&~", "Site2"), "Site1 is down", 503);
        await SucceedsAsync(ModeAsync("&"));
        await SetPriceAsync("Site1", 2);
        Assert.Equal("& & -", Operators());
    }

    [Theory]
    [InlineData("&", "&~")]
    [InlineData("&~", "&")]
    public async Task A_change_that_has_failed_at_a_site_is_not_forgotten(string from, string to)
    {
        await CreateAsync(from);
        Refuses = static (site, method) => site == "Site3" && method != "GET";
        await SetPriceAsync("Site1", 2);
        await Sites.PassAsync(45_000);
        await FailsAsync(ModeAsync(to), "is failed at Site3");

        // The other sites hear a moment later that it is called off.
        await Sites.PassAsync(2_000);
        await FailsAsync(RemoveAsync("Site3"), "\"moved\":true", 200);
        await SucceedsAsync(ModeAsync(to));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task One_that_waits_is_shown_and_called_off_by_a_site_that_is_cut_off(bool byPerson)
    {
        await CreateAsync("&~");
        Shops["Site3"].IsBusy = static _ => true;
        await SetPriceAsync("Site1", 2);
        var command = BeginAsync("&");
        await Sites.PassAsync(4000);
        var move = (await ListAsync("Site2", "operations")).Single(one => one!["kind"]!.ToString() == "move")!;
        Assert.Contains("pending at Site3", move["problem"]!.ToString(), StringComparison.Ordinal);
        await FailsAsync(ModeAsync("&&", "Site2"), "came first");
        Cut("Site2");
        Assert.Contains("are being changed", (await SetPriceAsync("Site2", 3, 503)).Content, StringComparison.Ordinal);

        if (byPerson) Assert.True((bool)(await Sites.WithTimeAsync(CallAsync("Site2", $"operations/{move["id"]}/skip")))["calledOff"]!);
        else await Sites.PassAsync(30_000);
        await SetPriceAsync("Site2", 4);
        Cut("Site2", isCut: false);
        Shops["Site3"].IsBusy = static _ => false;
        Assert.Contains("cancelled", (await Sites.WithTimeAsync(command))["detail"]!.ToString(), StringComparison.Ordinal);
        await BecomesAsync("price", "4 4 4");
        Assert.Equal("&~ &~ &~", Operators());
    }

    [Theory]
    [MemberData(nameof(Crashes))]
    public async Task It_ends_alike_at_all_sites_after_a_crash(string from, string to, string crashed, int calls)
    {
        await CreateAsync(from);
        await StallAsync(to, calls);
        await CrashAsync(crashed);
        await StartAsync(crashed);
        var sale = Sites[crashed].AskAsync("shop", "POST", $"{Tea}/sell", Json, "{}");
        await Sites.PassAsync(200);
        Sites["Site1"].Opening = null;
        await EndedAsync(Names);

        // A site that was never stopped calls it off.
        var now = calls < 2 ? from : to;
        Assert.Equal($"{now} {now} {now}", Operators());
        Assert.Contains(" 200 ", (await Sites.WithTimeAsync(sale)).FirstLine, StringComparison.Ordinal);
        await AskAsync("Site2", "POST", $"{Tea}/sell", "{}");
        await BecomesAsync("stock", "998 998 998");
    }

    [Theory]
    [InlineData("&~", "&", "Site1", 5, "&~")]
    [InlineData("&~", "&", "Site1", 6, "&")]
    [InlineData("&", "&~", "Site1", 7, "&~")]
    [InlineData("&", "&~", "Site3", 6, "&~")]
    [InlineData("&~", "&", "Site3", 2, "&~")]
    public async Task The_removal_of_a_lost_site_ends_the_wait(string from, string to, string lost, int calls, string now)
    {
        await CreateAsync(from);
        await StallAsync(to, calls);
        Cut(lost);
        Sites["Site1"].Opening = null;
        await Sites.PassAsync(5000);
        Assert.NotEmpty(Sites["Site2"].Replication!.Index.Handovers.All);

        await Sites.WithTimeAsync(CallAsync("Site2", $"removed-sites/{lost}"));
        await EndedAsync([.. Names.Where(site => site != lost)]);
        Assert.Equal([now, now], Operators().Split(' ').Where((_, at) => Names[at] != lost));
        await SetPriceAsync("Site2", 2);
        await BecomesAsync("price", lost == "Site1" ? "1 2 2" : "2 2 1");
    }

    [Theory]
    [InlineData("Site1", 6)]
    [InlineData("Site2", 6)]
    [InlineData("Site3", 7)]
    public async Task A_site_gets_one_copy_although_a_site_crashes(string crashed, int calls)
    {
        await CreateAsync("&~", 2);
        await StallAsync(() => CallAsync("Site1", $"replicants/{Uri.EscapeDataString(Tea)}/sites", name: "add", value: "Site3"), calls);
        await Sites.PassAsync(1500);
        await CrashAsync(crashed);
        await StartAsync(crashed);
        Sites["Site1"].Opening = null;
        await SetPriceAsync("Site2", 2);
        await BecomesAsync("price", "2 2 2");
        Assert.Equal("&~ &~ &~", Operators());
    }

    [Fact]
    public async Task A_site_that_has_lost_its_data_finds_the_replicant_in_its_last_group()
    {
        await CreateAsync("&");
        foreach (var symbol in (string[])["&~", "&&", "&~"]) await SucceedsAsync(ModeAsync(symbol));
        await Sites.PassAsync(2500);
        await CrashAsync("Site3");
        Sites.Groups!.Lose("Site3");
        (Sites["Site3"].Table, Sites["Site3"].MergeLog) = (new(), null);
        await Sites.PassAsync(1500);
        await StartAsync("Site3");
        await CreateAsync("&", title: "cup");
        await SetPriceAsync("Site3", 2);
        await BecomesAsync("price", "2 2 2");
        await SucceedsAsync(ModeAsync("&"));
        Assert.Equal("&,& &,& &,&", Operators());
    }

    [Fact]
    public async Task Of_two_commands_at_once_none_claims_what_has_not_happened()
    {
        await CreateAsync("&");
        var told = await Sites.WithTimeAsync(Task.WhenAll(BeginAsync("&~"), BeginAsync("&&", "Site2")));
        await EndedAsync(Names);
        var now = told.SingleOrDefault(one => one["done"] is not null)?["operator"]!.ToString() ?? "&";
        Assert.Equal($"{now} {now} {now}", Operators());
    }

    [Theory]
    [InlineData("items", Operation.Divided, "is divided")]
    [InlineData("files", 0, "byte for byte")]
    public async Task What_is_divided_or_verbatim_does_not_become_mergeable(string kind, byte replication, string reason)
    {
        await CreateAsync("&");
        var site = Sites["Site1"].Replication!;
        site.Index.Import(site.Status.Records("", 1).Items[0] with { Resource = kind, Operator = replication });
        await FailsAsync(ModeAsync("&~"), reason, 422);
    }

    [Fact]
    public async Task An_action_that_no_profile_describes_waits_too()
    {
        var made = await AskAsync("Site1", "POST", "/goods", "{'title':'tea','stock':9}", 201, "Scope: Site1 &~ Site2 &~ Site3\r\n");
        Tea = $"/goods/{JsonNode.Parse(made.Content)!["id"]}";
        await BecomesAsync("stock", "9 9 9");
        await StallAsync("&", 6);
        await AskAsync("Site2", "POST", $"{Tea}/sell", "{}", 503, "Scope: Site1 &~ Site2 &~ Site3\r\n");
        Assert.Equal("9 9 9", Values("stock"));
    }

    [Fact]
    public async Task One_that_is_decided_cannot_be_called_off()
    {
        await CreateAsync("&");
        await StallAsync("&~", 6);
        var open = Sites["Site2"].Replication!.Index.Handovers.All[0];
        var skipped = await Sites.WithTimeAsync(CallAsync("Site2", $"operations/{open.Handover.Id}/skip"));
        Wording.AssertNames(skipped["detail"]!.ToString(), "cancelled", "cheops sites remove");
        await Sites.PassAsync(45_000);
        Assert.Equal(HandoverPhase.Bound, open.Phase);
    }

    [Fact]
    public async Task A_conflict_outlives_handovers_and_can_be_restored()
    {
        await CreateAsync("&~", 2);
        Cut("Site2");
        await SetPriceAsync("Site1", 2);
        await Sites.PassAsync(10);
        await SetPriceAsync("Site2", 3);
        Cut("Site2", isCut: false);
        await SucceedsAsync(AddAsync(Tea, "Site3"));
        await SucceedsAsync(ModeAsync("&&"));
        await BecomesAsync("price", "3 3 3");

        var conflict = Assert.Single(await ListAsync("Site2", "conflicts"))!;
        Assert.Equal("2 3", $"{conflict["lost"]!["value"]} {conflict["kept"]!["value"]}");
        await Sites.WithTimeAsync(CallAsync("Site1", $"conflicts/{conflict["id"]}/restore"));
        await BecomesAsync("price", "2 2 2");
        Assert.Empty(await ListAsync("Site2", "conflicts"));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    public async Task A_conflict_is_restored_with_the_credential_of_each_site_after_a_handover(string symbol)
    {
        await CreateAsync("&~", 2);
        Cut("Site2");
        await SetPriceAsync("Site1", 2);
        await Sites.PassAsync(10);
        await SetPriceAsync("Site2", 3);
        Cut("Site2", isCut: false);
        await SucceedsAsync(ModeAsync(symbol));
        await BecomesAsync("price", "3 3 -");

        Own.Credential = "Bearer own";
        var conflict = Assert.Single(await ListAsync("Site2", "conflicts"))!;
        await Sites.WithTimeAsync(CallAsync("Site1", $"conflicts/{conflict["id"]}/restore"));
        await BecomesAsync("price", "2 2 -");
    }

    [Fact]
    public async Task A_site_that_leaves_hands_its_changes_over_and_tells_of_a_replica_that_is_not_deleted()
    {
        await CreateAsync("&~");
        Cut("Site3");
        await SetPriceAsync("Site3", 2);
        await FailsAsync(RemoveAsync("Site3"), "Site3 is down", 503);
        Cut("Site3", isCut: false);
        await SucceedsAsync(RemoveAsync("Site3"));
        Assert.Equal("2 2 2", Values("price"));

        Refuses = static (_, method) => method == "DELETE";
        await FailsAsync(RemoveAsync("Site2", "delete"), "has not deleted its replica");
        await SetPriceAsync("Site1", 3);
        await BecomesAsync("price", "3 2 2");
        Assert.Equal("&~ - -", Operators());

        await SucceedsAsync(AddAsync(Tea, "Site3", "&taken=replace"));
        await AskAsync("Site3", "POST", $"{Tea}/sell", "{}");
        await BecomesAsync("stock", "999 1000 999");
        Assert.Equal("3 2 3", Values("price"));
    }

    [Fact]
    public async Task A_site_that_refuses_its_copy_leaves_again()
    {
        await CreateAsync("&~", 2);
        Refuses = static (site, method) => site == "Site3" && method == "POST";
        await FailsAsync(AddAsync(Tea, "Site3"), "not so");
        await SetPriceAsync("Site2", 2);
        await BecomesAsync("price", "2 2 -");
        Assert.Equal("&~ &~ -", Operators());
    }

    [Theory]
    [InlineData("&", "&~", "&")]
    [InlineData("&&", "&~", "&&")]
    [InlineData("&~", "&", "&~")]
    [InlineData("&", "&", "&~")]
    public async Task The_name_is_free_for_any_operator_after_a_deletion_also_when_logs_are_replayed(string first, string then, string last)
    {
        await CreateNamedAsync("Site1", first);
        await SucceedsAsync(ModeAsync(then));
        await AskAsync("Site2", "DELETE", Tea, "");
        await BecomesAsync("price", "- - -");
        await CreateNamedAsync("Site2", last);
        await CrashAsync("Site1");
        await StartAsync("Site1");
        await Sites.PassAsync(500);
        await SetPriceAsync("Site1", 2);
        await BecomesAsync("price", "2 2 -");
        Assert.Equal($"{last} {last} -", Operators());
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task What_two_sites_have_created_apart_moves_as_one(string site)
    {
        Cut("Site2");
        foreach (var name in Names[..2]) await CreateNamedAsync(name, "&~");
        Cut("Site2", isCut: false);
        await SucceedsAsync(ModeAsync("&", site));
        foreach (var name in Names[..2]) await AskAsync(name, "POST", $"{Tea}/sell", "{}");
        await BecomesAsync("stock", "7 7 -");
        Assert.Equal("& & -", Operators());
    }

    private async Task CreateNamedAsync(string site, string symbol)
    {
        foreach (var shop in Shops.Values) shop.PathField = "title";
        Tea = "/kinds/tea";
        await AskAsync(site, "POST", "/kinds", "{'title':'tea','stock':9,'price':1}", 201, $"Scope: Site1 {symbol} Site2\r\n");
        await Sites.PassAsync(300);
    }

    private Task<JsonNode> BeginAsync(string symbol, string site = "Site1") =>
        CallAsync(site, $"replicants/{Uri.EscapeDataString(Tea)}/mode", name: "operator", value: symbol);

    private Task StallAsync(string symbol, int calls) => StallAsync(() => BeginAsync(symbol), calls);

    // Site1 drives, and only its first calls arrive.
    private async Task StallAsync(Func<Task> begin, int calls)
    {
        Sites["Site1"].Opening = (_, opening) =>
        {
            if (opening.Service == HandoverCalls.LinkService && --calls < 0) throw new IOException("the link has broken");
        };
        _ = begin();
        await Sites.UntilAsync("it stalls", () => calls < 0);
        await Sites.PassAsync(50);
    }

    private Task EndedAsync(string[] sites) =>
        Sites.UntilAsync("it has ended", () => sites.All(site => Sites[site].Replication!.Index.Handovers.All.Count == 0));
}
