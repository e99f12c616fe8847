using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Site2's service fails or hangs, and the other sites go on.</summary>
public sealed class SickServiceTests : CommandedSites
{
    private const string Tea = "/v1/products/tea";

    // The service 'items' has no profile, so an action there passes for a create.
    private const string Profile = """
        { "profile": "p", "services": {
          "shop": { "defaults": { "id": "id", "idChosenBy": "client", "operations": {
            "put": { "method": "PUT", "idempotent": true }, "patch": { "method": "PATCH" },
            "move": { "method": "POST", "action": "/move" } } },
            "resources": { "shelves": { "collection": "/v1/shelves" }, "products": { "collection": "/v1/products",
              "references": { "shelf": { "resource": "shelves", "dependency": "reliance" } } } } } } }
        """;

    private readonly Dictionary<string, CascadingShop> _shops = [];
    private string _service = "shop";
    private string _scope = "Site1 & Site2 & Site3";

    // Whether Site2 executes a write before it fails; null while it works.
    private bool? _failsAfterExecuting;

    public SickServiceTests() : base(new SimulatedSites(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names) Sites[name].Services["shop"] = Sites[name].Services["items"] = (_shops[name] = new()).AnswerAsync;
        Sites["Site2"].Services["shop"] = Sites["Site2"].Services["items"] = async asked =>
        {
            if (_failsAfterExecuting is not { } executes || asked.FirstLine.StartsWith("GET", StringComparison.Ordinal))
                return await Sick.AnswerAsync(asked);
            if (executes) await Sick.AnswerAsync(asked);
            return PairOfSites.Answer(500, """{"error":"no space left"}""");
        };
    }

    private CascadingShop Sick => _shops["Site2"];

    [Theory]
    [InlineData("&", "PATCH")]
    [InlineData("&&", "PATCH")]
    [InlineData("&", "POST")]
    public async Task A_doubt_stays_until_a_later_change_needs_its_place(string symbol, string method)
    {
        await StockAsync(symbol);
        var id = await DoubtAsync(executes: true, method, method == "POST" ? $"{Tea}/move" : Tea);
        await Sites.PassAsync(60_000);
        Assert.Equal("none: pending, in-doubt, pending", await StateOfAsync(id));

        var later = await WithinAsync(2000, "Site1", "PATCH", Tea, "{'price':3}");

        Assert.Equal(200, PairOfSites.StatusOf(later));
        Assert.Contains("at Site2: unverified", later.ToString(), StringComparison.Ordinal);
        Assert.Equal("givenUp: skipped, unverified, skipped", await StateOfAsync(id));
        Assert.Equal(("3, 3, 3", "none, red, none"), (Seen("price"), Seen("colour")));

        // No comparison vouches for a replica that differs.
        Assert.Equal("Site2 differs colour", await CheckAsync());
        await Sites.PassAsync(3 * ReconcileRules.GivenUpPauseMs);
        Assert.Equal("givenUp: skipped, unverified, skipped", await StateOfAsync(id));
        var member = Sites["Site3"].Replication!.Vitals.Read().Members.Single(static one => one.Site == "Site2");
        Assert.Equal((1, 0, 0), (member.GivenUp.Count, member.Failed.Count, member.InDoubt.Count));
    }

    [Fact]
    public async Task The_client_of_an_idempotent_change_gets_its_error_after_the_second_try()
    {
        await StockAsync("&");

        // The service changes what it stores, so no read shows whether it has executed the request.
        Sick.Instead = static (method, _) => method == "PUT" ? 500 : null;
        Sites["Site2"].Services["shop"] = asked => WritesAt("Site2", "PUT") > 0 && asked.FirstLine is ['G', ..]
            ? Task.FromResult<string?>(PairOfSites.Answer(200, "not json"))
            : Sick.AnswerAsync(asked);

        var error = await WithinAsync(1000, "Site2", "PUT", Tea, "{'price':2}");

        AssertUndecided(error);
        Assert.Equal("none: pending, in-doubt, pending", await StateOfAsync(error.Field("Cheops-Operation")!));
        Assert.Equal(2, WritesAt("Site2", "PUT"));
    }

    [Fact]
    public async Task A_service_that_dies_under_a_request_fails_its_client_soon_and_gets_the_change_when_it_is_back()
    {
        await StockAsync("&");
        var service = Sites["Site2"].Services["shop"];
        Sites["Site2"].Services["shop"] = asked =>
            asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal) && Sites["Site2"].Services.Remove("shop")
                ? Task.FromResult<string?>(null)
                : service(asked);

        AssertUndecided(await WithinAsync(7000, "Site2", "PUT", Tea, "{'price':2}"));

        Sites["Site2"].Services["shop"] = service;
        await QuietAsync();
        Assert.Equal("2, 2, 2", Seen("price"));
    }

    [Fact]
    public async Task A_skipped_doubt_still_says_that_the_service_has_not_responded()
    {
        await StockAsync("&");
        var service = Sites["Site2"].Services["shop"];
        Sites["Site2"].Services["shop"] = asked => asked.FirstLine is ['G', ..] ? service(asked) : Task.FromResult<string?>(null);
        var id = (await WithinAsync(10_000, "Site2", "POST", $"{Tea}/move", "{'colour':'red'}")).Field("Cheops-Operation");
        Sites["Site2"].Services["shop"] = service;
        await WithinAsync(10_000, "Site1", "PATCH", Tea, "{'price':3}");

        var (_, skipped) = await ApiAsync(HttpMethod.Post, $"operations/{id}/skip", "Site2");

        Assert.Equal("givenUp: skipped, skipped, skipped", await StateOfAsync(id!));
        Assert.Contains("did not respond", $"{skipped["sites"]!["Site2"]!["answer"]}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("done")]
    [InlineData("retry")]
    public async Task What_was_given_up_is_not_executed_by_a_persons_word(string verb)
    {
        var id = await GiveUpAsync("&", executes: true);

        var (status, told) = await ApiAsync(HttpMethod.Post, $"operations/{id}/{verb}", "Site2");

        Assert.Equal(409, status);
        Assert.Contains($"repair --from Site2 {Tea} -s shop", told["detail"]!.ToString(), StringComparison.Ordinal);
        await Sites.PassAsync(5000);
        Assert.Equal(("none, red, none", "givenUp: skipped, unverified, skipped"), (Seen("colour"), await StateOfAsync(id)));
    }

    [Theory]
    [InlineData("&", "Site1", "none, none, none")]
    [InlineData("&", "Site2", "red, red, red")]
    [InlineData("&&", "Site1", "none, none, none")]
    [InlineData("&&", "Site2", "red, red, red")]
    public async Task A_repair_from_either_side_verifies_the_replica(string symbol, string source, string colours)
    {
        await GiveUpAsync(symbol, executes: true);

        await SucceedsAsync(CommandAsync($"{Uri.EscapeDataString(Tea)}/repair", site: source));

        await QuietAsync();
        Assert.Equal(("3, 3, 3", colours), (Seen("price"), Seen("colour")));
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task A_repair_of_the_site_undoes_a_field_that_no_accepted_change_has_written(string askedAt)
    {
        var id = await GiveUpAsync("&", executes: true);

        await SucceedsAsync(CommandAsync("mend", "site=Site2", askedAt));

        Assert.Equal(("none, none, none", "givenUp: skipped, skipped, skipped"), (Seen("colour"), await StateOfAsync(id)));
    }

    [Fact]
    public async Task A_repair_from_a_site_whose_replica_is_equal_verifies_it()
    {
        var id = await GiveUpAsync("&", executes: false);
        await SucceedsAsync(CommandAsync($"{Uri.EscapeDataString(Tea)}/repair", site: "Site2"));
        Assert.Equal("givenUp: skipped, skipped, skipped", await StateOfAsync(id));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_check_verifies_an_equal_replica(bool byPerson)
    {
        var id = await GiveUpAsync("&", executes: false);
        Assert.Equal("givenUp: skipped, unverified, skipped", await StateOfAsync(id));

        if (byPerson) Assert.Equal("", await CheckAsync());
        else await Sites.PassAsync(ReconcileRules.GivenUpPauseMs + 3000);

        Assert.Equal("givenUp: skipped, skipped, skipped", await StateOfAsync(id));
        Assert.False(Sites["Site1"].Replication!.Index.Skipped.Has(Sites["Site1"].Replication!.Status.Records("", 1).Items[0], "Site2"));
    }

    [Fact]
    public async Task An_action_that_was_given_up_waits_for_a_persons_check()
    {
        await StockAsync("&");
        var id = await DoubtAsync(executes: false, "POST", $"{Tea}/move");
        await WithinAsync(2000, "Site1", "PATCH", Tea, "{'price':3}");

        await Sites.PassAsync(4 * ReconcileRules.GivenUpPauseMs);
        Assert.Equal("givenUp: skipped, unverified, skipped", await StateOfAsync(id));
        await CheckAsync();
        Assert.Equal("givenUp: skipped, skipped, skipped", await StateOfAsync(id));
    }

    [Fact]
    public async Task A_repair_of_a_watched_field_undoes_the_rest_of_the_change_too()
    {
        await StockAsync("&&");
        var id = await DoubtAsync(executes: true, body: "{'price':666,'colour':'red'}");
        await WithinAsync(2000, "Site1", "PATCH", Tea, "{'size':1}");
        await Sites.PassAsync(2000);

        await SucceedsAsync(CommandAsync("mend", "site=Site2"));

        Assert.Equal(("1, 1, 1", "none, none, none"), (Seen("price"), Seen("colour")));
        Assert.Equal("givenUp: skipped, skipped, skipped", await StateOfAsync(id));
    }

    [Fact]
    public async Task No_comparison_verifies_a_change_below_the_item_that_the_profile_does_not_describe()
    {
        await StockAsync("&");
        var id = await DoubtAsync(executes: false, "POST", $"{Tea}/secrets");
        await WithinAsync(2000, "Site1", "PATCH", Tea, "{'price':3}");
        var advice = $"cheops operations skip {id} --site Site2";

        Assert.Contains(advice, await CheckAsync(), StringComparison.Ordinal);
        Assert.Contains(advice, (await CommandAsync("mend", "site=Site2")).Told, StringComparison.Ordinal);
        await FailsAsync(RepairAsync(Tea), advice);
        Assert.Equal("givenUp: skipped, unverified, skipped", await StateOfAsync(id));

        await ApiAsync(HttpMethod.Post, $"operations/{id}/skip", "Site2");
        Assert.Equal("", await CheckAsync());
    }

    [Fact]
    public async Task An_unverified_replica_that_lacks_a_later_change_is_no_source_of_a_repair()
    {
        await StockAsync("&");
        await DoubtAsync(executes: true);
        Sick.Instead = static (method, _) => method == "PATCH" ? 422 : null;
        await WithinAsync(2000, "Site1", "PATCH", Tea, "{'price':3}");
        await Sites.PassAsync(60_000);

        await FailsAsync(CommandAsync($"{Uri.EscapeDataString(Tea)}/repair", site: "Site2"), "is behind");
        Assert.Equal("3, 1, 3", Seen("price"));
    }

    [Fact]
    public async Task A_service_that_hangs_on_one_write_is_named_and_its_strong_reads_go_elsewhere()
    {
        await StockAsync("&&");
        Sick.Pause = new();
        await WithinAsync(1000, "Site1", "PATCH", Tea, "{'price':3}");
        await Sites.PassAsync(16_000);

        Assert.Equal("shop", Sites["Site2"].Failing);
        Assert.Contains("\"price\":3", (await WithinAsync(500, "Site2", "GET", Tea)).Content, StringComparison.Ordinal);
        Sick.Pause.SetResult();
    }

    [Fact]
    public async Task A_strong_read_that_is_handed_on_leaves_a_service_that_turns_out_to_hang()
    {
        await GiveUpAsync("&&", executes: true);
        var frozen = new TaskCompletionSource<string?>();
        Sites["Site1"].Services["shop"] = _ => frozen.Task;
        var read = BeginAsync("Site2", "GET", Tea);
        await Sites.PassAsync(4000);
        Assert.False(read.IsCompleted);

        Sites["Site1"].Troubles = Sites["Site1"].Troubles.Add("shop", $"{SiteStatus.NoResponse} 3 s");
        await Sites.PassAsync(2000);

        Assert.True(read.IsCompleted);
        Assert.Equal((200, "Site3"), (PairOfSites.StatusOf(await read), (await read).Field("Cheops-Site")));
        frozen.SetResult(null);
    }

    [Fact]
    public async Task An_unverified_replica_serves_no_strong_read_also_after_a_restart()
    {
        await GiveUpAsync("&&", executes: true);
        for (var round = 0; round < 2; round++)
        {
            var read = await WithinAsync(15_000, "Site2", "GET", Tea);
            Assert.Equal((200, false), (PairOfSites.StatusOf(read), read.Content.Contains("red", StringComparison.Ordinal)));
            Assert.Single(read.Head.Split("\r\n"), static line => line.StartsWith("Cheops-Replicas:", StringComparison.Ordinal));
            await CrashAsync("Site2");
            await StartAsync("Site2");
        }
    }

    [Theory]
    [InlineData("Site2", "Site1")]
    [InlineData("Site1 Site2", "Site3")]
    [InlineData("Site1 Site2 Site3", "Site2")]
    public async Task A_site_with_a_slow_disk_leaves_changes_and_strong_reads_to_a_faster_one(string slow, string expected)
    {
        await StockAsync("&&");
        foreach (var site in slow.Split(' ')) Sites[site].HasSlowDisk = true;

        var change = await WithinAsync(1000, "Site2", "PATCH", Tea, "{'price':4}");
        var read = await WithinAsync(1000, "Site2", "GET", Tea);

        Assert.Equal((expected, expected), (await DeciderOfAsync(change), read.Field("Cheops-Site") ?? "Site2"));
        Assert.Contains("\"price\":4", read.Content, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unverified_replica_decides_no_change_and_is_copied_to_no_new_site()
    {
        await GiveUpAsync("&", executes: true, "Site1 & Site2");

        var again = await WithinAsync(1000, "Site2", "PATCH", Tea, "{'price':4}");

        Assert.Equal("Site1", await DeciderOfAsync(again));
        await FailsAsync(AddAsync(Tea, "Site3"), "unverified");
    }

    [Fact]
    public async Task The_clients_own_retry_at_the_sick_site_is_decided_by_a_healthy_one()
    {
        await StockAsync("&");
        await DoubtAsync(executes: false);
        _failsAfterExecuting = false;

        Assert.Equal(200, PairOfSites.StatusOf(await WithinAsync(2500, "Site2", "PATCH", Tea, "{'price':2}")));
        Assert.Equal("2, 1, 2", Seen("price"));
    }

    [Fact]
    public async Task A_deletion_that_was_given_up_stays_listed_until_a_repair_has_made_the_replica_anew()
    {
        await StockAsync("&");
        var working = Sites["Site2"].Services["shop"];
        Sites["Site2"].Services["shop"] = async asked =>
            await working(asked) is var response && Sick[Tea] is null ? PairOfSites.Answer(500, "{}") : response;
        var id = (await WithinAsync(10_000, "Site2", "DELETE", Tea)).Field("Cheops-Operation")!;
        Sites["Site2"].Services["shop"] = working;
        await WithinAsync(2000, "Site1", "PATCH", Tea, "{'price':3}");
        await Sites.PassAsync(4 * ReconcileRules.GivenUpPauseMs);
        Assert.Equal(("3, none, 3", "givenUp: skipped, unverified, skipped"), (Seen("price"), await StateOfAsync(id)));

        await SucceedsAsync(CommandAsync("mend", "site=Site2"));

        await Sites.PassAsync(4 * ReconcileRules.GivenUpPauseMs);
        Assert.Equal(("3, 3, 3", "givenUp: skipped, skipped, skipped"), (Seen("price"), await StateOfAsync(id)));
    }

    [Fact]
    public async Task A_deletion_ends_what_was_given_up()
    {
        await GiveUpAsync("&", executes: true);
        await WithinAsync(1000, "Site3", "DELETE", Tea);
        await QuietAsync();
        Assert.Equal("none, none, none", Seen("price"));
    }

    [Fact]
    public async Task The_deletion_of_another_resource_needs_the_place_too()
    {
        await StockAsync("&");
        await WithinAsync(1000, "Site1", "POST", "/v1/shelves", "{'id':'old'}");
        var id = await DoubtAsync(executes: false, body: "{'shelf':'old'}");

        Assert.Equal(204, PairOfSites.StatusOf(await WithinAsync(2500, "Site1", "DELETE", "/v1/shelves/old")));
        Assert.Equal("givenUp: skipped, unverified, skipped", await StateOfAsync(id));
    }

    [Fact]
    public async Task An_accepted_change_in_doubt_is_not_given_up_and_holds_up_only_its_site()
    {
        await StockAsync("&");
        _failsAfterExecuting = false;
        var id = (await WithinAsync(1000, "Site1", "PATCH", Tea, "{'price':2}")).Field("Cheops-Operation")!;
        await Sites.PassAsync(2000);
        _failsAfterExecuting = null;

        foreach (var (site, price) in Names.Zip([3, 4, 5]))
            Assert.Equal(200, PairOfSites.StatusOf(await WithinAsync(1000, site, "PATCH", Tea, $"{{'price':{price}}}")));

        await Sites.PassAsync(20_000);
        Assert.Equal(("5, 1, 5", "accepted: applied, in-doubt, applied"), (Seen("price"), await StateOfAsync(id)));
    }

    [Fact]
    public async Task An_action_without_a_profile_stays_in_doubt_as_a_create_and_holds_up_only_its_site()
    {
        _service = "items";
        await StockAsync("&");
        var id = await DoubtAsync(executes: true, "POST", $"{Tea}/move", "{'price':2}");

        Assert.Equal(200, PairOfSites.StatusOf(await WithinAsync(1000, "Site1", "PATCH", Tea, "{'price':3}")));
        await Sites.PassAsync(20_000);
        Assert.Equal(("3, 2, 3", "none: pending, in-doubt, pending"), (Seen("price"), await StateOfAsync(id)));

        // The other sites then execute it out of order, and say so.
        Assert.Equal(200, (await ApiAsync(HttpMethod.Post, $"operations/{id}/done", "Site2", ("localId", "none"))).Status);
        await Sites.PassAsync(20_000);
        Assert.Equal("2, 3, 2", Seen("price"));
        Assert.Contains(Sites["Site1"].Replication!.Vitals.Read().Members, static member => member.Failed.Count > 0);
    }

    [Theory]
    [InlineData("&", false, 8000)]
    [InlineData("&&", false, 8000)]
    [InlineData("&", true, 2000)]
    public async Task A_change_that_hangs_is_taken_over_when_a_later_one_waits(string symbol, bool isKnown, int withinMs)
    {
        await StockAsync(symbol);
        Sick.Pause = new();
        var hanging = BeginAsync("Site2", "PATCH", Tea, "{'colour':'red'}");
        await Sites.PassAsync(20_000);
        Assert.Equal("none, none, none", Seen("colour"));
        if (isKnown) Sites["Site2"].Troubles = Sites["Site2"].Troubles.Add("shop", $"{SiteStatus.NoResponse} 3 s");

        Assert.Equal(200, PairOfSites.StatusOf(await WithinAsync(withinMs, "Site1", "PATCH", Tea, "{'price':3}")));
        Assert.Equal(200, PairOfSites.StatusOf(await WithinAsync(1000, "Site2", "PATCH", Tea, "{'price':4}")));

        Sick.Pause.SetResult();
        Assert.Equal(200, PairOfSites.StatusOf(await Sites.WithTimeAsync(hanging)));
        await QuietAsync();
        Assert.Equal(("4, 4, 4", "red, red, red", 3), (Seen("price"), Seen("colour"), WritesAt("Site2", "PATCH")));
    }

    [Fact]
    public async Task A_change_that_is_slow_at_every_site_is_not_passed_around_for_ever()
    {
        await StockAsync("&");
        await WithinAsync(1000, "Site1", "POST", "/v1/shelves", "{'id':'old'}");
        foreach (var name in Names)
        {
            Sites[name].Services["shop"] = async asked =>
            {
                if (asked.Content.Contains("red", StringComparison.Ordinal)) await Task.Delay(TimeSpan.FromSeconds(9), Sites.Time);
                return await _shops[name].AnswerAsync(asked);
            };
        }

        var slow = BeginAsync("Site2", "PATCH", Tea, "{'colour':'red'}");
        await Sites.PassAsync(100);
        var asking = Names[..2].Select(site => BeginAsync(site, "PATCH", Tea, "{'price':3}")).Prepend(slow).ToList();

        // Sites that begin to wait together would race for the change.
        await Sites.PassAsync(1_000);
        asking.Add(BeginAsync("Site3", "PATCH", Tea, "{'price':3}"));

        // Site1 has taken the change over and lost it to Site3 by now. The deletion waits at Site1 for that change.
        await Sites.PassAsync(11_000);
        Assert.Contains(Sites["Site3"].Warnings, static line => line.StartsWith("Site1 is down or", StringComparison.Ordinal));
        _ = BeginAsync("Site1", "DELETE", "/v1/shelves/old");
        foreach (var asked in asking.Concat([.. Names.Select(site => BeginAsync(site, "PATCH", Tea, "{'price':3}"))]))
            Assert.Equal(200, PairOfSites.StatusOf(await Sites.WithTimeAsync(asked)));

        await QuietAsync();
        Assert.Equal([7, 7, 7], Names.Select(site => WritesAt(site, "PATCH")));
        Assert.DoesNotContain(
            Names.SelectMany(site => Sites[site].Warnings), static line => line.StartsWith("Site3 is down or", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_site_that_was_replaced_may_have_executed_what_is_given_up_later()
    {
        await StockAsync("&");
        Sick.Pause = new();
        _ = BeginAsync("Site2", "PATCH", Tea, "{'colour':'red'}");
        await Sites.PassAsync(100);
        _shops["Site1"].Instead = (method, _) => method == "PATCH" && WritesAt("Site1", "PATCH") == 1 ? 500 : null;

        Assert.Equal(200, PairOfSites.StatusOf(await WithinAsync(10_000, "Site1", "PATCH", Tea, "{'price':3}")));

        // The later change waits there until the request is over.
        var id = (await ApiAsync(HttpMethod.Get, "operations")).Body["operations"]![0]!["id"]!.ToString();
        Assert.Equal(("givenUp: unverified, pending, skipped", 1), (await StateOfAsync(id), WritesAt("Site2", "PATCH")));
        Sick.Pause.SetResult();
        await Sites.PassAsync(2000);
        Assert.Equal(("givenUp: unverified, unverified, skipped", "3, 3, 3"), (await StateOfAsync(id), Seen("price")));
    }

    [Fact]
    public async Task A_service_that_keeps_failing_decides_no_change_until_it_works_again()
    {
        await StockAsync("&");
        _failsAfterExecuting = false;
        var statuses = new List<int>();
        for (var number = 0; number < 5; number++)
            statuses.Add(PairOfSites.StatusOf(await WithinAsync(2000, "Site2", "POST", "/v1/products", $"{{'id':'p{number}'}}")));
        Assert.Equal([500, 500, 500, 201, 201], statuses);
        await Sites.PassAsync(1000);
        var beside = await WithinAsync(200, "Site1", "POST", "/v1/products", "{'id':'rice'}");
        Assert.Contains("at Site2: not applied yet: shop keeps failing", beside.ToString(), StringComparison.Ordinal);

        _failsAfterExecuting = null;
        await QuietAsync();
        await Sites.PassAsync(1000);
        var own = await WithinAsync(1000, "Site2", "PATCH", Tea, "{'price':2}");
        Assert.Equal("Site2", await DeciderOfAsync(own));
        Assert.Equal("", Sites["Site2"].Failing);
    }

    [Fact]
    public async Task A_service_that_is_known_to_hang_gets_no_change_first_and_one_that_is_down_fails_its_client()
    {
        await StockAsync("&");
        Sick.Pause = new();
        Sites["Site2"].Troubles = Sites["Site2"].Troubles.Add("shop", $"{SiteStatus.NoResponse} 3 s");
        Assert.Equal(200, PairOfSites.StatusOf(await WithinAsync(1000, "Site2", "PATCH", Tea, "{'price':2}")));

        Sick.Pause.SetResult();
        await QuietAsync();
        Sites["Site2"].Troubles = Sites["Site2"].Troubles.SetItem("shop", "connection refused");
        Sites["Site2"].Services["shop"] = static _ => Task.FromResult<string?>(null);
        Assert.InRange(PairOfSites.StatusOf(await WithinAsync(10_000, "Site2", "PATCH", Tea, "{'price':3}")), 502, 503);
    }

    [Fact]
    public async Task A_group_with_an_earlier_release_gives_nothing_up()
    {
        Sites.EntryVersion = GroupEntry.Sealing;
        await StockAsync("&");
        var id = await DoubtAsync(executes: false);

        Assert.Equal(504, PairOfSites.StatusOf(await WithinAsync(60_000, "Site1", "PATCH", Tea, "{'price':3}")));
        Assert.Equal("none: pending, in-doubt, pending", await StateOfAsync(id));
    }

    private static void AssertUndecided(Asked error) =>
        Assert.True(PairOfSites.StatusOf(error) == 502 && JsonNode.Parse(error.Content)!["retrySafe"]?.ToString() == "false", $"{error}");

    private Task<Asked> BeginAsync(string site, string method, string path, string body = "") => Sites[site].AskAsync(
        _service, method, path, Json + (method == "POST" ? $"Scope: {_scope}\r\n" : ""), body.Replace('\'', '"'));

    private async Task<Asked> WithinAsync(int ms, string site, string method, string path, string body = "")
    {
        var begun = Sites.Time.GetTimestamp();
        var response = await Sites.WithTimeAsync(BeginAsync(site, method, path, body));
        Assert.True(Sites.Time.GetElapsedTime(begun).TotalMilliseconds <= ms, $"after {Sites.Time.GetElapsedTime(begun)}: {response}");
        return response;
    }

    private async Task StockAsync(string symbol, string? scope = null)
    {
        _scope = scope ?? string.Join($" {symbol} ", Names);
        Assert.Equal(201, PairOfSites.StatusOf(await WithinAsync(10_000, "Site1", "POST", "/v1/products", "{'id':'tea','price':1}")));
        await QuietAsync();
    }

    private async Task<string> DoubtAsync(bool executes, string method = "PATCH", string path = Tea, string body = "{'colour':'red'}")
    {
        _failsAfterExecuting = executes;
        var error = await WithinAsync(1000, "Site2", method, path, body);
        _failsAfterExecuting = null;
        AssertUndecided(error);
        return error.Field("Cheops-Operation")!;
    }

    private async Task<string> GiveUpAsync(string symbol, bool executes, string? scope = null)
    {
        await StockAsync(symbol, scope);
        var id = await DoubtAsync(executes);
        Assert.Equal(200, PairOfSites.StatusOf(await WithinAsync(2000, "Site1", "PATCH", Tea, "{'price':3}")));
        await Sites.PassAsync(1000);
        return id;
    }

    private string Seen(string field) => string.Join(", ", Names.Select(site => _shops[site][Tea]?[field]?.ToString() ?? "none"));

    private int WritesAt(string site, string method) =>
        Sites[site].Log.Count(one => one.Asked.FirstLine.StartsWith(method, StringComparison.Ordinal));

    private async Task<string> DeciderOfAsync(Asked response) =>
        (await ApiAsync(HttpMethod.Get, $"operations/{response.Field("Cheops-Operation")}")).Body["decider"]!.ToString();

    private async Task<string> StateOfAsync(string id)
    {
        var operation = (await ApiAsync(HttpMethod.Get, $"operations/{id}")).Body;
        return $"{operation["decision"]}: {string.Join(", ", operation["sites"]!.AsObject().Select(static one => one.Value!["step"]))}";
    }

    private async Task<(int Status, JsonNode Body)> ApiAsync(
        HttpMethod method, string path, string site = "Site1", params (string Name, string Value)[] query)
    {
        var parameters = query.ToImmutableDictionary(static one => one.Name, static one => one.Value);
        var request = new ApiRequest(method, $"/_cheops/v1/{path}", parameters, MayChange: true);
        var answer = await Sites.WithTimeAsync(Sites[site].Replication!.Api.AnswerAsync(request).AsTask());
        return (answer.Status, JsonNode.Parse(answer.Body.Span)!);
    }
}
