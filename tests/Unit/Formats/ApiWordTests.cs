using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Mesh;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Formats;

/// <summary>The members of the API's JSON, their order and their words.</summary>
public sealed class ApiWordTests : RecordedSites
{
    private static readonly string Pair = Wire.Printed(Wire.Group("Site1", "Site2"));

    protected override Task BeforeStartAsync()
    {
        Sites.TakeOverAfter = TimeSpan.FromSeconds(2);
        return Task.CompletedTask;
    }

    [Fact]
    public async Task Groups_are_listed_led_and_lose_a_site()
    {
        await RecordApiAsync("none", "GET groups");
        await CreateAsync(Maps, Map("web"));
        await RecordApiAsync("lead", $"POST groups/{Pair}/lead/Site2");
        await RecordApiAsync("one", "GET groups");
        await RecordApiAsync("an unknown group", "POST groups/none/lead/Site2");
        await RecordApiAsync("the witness is to lead", $"POST groups/{Pair}/lead/Site3");
        await RecordApiAsync("from another machine", $"POST groups/{Pair}/lead/Site1", mayChange: false);
        await RecordApiAsync("an unknown route", "POST groups/other");
        await RecordApiAsync("another method", "DELETE groups");
        await RecordApiAsync("removing a site that is up", "POST removed-sites/Site2");
        await RecordApiAsync("removing this site", "POST removed-sites/Site1");
        await RecordApiAsync("removing an unknown site", "POST removed-sites/Site9");
        await RecordApiAsync("removing by an unknown key", "POST removed-sites/Site2?key=abcd");
        CutOff("Site2");
        CutOff("Site3");
        await RecordApiAsync("without a majority", "GET groups");
        await RecordApiAsync("lead without a majority", $"POST groups/{Pair}/lead/Site1");
        await RecordApiAsync("removing without a majority", "POST removed-sites/Site2");
        CutOff("Site3", isCut: false);
        await RecordApiAsync("lead by a site that is down", $"POST groups/{Pair}/lead/Site2");
        await RecordApiAsync("removing", "POST removed-sites/Site2");
        Golden.Check("api-groups");
    }

    [Fact]
    public async Task Replicants_are_listed_checked_repaired_and_confirmed()
    {
        await CreateAsync(Maps, Map("web"));
        await CreateAsync("/v1/orders", "{}");
        await CreateAsync("/v1/tags", """{"id":"red"}""");
        await RecordApiAsync("plain", "GET replicants");
        await RecordApiAsync("more than the limit", "GET replicants?service=shop&limit=1&look=0");
        await RecordApiAsync("check", "POST replicants/check");
        await RecordApiAsync("repair of what is the same", Command(Web, "repair"));
        await RecordApiAsync("confirm", Command(Web, "confirm"));

        At("Site2").Objects[Web]["data"]!["of"] = "drifted";
        await RecordApiAsync("check of what differs", "POST replicants/check?name=web");
        await RecordApiAsync("differing", "GET replicants?service=kube");
        await RecordApiAsync("repair of what differs", Command(Web, "repair"));

        At("Site2").Objects.Remove(Web);
        await RecordApiAsync("check of what is missing", "POST replicants/check?service=kube");
        await RecordApiAsync("missing", "GET replicants?service=kube");
        await RecordApiAsync("confirm of what is missing", Command(Web, "confirm"), "Site2");
        At("Site2").Refuse($"POST {Maps} ", 503);
        await RecordApiAsync("repair of what is missing", Command(Web, "repair"));
        await RecordApiAsync("awaited", "GET replicants?service=kube&look=0");
        await RecordApiAsync("check of what is behind", "POST replicants/check?service=kube");
        await RecordApiAsync("repair of what is behind", Command(Web, "repair"));

        CutOff("Site2");
        await RecordApiAsync("check with a site that is down", "POST replicants/check?name=red");
        await RecordApiAsync("repair with a site that is down", Command("/v1/tags/red", "repair"));
        await RecordApiAsync("check of an unknown one", "POST replicants/check?name=none");
        await RecordApiAsync("repair of an unknown one", Command("none", "repair"));
        Golden.Check("api-replicants");
    }

    [Fact]
    public async Task Divided_replicants_show_their_shares()
    {
        var (web, _) = await CreateAsync(Deployments, Deployment(6), "Site1 % Site2");
        await CreateAsync("/v1/tags", """{"id":"red"}""");
        await RecordApiAsync("divided", "GET replicants?service=kube");
        await RecordApiAsync("divide", Command(web, "divide?weights=Site1=2,Site2=1"));
        await RecordApiAsync("no weights", Command(web, "divide?weights=Site1=0"));
        await RecordApiAsync("a weight for another site", Command(web, "divide?weights=Site3=1"));
        await RecordApiAsync("what is not divided", Command("red", "divide?weights=Site1=1"));
        CutOff("Site2");
        await Sites.PassAsync(6_000);
        await RecordApiAsync("taken over", "GET replicants?service=kube&look=0");
        Golden.Check("api-divided");
    }

    [Fact]
    public async Task Writers_who_overwrite_each_other_are_named()
    {
        await CreateAsync("/v1/tags", """{"id":"red"}""");
        foreach (var site in (string[])["Site1", "Site2", "Site1"]) await SendAsync(site, "PUT /v1/tags/red", $$"""{"by":"{{site}}"}""");
        await RecordAsync("the fourth change", "Site2", "PUT /v1/tags/red", """{"by":"Site2"}""");
        await RecordApiAsync("rivals", "GET replicants?look=0", "Site2");
        Golden.Check("api-rivals");
    }

    [Fact]
    public async Task The_sites_of_a_replicant_are_changed_and_a_move_is_listed_among_the_operations()
    {
        At("Site1").Put(Maps, Map("web"));
        await RecordApiAsync("adoption", Command(Web, "sites?add=Site2"));
        await RecordApiAsync("a site that it has", Command(Web, "sites?add=Site2"));
        await RecordApiAsync("a site is added", Command(Web, "sites?add=Site3"));
        await RecordApiAsync("a site is removed", Command(Web, "sites?remove=Site3&replica=delete"));
        await RecordApiAsync("neither add nor remove", Command(Web, "sites"));
        await RecordApiAsync("an unknown site", Command(Web, "sites?add=Site9"));
        await RecordApiAsync("two sites at once", Command(Web, "sites?add=Site2,Site3"));
        await RecordApiAsync("an unknown resource", Command($"{Maps}/none", "sites?add=Site2"));
        At("Site1").Put(Maps, Map("taken"));
        At("Site2").Put(Maps, Map("taken", "other"));
        await RecordApiAsync("the other site has a different one", Command($"{Maps}/taken", "sites?add=Site2"));

        foreach (var site in Names) At(site).Refuse("GET", 503);
        await RecordApiAsync("a move that waits", Command(Web, "sites?add=Site3"));
        await RecordApiAsync("moving", "GET replicants?look=0");
        var move = (string)(await RecordApiAsync("the move", "GET operations"))["operations"]![0]!["id"]!;
        Golden.Name(move, "move");
        await RecordApiAsync("the move at another site", $"GET operations/{move}", "Site2");
        await RecordApiAsync("retry of a move", $"POST operations/{move}/retry");
        await RecordApiAsync("skip of a move", $"POST operations/{move}/skip");

        At("Site1").Recover();
        At("Site2").Recover();
        CutOff("Site2");
        await RecordApiAsync("adding a site that is down", Command($"{Maps}/taken", "sites?add=Site2"));
        await RecordApiAsync("the only site that stays is down", Command(Web, "sites?remove=Site1"));
        Golden.Check("api-sites-of-replicants");
    }

    [Fact]
    public async Task Operations_show_their_decision_and_each_site_its_step()
    {
        async Task<string> RecordOperationAsync(string title, string request, string body = "", string at = "Site1")
        {
            var id = (await SendAsync("Site1", request, body, Both)).Field("Cheops-Operation")!;
            Golden.Name(id, title);
            await RecordApiAsync(title, $"GET operations/{id}", at);
            return id;
        }

        var applied = await RecordOperationAsync("applied", $"POST {Maps}", Map("web"));
        await RecordApiAsync("finished ones are not listed", "GET operations");
        await RecordApiAsync("unless all are asked for", "GET operations?all=1");
        await RecordApiAsync("nothing to resolve", $"POST operations/{applied}/retry");
        await RecordApiAsync("a site that has no part in it", $"POST operations/{applied}/retry?site=Site3");
        await RecordApiAsync("an unknown one", "GET operations/none");

        At("Site2").Refuse("PATCH", 503);
        var pending = await RecordOperationAsync("pending", $"PATCH {Web}", Map("web", "two"), at: "Site2");
        await RecordApiAsync("skip", $"POST operations/{pending}/skip?site=Site2");
        At("Site2").Refuse("POST", 422);
        var failed = await RecordOperationAsync("failed", "POST /v1/orders", "{}");
        At("Site2").Recover();
        await ApiAsync("Site1", $"POST operations/{failed}/retry?site=Site2");
        await RecordApiAsync("after a retry", $"GET operations/{failed}?wait=1s");

        At("Site1").Refuse("DELETE", 422);
        await RecordOperationAsync("refused", $"DELETE {Web}");
        At("Site2").Refuse("POST", 500);
        var doubtful = await RecordOperationAsync("in doubt", "POST /v1/orders", "{}");
        await RecordApiAsync("done", $"POST operations/{doubtful}/done?site=Site2&localId=299");
        At("Site1").Instead = _ => Task.FromResult<string?>(null);
        var undecided = await RecordOperationAsync("undecided", "POST /v1/orders", "{}");
        await RecordApiAsync("done without the local id", $"POST operations/{undecided}/done");
        Sites["Site1"].Services.Remove("shop");
        await RecordOperationAsync("not executed", "POST /v1/orders", "{}");

        At("Site1").Recover();
        CutOff("Site2");
        var removed = (await SendAsync("Site1", $"PATCH {Web}", Map("web", "three"))).Field("Cheops-Operation");
        await ApiAsync("Site1", "POST removed-sites/Site2");
        await RecordApiAsync("removed", $"GET operations/{removed}");
        CutOff("Site3");
        await RecordApiAsync("skip without a majority", $"POST operations/{undecided}/skip");
        Golden.Check("api-operations");
    }

    [Fact]
    public async Task A_replicant_is_described_and_changed_and_other_readers_get_no_values()
    {
        var (order, _) = await CreateAsync("/v1/orders", "{}");
        await CreateAsync(Maps, Map("web"));
        await RecordApiAsync("by the query", $"GET replicants?name={order}");
        await SendAsync("Site1", $"PATCH {Web}", Map("web", "own"), "only(Site2)");
        await RecordBothAsync("own fields", "GET replicants/web");
        await RecordApiAsync("check of own fields", "POST replicants/check?name=web", "Site2");
        await RecordApiAsync("repair of own fields", Command(Web, "repair"), "Site2");
        await RecordApiAsync("reset", Command(Web, "reset?site=Site2"));
        await RecordApiAsync("mode", Command(Web, "mode?operator=%26%26"));
        await RecordApiAsync("a site is added to a strong one", Command(Web, "sites?add=Site3"));
        await RecordApiAsync("deep", Command(order, "sites?add=Site3&deep=1"));
        await RecordApiAsync("nothing is at risk", "GET replicants/at-risk");

        await CreateAsync("/v1/tags", """{"id":"red"}""");
        At("Site2").Objects["/v1/tags/red"]["by"] = "drifted";
        await ApiAsync("Site1", "POST replicants/check?name=red");
        await RecordBothAsync("differing", "GET replicants?search=red");

        At("Site2").Refuse("PUT", 422);
        await CreateAsync("/v1/tags", """{"id":"blue"}""");
        await SendAsync("Site1", "PUT /v1/tags/blue?key=hush", """{"id":"blue","by":"ann"}""");
        await RecordBothAsync("failed", "GET replicants/blue?look=0");
        At("Site2").Refuse("PUT", 503);
        await SendAsync("Site1", "PUT /v1/tags/blue", """{"id":"blue","by":"bob"}""");
        await RecordBothAsync("waiting", "GET operations", "Site2");
        await RecordApiAsync("retry of all", "POST operations/retry?all=1&site=Site2");
        Golden.Check("api-details");
    }

    [Fact]
    public async Task Conflicts_are_listed_and_ended()
    {
        await CreateAsync("/v1/tags", """{"id":"red","by":"all"}""", "Site1 &~ Site2");
        await RecordApiAsync("peers", "GET groups");
        CutOff("Site2");
        await SendAsync("Site1", "PATCH /v1/tags/red", """{"by":"<ann>"}""");
        await SendAsync("Site2", "PATCH /v1/tags/red", """{"by":"bob"}""");
        CutOff("Site2", isCut: false);
        await Sites.PassAsync(30_000);
        var id = (string)(await RecordApiAsync("one", "GET conflicts"))["conflicts"]![0]!["id"]!;
        Golden.Name(id, "conflict");
        await RecordApiAsync("by any reader", "GET conflicts", mayChange: false);
        await RecordBothAsync("by its id", $"GET conflicts/{id}");
        At("Site1").Refuse("P", 422);
        await RecordApiAsync("not restored", "POST conflicts/restore");
        await RecordApiAsync("dismissed", "POST conflicts/dismiss");
        Golden.Check("api-conflicts");
    }

    [Fact]
    public void Sites_are_listed_with_their_states()
    {
        var now = Sites.Time.GetUtcNow();
        var full = new SiteStatus
        {
            Name = "Full",
            State = SiteState.Up,
            IsProven = true,
            InvitedBy = "Site1",
            Through = "Site3",
            Reason = "why",
            HeardAt = now.AddSeconds(-1),
            RoundTrip = TimeSpan.FromMilliseconds(12),
            RoundTripAt = now.AddSeconds(-2),
            Services = ImmutableDictionary<string, string>.Empty.Add("shop", "1.2"),
            Troubles = ImmutableDictionary<string, string>.Empty.Add("shop", "refused"),
            AgentVersion = "0.1.0",
        };
        ImmutableArray<SiteStatus> sites =
        [
            new() { Name = "Site1", IsSelf = true, State = SiteState.Up },
            full,
            new() { Name = "NotHeard", State = SiteState.Up },
            new() { Name = "WithoutLink", State = SiteState.Up, IsOccasional = true },
            .. Enum.GetValues<SiteState>().Select(state => new SiteStatus { Name = $"State{(int)state}", State = state, HeardAt = now }),
        ];
        var api = new AgentApi(new FixedStatus("Site1", sites), Sites.Time, TimeSpan.FromSeconds(3));
        Golden.Add("sites", Shown(api.Answer(HttpMethod.Get, "/_cheops/v1/sites"u8)));
        Golden.Add("another method", Shown(api.Answer(HttpMethod.Post, "/_cheops/v1/sites"u8)));
        Golden.Check("api-sites");
    }

    private async Task RecordBothAsync(string title, string request, string site = "Site1")
    {
        await RecordApiAsync(title, request, site);
        await RecordApiAsync($"{title}, by any reader", request, site, mayChange: false);
    }
}
