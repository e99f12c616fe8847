using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A service keeps a version for each PUT, and the response to one is lost.</summary>
public sealed class LostPutTests : CommandedSites
{
    private const string Item = "/v1/secrets/db";
    private const string Text = "Content-Type: text/plain\r\n";

    private const string Profile = """
        { "profile": "p", "services": {
          "plain": { "resources": { "secrets": { "collection": "/v1/secrets" } } },
          "nested": { "resources": { "secrets": { "collection": "/v1/secrets" } } },
          "viewed": { "resources": { "secrets": {
            "collection": "/v1/secrets", "read": { "field": "data" }, "revision": { "parameter": "cas", "read": "version" } } } },
          "marked": { "resources": { "secrets": {
            "collection": "/v1/secrets", "operations": { "put": { "method": "PUT", "idempotent": true } } } } } } }
        """;

    private readonly Dictionary<string, List<string>> _versions = Names.ToDictionary(static name => name, static _ => new List<string>());
    private (string Site, Loss How)? _loss;
    private string _service = "plain";
    private bool _addsOwnField;

    public LostPutTests()
        : base(new SimulatedSites(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names)
        {
            Sites[name].RecoversJournal = true;
            foreach (var service in (string[])["plain", "nested", "viewed", "marked"])
                Sites[name].Services[service] = asked => AnswerAsync(name, asked);
        }
    }

    public enum Loss
    {
        Response,
        Request,
        Gateway,
        CrashAfter,
        CrashBefore,
    }

    public static TheoryData<string, string, Loss> Losses()
    {
        var all = new TheoryData<string, string, Loss>();
        foreach (var symbol in (string[])["&", "&&", "&~"])
        {
            foreach (var site in (string[])["Site1", "Site3"])
            {
                foreach (var loss in Enum.GetValues<Loss>()) all.Add(symbol, site, loss);
            }
        }

        return all;
    }

    [Theory]
    [MemberData(nameof(Losses))]
    public Task A_new_value_is_one_version_at_each_site(string symbol, string site, Loss loss)
    {
        _addsOwnField = true;
        return ExpectEqualVersionsAsync(symbol, site, loss, """{"value":"one"}""", """{"value":"two"}""");
    }

    [Theory]
    [MemberData(nameof(Losses))]
    public Task A_PUT_that_only_removes_a_field_is_one_version_at_each_site(string symbol, string site, Loss loss) =>
        ExpectEqualVersionsAsync(symbol, site, loss, """{"value":"one","url":"http://a"}""", """{"value":"one"}""");

    [Theory]
    [InlineData("&", "Site1", Loss.Response)]
    [InlineData("&", "Site1", Loss.Request)]
    [InlineData("&", "Site3", Loss.CrashAfter)]
    [InlineData("&", "Site3", Loss.CrashBefore)]
    [InlineData("&&", "Site1", Loss.CrashAfter)]
    [InlineData("&&", "Site3", Loss.Gateway)]
    [InlineData("&&", "Site3", Loss.Request)]
    public Task A_PUT_of_the_same_value_is_one_version_at_each_site(string symbol, string site, Loss loss) =>
        ExpectEqualVersionsAsync(symbol, site, loss, """{"value":"one"}""", """{"value":"one"}""");

    [Theory]
    [InlineData("viewed", "&", "Site1", Loss.CrashAfter)]
    [InlineData("viewed", "&", "Site3", Loss.CrashAfter)]
    [InlineData("viewed", "&~", "Site3", Loss.CrashAfter)]
    [InlineData("nested", "&", "Site1", Loss.Response)]
    [InlineData("nested", "&", "Site3", Loss.CrashAfter)]
    [InlineData("nested", "&", "Site3", Loss.CrashBefore)]
    [InlineData("nested", "&~", "Site3", Loss.CrashAfter)]
    public Task A_wrapped_read_shows_a_PUT(string service, string symbol, string site, Loss loss)
    {
        _service = service;
        return ExpectEqualVersionsAsync(symbol, site, loss, """{"value":"one"}""", """{"value":"two"}""");
    }

    [Theory]
    [MemberData(nameof(Losses))]
    public Task Bytes_are_one_version_at_each_site(string symbol, string site, Loss loss) =>
        ExpectEqualVersionsAsync(symbol, site, loss, "one", "two", Text);

    [Theory]
    [InlineData("&", "Site1")]
    [InlineData("&", "Site3")]
    [InlineData("&~", "Site3")]
    public async Task A_create_by_PUT_is_one_version_at_each_site(string symbol, string site)
    {
        _addsOwnField = true;
        await LoseAsync(site, Loss.CrashAfter, Json + ScopeOf(symbol), """{"value":"one"}""");
        Assert.All(_versions.Values, static versions => Assert.Single(versions));
    }

    [Theory]
    [InlineData("marked", """{"value":"two"}""", Json)]
    [InlineData("plain", """{"value":"two","password":"secret"}""", Json)]
    [InlineData("plain", "two", Text + "X-Amz-Meta-Owner: ann\r\n")]
    public async Task A_PUT_is_repeated_if_its_profile_allows_that_or_no_read_shows_all_of_it(string service, string body, string headers)
    {
        _service = service;
        await CreateAsync("&", headers, headers == Json ? """{"value":"one"}""" : "one");
        await LoseAsync("Site3", Loss.CrashAfter, headers, body);
        Assert.Equal([body, body], _versions["Site3"][1..]);
    }

    [Fact]
    public async Task A_PUT_that_only_adds_a_field_is_one_version_after_a_crash_of_its_own_site()
    {
        _addsOwnField = true;
        await ExpectEqualVersionsAsync("&", "Site1", Loss.CrashAfter, """{"value":"one"}""", """{"value":"one","note":"new"}""");
        Assert.Empty(Sites["Site1"].Incidents.All);
    }

    [Fact]
    public async Task A_repetition_that_may_have_added_a_version_raises_an_incident()
    {
        _addsOwnField = true;
        await CreateAsync("&&", Json, """{"value":"one"}""");
        await LoseAsync("Site1", Loss.CrashAfter, Json, """{"value":"one"}""");
        Assert.Contains("one more version", Assert.Single(Sites["Site1"].Incidents.All).Summary, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, """{"value":"one","password":"secret"}""")]
    [InlineData(true, """{"value":"two","password":"secret"}""")]
    [InlineData(false, """{"value":"two","password":"secret"}""")]
    [InlineData(false, """{"value":"one","note":"new"}""")]
    public async Task A_PUT_that_always_gets_500_is_refused_only_if_a_read_rules_it_out(bool isExecuted, string body)
    {
        await CreateAsync("&", Json, """{"value":"one"}""");
        Sites["Site1"].Services[_service] = asked =>
        {
            if (!asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal)) return AnswerAsync("Site1", asked);
            if (isExecuted) _versions["Site1"].Add(asked.Content);
            return Task.FromResult<string?>(SimulatedSites.Answer(500, "{}", Json));
        };
        _ = Sites["Site1"].AskAsync(_service, "PUT", Item, Json, body);
        await Sites.PassAsync(70_000);

        var open = Sites["Site1"].Replication!.Protocol.Groups.SelectMany(static group => group.Open(static _ => true));
        Assert.Equal(isExecuted, open.Any(static one => one.StepAt("Site1") == SiteStep.InDoubt));
    }

    [Theory]
    [InlineData(409)]
    [InlineData(412)]
    public async Task A_conflict_of_revisions_is_no_sign_that_a_repeated_PUT_was_executed(int conflict)
    {
        _service = "viewed";
        await CreateAsync("&", Json, """{"value":"one"}""");
        var statuses = new Queue<int>([500, conflict]);
        Sites["Site3"].Services[_service] = asked =>
            asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal) && statuses.TryDequeue(out var status)
                ? Task.FromResult<string?>(SimulatedSites.Answer(status, "{}", Json))
                : AnswerAsync("Site3", asked);
        _ = Sites["Site1"].AskAsync(_service, "PUT", Item + "?cas=1", Json, """{"value":"one"}""");
        await Sites.PassAsync(4 * RequestsInFlight.AbandonedTimeMaxMs);
        Assert.Equal([2, 2, 2], Names.Select(name => _versions[name].Count));
    }

    private static string ScopeOf(string symbol) => $"Scope: {string.Join($" {symbol} ", Names)}\r\n";

    private async Task ExpectEqualVersionsAsync(string symbol, string site, Loss loss, string first, string second, string headers = Json)
    {
        await CreateAsync(symbol, headers, first);
        await LoseAsync(site, loss, headers, second);

        // A client of '&~' whose request has not arrived got no response, and no site has its change.
        var count = (symbol, site, loss) is ("&~", "Site1", Loss.CrashBefore) ? 1 : 2;
        Assert.Equal([count, count, count], Names.Select(name => _versions[name].Count));
        Assert.Single(Names.Select(name => Shown(_versions[name][^1])).Distinct());

        static string Shown(string version) => version is ['{', ..] ? $"{Parse(version)["value"]} {Parse(version)["url"]}" : version;
    }

    private async Task CreateAsync(string symbol, string headers, string body)
    {
        await Sites.WithTimeAsync(Sites["Site1"].AskAsync(_service, "PUT", Item, headers + ScopeOf(symbol), body));
        await Sites.PassAsync(2 * RequestsInFlight.AbandonedTimeMaxMs);
        Assert.All(_versions.Values, static versions => Assert.Single(versions));
    }

    private async Task LoseAsync(string site, Loss loss, string headers, string body)
    {
        _loss = (site, loss);
        _ = Sites["Site1"].AskAsync(_service, "PUT", Item, headers, body);
        await Sites.UntilAsync("the service has the request", () => _loss is null);
        if (loss >= Loss.CrashAfter)
        {
            await CrashAsync(site);
            await StartAsync(site);
        }

        await Sites.PassAsync(4 * RequestsInFlight.AbandonedTimeMaxMs);
    }

    private async Task<string?> AnswerAsync(string site, Asked asked)
    {
        if (!asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal)) return Show(_versions[site]);
        Loss? loss = _loss?.Site == site ? _loss.Value.How : null;
        if (loss is not (Loss.Request or Loss.CrashBefore)) _versions[site].Add(asked.Content);
        if (loss is null) return Show(_versions[site]);

        _loss = null;
        if (loss >= Loss.CrashAfter) await Task.Delay(TimeSpan.FromSeconds(3), Sites.Time);
        return loss == Loss.Gateway ? SimulatedSites.Answer(504, "{}", Json) : null;
    }

    private string Show(List<string> versions)
    {
        if (versions is not [.., var last]) return SimulatedSites.Answer(404, "{}", Json);
        if (last is not ['{', ..]) return SimulatedSites.Answer(200, last, Text);

        var shown = Parse(last);
        shown.Remove("password");
        if (_service is "nested" or "viewed") shown = new JsonObject { ["data"] = shown };
        (shown["id"], shown["version"]) = ("db", versions.Count);
        if (_addsOwnField) shown["state"] = "active";
        return SimulatedSites.Answer(200, shown.ToJsonString(), Json);
    }
}
