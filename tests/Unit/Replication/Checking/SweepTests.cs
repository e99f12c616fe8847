using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Settings;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>What is changed past the agents is found, at the right site, and nothing else is.</summary>
public sealed class SweepTests : CheckedShops
{
    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site2")]
    [InlineData("&~", "Site2")]
    [InlineData("&&", "Site3")]
    public async Task All_sites_name_the_one_that_was_changed_past_its_agent(string by, string site)
    {
        await CreateAsync(by);
        At(site).Items["tea"]["price"] = 9;
        await Sites.PassAsync(RoundMs);
        AssertFindings($"{site} wrong /items/tea price");

        At(site).Items["tea"]["price"] = 7;
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_later_change_of_another_field_does_not_make_drift_the_truth(string by)
    {
        await CreateAsync(by);
        At("Site1").Items["tea"]["price"] = 9;
        await SendAsync("PATCH", Tea, "{'note':'black'}");
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site1 wrong /items/tea price");
        Assert.Equal("9 7 7", Prices());
    }

    [Fact]
    public async Task Fields_that_nobody_wrote_and_changes_that_all_sites_make_are_no_drift()
    {
        await CreateAsync();
        At("Site2").Items["tea"]["views"] = 12;
        AtAll(shop => shop.Items["tea"]["note"] = "sold out");
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("");

        AtAll(shop => shop.Items.Clear());
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("");
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_text_that_the_service_normalizes_is_watched_as_a_whole(string by)
    {
        var texts = Names.ToDictionary(site => site, _ => "");
        foreach (var site in Names) Sites[site].Services["shop"] = asked => Task.FromResult<string?>(Respond(site, asked));
        foreach (var text in (string[])["summary:one", "summary:two"])
        {
            var headers = $"Scope: Site1 {by} Site2 {by} Site3\r\nContent-Type: text/calendar\r\n";
            Assert.Equal("", (await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "PUT", Tea, headers, text))).Warnings);
            await Sites.PassAsync(RoundMs);
            AssertFindings("");
        }

        texts["Site2"] = "SUMMARY:OTHER";
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea its content");

        string Respond(string site, Asked asked)
        {
            if (asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal)) texts[site] = asked.Content.ToUpperInvariant();
            else if (texts[site].Length == 0) return SimulatedSites.Answer(404, "");
            else return SimulatedSites.Answer(200, texts[site], "Content-Type: text/calendar\r\n");
            return SimulatedSites.Answer(201, "");
        }
    }

    [Fact]
    public async Task A_site_that_is_cut_off_finds_its_own_loss()
    {
        await CreateAsync();
        Sites.Hears = static (one, other) => (one == "Site2") == (other == "Site2");
        At("Site2").Items.Clear();
        await Sites.PassAsync(RoundMs);
        Assert.Equal("Site2 wrong /items/tea", FindingsAt("Site2"));
    }

    [Fact]
    public async Task A_passing_404_is_followed_by_a_look()
    {
        await CreateAsync();
        At("Site2").Items.Clear();
        await SendAsync("GET", Tea, site: "Site2");
        await Sites.PassAsync(9_000);
        AssertFindings("Site2 wrong /items/tea");
    }

    [Theory]
    [InlineData("")]
    [InlineData("Scope: Site1 & Site2 & Site3\r\n")]
    public async Task A_write_at_a_second_path_warns_and_names_no_culprit(string scope)
    {
        await CreateAsync();
        Sites["Site1"].Drift = DriftMode.Repair;
        Assert.Contains("/items/tea", (await SendAsync("DELETE", "/trash/tea", headers: scope)).Warnings, StringComparison.Ordinal);
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("Site1 differs /items/tea");
        Assert.Equal("- 7 7", Prices());
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_later_change_does_not_make_a_culprit_of_the_site_with_a_second_path(string by)
    {
        await CreateAsync(by);
        Sites["Site1"].Drift = DriftMode.Repair;
        Assert.Contains("/items/tea", (await SendAsync("PATCH", "/prices/tea", "{'price':9}")).Warnings, StringComparison.Ordinal);
        await SendAsync("PATCH", Tea, "{'note':'black'}");
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("Site1 differs /items/tea price");
        Assert.Equal("9 7 7", Prices());
    }

    [Fact]
    public async Task A_write_at_a_second_path_names_no_culprit_when_the_look_after_it_fails()
    {
        await CreateAsync();
        var serve = Sites["Site1"].Services["shop"];
        Sites["Site1"].Services["shop"] = asked => asked.FirstLine.StartsWith("GET", StringComparison.Ordinal)
            ? Task.FromResult<string?>(SimulatedSites.Answer(503, "{}"))
            : serve(asked);
        await SendAsync("PATCH", "/prices/tea", "{'price':9}");
        Sites["Site1"].Services["shop"] = serve;
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site1 differs /items/tea price");
    }

    [Theory]
    [InlineData("POST", "/batch", "application/xml", "<Delete><Key>shelf/item0</Key>*</Delete>")]
    [InlineData("POST", "/items/_bulk", "application/json", "[{'id':'item0'}*]")]
    [InlineData("DELETE", "/items/?recurse", "text/plain", "")]
    public async Task A_batch_is_undone_in_none_of_its_replicas(string method, string path, string type, string body)
    {
        var names = Enumerable.Range(0, 12).Select(static number => $"item{number}").ToList();
        foreach (var name in names) await CreateAsync(path: $"/items/{name}");
        Sites["Site1"].Drift = DriftMode.Repair;
        Sites["Site1"].Services["shop"] = asked =>
        {
            if (!asked.FirstLine.StartsWith($"{method} {path} ", StringComparison.Ordinal)) return At("Site1").RespondAsync(asked);
            At("Site1").Items.Clear();
            return Task.FromResult<string?>(SimulatedSites.Answer(200, "{}"));
        };
        var all = string.Concat(names.Select(name => type == "application/xml" ? $"<Key>shelf/{name}</Key>" : $",{{'id':'{name}'}}"));
        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(
            "shop", method, path, $"Content-Type: {type}\r\n", body.Replace("*", all, StringComparison.Ordinal).Replace('\'', '"')));
        Assert.Contains("is now missing. Only a request", response.Warnings, StringComparison.Ordinal);
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings(string.Join("; ", names.Select(static name => $"Site1 differs /items/{name}").Order(StringComparer.Ordinal)));
        Assert.Empty(At("Site1").Items);
    }

    [Fact]
    public async Task A_write_that_names_a_replica_in_its_query_is_warned_of_what_it_did()
    {
        await CreateAsync();
        Sites["Site1"].Services["shop"] = asked =>
        {
            if (!asked.FirstLine.StartsWith("POST /purge", StringComparison.Ordinal)) return At("Site1").RespondAsync(asked);
            At("Site1").Items.Clear();
            return Task.FromResult<string?>(SimulatedSites.Answer(200, "{}"));
        };
        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "POST", "/purge?items=cocoa,t%65a", "", ""));
        Assert.Contains("is now missing. Only a request", response.Warnings, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("application/json", "[{'pad':'*'},{'id':'t\\u0065a'}]", "")]
    [InlineData("application/x-ndjson", "{'pad':'*'}\n{'delete':{'_id':'tea'}}\n", "")]
    [InlineData("application/xml", "<Delete><Key>*</Key><Key>tea</Key></Delete>", "expect: 100-continue\r\n")]
    [InlineData("application/x-www-form-urlencoded", "pad=*&id=tea", "Transfer-Encoding: chunked\r\n")]
    public async Task A_batch_of_any_size_and_framing_names_no_culprit(string type, string body, string framing)
    {
        await CreateAsync();
        Sites["Site1"].Drift = DriftMode.Repair;
        Sites["Site1"].Services["shop"] = asked =>
        {
            if (!asked.FirstLine.StartsWith("POST /batch", StringComparison.Ordinal)) return At("Site1").RespondAsync(asked);
            At("Site1").Items.Clear();
            return Task.FromResult<string?>(SimulatedSites.Answer(200, "{}"));
        };
        body = body.Replace("*", new string('x', 300_000), StringComparison.Ordinal).Replace('\'', '"');
        if (framing.Contains("chunked", StringComparison.Ordinal))
            body = $"{body.Length - 2:x}\r\n{body[..^2]}\r\n2\r\n{body[^2..]}\r\n0\r\n\r\n";
        var response = await Sites.WithTimeAsync(
            Sites["Site1"].AskAsync("shop", "POST", "/batch", $"Content-Type: {type}\r\n{framing}", body));
        Assert.Contains("is now missing. Only a request", response.Warnings, StringComparison.Ordinal);
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("Site1 differs /items/tea");
        Assert.Equal("- 7 7", Prices());
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task An_undescribed_action_is_no_drift_at_a_site_that_is_then_cut_off(string by)
    {
        await CreateAsync(by);
        foreach (var site in Names)
        {
            Sites[site].Services["shop"] = asked =>
            {
                if (!asked.FirstLine.StartsWith($"POST {Tea}/halve", StringComparison.Ordinal)) return At(site).RespondAsync(asked);
                At(site).Items["tea"]["price"] = 3;
                return Task.FromResult<string?>(SimulatedSites.Answer(200, "{}"));
            };
        }

        await SendAsync("POST", $"{Tea}/halve", headers: $"Scope: Site1 {by} Site2 {by} Site3\r\n");
        Assert.Equal("3 3 3", Prices());
        Sites.Down.UnionWith(["Site2", "Site3"]);
        await Sites.PassAsync(RoundMs);
        Assert.Equal("", FindingsAt("Site1"));
    }

    [Fact]
    public async Task A_loss_is_found_after_a_new_service_has_refused_all_reads_for_a_while()
    {
        await CreateAsync();
        At("Site2").Items.Clear();
        At("Site2").Demands = "X-Set-Up";
        await Sites.PassAsync(RoundMs);
        At("Site2").Demands = "";
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea");
    }

    [Fact]
    public async Task A_change_that_waits_at_a_site_hides_no_drift_of_another_replica()
    {
        await CreateAsync();
        await CreateAsync(path: "/items/milk");
        Sites["Site2"].Services["shop"] = asked => asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal)
            ? Task.FromResult<string?>(SimulatedSites.Answer(503, "{}"))
            : At("Site2").RespondAsync(asked);
        await SendAsync("PATCH", "/items/milk", "{'note':'sour'}");
        At("Site1").Items["tea"]["price"] = 9;
        await Sites.PassAsync(RoundMs);
        Assert.Equal("Site1 wrong /items/tea price", FindingsAt("Site1"));
    }

    [Fact]
    public async Task A_site_finds_its_own_drift_while_the_others_stay_behind()
    {
        await CreateAsync();
        foreach (var site in Names.Skip(1))
        {
            Sites[site].Services["shop"] = asked => asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal)
                ? Task.FromResult<string?>(SimulatedSites.Answer(503, "{}"))
                : At(site).RespondAsync(asked);
        }

        await SendAsync("PATCH", Tea, "{'note':'black'}");
        At("Site1").Items["tea"]["price"] = 9;
        await Sites.PassAsync(2 * RoundMs);
        Assert.Equal("Site1 wrong /items/tea price", FindingsAt("Site1"));
    }

    [Fact]
    public async Task A_write_that_names_a_replica_and_leaves_it_alone_hides_no_culprit()
    {
        await CreateAsync();
        for (var writes = 0; writes <= ReplicaSweep.FastBatchSize; writes++)
            await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "PUT", "/orders/one", Json, """{"of":"tea"}"""));
        At("Site2").Items["tea"]["price"] = 9;
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea price");
    }

    [Fact]
    public async Task A_replica_whose_service_does_not_respond_is_not_counted_as_checked()
    {
        await CreateAsync();
        await CreateAsync(path: "/items/milk");
        await CreateAsync(path: "/items/salt");
        await CreateAsync(path: "/items/rice");
        Sites["Site1"].Services["shop"] = asked =>
            asked.FirstLine.Contains(Tea, StringComparison.Ordinal) ? Task.FromResult<string?>(null) : At("Site1").RespondAsync(asked);
        await Sites.PassAsync(2 * RoundMs);
        Assert.Equal((3, 4), (VitalsAt("Site1").Sweep.Swept, VitalsAt("Site2").Sweep.Swept));
    }

    [Fact]
    public async Task Changes_and_reads_for_several_sites_warn_of_a_finding()
    {
        await CreateAsync();
        At("Site2").Items["tea"]["price"] = 9;
        await Sites.PassAsync(RoundMs);
        var read = await SendAsync("GET", Tea, headers: "Scope: Site1 & Site2 & Site3\r\n");
        Assert.Contains("Site2", read.Warnings, StringComparison.Ordinal);
        Assert.Contains("\"price\":7", read.Content, StringComparison.Ordinal);
        Assert.Equal("", (await SendAsync("GET", Tea)).Warnings);
        Assert.Contains("price", (await SendAsync("PATCH", Tea, "{'note':'black'}")).Warnings, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_finding_outlives_a_crash_of_a_site_that_cannot_look_again()
    {
        await CreateAsync();
        At("Site2").Items["tea"]["price"] = 9;
        await Sites.PassAsync(3 * RoundMs);
        await CrashAsync("Site2");
        At("Site2").Demands = "X-API-Key";
        await StartAsync("Site2");
        await Sites.PassAsync(2_000);
        Assert.Equal("Site2 wrong /items/tea price", FindingsAt("Site2"));
    }

    [Fact]
    public async Task A_renewal_that_a_crash_has_lost_is_no_drift_when_the_group_has_forgotten_its_operation()
    {
        await CreateAsync();
        await CreateAsync(path: "/items/coffee");
        await Sites.PassAsync(2 * RoundMs);
        await SendAsync("PATCH", Tea, "{'price':8}");
        await CrashAsync("Site2");
        Sites["Site2"].Drift = DriftMode.Off;
        await StartAsync("Site2");
        for (var price = 0; price <= Bounds.OperationsFinishedKept; price++)
            await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "PATCH", "/items/coffee", Json, $$"""{"price":{{price}}}"""));
        await Sites.PassAsync(2 * RoundMs);

        Sites.Hears = static (one, other) => one == other;
        await RestartWithAsync("Site2", Sites["Site1"].Drift);
        await Sites.PassAsync(2 * RoundMs);

        Assert.Equal("8 8 8", Prices());
        Assert.Equal("", FindingsAt("Site2"));
    }

    [Fact]
    public async Task After_a_start_a_whole_round_is_fast()
    {
        const int Count = 2 * ReplicaSweep.BatchSize;
        for (var number = 0; number < Count; number++) await CreateAsync(path: $"/items/tea{number}");
        await CrashAsync("Site2");
        At("Site2").Items.Clear();
        await StartAsync("Site2");
        await Sites.PassAsync((Count * 1_000 / ReplicaSweep.FastBatchSize) + 20_000);
        Assert.Equal(Count, VitalsAt("Site1").Members.Single(member => member.Site == "Site2").Differing);
    }

    [Fact]
    public async Task With_the_setting_off_no_replica_is_read()
    {
        foreach (var site in Names) await RestartWithAsync(site, DriftMode.Off);
        await CreateAsync();
        var reads = At("Site2").Reads;
        await Sites.PassAsync(2 * RoundMs);
        Assert.Equal(reads, At("Site2").Reads);
    }

    [Fact]
    public async Task A_wrong_replica_is_not_read_under_the_exact_operator()
    {
        await CreateAsync("&&");
        At("Site2").Items["tea"]["price"] = 9;
        await Sites.PassAsync(RoundMs);
        Assert.Contains("\"price\":7", (await SendAsync("GET", Tea, site: "Site2")).Content, StringComparison.Ordinal);
    }

    private async Task RestartWithAsync(string site, DriftMode mode)
    {
        await CrashAsync(site);
        Sites[site].Drift = mode;
        await StartAsync(site);
    }
}
