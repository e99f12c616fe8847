using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Tests.Simulation.Worlds;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Collaboration;
using Cheops.Tests.Unit.Profiles;
using Cheops.Tests.Unit.Replication.Copies;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A replicant of <c>&amp;&amp;</c> at Site1 and Site2, with Site3 outside its scope.</summary>
public sealed class StrongTests : CommandedSites
{
    private const string Strong = "Scope: Site1 && Site2\r\n";
    private const string Item = "/v1/locks/a";

    private const string Profile = """
        { "profile": "p", "services": {
          "items": { "resources": { "resources": { "collection": "/{path+}", "item": "/{path+}/{id}" } } },
          "shop": { "resources": { "locks": {
            "collection": "/v1/locks", "id": "name", "idChosenBy": "client", "revision": { "field": "rev" }, "never": ["?try=1"],
            "operations": { "put": { "method": "PUT", "creates": true, "idempotent": true } } } } } } }
        """;

    private readonly Dictionary<string, Store> _stores = [];
    private string _service = "shop";

    public StrongTests()
        : base(new SimulatedSites(ProfileReaderTests.Read(Profile), new MemoryBodyStore(), Names))
    {
        foreach (var (at, name) in Names.Index())
            Sites[name].Services["shop"] = Sites[name].Services["items"] = (_stores[name] = new Store { Revision = -at }).AnswerAsync;
    }

    // ---- reads ----

    [Theory]
    [InlineData("shop", "Site2", "")]
    [InlineData("shop", "Site2", Strong)]
    [InlineData("shop", "Site2", "Scope: here ; Site3\r\n")]
    [InlineData("shop", "Site2", "Scope: everywhere\r\n")]
    [InlineData("shop", "Site1", "Scope: Site2\r\n")]
    [InlineData("shop", "Site3", "Scope: Site2\r\n")]
    [InlineData("items", "Site3", Strong)]
    public async Task A_read_waits_for_an_acknowledged_change(string service, string at, string scope)
    {
        _service = service;
        await CreateAsync();
        var slow = _stores["Site2"].Stall("PUT");
        var put = await PutAsync("Site1", "new");
        var read = await BeginAsync(at, "GET", scope);
        slow.SetResult();
        Assert.Equal("new", ValueOf(await Sites.WithTimeAsync(read)));
        Assert.Equal(put.Field("ETag")!, (await read).Field("ETag"));
    }

    [Fact]
    public async Task A_read_shows_no_change_that_is_undecided()
    {
        await CreateAsync();
        var slow = _stores["Site1"].Stall("PUT", isExecuted: true);
        var put = await BeginAsync("Site1", "PUT", "", Body("new"));
        var touched = await BeginAsync("Site1", "GET");
        Assert.False(touched.IsCompleted);
        Assert.Equal("first", ValueOf(await AskAsync("Site2", "GET")));
        slow.SetResult();
        Assert.Equal((await Sites.WithTimeAsync(put)).Field("ETag")!, (await Sites.WithTimeAsync(touched)).Field("ETag"));
    }

    [Theory]
    [InlineData(0, "first")]
    [InlineData(Timeouts.ReadHoldMaxMs, "503")]
    public async Task A_change_waits_for_a_read_for_a_while(int ms, string expected)
    {
        await CreateAsync();
        var slow = _stores["Site1"].Stall("GET");
        var read = await BeginAsync("Site1", "GET");
        var put = await BeginAsync("Site1", "PUT", "", Body("new"));
        await Sites.PassAsync(ms);
        Assert.Equal(ms > 0, put.IsCompleted);
        slow.SetResult();
        Assert.Equal((expected, "new"), (ValueOf(await Sites.WithTimeAsync(read)), ValueOf(await Sites.WithTimeAsync(put))));
    }

    [Fact]
    public async Task Without_a_majority_only_the_scope_here_reads()
    {
        await CreateAsync();
        Cut("Site2");
        await PutAsync("Site1", "new");
        foreach (var scope in (string[])["", Strong, Both, "Scope: Site2\r\n"])
            Assert.Equal("503", ValueOf(await AskAsync("Site2", "GET", scope)));
        Assert.Equal("503", ValueOf(await AskAsync("Site2", "PUT", "", Body("tried"), $"{Item}?try=1")));
        Assert.Equal("401", ValueOf(await AskAsync("Site2", "GET", "X-Stranger: 1\r\n")));
        var here = await AskAsync("Site2", "GET", "Scope: here\r\n");
        Assert.Equal("first", ValueOf(here));
        Assert.Contains("may be outdated", here.Field("Warning"), StringComparison.Ordinal);
        Assert.Equal(200, PairOfSites.StatusOf(await AskAsync("Site2", "GET", target: "/v1/locks")));
    }

    [Fact]
    public async Task A_site_that_has_not_heard_of_the_create_does_not_deny_it()
    {
        await CreateAsync();
        await AskAsync("Site1", "DELETE");
        Cut("Site2");
        await PutAsync("Site1", "new", Strong);
        Assert.Equal("503", ValueOf(await AskAsync("Site2", "GET", Strong)));
        Cut("Site2", false);
        Assert.Equal("new", ValueOf(await AskAsync("Site2", "GET", Strong)));
    }

    // ---- unfit replicas ----

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_failed_or_missing_replica_neither_answers_nor_decides(bool isMissing)
    {
        _stores["Site2"].Refuses = "bad";
        if (!isMissing) await CreateAsync();
        await PutAsync("Site1", "bad", Strong);
        await Sites.PassAsync(Bounds.FollowRefusedMs + (2 * Bounds.FollowPauseMaxMs));
        foreach (var (at, scope) in ((string, string)[])[("Site2", ""), ("Site2", Strong), ("Site3", "Scope: Site2\r\n")])
            Assert.Equal("bad", ValueOf(await AskAsync(at, "GET", scope)));
        Assert.Equal("Site1", (await PutAsync("Site2", "new")).Field("Cheops-Site"));

        Cut("Site1");
        Assert.Equal("503", ValueOf(await AskAsync("Site2", "GET")));
        Assert.Equal("503", ValueOf(await PutAsync("Site2", "alone")));
    }

    [Fact]
    public async Task A_failed_replica_does_not_decide_for_a_silent_site()
    {
        await CreateAsync();
        _stores["Site2"].Refuses = "bad";
        await PutAsync("Site1", "bad");
        await Sites.PassAsync(Bounds.FollowRefusedMs + (2 * Bounds.FollowPauseMaxMs));
        var slow = _stores["Site1"].Stall("PUT");
        var put = await BeginAsync("Site1", "PUT", "", Body("new"));
        await SilenceSite1Async();
        Assert.Equal("first", _stores["Site2"].Value);
        Cut("Site1", false);
        slow.SetResult();
        Assert.Equal("new", ValueOf(await Sites.WithTimeAsync(put)));
    }

    [Theory]
    [InlineData("Scope: Site2\r\n")]
    [InlineData("Scope: Site2 ; Site1\r\n")]
    public async Task No_site_outside_changes_one_replica(string scope)
    {
        await CreateAsync();
        Assert.InRange(PairOfSites.StatusOf(await PutAsync("Site3", "alone", scope)), 409, 503);
        Assert.Equal(("first", "first"), (_stores["Site1"].Value, _stores["Site2"].Value));
    }

    [Fact]
    public async Task A_site_that_allows_no_other_does_not_go_on_alone()
    {
        await CreateAsync();
        Sites["Site2"].Policy = SitePolicy.ReadRules("*:*=none");
        Assert.Equal("403", ValueOf(await PutAsync("Site2", "alone")));
        Assert.Equal("first", _stores["Site2"].Value);
    }

    // ---- shortcuts ----

    [Fact]
    public async Task A_repeated_write_is_an_operation()
    {
        _service = "items";
        await CreateAsync();
        foreach (var store in _stores.Values) store.ShowsRevision = false;
        for (var i = 0; i < 3; i++) Assert.NotNull((await PutAsync("Site1", "same")).Field("Cheops-Operation"));
    }

    [Fact]
    public async Task A_put_behind_a_deletion_makes_nothing_at_one_site()
    {
        await CreateAsync();
        var slow = _stores["Site1"].Stall("DELETE");
        var (deletion, put) = (await BeginAsync("Site1", "DELETE"), await BeginAsync("Site2", "PUT", Strong, Body("new")));
        slow.SetResult();
        await Sites.WithTimeAsync(deletion);
        Assert.Equal("503", ValueOf(await Sites.WithTimeAsync(put)));
        Assert.Null(_stores["Site2"].Value);
    }

    // ---- conditions ----

    [Theory]
    [InlineData("none", false)]
    [InlineData("counter", false)]
    [InlineData("counter", true)]
    [InlineData("hash", false)]
    [InlineData("hash", true)]
    public async Task A_tag_of_any_site_holds_at_any_site_once(string tags, bool isDemanded)
    {
        _service = "items";
        await CreateAsync();
        foreach (var store in _stores.Values) (store.Tags, store.DemandsTag) = (tags, isDemanded);
        foreach (var (from, at) in Names.SelectMany(from => Names.Select(at => (from, at))))
        {
            var tag = (await AskAsync(from, "GET", Strong)).Field("ETag");
            if (tags == "hash") Assert.Contains(tag, _stores.Values.Select(store => store.Tag));
            Assert.Equal(from + at, ValueOf(await PutAsync(at, from + at, $"{Strong}If-Match: {tag}\r\n")));
            foreach (var again in Names) Assert.Equal("412", ValueOf(await PutAsync(again, "stale", $"{Strong}If-Match: {tag}\r\n")));
        }

        Assert.Equal("412", ValueOf(await PutAsync("Site1", "guessed", "If-Match: \"anything\"\r\n")));
        await QuietAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_condition_holds_whoever_decides(bool isCurrent)
    {
        await CreateAsync();
        var revision = _stores["Site1"].Revision - (isCurrent ? 0 : 1);
        var slow = _stores["Site1"].Stall("PUT");
        var put = await BeginAsync("Site1", "PUT", "", $$"""{"name":"a","value":"new","rev":{{revision}}}""");
        await SilenceSite1Async();
        Assert.Equal(isCurrent ? "new" : "first", ValueOf(await AskAsync("Site2", "GET")));
        Cut("Site1", false);
        slow.SetResult();
        await Sites.WithTimeAsync(put);
        await QuietAsync();
        Assert.Equal(_stores["Site2"].Value, _stores["Site1"].Value);
    }

    [Fact]
    public async Task A_tag_does_not_outlive_its_resource_and_tells_a_stranger_nothing()
    {
        var condition = $"{Strong}If-Match: {(await CreateAsync()).Field("ETag")}\r\n";
        Assert.Equal("first", ValueOf(await AskAsync("Site2", "GET", condition)));
        await AskAsync("Site2", "DELETE", condition);
        Assert.Equal("412", ValueOf(await PutAsync("Site1", "stale", condition)));
        await CreateAsync();
        Assert.Equal("412", ValueOf(await PutAsync("Site1", "stale", condition)));
        Assert.Equal("412", ValueOf(await AskAsync("Site2", "GET", condition)));
        Assert.Equal("401", ValueOf(await PutAsync("Site1", "stale", $"{condition}X-Stranger: 1\r\n")));
    }

    // ---- sites ----

    [Fact]
    public async Task An_adopted_resource_is_strong_and_stays_so_when_it_moves()
    {
        _stores["Site1"].Value = "own";
        var before = await PutAsync("Site1", "adopted", Strong);
        Assert.Equal(before.Field("ETag")!, (await AskAsync("Site2", "GET")).Field("ETag"));
        await SucceedsAsync(AddAsync(Item, "Site3"));
        var read = await AskAsync("Site3", "GET");
        Assert.Equal("adopted", ValueOf(read));
        var put = await PutAsync("Site2", "new", $"If-Match: {read.Field("ETag")}\r\n");
        Assert.Equal(("new", "Site1 && Site2 && Site3"), (ValueOf(put), put.Field("Cheops-Plan")));
        await SucceedsAsync(CommandAsync($"{Uri.EscapeDataString(Item)}/sites", "remove=Site2&replica=keep"));
        await PutAsync("Site1", "newer");
        Assert.Equal("newer", ValueOf(await AskAsync("Site3", "GET")));
        Assert.Equal("412", ValueOf(await PutAsync("Site1", "stale", $"If-Match: {before.Field("ETag")}\r\n")));
    }

    [Fact]
    public async Task An_old_site_may_be_the_witness_and_gets_no_replica()
    {
        Sites.Old.Add("Site3");
        var created = await CreateAsync();
        Assert.Equal("new", ValueOf(await PutAsync("Site2", "new", $"If-Match: {created.Field("ETag")}\r\n")));
        await FailsAsync(AddAsync(Item, "Site3"), "Upgrade Site3", 503);
    }

    [Theory]
    [InlineData(false, "newer")]
    [InlineData(true, "412")]
    public async Task A_snapshot_revives_no_tag(bool hasOldWitness, string expected)
    {
        if (hasOldWitness) Sites.Old.Add("Site3");
        var (stale, current) = ((await CreateAsync()).Field("ETag"), (await PutAsync("Site1", "new")).Field("ETag"));
        await QuietAsync();
        var (from, to) = (Sites["Site1"].Replication!.Groups.Single(), Sites["Site2"].Replication!.Groups.Single());
        await to.RestoreAsync(from.AppliedIndex, from.CaptureAsync());
        await Sites.UntilAsync("it is verified", () => Sites["Site2"].Replication!.Index.Unverified.All().Length == 0);
        Assert.Equal("412", ValueOf(await PutAsync("Site2", "stale", $"If-Match: {stale}\r\n")));
        Assert.Equal(expected, ValueOf(await PutAsync("Site2", "newer", $"If-Match: {current}\r\n")));
    }

    private static string Body(string value) => $$"""{"name":"a","value":"{{value}}"}""";

    // The value, or the status of an error.
    private static string? ValueOf(Asked response) =>
        PairOfSites.StatusOf(response) < 300 ? (string?)JsonNode.Parse(response.Content)!["value"] : response.FirstLine.Split(' ')[1];

    private void Cut(string site, bool isCut = true)
    {
        Sites.Hears = (one, other) => !isCut || (one == site) == (other == site);
        Sites.Groups!.CutOff(site, isCut);
    }

    private async Task SilenceSite1Async()
    {
        Cut("Site1");
        await AskAsync("Site2", "GET");
        await Sites.PassAsync(2 * Bounds.DeciderSilentMaxMs);
    }

    private async Task<Asked> CreateAsync()
    {
        var created = await PutAsync("Site1", "first", Strong);
        Assert.True(ValueOf(created) == "first", created.Body);
        await QuietAsync();
        return created;
    }

    private Task<Asked> PutAsync(string at, string value, string headers = "") => AskAsync(at, "PUT", headers, Body(value));

    private Task<Asked> AskAsync(string at, string method, string headers = "", string body = "", string target = Item) =>
        Sites.WithTimeAsync(Sites[at].AskAsync(_service, method, target, Json + headers, body));

    private async Task<Task<Asked>> BeginAsync(string at, string method, string headers = "", string body = "")
    {
        var asking = Sites[at].AskAsync(_service, method, Item, Json + headers, body);
        await Sites.PassAsync(200);
        return asking;
    }

    // Each site's revisions are one behind those of the site before, so that an outdated one is current elsewhere.
    private sealed class Store
    {
        private readonly Guid _salt = Guid.NewGuid();
        private (string Method, bool IsExecuted, TaskCompletionSource Ends)? _stall;

        public string? Value { get; set; }

        public int Revision { get; set; }

        public bool ShowsRevision { get; set; } = true;

        public string Tags { get; set; } = "none";

        public bool DemandsTag { get; set; }

        public string Refuses { get; set; } = "";

        public string Tag =>
            Tags == "hash" ? $"\"{Convert.ToHexString(SHA256.HashData(Encoding.ASCII.GetBytes($"{_salt}{Value}")))}\"" : $"\"{Revision}\"";

        /// <summary>Holds the next request of a method back.</summary>
        public TaskCompletionSource Stall(string method, bool isExecuted = false) => (_stall = (method, isExecuted, new())).Value.Ends;

        public async Task<string?> AnswerAsync(Asked asked)
        {
            if (_stall is not { } stall || !asked.FirstLine.StartsWith(stall.Method, StringComparison.Ordinal)) return Answer(asked);
            _stall = null;
            var early = stall.IsExecuted ? Answer(asked) : null;
            await stall.Ends.Task;
            return early ?? Answer(asked);
        }

        private string Answer(Asked asked)
        {
            var (method, target) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ')[1]);
            var (sent, isTried) =
                (asked.Body.Length > 0 ? JsonNode.Parse(asked.Content) : null, target.Contains("try=1", StringComparison.Ordinal));
            if (asked.Field("X-Stranger") is not null) return PairOfSites.Answer(401, "{}");
            if (method == "GET" && target != Item) return PairOfSites.Answer(200, "[]");
            var refusal = method switch
            {
                "GET" or "DELETE" when Value is null => 404,
                "POST" when Value is not null => 409,
                _ when Tags != "none" && asked.Field("If-Match") is { } tag && tag != Tag => 412,
                "PUT" when DemandsTag && asked.Field("If-Match") is null => 428,
                "PUT" when Value is not null && sent!["rev"] is { } revision && (int)revision != Revision => 409,
                _ => !isTried && (string?)sent?["value"] == Refuses ? 422 : 0,
            };
            if (refusal > 0) return PairOfSites.Answer(refusal, "{}");
            if (method != "GET" && !isTried) (Value, Revision) = ((string?)sent?["value"], Revision + 1);
            var body = ShowsRevision ? $$"""{"name":"a","value":"{{Value}}","rev":{{Revision}}}""" : Body(Value!);
            return PairOfSites.Answer(200, body, Tags == "none" ? "" : $"ETag: {Tag}\r\n");
        }
    }
}
