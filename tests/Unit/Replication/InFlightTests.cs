using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Replication.Merging;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A service executes a request seconds after its connection broke, its gateway gave up, or its agent ended.</summary>
public sealed class InFlightTests : MergingSites
{
    private const string Items = """ "items": { "collection": "/v1/items", "naturalKey": ["name"] } """;
    private const string Other = "/v1/things/b";
    private const int LateMs = RequestsInFlight.AbandonedTimeMaxMs - 100;
    private const int NoResponse = 0;
    private const int Hangs = -1;

    private int _lateMs = LateMs;
    private bool _isAbandoned;
    private bool _isExecuted;

    public InFlightTests()
    {
        foreach (var name in Names) Sites[name].RecoversJournal = true;
    }

    public static TheoryData<string, string, int> Abandonments()
    {
        var all = new TheoryData<string, string, int>();
        foreach (var symbol in (string[])["&", "&&", "&~"])
        {
            foreach (var site in (string[])["Site1", "Site3"])
            {
                foreach (var status in (int[])[NoResponse, 502, 504]) all.Add(symbol, site, status);
            }
        }

        return all;
    }

    [Theory]
    [MemberData(nameof(Abandonments))]
    public async Task An_abandoned_change_undoes_no_later_one(string symbol, string site, int status)
    {
        await CreateAsync(symbol);
        Abandon(site, "PUT", status);
        await PutAsync("Site1", 2);
        Assert.Equal(200, await PutAsync("Site1", 3));
        await ExpectPriceAsync(3);
    }

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site3")]
    [InlineData("&&", "Site1")]
    [InlineData("&&", "Site3")]
    [InlineData("&~", "Site1")]
    [InlineData("&~", "Site3")]
    public async Task A_change_of_the_agents_earlier_run_undoes_no_later_one(string symbol, string site)
    {
        await CreateAsync(symbol);
        Abandon(site, "PUT", Hangs);
        _ = Sites["Site1"].AskAsync(Service, "PUT", Item, Json, Price(2));
        await RestartAsync(site);
        Assert.Equal(200, await PutAsync(site, 3));
        await ExpectPriceAsync(3);
    }

    [Fact]
    public async Task A_merged_change_that_ends_after_a_restart_reaches_all_sites()
    {
        await CreateAsync("&~");
        Abandon("Site1", "PATCH", Hangs);
        _ = Sites["Site1"].AskAsync(Service, "PATCH", Item, Json, Price(2));
        await RestartAsync("Site1");
        await ExpectPriceAsync(2);
    }

    // Such a write is no operation, so no group's log has it.
    [Fact]
    public async Task A_repeated_write_of_the_agents_earlier_run_undoes_no_later_change()
    {
        await CreateAsync("&");
        await PutAsync("Site1", 2);
        await QuietAsync();
        var logged = Sites["Site1"].Replication!.Groups.Single().AppliedIndex;
        Abandon("Site1", "PUT", Hangs);
        _ = Sites["Site1"].AskAsync(Service, "PUT", Item, Json, Price(2));
        await Sites.UntilAsync("the service has the request", () => _isAbandoned);
        Assert.Equal(logged, Sites["Site1"].Replication!.Groups.Single().AppliedIndex);

        await RestartAsync("Site1");
        Assert.Equal(200, await PutAsync("Site2", 3));
        await ExpectPriceAsync(3);
    }

    [Fact]
    public async Task A_restart_after_a_repeated_write_has_ended_delays_no_change()
    {
        await CreateAsync("&");
        for (var repetition = 0; repetition < 2; repetition++) await PutAsync("Site1", 2);
        await Sites.PassAsync(2 * UnorderedChanges.UnorderedNoteKeptMs);
        await CrashAsync("Site1");
        await StartAsync("Site1");

        var begun = Sites.Time.GetTimestamp();
        Assert.Equal(200, await PutAsync("Site1", 3));
        Assert.InRange(Sites.Time.GetElapsedTime(begun).TotalMilliseconds, 0, RequestsInFlight.AbandonedTimeMaxMs / 2);
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_request_that_the_service_has_turned_away_delays_nothing(string symbol)
    {
        await CreateAsync(symbol);
        var begun = Sites.Time.GetTimestamp();
        Stores["Site1"].Refuses = static asked => asked.FirstLine.StartsWith("PATCH", StringComparison.Ordinal) ? 429 : 0;
        var refused = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PATCH", Item, Json, Price(2)));
        Assert.Equal(429, PairOfSites.StatusOf(refused));

        Assert.Equal(200, await PutAsync("Site1", 3));
        Assert.InRange(Sites.Time.GetElapsedTime(begun).TotalMilliseconds, 0, RequestsInFlight.AbandonedTimeMaxMs / 2);
    }

    [Fact]
    public async Task An_abandoned_change_delays_no_other_replicant()
    {
        await CreateAsync("&");
        Abandon("Site1", "PUT", 504);
        var abandoned = Sites["Site1"].AskAsync(Service, "PUT", Item, Json, Price(2));
        await Sites.UntilAsync("the gateway has given up", () => _isAbandoned);

        var other = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PUT", Other, Json + ScopeOf("&"), Price(1)));
        Assert.InRange(PairOfSites.StatusOf(other), 200, 201);
        Assert.False(_isExecuted);
        await Sites.WithTimeAsync(abandoned);
    }

    [Theory]
    [InlineData("Site1", NoResponse)]
    [InlineData("Site1", 504)]
    [InlineData("Site2", NoResponse)]
    [InlineData("Site2", 502)]
    public async Task An_abandoned_create_is_made_once_at_each_site(string site, int status)
    {
        var shops = new Dictionary<string, NumberedShop> { ["Site1"] = new(100), ["Site2"] = new(200) };
        await using var pair = await PairOfSites.StartAsync(Items, static _ => null, static _ => null);
        foreach (var (name, shop) in shops) pair.Sites[name].Services["app"] = shop.AnswerAsync;
        Abandon(pair.Sites, site, "app", "POST", status);

        var response = await pair.AskAsync("POST", "/v1/items", Json + Both, """{"name":"tea"}""");
        await pair.Sites.PassAsync(3 * RequestsInFlight.AbandonedTimeMaxMs);
        Assert.DoesNotContain("\"retrySafe\":true", response.Content, StringComparison.Ordinal);
        Assert.All(shops.Values, shop => Assert.Single(shop.Ids("items")));
    }

    [Theory]
    [InlineData("Site1", 8_000, true)]
    [InlineData("Site2", 8_000, true)]
    [InlineData("Site1", int.MaxValue, false)]
    [InlineData("Site2", int.MaxValue, false)]
    public async Task A_create_that_is_executed_after_it_was_ruled_out_raises_an_incident(string site, int lateMs, bool isTold)
    {
        await using var pair = await PairOfSites.StartAsync(Items, static _ => null, static _ => null);
        pair.Sites["Site1"].Services["app"] = new NumberedShop(100).AnswerAsync;
        pair.Sites["Site2"].Services["app"] = new NumberedShop(200).AnswerAsync;
        _lateMs = lateMs;
        Abandon(pair.Sites, site, "app", "POST", 504);

        var response = await pair.AskAsync("POST", "/v1/items", Json + Both, """{"name":"tea"}""");
        if (PairOfSites.StatusOf(response) >= 500) await pair.AskAsync("POST", "/v1/items", Json + Both, """{"name":"tea"}""");
        await pair.Sites.PassAsync(6 * RequestsInFlight.AbandonedTimeMaxMs);
        var incidents = pair.Sites[site].Incidents.All;
        Assert.Equal(isTold, incidents.Any(static one => one.Summary.Contains("/v1/items/", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&&")]
    [InlineData("&~")]
    public async Task A_change_that_undoes_a_later_one_after_its_time_is_a_finding(string symbol)
    {
        await CreateAsync(symbol);
        _lateMs = 8_000;
        Abandon("Site3", "PUT", 504);
        await PutAsync("Site1", 2);
        await PutAsync("Site1", 3);
        await Sites.PassAsync(5 * RequestsInFlight.AbandonedTimeMaxMs);
        Assert.Equal(2, (int)Stores["Site3"].Documents[Item]["price"]!);
        Assert.Contains(Sites["Site3"].Warnings, static line => line.Contains("price", StringComparison.Ordinal));
    }

    [Fact]
    public async Task An_abandoned_create_that_the_service_has_normalized_is_in_doubt()
    {
        var shop = new NumberedShop(100);
        await using var pair = await PairOfSites.StartAsync(Items, static _ => null, static _ => null);
        pair.Sites["Site1"].Services["app"] = asked => shop.AnswerAsync(asked with { Body = asked.Body.ToLowerInvariant() });
        pair.Sites["Site2"].Services["app"] = new NumberedShop(200).AnswerAsync;
        Abandon(pair.Sites, "Site1", "app", "POST", NoResponse);

        var response = await pair.AskAsync("POST", "/v1/items", Json + Both, """{"name":"tea","origin":"Assam"}""");
        Assert.Single(shop.Ids("items"));
        Assert.Contains("\"retrySafe\":false", response.Content, StringComparison.Ordinal);
        var open = pair.Sites["Site1"].Replication!.Groups.Single().Read(static state => state.Open.Single().View);
        Assert.Equal(SiteStep.InDoubt, open.StepAt("Site1"));
    }

    [Fact]
    public async Task A_change_that_would_replicate_a_resource_is_not_executed_while_it_could_not_be_recorded()
    {
        await CreateAsync("&~");
        Stores["Site1"].Documents[Other] = Parse(Price(1));
        Sites["Site1"].MergeLog!.Capacity = 0;
        Assert.Equal(507, await PutAsync("Site1", 2));

        var refused = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PATCH", Other, Json + ScopeOf("&~"), Price(2)));
        Assert.Equal((507, 1), (PairOfSites.StatusOf(refused), (int)Stores["Site1"].Documents[Other]["price"]!));
    }

    private static string Price(int price) => $$"""{"price":{{price}}}""";

    private static string ScopeOf(string symbol) => $"Scope: {string.Join($" {symbol} ", Names)}\r\n";

    private async Task CreateAsync(string symbol)
    {
        await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PUT", Item, Json + ScopeOf(symbol), Price(1)));
        await Sites.PassAsync(2 * RequestsInFlight.AbandonedTimeMaxMs);
        Assert.All(Stores.Values, store => Assert.Contains(Item, store.Documents.Keys));
    }

    private async Task<int> PutAsync(string site, int price) =>
        PairOfSites.StatusOf(await Sites.WithTimeAsync(Sites[site].AskAsync(Service, "PUT", Item, Json, Price(price))));

    private async Task RestartAsync(string site)
    {
        await Sites.UntilAsync("the service has the request", () => _isAbandoned);
        await CrashAsync(site);
        await StartAsync(site);
    }

    private async Task ExpectPriceAsync(int price)
    {
        await Sites.UntilAsync("the service has executed the abandoned request", () => _isExecuted);
        await Sites.PassAsync(4 * RequestsInFlight.AbandonedTimeMaxMs);
        Assert.Equal([price, price, price], Names.Select(name => (int)Stores[name].Documents[Item]["price"]!));
    }

    private void Abandon(string site, string method, int status) => Abandon(Sites, site, Service, method, status);

    // The next request with that method is executed late.
    private void Abandon(SimulatedSites sites, string site, string service, string method, int status)
    {
        var execute = sites[site].Services[service];
        sites[site].Services[service] = async asked =>
        {
            if (_isAbandoned || !asked.FirstLine.StartsWith(method, StringComparison.Ordinal)) return await execute(asked);

            _isAbandoned = true;
            var late = ExecuteLateAsync(asked);
            if (status == Hangs) await late;
            return status > 0 ? SimulatedSites.Answer(status, "{}", Json) : null;
        };

        async Task ExecuteLateAsync(Asked asked)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(_lateMs), sites.Time);
            await execute(asked);
            _isExecuted = true;
        }
    }
}
