using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication;

/// <summary>Each site counts revisions for itself, and Site2 is one ahead. So its outdated revision is the others' current one.</summary>
public sealed class SickRevisionTests : CommandedSites
{
    private const string Key = "/keys/a";

    private const string Profile = """
        { "profile": "p", "services": { "store": { "resources": { "keys": {
          "collection": "/keys", "id": "id", "idChosenBy": "client", "revision": { "parameter": "cas", "field": "rev" },
          "operations": { "patch": { "method": "PATCH" } },
          "references": { "shelf": { "resource": "shelves", "dependency": "reliance" } } },
          "shelves": { "collection": "/shelves", "id": "id", "idChosenBy": "service" } } } } }
        """;

    private readonly Dictionary<string, Store> _stores = Names.ToDictionary(name => name, name => new Store(name == "Site2" ? 11 : 10));

    public SickRevisionTests() : base(new SimulatedSites(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names))
    {
        foreach (var name in Names) Sites[name].Services["store"] = _stores[name].AnswerAsync;
    }

    public static TheoryData<string, string, string, string> Conditions => new()
    {
        { "&", "?cas=12", "", "" },
        { "&", "", "", ",'rev':12" },
        { "&", "", "If-Match: \"12\"\r\n", "" },
        { "&&", "?cas=12", "", "" },
        { "&&", "", "", ",'rev':12" },
    };

    private string Values => string.Join(", ", Names.Select(name => _stores[name].Value));

    [Theory]
    [MemberData(nameof(Conditions))]
    public async Task No_other_site_accepts_the_outdated_revision_of_a_sick_site(string symbol, string query, string header, string field)
    {
        await CreateAsync(symbol);
        Hang("Site2");
        await AskAsync("Site1", "PATCH", Key, "{'value':'new'}");
        Assert.Equal((12, 12), (_stores["Site1"].Revision, _stores["Site2"].Revision));

        var error = await AskAsync("Site2", "PATCH", Key + query, $"{{'value':'stale'{field}}}", header);

        var problem = JsonNode.Parse(error.Content)!;
        Assert.Equal((503, "true"), (PairOfSites.StatusOf(error), problem["retrySafe"]!.ToString()));
        Assert.StartsWith("only Site2 can evaluate", problem["detail"]!.ToString(), StringComparison.Ordinal);
        Assert.Equal("new, old, new", Values);
    }

    [Fact]
    public async Task A_version_of_the_replicant_passes_a_sick_site()
    {
        await CreateAsync("&&");
        var tag = (await AskAsync("Site2", "GET", Key)).Field("ETag");
        Hang("Site2");

        Assert.Equal(200, PairOfSites.StatusOf(await AskAsync("Site2", "PATCH", Key, "{'value':'new'}", $"If-Match: {tag}\r\n")));
        Assert.Equal("new, old, new", Values);
    }

    [Theory]
    [MemberData(nameof(Conditions))]
    public async Task A_site_with_a_slow_disk_shows_and_checks_its_own_revision(string symbol, string query, string header, string field)
    {
        await CreateAsync(symbol);
        Sites["Site2"].HasSlowDisk = true;
        Assert.Contains("\"rev\":12", (await AskAsync("Site2", "GET", Key)).Content, StringComparison.Ordinal);

        var current = await AskAsync("Site2", "PATCH", Key + query, $"{{'value':'new'{field}}}", header);
        var outdated = await AskAsync("Site2", "PATCH", Key + query, $"{{'value':'stale'{field}}}", header);

        Assert.Equal((200, 409, "new, new, new"), (PairOfSites.StatusOf(current), PairOfSites.StatusOf(outdated), Values));
    }

    [Fact]
    public async Task A_site_with_a_slow_disk_keeps_a_deletion_only_if_it_names_a_revision()
    {
        await CreateAsync("&");
        Sites["Site2"].HasSlowDisk = true;

        Assert.Equal(409, PairOfSites.StatusOf(await AskAsync("Site2", "DELETE", $"{Key}?cas=11")));
        Assert.Equal("Site1", (await AskAsync("Site2", "DELETE", Key)).Field("Cheops-Site"));
    }

    [Theory]
    [InlineData(11, "old, old, old")]
    [InlineData(12, "old, held, old")]
    public async Task A_conditional_change_that_is_taken_over_is_given_up_and_leaves_no_site_stuck(int revision, string values)
    {
        await CreateAsync("&");
        _stores["Site2"].Pause = new();
        var held = Sites["Site2"].AskAsync("store", "PATCH", $"{Key}?cas={revision}", Json, """{"value":"held"}""");
        await Sites.PassAsync(100);

        Assert.Equal(200, PairOfSites.StatusOf(await AskAsync("Site1", "PATCH", Key, "{}")));
        _stores["Site2"].Pause!.SetResult();
        await Sites.PassAsync(2000);

        Assert.Equal(values, Values);
        Assert.Contains("may have been executed at Site2", (await held).Content, StringComparison.Ordinal);
        await AskAsync("Site1", "PATCH", Key, "{'value':'new'}");
        await Sites.PassAsync(3 * ReconcileRules.GivenUpPauseMs);
        Assert.Equal(("new, new, new", 0), (Values, await CountOperationsAsync()));
    }

    [Fact]
    public async Task An_unverified_site_warns_that_another_has_checked_the_revision()
    {
        await CreateAsync("&&");
        _stores["Site2"].FailsAfterWrite = true;
        await AskAsync("Site2", "PATCH", Key, "{'value':'doubt'}");
        _stores["Site2"].FailsAfterWrite = false;
        await AskAsync("Site1", "PATCH", Key, "{}");
        await Sites.PassAsync(1000);
        var read = JsonNode.Parse((await AskAsync("Site2", "GET", Key)).Content)!;

        var change = await AskAsync("Site2", "PATCH", $"{Key}?cas={read["rev"]}", "{'value':'new'}");

        Assert.Equal(200, PairOfSites.StatusOf(change));
        Assert.Contains("Site1 has checked the request's revision", change.Warnings, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("top", 201)]
    [InlineData("bottom", 409)]
    [InlineData(null, 503)]
    public async Task A_number_in_a_forwarded_write_counts_only_if_the_sick_site_has_the_same(string? shelf, int status)
    {
        Sites["Site2"].HasSlowDisk = true;
        _stores["Site2"].Shelf = shelf;

        var response = await AskAsync("Site2", "POST", "/keys", "{'id':'a','value':'new','shelf':2}", "Scope: Site1 & Site2 & Site3\r\n");

        Assert.Equal((status, status < 300), (PairOfSites.StatusOf(response), _stores["Site1"].Value == "new"));
    }

    [Theory]
    [InlineData("&", "GET")]
    [InlineData("&", "PATCH")]
    [InlineData("&~", "GET")]
    [InlineData("&~", "PATCH")]
    public async Task A_site_without_a_replica_passes_over_a_service_that_hangs(string symbol, string method)
    {
        var scope = $"Scope: Site1 {symbol} Site2\r\n";
        await AskAsync("Site1", "POST", "/keys", "{'id':'a','value':'old'}", scope);
        await Sites.PassAsync(2000);
        Hang("Site1");

        var response = await AskAsync("Site3", method, Key, method == "GET" ? "" : "{'value':'new'}", scope);

        Assert.Equal((200, "Site2"), (PairOfSites.StatusOf(response), response.Field("Cheops-Site")));
    }

    [Theory]
    [InlineData("&", false)]
    [InlineData("&", true)]
    [InlineData("&&", true)]
    [InlineData("&~", false)]
    [InlineData("&~", true)]
    public async Task A_site_without_a_replica_is_warned_if_its_revision_may_be_a_sick_sites(string symbol, bool isSick)
    {
        var scope = $"Scope: Site1 {symbol} Site2\r\n";
        await AskAsync("Site1", "POST", "/keys", "{'id':'a','value':'old'}", scope);
        await Sites.PassAsync(2000);
        if (isSick) Hang("Site1");

        var response = await AskAsync("Site3", "PATCH", $"{Key}?cas={(isSick ? 12 : 11)}", "{'value':'new'}", scope);

        var isWarned = response.Warnings.Contains("has checked the request's revision", StringComparison.Ordinal);
        Assert.Equal((200, isSick), (PairOfSites.StatusOf(response), isWarned));
    }

    private void Hang(string site)
    {
        _stores[site].Pause = new();
        Sites[site].Troubles = Sites[site].Troubles.Add("store", $"{SiteStatus.NoResponse} 3 s");
    }

    private async Task CreateAsync(string symbol)
    {
        var scope = $"Scope: {string.Join($" {symbol} ", Names)}\r\n";
        var created = await AskAsync("Site1", "POST", "/keys", "{'id':'a','value':'old'}", scope);
        Assert.Equal(201, PairOfSites.StatusOf(created));
        await Sites.PassAsync(2000);
    }

    private Task<Asked> AskAsync(string site, string method, string path, string body = "", string headers = "") =>
        Sites.WithTimeAsync(Sites[site].AskAsync("store", method, path, Json + headers, body.Replace('\'', '"')));

    private async Task<int> CountOperationsAsync()
    {
        var request = new ApiRequest(HttpMethod.Get, "/_cheops/v1/operations", ImmutableDictionary<string, string>.Empty, MayChange: false);
        var answer = await Sites.WithTimeAsync(Sites["Site1"].Replication!.Api.AnswerAsync(request).AsTask());
        return JsonNode.Parse(answer.Body.Span)!["operations"]!.AsArray().Count;
    }

    private sealed class Store(int revision)
    {
        public int Revision { get; private set; } = revision;

        public string? Value { get; private set; }

        public TaskCompletionSource? Pause { get; set; }

        /// <summary>The name of shelf 2; null while it cannot be read.</summary>
        public string? Shelf { get; set; } = "top";

        public bool FailsAfterWrite { get; set; }

        public async Task<string?> AnswerAsync(Asked asked)
        {
            var (method, target) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1]);
            if (target == "/shelves/2") return PairOfSites.Answer(Shelf is null ? 503 : 200, $$"""{"id":2,"name":"{{Shelf}}"}""");
            if (method != "POST" && (Value is null || !target.StartsWith(Key, StringComparison.Ordinal)))
                return PairOfSites.Answer(404, "{}");
            if (method == "GET") return Shown(200);
            await (Pause?.Task ?? Task.CompletedTask);
            var body = JsonNode.Parse(asked.Content is "" ? "{}" : asked.Content)!;
            var named = target.Split("?cas=").ElementAtOrDefault(1) ?? body["rev"]?.ToString() ?? asked.Field("If-Match")?.Trim('"');
            if (named is not null && named != $"{Revision}") return PairOfSites.Answer(409, "{}");
            Revision++;
            Value = method == "DELETE" ? null : body["value"]?.ToString() ?? Value;
            return FailsAfterWrite ? PairOfSites.Answer(500, "{}") : Shown(method == "POST" ? 201 : 200);
        }

        private string Shown(int status) => PairOfSites.Answer(status, $$"""{"id":"a","value":"{{Value}}","rev":{{Revision}}}""");
    }
}
