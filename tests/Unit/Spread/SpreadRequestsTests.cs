using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Tests.Twins;
using Cheops.Tests.Twins.Kubernetes;
using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Spread;

/// <summary>Several sites as one place, through whole agents: what a client sees, and what services are asked.</summary>
[InSimulatedTime]
public sealed class SpreadRequestsTests : IAsyncLifetime
{
    private const string Pods = "/api/v1/namespaces/n/pods";

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private static readonly Profile Shop = ProfileLoader.TryRead(
        """
        {"profile":"shop","services":{"shop":{"siteField":"site","lists":{"next":{"parameter":"marker","field":"next","url":"path"}},
          "resources":{"orders":{"collection":"/v1/orders","naturalKey":"name"}}}, "items":{}}}
        """u8.ToArray(),
        out var profile, out _) ? profile : throw new InvalidOperationException("the profile is wrong");

    private readonly SimulatedSites _sites = new(Shop, new MemoryBodyStore(), Names);

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
    }

    public SpreadRequestsTests()
    {
        foreach (var name in Names)
        {
            var cluster = _sites.StartKubernetes(name, "n");
            for (var i = 0; i < 4; i++) cluster.Add($"{Pods}/{name.ToLowerInvariant()}-{i}");

            // As a proxy before it may do. A joined list must not have one site's tag.
            _sites[name].Services["kube"] = async asked =>
                (await cluster.AnswerAsync(asked))!.Replace("\r\n\r\n", "\r\nETag: \"x\"\r\n\r\n", StringComparison.Ordinal);
        }
    }

    private static string TargetOf(Asked asked) => asked.FirstLine.Split(' ')[1];

    private static int Status(Asked answer) => int.Parse(answer.FirstLine.Split(' ')[1], System.Globalization.CultureInfo.InvariantCulture);

    private static string NamesIn(Asked answer)
    {
        var list = JsonNode.Parse(answer.Content)!;
        var items = list["rows"]?.AsArray().Select(row => row!["object"]) ?? list["items"]!.AsArray();
        return string.Join(' ', items.Select(item => $"{item!.Meta("name")}@{item!["metadata"]!["annotations"]!["cheops.io/site"]}"));
    }

    private void Says(string site, string service, int status, string body = "{}", string fields = "Content-Type: application/json\r\n") =>
        _sites[site].Services[service] = _ => Task.FromResult<string?>(Answer(status, body, fields));

    private Task<Asked> AskAsync(
        string scope, string target, string fields = "", string method = "GET", string service = "kube", string body = "") =>
        _sites.WithTimeAsync(_sites["Site1"].AskAsync(service, method, target, $"Scope: {scope}\r\n{fields}", body));

    [Theory]
    [InlineData("Site1 % Site3")]
    [InlineData("Site3 + Site1")]
    [InlineData("Site1 & Site3")]
    [InlineData("(Site1 & Site3) % Site1")]
    public async Task A_list_of_several_sites_is_all_of_theirs(string scope)
    {
        var answer = await AskAsync(
            scope, Pods, "Accept: application/vnd.kubernetes.protobuf,application/json;as=Table\r\nAccept-Encoding: gzip\r\n");
        Assert.Equal("site1-0@Site1 site1-1@Site1 site1-2@Site1 site1-3@Site1 site3-0@Site3 site3-1@Site3 site3-2@Site3 site3-3@Site3",
            NamesIn(answer));
        Assert.Equal((200, "application/json", null, null),
            (Status(answer), answer.Field("Content-Type"), answer.Field("ETag"), answer.Field("Warning")));
        Assert.Empty(_sites["Site2"].Log);
        foreach (var name in (string[])["Site1", "Site3"])
        {
            var asked = Assert.Single(_sites[name].Log).Asked;
            Assert.Equal(("application/json;as=Table", null), (asked.Field("Accept"), asked.Field("Accept-Encoding")));
        }
    }

    [Fact]
    public async Task A_client_follows_the_pages_of_everywhere()
    {
        var seen = new List<string>();
        for (var target = $"{Pods}?limit=3"; target.Length > 0;)
        {
            var answer = await AskAsync("everywhere", target);
            seen.Add(NamesIn(answer));
            var next = (string?)JsonNode.Parse(answer.Content)!["metadata"]!["continue"];
            target = next is null ? "" : $"{Pods}?limit=3&continue={next}";
        }

        Assert.All(seen, page => Assert.InRange(page.Split(' ').Length, 1, 3));
        Assert.Equal(
            string.Join(' ', Names.SelectMany(name => Enumerable.Range(0, 4).Select(i => $"{name.ToLowerInvariant()}-{i}@{name}"))),
            string.Join(' ', seen));
    }

    [Fact]
    public async Task Who_is_missing_is_told_or_all_is_refused()
    {
        _sites.Down.Add("Site2");
        Says("Site3", "kube", 403);
        var answer = await AskAsync("everywhere", Pods);
        Assert.Equal("site1-0@Site1 site1-1@Site1 site1-2@Site1 site1-3@Site1", NamesIn(answer));
        Assert.Contains("Warning: 299 Site1 \"this list omits Site2, which is down\"", answer.Head, StringComparison.Ordinal);
        Assert.Contains(
            "Warning: 299 Site1 \"this list omits Site3, whose service responded with 403\"", answer.Head, StringComparison.Ordinal);
        Assert.Equal(
            "Site1;outcome=answered;status=200, Site2;outcome=unreached, Site3;outcome=refused;status=403", answer.Field("Cheops-Plan"));

        var refused = await AskAsync("everywhere", Pods, "Cheops-Partial: refuse\r\n");
        Assert.Equal(503, Status(refused));
        Assert.Contains("\"retrySafe\":true", refused.Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_site_that_does_not_know_the_kind_has_none_and_when_nobody_does_the_own_site_says_so()
    {
        Says("Site2", "kube", 404);
        Assert.Null((await AskAsync("everywhere", Pods)).Field("Warning"));
        foreach (var name in Names) Says(name, "kube", 404, $$"""{"kind":"Status","site":"{{name}}"}""");
        var answer = await AskAsync("Site2 % Site1", Pods);
        Assert.Equal((404, """{"kind":"Status","site":"Site1"}"""), (Status(answer), answer.Body));
    }

    [Fact]
    public async Task A_site_that_does_not_answer_in_time_is_missing()
    {
        _sites["Site2"].Services["kube"] = async _ =>
        {
            await Task.Delay(Timeout.Infinite);
            return null;
        };
        var answer = await AskAsync("Site1 % Site2", Pods);
        Assert.Equal(4, NamesIn(answer).Split(' ').Length);
        Assert.Contains("omits Site2", answer.Field("Warning"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_site_that_breaks_off_makes_the_list_an_error()
    {
        // It promises more than it sends.
        _sites["Site2"].Services["kube"] = _ => Task.FromResult<string?>("HTTP/1.1 200 OK\r\nContent-Type: application/json\r\n"
            + "Transfer-Encoding: chunked\r\n\r\n12\r\n{\"items\":[{\"a\":1},\r\n0\r\n\r\n");
        var answer = await AskAsync("Site1 % Site2", Pods);
        Assert.Equal(502, Status(answer));
        Assert.Contains("the response from Site2 ends too early", answer.Body, StringComparison.Ordinal);

        // Past what is held back, the response breaks off.
        var many = string.Join(',', Enumerable.Repeat($$"""{"a":"{{new string('a', 100_000)}}"}""", 30));
        Says("Site2", "kube", 200, $$"""{"items":[{{many}},""");
        Assert.Equal("", (await AskAsync("Site1 % Site2", Pods)).Head);
    }

    [Fact]
    public async Task One_resource_is_the_own_sites_else_the_nearest_that_has_it()
    {
        foreach (var name in Names) Says(name, "kube", name == "Site1" ? 404 : 200, $"\"{name}\"");
        var answer = await AskAsync("everywhere", $"{Pods}/web");
        Assert.Equal((200, "\"Site2\"", "Site2"), (Status(answer), answer.Body, answer.Field("Cheops-Site")));
        Assert.Matches("Site2.*same name.* Site3", answer.Warnings);
        Says("Site1", "kube", 200, "\"Site1\"");
        Assert.Equal("\"Site1\"", (await AskAsync("everywhere", $"{Pods}/web")).Body);
    }

    [Fact]
    public async Task A_change_goes_where_the_resource_is_and_nowhere_when_that_is_not_clear()
    {
        foreach (var name in Names) Says(name, "kube", name == "Site2" ? 200 : 404, $"\"{name}\"");
        Assert.Equal("\"Site2\"", (await AskAsync("everywhere", $"{Pods}/web", method: "PUT", body: "{}")).Body);
        Assert.Equal("PUT", _sites["Site2"].Log[^1].Asked.FirstLine.Split(' ')[0]);
        Says("Site3", "kube", 200);
        Assert.Equal(409, Status(await AskAsync("everywhere", $"{Pods}/web", method: "DELETE")));
        Says("Site2", "kube", 404);
        Says("Site3", "kube", 404);
        Assert.Equal(404, Status(await AskAsync("Site2 % Site3", $"{Pods}/web", method: "DELETE")));
        _sites.Down.Add("Site3");
        Assert.Equal(503, Status(await AskAsync("Site2 % Site3", $"{Pods}/web", method: "DELETE")));
        Assert.Equal(1, Names.Sum(name => _sites[name].Log.Count(one => one.Asked.FirstLine.StartsWith("PUT", StringComparison.Ordinal))));
        Assert.Equal(
            1, Names.Sum(name => _sites[name].Log.Count(one => one.Asked.FirstLine.StartsWith("DELETE", StringComparison.Ordinal))));
    }

    [Fact]
    public async Task A_collection_is_deleted_at_all_sites_or_at_none()
    {
        string Deleted() => string.Join(' ', Names.SelectMany(name => _sites[name].Log.Where(one =>
            one.Asked.FirstLine.StartsWith("DELETE", StringComparison.Ordinal)).Select(one => name + one.Asked.Body)));

        _sites.Down.Add("Site2");
        Assert.Equal((503, ""), (Status(await AskAsync("everywhere", $"{Pods}?labelSelector=a", method: "DELETE", body: "{}")), Deleted()));
        _sites.Down.Clear();
        var answer = await AskAsync("everywhere", $"{Pods}?labelSelector=a", method: "DELETE", body: "{}");
        Assert.Equal((200, "Site1{} Site2{} Site3{}"), (Status(answer), Deleted()));
        _sites["Site2"].Services["kube"] = asked =>
            Task.FromResult<string?>(Answer(asked.FirstLine.StartsWith("GET", StringComparison.Ordinal) ? 200 : 403, "{}"));
        answer = await AskAsync("everywhere", Pods, method: "DELETE");
        Assert.Equal(502, Status(answer));
        answer.AssertProblem("partly-deleted", "executed at Site1", "not at Site2", "403");
    }

    [Fact]
    public async Task What_is_made_new_is_at_the_first_site_and_the_answer_says_so()
    {
        Says("Site2", "kube", 200);
        var answer = await AskAsync("Site2 % Site1", Pods, method: "POST", body: "{}");
        Assert.Equal(200, Status(answer));
        Assert.Equal("Site2", answer.Field("Cheops-Plan"));
        Wording.AssertNames(answer.Warnings, "only at Site2", "visible at Site1");
        Assert.Equal(["Site2"], Names.Where(name => _sites[name].Log.Count > 0));
    }

    [Fact]
    public async Task What_every_site_has_by_nature_is_the_own_ones()
    {
        foreach (var name in Names) Says(name, "kube", 200, $"\"{name}\"");
        foreach (var target in (string[])["/", "/version", "/apis", "/apis/apps/v1", "/openapi/v3/apis/apps/v1", "/healthz"])
            Assert.Equal("\"Site1\"", (await AskAsync("everywhere", target)).Body);
        Assert.Empty(_sites["Site2"].Log);
    }

    // ---- a service of which next to nothing is known ---------------------------------------------------------------------

    [Fact]
    public async Task By_conventions_the_answers_tell_what_is_a_list()
    {
        foreach (var name in Names) Says(name, "items", 200, $$"""[{"at":"{{name}}"}]""");
        Assert.Equal("""[{"at":"Site1"},{"at":"Site2"}]""", (await AskAsync("Site1 % Site2", "/v1/items", service: "items")).Content);
        foreach (var name in Names) Says(name, "items", 200, $$"""{"id":7,"parts":["{{name}}"]}""");
        Assert.Equal("""{"id":7,"parts":["Site1"]}""", (await AskAsync("Site1 % Site2", "/v1/items/7", service: "items")).Body);
        foreach (var name in Names) Says(name, "items", 200, $"<p>{name}</p>", "Content-Type: text/html\r\n");
        Assert.Equal("<p>Site1</p>", (await AskAsync("Site1 % Site2", "/page", service: "items")).Body);
    }

    [Fact]
    public async Task Lists_that_go_on_by_links_do_so_together()
    {
        foreach (var name in Names)
        {
            _sites[name].Services["items"] = asked =>
            {
                var query = TargetOf(asked).Split('?')[1].Split('&').Select(pair => pair.Split('='))
                    .ToDictionary(pair => pair[0], pair => int.Parse(pair[1], System.Globalization.CultureInfo.InvariantCulture));
                var (page, size) = (query.GetValueOrDefault("page", 1), query["per_page"]);
                var things = Enumerable.Range(0, 5).Skip((page - 1) * size).Take(size).Select(i => $"\"{name}-{i}\"");
                var link = page * size < 5 ? $"Link: <http://{name}/v1/items?page={page + 1}&per_page={size}>; rel=\"next\"\r\n" : "";
                return Task.FromResult<string?>(Answer(200, $"[{string.Join(',', things)}]", $"Content-Type: application/json\r\n{link}"));
            };
        }

        var seen = new List<string>();
        for (var target = "/v1/items?per_page=4"; target.Length > 0;)
        {
            var answer = await AskAsync("Site1 % Site2", target, service: "items");
            var page = JsonNode.Parse(answer.Content)!.AsArray().Select(thing => (string)thing!).ToArray();
            Assert.InRange(page.Length, 1, 4);
            seen.AddRange(page);
            target = answer.Field("Link") is { } link ? link[1..link.IndexOf('>', StringComparison.Ordinal)] : "";
        }

        Assert.Equal(Enumerable.Range(0, 5).SelectMany(i => (string[])[$"Site1-{i}", $"Site2-{i}"]).Order(StringComparer.Ordinal),
            seen.Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("next", "everywhere", 4)]
    [InlineData("next", "Site1 % Site2", 1)]
    [InlineData("links.next", "everywhere", 3)]
    [InlineData("_links.next.href", "Site2 % Site3", 2)]
    public async Task Lists_that_go_on_by_a_url_in_the_answer_do_so_together(string place, string scope, int size)
    {
        var path = place.Split('.');
        foreach (var (index, name) in Names.Index())
        {
            var count = 2 + (3 * index);
            _sites[name].Services["items"] = asked =>
            {
                var query = TargetOf(asked).Split('?')[1].Split('&').Select(pair => pair.Split('='))
                    .ToDictionary(pair => pair[0], pair => int.Parse(pair[1], System.Globalization.CultureInfo.InvariantCulture));
                var (page, most) = (query.GetValueOrDefault("page", 1), query["page_size"]);
                var things = Enumerable.Range(0, count).Skip((page - 1) * most).Take(most).Select(i => $"\"{name}-{i}\"");
                var next = page * most < count ? $"\"http://{name}/v1/items?page={page + 1}&page_size={most}\"" : "null";
                if (path.Length == 3) next = next == "null" ? "null" : $$"""{"href":{{next}}}""";
                if (path.Length > 1) next = $$"""{"self":"x","next":{{next}}}""";
                return Task.FromResult<string?>(Answer(200, $$"""{"count":{{count}},"{{path[0]}}":{{next}}"""
                    + $$""","previous":"http://{{name}}/v1/items","results":[{{string.Join(',', things)}}]}""",
                    "Content-Type: application/json\r\n"));
            };
        }

        var seen = new List<string>();
        for (var target = $"/v1/items?page_size={size}"; target.Length > 0;)
        {
            Assert.True(seen.Count < 99);
            var answer = JsonNode.Parse((await AskAsync(scope, target, service: "items")).Content)!;
            var page = answer["results"]!.AsArray().Select(thing => (string)thing!).ToArray();
            Assert.InRange(page.Length, 1, size);
            seen.AddRange(page);
            var next = path.Aggregate(answer, (at, name) => at?[name]!);
            target = next is null ? "" : new Uri((string)next!).PathAndQuery;
        }

        Assert.Equal(Names.Where(name => scope == "everywhere" || scope.Contains(name, StringComparison.Ordinal))
            .SelectMany(name => Enumerable.Range(0, 2 + (3 * Array.IndexOf(Names, name))).Select(i => $"{name}-{i}")),
            seen.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_list_that_goes_on_in_a_way_that_nobody_knows_never_looks_whole()
    {
        foreach (var name in Names)
            Says(name, "items", 200, $$"""{"items":["{{name}}"],"nextPageToken":"{{(name == "Site2" ? "x" : "")}}"}""");
        Assert.Equal("""{"items":["Site1","Site3"],"nextPageToken":""}""",
            (await AskAsync("Site1 % Site3", "/v1/items", service: "items")).Content);
        var refused = await AskAsync("Site1 % Site2", "/v1/items", service: "items");
        Assert.Equal(422, Status(refused));
        Assert.Contains("nextPageToken", refused.Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_was_read_in_a_joined_list_is_put_back_without_its_mark()
    {
        Says("Site1", "kube", 404);
        const string Marked = """{"metadata":{"name":"site2-0","annotations":{"a":"b","cheops.io/site":"Site2"}}}""";
        await AskAsync("Site1 % Site2", $"{Pods}/site2-0", "Content-Type: application/json\r\n", "PUT", body: Marked);
        var put = _sites["Site2"].Log[^1].Asked;
        Assert.Equal(
            ("PUT", """{"metadata":{"name":"site2-0","annotations":{"a":"b"}}}"""),
            (put.FirstLine.Split(' ')[0], JsonNode.Parse(put.Content)!.ToJsonString()));
    }

    [Fact]
    public async Task Otherwise_goes_on_when_no_resource_has_the_name_that_is_looked_for()
    {
        Says("Site1", "shop", 200, """{"orders":[{"id":"7"}]}""");
        Says("Site2", "shop", 200, """{"orders":[]}""");
        var found = await AskAsync("Site2; Site1", "/v1/orders?name=x", service: "shop");
        Assert.Equal("""{"orders":[{"id":"7"}]}""", found.Content);
        Assert.Equal("Site2;outcome=answered;status=200, Site1;outcome=answered;status=200", found.Field("Cheops-Plan"));
        Assert.Equal("""{"orders":[]}""", (await AskAsync("Site2; Site1", "/v1/orders", service: "shop")).Body);
    }

    [Fact]
    public async Task A_client_may_go_on_after_an_element_that_only_one_site_knows()
    {
        Says("Site1", "shop", 200, """{"orders":[{"id":"1"},{"id":"2"}]}""");
        Says("Site2", "shop", 200, """{"orders":[{"id":"3"},{"id":"4"}]}""");
        Assert.Equal("""{"orders":[{"site":"Site1","id":"2"},{"site":"Site2","id":"3"},{"site":"Site2","id":"4"}]}""",
            (await AskAsync("Site1 % Site2", "/v1/orders?marker=1", service: "shop")).Content);

        // A marker that nobody has is for a site to judge.
        await AskAsync("Site1 % Site2", "/v1/orders?marker=9", service: "shop");
        Assert.Equal("GET /v1/orders?marker=9 HTTP/1.1", _sites["Site1"].Log[^1].Asked.FirstLine);
    }
}
