using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Tests.System.Harness;
using PuppeteerSharp;

namespace Cheops.Tests.System.Dashboard;

/// <summary>The dashboard in Chromium, against three agents.</summary>
[Trait("Needs", "chromium")]
public sealed class DashboardTests(DashboardSites sites) : IClassFixture<DashboardSites>
{
    private const string Hostile = "<img src=x onerror=alert(1)>\u202Egnp.exe";
    private const string HostileShown = @"<img src=x onerror=alert(1)>\u202egnp.exe";
    private const string Fits = "document.documentElement.scrollWidth <= innerWidth"
        + " && [...document.querySelectorAll('.card')].every(card => card.scrollWidth <= card.clientWidth)";

    private static readonly ViewPortOptions Phone = new() { Width = 360, Height = 740 };

    private static readonly (string View, string Text)[] Views =
    [
        ("replicants", "4 replicants"),
        ("replicant?service=items&path=/v1/items/tea", "Site3 ready"),
        ("attention", "Nothing needs attention"),
        ("scope?scope=fastest(everywhere)", "the first of these that works"),
        ("", "Site3 up direct"),
    ];

    [Fact]
    public async Task ASiteGoesDownAndComesBackWithAConflict()
    {
        await using var tab = await sites.OpenAsync("");
        await tab.ShowsAsync("#status", "All is well");
        await tab.ShowsAsync(".map", "Site2", "Site3", "direct · ", " ms", "B/s");

        await sites.Mesh[3].KillAsync();
        await sites.PutAsync(1, "tea", 4);
        await sites.PutAsync(1, "mate", 7, note: Hostile);
        await tab.ShowsAsync(".map .node.bad", "Site3", "down");
        await tab.ShowsAsync(".map", "no link");
        await tab.ShowsAsync("[aria-label='Waiting operations']", "Site3", "cheops ");
        await tab.GoAsync("resources");
        await tab.ShowsAsync("tbody", "/v1/items/tea items 2/3 Site3: site down");
        await tab.GoAsync("");
        await tab.ShowsAsync(".tiles", "Sites up 2 of 3");

        // An agent that hangs accepts connections, and sends nothing. Site3 changes the same field meanwhile.
        sites.Mesh[1].Agent.Signal(Daemon.SigStop);
        try
        {
            await sites.Mesh[3].StartAsync();
            await sites.PutAsync(3, "mate", 7, note: "later");
            await tab.ShowsAsync("#status", "The agent of Site1 does not respond");
            await tab.HoldsAsync("document.querySelector('#view.stale') && document.title.startsWith('Not responding')");
        }
        finally
        {
            sites.Mesh[1].Agent.Signal(Daemon.SigCont);
        }

        await tab.ShowsAsync(".tiles", "Sites up 3 of 3");
        await tab.ShowsAsync(".map", " drop");
        await tab.GoAsync("attention");
        await tab.ShowsAsync("[aria-label=Conflicts]", "/v1/items/mate", "later", "<img src=x onerror=alert(1)>");
        await sites.RunAsync(await tab.CopyAsync("conflicts dismiss"));
        await tab.ShowsAsync("main", "All is well", "Nothing needs attention");
        tab.AssertClean();
    }

    [Fact]
    public async Task AFailedOperationIsShownAsTextWithTheCommandThatResolvesIt()
    {
        await using var tab = await sites.OpenAsync("attention");
        await tab.Page.SetViewportAsync(Phone);
        sites.Of(2).Refusal = Hostile + new string('x', 150);
        var id = (await sites.PutAsync(1, "coffee", 6)).Fields["Cheops-Operation"];
        await tab.ShowsAsync("[aria-label=Operations]", "Failed at Site2", "PUT /v1/items/coffee", "<img src=x onerror=alert(1)>");
        sites.Of(2).Refusal = null;
        await tab.ShowsAsync("[aria-label=Alerts]", "Site2");
        Assert.DoesNotContain("All is well", await tab.TextAsync("#status"), StringComparison.Ordinal);
        await tab.HoldsAsync($"{Fits} && !document.querySelector('main img')");
        await tab.GoAsync("resources");
        await tab.ShowsAsync("tbody", "1/2 Site2: operation failed");

        // Another reader gets no text of the service. This origin is no secure context, so it lacks navigator.clipboard.
        await using var other = await sites.OpenAsync("attention", $"http://{DashboardSites.OtherName}:7070/");
        await other.ShowsAsync("[aria-label=Operations]", "Failed at Site2", "shown only to root");
        Assert.DoesNotContain("gnp.exe", await other.Page.GetContentAsync(), StringComparison.Ordinal);
        await other.HoldsAsync("!navigator.clipboard");
        var retry = await other.CopyAsync($"retry {id}");
        Assert.Equal($"cheops operations retry {id} --site Site2", retry);
        await sites.RunAsync(retry);
        await other.ShowsAsync("main", "All is well", "Nothing needs attention");
        Assert.Equal(6, sites.Of(2).PriceOf("coffee"));
        tab.AssertClean();
        other.AssertClean();
    }

    [Fact]
    public async Task AnOperationInDoubtIsShownAlthoughOthersWaitBehindIt()
    {
        sites.Of(2).FailsPatches = true;
        var patched = await Client.SendAsync(HttpMethod.Patch, sites.Mesh[1].Of("items"), "/v1/items/tea", null, """{"price":8}""");
        var api = new Uri(sites.Mesh[1].ApiUrl);
        async Task<string> ListAsync(string query) => (await Client.GetAsync(api, $"/_cheops/v1/operations?look=0&limit=1{query}")).Body;
        await Wait.UntilAsync("it is in doubt", async () => (await ListAsync("")).Contains("in-doubt", StringComparison.Ordinal));
        sites.Of(2).FailsPatches = false;
        await sites.PutAsync(1, "tea", 9);
        Assert.DoesNotContain("in-doubt", await ListAsync(""), StringComparison.Ordinal);
        Assert.Contains("in-doubt", await ListAsync("&unresolved=1"), StringComparison.Ordinal);

        await using var tab = await sites.OpenAsync("resource?service=items&path=/v1/items/tea");
        await tab.ShowsAsync("#view", "Site2 operation in doubt", "In doubt at Site2 PATCH /v1/items/tea", "Site2: pending");
        await sites.RunAsync(await tab.CopyAsync($"skip {patched.Fields["Cheops-Operation"]}"));
        await tab.ShowsAsync("main", "All is well", "Site2 ready");
        Assert.Equal(9, sites.Of(2).PriceOf("tea"));
        tab.AssertClean();
    }

    [Fact]
    public async Task TheKeyboardAloneFindsAResourceAndExplainsAScope()
    {
        await sites.PutAsync(1, DashboardSites.OddName, 2, "only(Site2)");
        await using var tab = await sites.OpenAsync("");
        var keys = tab.Page.Keyboard;
        await tab.ShowsAsync("#status", "Site1");
        await tab.TabToAsync("Replicants");
        await keys.PressAsync("Enter");
        await tab.ShowsAsync("#view", "/v1/items/tea items 3/3", "4 replicants");
        await tab.TabToAsync("search");
        await keys.TypeAsync("IT'S");
        await tab.ShowsAsync(".foot", "1 replicant");

        // An update keeps the focus and what was typed.
        var polls = tab.RequestsOf("status");
        await Wait.UntilAsync("the page has been updated", () => tab.RequestsOf("status") > polls + 1);
        await tab.HoldsAsync("document.activeElement.value === \"IT'S\" && location.hash.includes('search=IT')");
        await tab.TabToAsync(@"/v1/items/it's;$(false)&<img src=x onerror=alert(1)>\u202e");
        await keys.PressAsync("Enter");
        await tab.ShowsAsync("[aria-label='State at each site']", "Site1 this site ready", "Site2 ready");
        await tab.ShowsAsync("[aria-label=Differences]", "Site2 price");
        await sites.RunAsync(await tab.CopyAsync("replicants reset"));
        await tab.HoldsAsync("!document.querySelector('[aria-label=Differences]')");
        await Wait.UntilAsync("Site2 has the common price", () => sites.Of(2).PriceOf(DashboardSites.OddName) == 1);

        await tab.TabToAsync("Scope");
        await keys.PressAsync("Enter");
        await tab.ShowsAsync("#service", "items");
        await tab.TabToAsync("scope");
        await keys.TypeAsync("Site1 & ");
        await tab.ShowsAsync("#plan", "Column 9: found");
        await keys.TypeAsync("Site3");
        await tab.ShowsAsync("#plan", "& replicated", "Site1 this site Site3", "Site1 – Site3");
        await keys.TypeAsync("3");
        await tab.ShowsAsync("#plan", "refused", "Site33");

        await tab.GoAsync($"resource?service=items&path={Uri.EscapeDataString("/v1/items/" + Hostile)}");
        await tab.ShowsAsync("#view", $"All replicants /v1/items/{HostileShown}", "knows no replicant");
        tab.AssertClean();
    }

    [Fact]
    public async Task LookingCausesNoRequestToAServiceOrASite()
    {
        await using var tab = await sites.OpenAsync("");
        await tab.ShowsAsync("#status", "All is well");

        // The agents sample replicas by themselves once a minute, which may fall into a tour. The page's requests would be in every one.
        var isQuiet = false;
        for (var tour = 0; tour < 4 && !isQuiet; tour++)
        {
            var before = await sites.RequestsAsync();
            foreach (var (view, text) in Views)
            {
                await tab.GoAsync(view);
                await tab.ShowsAsync("#view", text);
            }

            isQuiet = before == await sites.RequestsAsync();
        }

        Assert.True(isQuiet, "every tour of the views has caused requests");
        tab.AssertClean();

        // Both counts do see what looks.
        var quiet = await sites.RequestsAsync();
        await sites.RunAsync("cheops replicants check /v1/items/tea");
        await Wait.UntilAsync(
            "a check is counted",
            async () => await sites.RequestsAsync() is var now && now.Services > quiet.Services && now.Sites > quiet.Sites);
    }

    [Fact]
    public async Task ItWorksOnAPhoneInTheDarkBehindAProxyWhichThenFails()
    {
        var isFailing = false;
        await using var proxy = new RestService(async call =>
        {
            var answer = isFailing ? null : await Client.GetAsync(new Uri(sites.Mesh[1].ApiUrl), call.Target["/site1".Length..]);
            string[] passed = ["Content-Type", "Content-Security-Policy"];
            await (answer is null ? call.AnswerAsync(502) : call.AnswerAsync(
                answer.Status, answer.Body, [.. passed.Where(answer.Fields.ContainsKey).Select(name => (name, answer.Fields[name]))]));
        });
        await using var tab = await sites.OpenAsync("", $"{proxy.Url}/site1/");
        await tab.Page.SetViewportAsync(Phone);
        await tab.HoldsAsync("getComputedStyle(document.body).backgroundColor.match(/\\d+/g).every(part => part > 200)");
        await tab.Page.EmulateMediaFeaturesAsync([new() { MediaFeature = MediaFeature.PrefersColorScheme, Value = "dark" }]);
        await tab.HoldsAsync("getComputedStyle(document.body).backgroundColor.match(/\\d+/g).every(part => part < 50)");
        foreach (var (view, text) in Views)
        {
            await tab.GoAsync(view);
            await tab.ShowsAsync("#view", text);
            await tab.HoldsAsync(Fits);
        }

        await tab.GoAsync("attention");
        await tab.ShowsAsync("main", "All is well", "Nothing needs attention");

        // A tab in the background knows nothing new, and does not pretend to.
        await using (await sites.OpenAsync("")) await tab.ShowsAsync("#status", "Waiting for the agent");
        await tab.Page.BringToFrontAsync();
        await tab.ShowsAsync("main", "All is well", "Nothing needs attention");

        isFailing = true;
        await tab.ShowsAsync("#status", "does not respond", "502");
        Assert.DoesNotMatch("All is well|Nothing needs attention", await tab.TextAsync("main"));
        tab.AssertClean();
    }

    // What three agents with one plain service cannot have is added to their responses.
    [Fact]
    public async Task ManySitesSharesNeedsAndCutListsAreShown()
    {
        await using var proxy = new RestService(async call =>
        {
            var answer = await Client.GetAsync(new Uri(sites.Mesh[1].ApiUrl), call.Target);
            var body = call.Target.StartsWith("/_cheops/", StringComparison.Ordinal) ? Enlarged(answer.Body) : answer.Body;
            await call.AnswerAsync(answer.Status, body, ("Content-Type", answer.Fields["Content-Type"]));
        });
        await using var tab = await sites.OpenAsync("", $"{proxy.Url}/");
        await tab.ShowsAsync(".map", "Shop7", "Shop9", "through Site2", "497 more sites", "none to check");
        await tab.HoldsAsync("document.querySelectorAll('.map .node').length === 4");
        await tab.HoldsAsync("document.querySelectorAll('tbody tr').length === 500");
        await tab.Page.TypeAsync("input[type=search]", "down");
        await tab.HoldsAsync("document.querySelectorAll('tbody tr').length === 1");
        await tab.ShowsAsync("tbody", "Shop7 down", HostileShown);

        // Bookmarks have these former names of the views.
        await tab.GoAsync("resource?service=items&path=/v1/items/tea");
        await tab.ShowsAsync("#view", "Site1 4 of 6 Site2 2 of 6", "/v2/images/1 glance Shop7, down");
        await tab.GoAsync("resources");
        await tab.ShowsAsync("#view", "Narrow the search");
        await tab.GoAsync("attention");
        await tab.ShowsAsync("[aria-label='At risk']", "/v2.1/servers/1", "There are more");

        // A shell gets each word of a command as it is.
        var copied = await tab.CopyAsync("add-site");
        var words = await Commands.ShellAsync($"cheops() {{ printf '%s|' \"$@\"; }}\n{copied}");
        Assert.Equal($"replicants|add-site|/v2/'$(false)\n{Hostile}|Site1|--service|glance|", words.Succeeded().Output);
        tab.AssertClean();
    }

    [Fact]
    public async Task TheAgentServesHeadAndConditionalRequests()
    {
        var api = new Uri(sites.Mesh[1].ApiUrl);
        var head = await Client.SendAsync(HttpMethod.Head, api, "/", null, null);
        var page = await Client.GetAsync(api, "/");
        Assert.Equal((200, page.Body.Length.ToString(CultureInfo.InvariantCulture)), (head.Status, head.Fields["Content-Length"]));
        var again = await Client.GetAsync(api, "/", null, ("If-None-Match", page.Fields["ETag"]));
        Assert.Equal((304, false), (again.Status, again.Fields.ContainsKey("Content-Length")));
        Assert.Equal(405, (await Client.PostAsync(api, "/", "{}")).Status);
    }

    private static string Enlarged(string body)
    {
        var json = JsonNode.Parse(body)!.AsObject();
        if (json["sites"] is JsonArray all)
        {
            for (var i = 4; i <= 500; i++)
            {
                var state = i == 7 ? "silent" : "up";
                var site = new JsonObject { ["name"] = $"Shop{i}", ["state"] = state, ["services"] = new JsonObject() };
                if (i == 7) site["reason"] = Hostile;
                if (i == 9) (site["through"], site["notAnswering"]) = ("Site2", new JsonObject { ["items"] = "refused" });
                all.Add(site);
            }
        }

        if (json.ContainsKey("more")) json["more"] = true;
        if (json.ContainsKey("needs"))
        {
            json["shares"] = JsonNode.Parse("""{ "stock": { "Site1": 4, "Site2": 2 } }""");
            json["needs"] = JsonNode.Parse("""[{ "service": "glance", "path": "/v2/images/1", "site": "Shop7", "away": true }]""");
        }

        if (json["resources"] is JsonArray atRisk)
        {
            var loan = new { service = "glance", path = $"/v2/'$(false)\n{Hostile}", site = "Shop7" };
            atRisk.Add(JsonSerializer.SerializeToNode(new { service = "nova", path = "/v2.1/servers/1", reliesOn = new[] { loan } }));
        }

        return json.ToJsonString();
    }
}
