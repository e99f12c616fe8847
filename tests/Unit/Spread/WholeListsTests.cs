using System.Globalization;
using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Profiles;
using Cheops.Store.Bodies;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread;

/// <summary>Only a list is joined, and only whole: however a service pages, and whatever else it responds with.</summary>
[InSimulatedTime]
public sealed class WholeListsTests : IAsyncLifetime
{
    private const string Json = "Content-Type: application/json\r\n";
    private const string Xml = "Content-Type: application/xml\r\n";
    private const string Things = PagingService.Path;

    private static readonly string[] Names = ["Site1", "Site2", "Site3"];

    private static readonly Profile Profile = ProfileLoader.TryRead(
        """
        { "profile": "p", "services": {
            "names": { "lists": { "elements": "repositories", "limit": "n", "after": "last" } },
            "marked": { "lists": { "next": { "parameter": "marker", "field": "links.next" } } },
            "ranges": { "discovery": { "versions": "versions", "names": "id", "highest": "version", "lowest": "min_version" } },
            "shop": { "lists": { "elements": "orders" },
                      "resources": { "orders": { "collection": "/v1/orders", "naturalKey": "name" },
                                     "searches": { "collection": "/v1/find", "visibility": "none" } } },
            "pools": { "resources": { "pools": { "collection": "/pools", "id": "pool.name", "idChosenBy": "client",
                "divisible": "pool.size" } } } } }
        """u8.ToArray(),
        out var profile, out _) ? profile : throw new InvalidOperationException("the profile is wrong");

    private readonly SimulatedSites _sites = new(Profile, new MemoryBodyStore(), Names);
    private readonly Dictionary<string, PagingService> _services = Names.ToDictionary(name => name, _ => new PagingService());
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("cheops-unit-");
    private CredentialSeal _seal = null!;

    public Task InitializeAsync()
    {
        _seal = CredentialSeal.Open(Path.Combine(_directory.FullName, "key"));
        foreach (var name in Names) _sites[name].Services["items"] = _services[name].AnswerAsync;
        return _sites.ReplicateAsync(1, _seal);
    }

    public async Task DisposeAsync()
    {
        foreach (var name in Names) Assert.Empty(_sites[name].Errors);
        await _sites.DisposeAsync();
        _seal.Dispose();
        _directory.Delete(recursive: true);
    }

    private static int Status(Asked answer) => int.Parse(answer.FirstLine.Split(' ')[1], CultureInfo.InvariantCulture);

    private static JsonArray ElementsOf(Asked answer)
    {
        Assert.True(Status(answer) == 200, answer.ToString());
        var body = JsonNode.Parse(answer.Content)!;
        return body as JsonArray ?? body.AsObject().Select(member => member.Value).OfType<JsonArray>().Single();
    }

    private static string[] NamesIn(Asked answer) =>
        [.. ElementsOf(answer).Select(one => (string)(one is JsonObject ? one["name"] : one)!)];

    private static string? NextOf(Asked answer) =>
        ((string?)(JsonNode.Parse(answer.Content) as JsonObject)?["next"] ?? answer.Field("Link")?.Split('<', '>')[1]) is { } url
            ? new Uri(new Uri("http://here"), url).PathAndQuery : null;

    private Task<Asked> GetAsync(string target, string service = "items", string at = "Site1", string scope = "everywhere") =>
        _sites.WithTimeAsync(_sites[at].AskAsync(service, "GET", target, $"Scope: {scope}\r\n"));

    private void Says(string site, string service, string body, int status = 200, string fields = Json) =>
        _sites[site].Services[service] = _ => Task.FromResult<string?>(SimulatedSites.Answer(status, body, fields));

    private void AllSay(string service, string body, string fields = Json)
    {
        foreach (var name in Names)
            Says(name, service, body.Replace("SITE", name, StringComparison.Ordinal), 200,
                fields.Replace("SITE", name, StringComparison.Ordinal));
    }

    private string[] Fill(Paging paging, params int[] counts)
    {
        foreach (var (i, name) in Names.Index())
        {
            _services[name].Paging = paging;
            _services[name].Things.Clear();
            for (var n = 0; n < counts[i]; n++) _services[name].Add($"{name}-{n}");
        }

        return [.. _services.Values.SelectMany(service => service.Things).Select(thing => (string)thing["name"]!)
            .Order(StringComparer.Ordinal)];
    }

    private async Task ReplicateAsync(string name)
    {
        var made = await _sites.WithTimeAsync(
            _sites["Site1"].AskAsync("items", "POST", Things, "Scope: Site1 & Site2\r\n" + Json, $$"""{"name":"{{name}}"}"""));
        Assert.Equal(201, Status(made));
        await SettleAsync();
    }

    private Task SettleAsync() => _sites.UntilAsync(
        "all is done", () => Names.All(site => _sites[site].Replication!.Groups.All(runner => runner.Read(state => state.OpenCount == 0))));

    // A client that computes the next target, until a page is empty or refused. All pages but the last must be full.
    private async Task<IEnumerable<string>> CountedAsync(Func<int, int, string> targetOf, int? size = null, string at = "Site1")
    {
        var seen = new List<string>();
        for (var page = 0; page < 40; page++)
        {
            var answer = await GetAsync(targetOf(page, seen.Count), at: at);
            if ((page > 0 && Status(answer) == 404) || NamesIn(answer) is not { Length: > 0 } names) break;
            Assert.True(size is null || (names.Length <= size && seen.Count == page * size), answer.ToString());
            seen.AddRange(names);
        }

        return seen.Order(StringComparer.Ordinal);
    }

    private async Task<List<Asked>> FollowedAsync(string? target, string service = "items", string at = "Site1")
    {
        var pages = new List<Asked>();
        for (; target is not null; target = NextOf(pages[^1]))
        {
            Assert.True(pages.Count < 40);
            pages.Add(await GetAsync(target, service, at));
        }

        return pages;
    }

    [Theory]
    [InlineData(Paging.Offset)]
    [InlineData(Paging.CappedOffset)]
    [InlineData(Paging.SparseLinks)]
    public async Task Offsets_lead_through_every_element_once(Paging paging)
    {
        foreach (var counts in (int[][])[[6, 5, 0], [1, 0, 8], [3, 3, 3], [2, 2, 1]])
        {
            var all = Fill(paging, counts);
            Assert.Equal(all, await CountedAsync((_, seen) => $"{Things}?limit=4&offset={seen}", size: 4));
            Assert.Equal(all, await CountedAsync((page, seen) => $"{Things}?limit=3{(page == 0 ? "" : $"&offset={seen}")}", size: 3));
            Assert.Equal(all, await CountedAsync((page, seen) => page == 0 ? Things : $"{Things}?offset={seen}"));
        }
    }

    [Theory]
    [InlineData(Paging.Numbers, "", 1)]
    [InlineData(Paging.Numbers, "limit=2&", 1)]
    [InlineData(Paging.Headers, "", 1)]
    [InlineData(Paging.Headers, "limit=4&", 1)]
    [InlineData(Paging.FromZero, "limit=4&", 0)]
    [InlineData(Paging.FromZero, "", 0)]
    [InlineData(Paging.Clamped, "limit=2&", 1)]
    public async Task Page_numbers_lead_through_every_element_once(Paging paging, string limit, int first)
    {
        foreach (var counts in (int[][])[[6, 5, 0], [1, 0, 8], [3, 3, 3], [2, 2, 1]])
        {
            var all = Fill(paging, counts);
            Assert.Equal(all, await CountedAsync((page, _) => $"{Things}?{limit}page={first + page}"));
            Assert.Equal(all, await CountedAsync((page, _) => $"{Things}?{limit}{(page == 0 ? "" : $"page={first + page}")}"));
        }
    }

    [Theory]
    [InlineData(Paging.None, "?limit=4")]
    [InlineData(Paging.Numbers, "")]
    [InlineData(Paging.Numbers, "?page=1")]
    [InlineData(Paging.Headers, "?limit=4")]
    [InlineData(Paging.Headers, "?limit=1&page=1")]
    [InlineData(Paging.SparseLinks, "?limit=4")]
    [InlineData(Paging.Offset, "?limit=4")]
    public async Task Links_lead_through_every_element_once(Paging paging, string query)
    {
        foreach (var counts in (int[][])[[6, 5, 0], [1, 0, 8], [3, 3, 3]])
        {
            var all = Fill(paging, counts);
            var pages = await FollowedAsync(Things + query);
            Assert.Equal(all, pages.SelectMany(NamesIn).Order(StringComparer.Ordinal));
            if (paging == Paging.None) Assert.Single(pages);
            if (paging == Paging.SparseLinks) Assert.NotNull(JsonNode.Parse(pages[0].Content)!["next"]);
            if (paging == Paging.Headers) Assert.All(pages, page => Assert.Equal($"{all.Length}", page.Field("X-Total-Count")));
            if (paging == Paging.Numbers) Assert.All(pages, page => Assert.Equal(all.Length, (int)JsonNode.Parse(page.Content)!["count"]!));
        }
    }

    [Theory]
    [InlineData(Paging.None, "", "")]
    [InlineData(Paging.Numbers, "", "count")]
    [InlineData(Paging.Offset, "?limit=2", "total")]
    public async Task A_replicant_is_listed_and_counted_once_and_hides_nothing_with_its_numbers(Paging paging, string query, string total)
    {
        // The replica is 2 at Site1 and 5 at Site2. Each of these numbers is another resource's at another site.
        var own = Fill(paging, 1, 4, 5);
        await ReplicateAsync("tea");
        string[] all = [.. own, .. Enumerable.Range(0, 4).Select(n => (string)_services["Site1"].Add($"late-{n}")["name"]!), "tea"];
        foreach (var at in Names)
        {
            var pages = await FollowedAsync(Things + query, at: at);
            Assert.Equal(all, pages.SelectMany(NamesIn).Order(StringComparer.Ordinal));
            if (total.Length > 0) Assert.All(pages, page => Assert.Equal(all.Length, (int)JsonNode.Parse(page.Content)![total]!));
        }
    }

    [Fact]
    public async Task A_replica_is_listed_when_the_first_sites_list_lacks_it()
    {
        await ReplicateAsync("tea");
        _services["Site1"].Things.Clear();
        foreach (var at in Names) Assert.Equal(["tea"], NamesIn(await GetAsync(Things, at: at)));
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task A_replicant_is_listed_once_though_one_of_its_sites_knows_nothing_of_it(string lost)
    {
        var own = Fill(Paging.None, 1, 2, 0);
        await ReplicateAsync("tea");
        _sites[lost].Forget();
        foreach (var at in Names) Assert.Equal([.. own, "tea"], NamesIn(await GetAsync(Things, at: at)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_divided_resource_is_listed_with_its_sum_in_any_application()
    {
        foreach (var name in Names)
        {
            JsonNode? pool = null;
            _sites[name].Services["pools"] = asked =>
            {
                var isPost = asked.FirstLine.StartsWith("POST", StringComparison.Ordinal);
                if (isPost) pool = JsonNode.Parse(asked.Content);
                var body = !isPost && !asked.FirstLine.Contains("/pools/", StringComparison.Ordinal)
                    ? $$"""{"pools":[{{pool?["pool"]!.ToJsonString()}}]}""" : pool?.ToJsonString();
                return Task.FromResult<string?>(SimulatedSites.Answer(isPost ? 201 : body is null ? 404 : 200, body ?? "{}", Json));
            };
        }

        const string Pool = """{"name":"a","size":7}""";
        await _sites.WithTimeAsync(
            _sites["Site1"].AskAsync("pools", "POST", "/pools", "Scope: Site1 + Site2\r\n" + Json, $$"""{"pool":{{Pool}}}"""));
        await SettleAsync();
        foreach (var at in Names) Assert.Equal($"[{Pool}]", ElementsOf(await GetAsync("/pools", "pools", at)).ToJsonString());
        Assert.Equal($"[{Pool}]",
            ElementsOf(await _sites.WithTimeAsync(_sites["Site2"].AskAsync("pools", "GET", "/pools"))).ToJsonString());
    }

    [Theory]
    [InlineData("/v2/web/manifests/latest", """{ "schemaVersion": 2, "layers": [ {"size": 1} ] }""", Json)]
    [InlineData("/db/soup", """{"_id":"soup","items":["SITE"]}""", Json)]
    [InlineData("/db/soup", """{"items":["SITE"],"id":"x"}""", Json)]
    [InlineData("/v1/recipes/soup", """{"name":"soup","items":["SITE"]}""", Json)]
    [InlineData("/v1/carts/7", """{"owner":"ann","items":["SITE"]}""", Json)]
    [InlineData("/bucket/numbers.json", """["SITE"]""", Json + "Accept-Ranges: bytes\r\nETag: \"SITE\"\r\n")]
    [InlineData("/bucket/a.xml", "<a>SITE</a>", Xml + "ETag: \"SITE\"\r\n")]
    [InlineData("/v2/web/manifests/latest", """{"v":2,"layers":["SITE"]}""", "Content-Type: application/vnd.a+json\r\nETag: \"SITE\"\r\n")]
    [InlineData("/bucket", "<same/>", Xml)]
    [InlineData("/v1/books/emma", """{"title":"Emma","pages":120,"authors":[{"name":"Jane"}]}""", Json)]
    [InlineData("/v1/plans/basic", """{"price":5,"limit":10,"features":[{"mail":true}]}""", Json)]
    [InlineData("/v1/orders/ann", """{"paid":true,"total":12.5,"items":[{"id":1}]}""", Json)]
    [InlineData("/v1/orders/A-17", """{"status":"paid","total":1250,"items":[{"id":1}]}""", Json)]
    [InlineData("/v1/recipes/pancakes", """{"name":"pancakes","items":["SITE"]}""", Json)]
    [InlineData("/v1/plays/morning", """{"kind":"Play","metadata":{"name":"morning"},"tracks":["SITE"]}""", Json)]
    [InlineData("/v1/docs/menu", """{"lines":[{"text":"soup"}]}""", Json)]
    [InlineData("/v1/docs/7", """[{"text":"soup"}]""", Json)]
    [InlineData("/files/menu.json", """[{"text":"soup"}]""", Json)]
    [InlineData("/v1/stats", """{"db":{"at":"SITE"}}""", Json)]
    public async Task One_resource_is_given_as_it_is(string path, string body, string fields)
    {
        await ReplicateAsync("tea");
        AllSay("items", body, fields);
        var answer = await GetAsync(path, at: "Site3");
        Assert.Equal((200, body.Replace("SITE", "Site3", StringComparison.Ordinal)), (Status(answer), answer.Body));
        Assert.Equal(body.Contains("SITE", StringComparison.Ordinal), answer.Field("Warning") is not null);
    }

    [Theory]
    [InlineData("/bucket", "<Contents>SITE</Contents>", Xml, "only JSON")]
    [InlineData("/v1/orders", "SITE", "Content-Type: text/csv\r\n", "only JSON")]
    [InlineData("/v1/report", """{"unit":"kWh","values":["SITE"]}""", Json, "'values'")]
    [InlineData("/v1/things", """{"data":{"items":["SITE"]}}""", Json, "not in the member")]
    [InlineData("/v1/things", """{"data":["SITE"],"has_more":true}""", Json, "has_more")]
    [InlineData("/v1/things?since_id=4", """[{"id":5}]""", Json, "since_id")]
    [InlineData("/v1/things?marker=b", """[{"id":"a"}]""", Json, "after that marker")]
    [InlineData("/v1/things", "<a>SITE</a>", Xml + "ETag: \"SITE\"\r\n", "only JSON")]
    [InlineData("/v1/things", """{"_embedded":{"thingList":[{"id":"SITE"}]}}""", Json, "not in the member")]
    [InlineData("/v1/things", """{"SITE":{"id":"SITE"}}""", Json, "not in the member")]
    [InlineData("/v1/things", """{"columns":["SITE"],"rows":[[1]]}""", Json, "different columns")]
    public async Task What_cannot_be_joined_is_an_error(string target, string body, string fields, string why)
    {
        AllSay("items", body, fields);
        var answer = await GetAsync(target);
        Assert.Equal(422, Status(answer));
        Assert.Contains(why, (string)JsonNode.Parse(answer.Content)!["detail"]!, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/v1/inventory", """{"generated":"now","items":[{"id":"SITE"}]}""")]
    [InlineData("/v1/things", """{"generated":"now","stuff":[{"id":"SITE"}]}""")]
    [InlineData("/v1/orders/open", """{"count":1,"items":[{"at":"SITE"}]}""")]
    [InlineData("/v1/orders/open", """{"orders":[{"at":"SITE"}]}""")]
    [InlineData("/v1/readings/2024", """[{"id":"SITE"}]""")]
    [InlineData("/products.json", """[{"at":"SITE"}]""")]
    [InlineData("/v1/things?marker=Site0", """[{"id":"SITE"}]""")]
    [InlineData("/v1/things?from=2024&limit=5", """[{"id":"SITE"}]""")]
    [InlineData("/v1/things?after=yesterday", """[{"id":"SITE"}]""")]
    public async Task A_list_is_joined_in_whatever_it_is_wrapped(string target, string body)
    {
        AllSay("items", body);
        Assert.Equal(3, ElementsOf(await GetAsync(target)).Count);
    }

    [Fact]
    public async Task A_site_that_refuses_another_sites_marker_is_not_left_out()
    {
        AllSay("items", """[{"id":"c"}]""");
        Says("Site2", "items", "{}", 404);
        Assert.Equal(422, Status(await GetAsync("/v1/things?marker=b")));
    }

    [Fact]
    public async Task An_offset_that_no_profile_names_is_not_given_to_each_site()
    {
        foreach (var name in Names)
            _sites[name].Services["items"] = asked => Task.FromResult<string?>(
                SimulatedSites.Answer(200, $$"""[{"id":"{{name}}-{{asked.FirstLine.Split("start=")[1][0]}}"}]""", Json));
        var answer = await GetAsync("/v1/things?limit=1&start=3");
        Assert.Equal(422, Status(answer));
        Assert.Contains("\"offset\": \"start\"", (string)JsonNode.Parse(answer.Content)!["detail"]!, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_page_is_the_last_only_if_it_is_at_every_site()
    {
        const string Page = """{"content":[{"id":"SITE"}],"totalElements":1,"number":0,"last":true}""";
        AllSay("items", Page);
        Assert.True((bool)JsonNode.Parse((await GetAsync("/v1/things?page=0&size=1")).Content)!["last"]!);
        Says("Site2", "items", Page.Replace("true", "false", StringComparison.Ordinal));
        Assert.False((bool)JsonNode.Parse((await GetAsync("/v1/things?page=0&size=1")).Content)!["last"]!);
    }

    [Fact]
    public async Task A_list_of_one_site_alone_needs_no_joining_and_one_that_is_cut_is_never_whole()
    {
        foreach (var name in Names) Says(name, "items", name == "Site2" ? "<a/>" : "", name == "Site2" ? 200 : 404, Xml);
        Assert.Equal("<a/>", (await GetAsync("/bucket")).Body);
        AllSay("items", """[{"id":1}]""");
        Says("Site2", "items", """[{"id":1},""");
        Assert.Equal(502, Status(await GetAsync(Things)));
        Says("Site2", "items", "<p>Sign in</p>", fields: "Content-Type: text/html\r\n");
        Assert.Equal(502, Status(await GetAsync(Things)));
        foreach (var nothing in (string[])["null", "{}", ""])
        {
            Says("Site1", "items", nothing);
            Says("Site2", "items", """{"errors":[],"results":[{"id":2}]}""");
            Says("Site3", "items", """{"errors":[],"results":[{"id":3}]}""");
            Assert.Equal("""{"errors":[],"results":[{"id":2},{"id":3}]}""", (await GetAsync(Things)).Content);
        }
    }

    [Fact]
    public async Task WebDav_reads_are_one_resource_or_an_error()
    {
        Task<Asked> FindAsync(string scope) =>
            _sites.WithTimeAsync(
                _sites["Site1"].AskAsync("items", "PROPFIND", "/ann/work/", $"Scope: {scope}\r\nDepth: 1\r\n", "<propfind/>"));

        const string One = "<response><href>SITE</href></response>";
        AllSay("items", One + One, Xml);
        Assert.Equal((422, 422), (Status(await FindAsync("everywhere")), Status(await FindAsync("Site1 & Site2"))));
        Says("Site1", "items", "", 404);
        Assert.Contains("Site2", (await FindAsync("Site1 + Site2")).Body, StringComparison.Ordinal);
        AllSay("items", One, Xml);
        Assert.Contains("Site1", (await FindAsync("everywhere")).Body, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"docs":["SITE"],"bookmark":"x"}""", 422)]
    [InlineData("""{"docs":[],"bookmark":"SITE"}""", 200)]
    [InlineData("""{"token":"SITE"}""", 200)]
    public async Task A_search_by_POST_is_never_one_sites_part(string body, int status)
    {
        AllSay("shop", body);
        var answer = await _sites.WithTimeAsync(_sites["Site1"].AskAsync("shop", "POST", "/v1/find", "Scope: everywhere\r\n", "{}"));
        Assert.Equal(status, Status(answer));
        if (status == 200) Assert.Equal(body.Replace("SITE", "Site1", StringComparison.Ordinal), answer.Content);
    }

    [Fact]
    public async Task String_ids_lead_through_every_element_once()
    {
        foreach (var (name, own) in Names.Zip(["c d e", "a f", "b"]))
        {
            _sites[name].Services["items"] = asked =>
            {
                var after = asked.FirstLine.Split("startkey=").ElementAtOrDefault(1)?[..1] ?? "";
                var rows = own.Split(' ').Where(id => string.CompareOrdinal(id, after) > 0)
                    .Take(asked.FirstLine.Split("limit=")[1][0] - '0').Select(id => $$"""{"id":"{{id}}","name":"{{id}}"}""");
                return Task.FromResult<string?>(SimulatedSites.Answer(200, $$"""{"rows":[{{string.Join(',', rows)}}]}""", Json));
            };
        }

        var seen = "";
        for (var page = 0; page < 4; page++)
            seen += string.Concat(NamesIn(await GetAsync($"/db/_all_docs?limit=2{(page == 0 ? "" : $"&startkey={seen[^1]}")}")));
        Assert.Equal("abcdef", seen);
    }

    [Fact]
    public async Task Names_are_listed_once_and_in_order()
    {
        foreach (var (name, own) in Names.Zip(["a c d f", "b c f g", "c"]))
        {
            _sites[name].Services["items"] = _sites[name].Services["names"] = asked =>
            {
                var last = asked.FirstLine.Split("last=").ElementAtOrDefault(1)?[..1] ?? "";
                var rest = own.Split(' ').Where(one => string.CompareOrdinal(one, last) > 0).ToArray();
                var link = rest.Length > 3 ? $"Link: </v2/_catalog?last={rest[2]}>; rel=\"next\"\r\n" : "";
                var body = $$"""{"repositories":[{{string.Join(',', rest.Take(3).Select(one => $"\"{one}\""))}}]}""";
                return Task.FromResult<string?>(SimulatedSites.Answer(200, body, Json + link));
            };
        }

        Assert.Equal("a b c d f g", string.Join(' ', (await FollowedAsync("/v2/_catalog")).SelectMany(NamesIn)));
        Assert.Equal("ab cd fg",
            string.Join(' ', (await FollowedAsync("/v2/_catalog?n=2", "names")).Select(page => string.Concat(NamesIn(page)))));
        Assert.Equal("</v2/_catalog?n=2&last=d>; rel=\"next\"", (await GetAsync("/v2/_catalog?n=2&last=b", "names")).Field("Link"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_service_that_ignores_markers_gives_every_element_once(bool knowsLimit)
    {
        foreach (var name in Names)
        {
            _sites[name].Services["marked"] = asked =>
            {
                var count = knowsLimit && asked.FirstLine.Contains("limit=2", StringComparison.Ordinal) ? 2 : 5;
                var users = string.Join(',', Enumerable.Range(0, count)
                    .Select(n => $$"""{"id":"{{name}}-{{n}}","name":"{{name}}-{{n}}"}"""));
                return Task.FromResult<string?>(SimulatedSites.Answer(200, $$$"""{"users":[{{{users}}}],"links":{"next":null}}""", Json));
            };
        }

        var seen = new List<string>();
        for (var target = "/v3/users?limit=2"; target is not null && seen.Count < 99;)
        {
            var answer = await GetAsync(target, "marked");
            seen.AddRange(NamesIn(answer));
            target = (string?)JsonNode.Parse(answer.Content)!["links"]!["next"];
        }

        Assert.Equal(Names.SelectMany(name => Enumerable.Range(0, 5).Select(n => $"{name}-{n}")), seen);
        Assert.Equal(["Site2-3", "Site2-4"], NamesIn(await GetAsync("/v3/users?limit=2&marker=Site2-2", "marked")));
    }

    [Fact]
    public async Task Compressed_lists_are_joined_and_searched()
    {
        await ReplicateAsync("tea");
        foreach (var name in Names)
        {
            using var packed = new MemoryStream();
            await using (var gzip = new GZipStream(packed, CompressionLevel.Fastest, leaveOpen: true))
                await gzip.WriteAsync(Encoding.ASCII.GetBytes($$"""[{"id":"{{name}}","name":"{{name}}"}]"""));
            var head = $"HTTP/1.1 200 OK\r\n{Json}Content-Encoding: gzip\r\nContent-Length: {packed.Length}\r\n\r\n";
            var response = head + Encoding.Latin1.GetString(packed.ToArray());
            _sites[name].Services["shop"] = _ => Task.FromResult<string?>(response);
        }

        var joined = await GetAsync("/v1/orders", "shop");
        Assert.Equal(Names, NamesIn(joined));
        Assert.Null(joined.Field("Content-Encoding"));
        Assert.Equal(["Site2"], NamesIn(await GetAsync("/v1/orders?name=x", "shop", scope: "Site2 ; Site3")));
    }

    [Fact]
    public async Task Tables_with_different_columns_keep_each_cell_under_its_name()
    {
        static string Table(string columns, string cells) =>
            $$"""{"columnDefinitions":[{{string.Join(',', columns.Select(name => $$"""{"name":"{{name}}"}"""))}}],"""
            + $$""" "rows":[{"cells":[{{cells}}]}]}""";

        Says("Site1", "kube", Table("NA", "1,2"));
        Says("Site2", "kube", Table("NRA", "3,4,5"));
        var table = JsonNode.Parse((await GetAsync("/api/v1/pods", "kube", scope: "Site1 + Site2")).Content)!;
        Assert.Equal("N A R Site", string.Join(' ', table["columnDefinitions"]!.AsArray().Select(column => column!["name"])));
        Assert.Equal("""[1,2,null,"Site1"] [3,5,4,"Site2"]""",
            string.Join(' ', table["rows"]!.AsArray().Select(row => row!["cells"]!.ToJsonString())));
    }

    [Theory]
    [InlineData("/v1/orders", "shop")]
    [InlineData("/v1/orders/7", "shop")]
    [InlineData("/v1/orders/7", "items")]
    public async Task A_refusal_is_not_taken_for_absence(string path, string service)
    {
        foreach (var name in Names) Says(name, service, "{}", name == "Site2" ? 403 : 404);
        Assert.Equal(403, Status(await GetAsync(path, service)));
        Says("Site3", service, "{}", 429, "Retry-After: 3\r\n");
        if (path == "/v1/orders") Says("Site1", service, "[]");
        var answer = await GetAsync(path, service);
        Assert.Equal((429, "3"), (Status(answer), answer.Field("Retry-After")));
        foreach (var name in Names) Says(name, service, "{}", name == "Site1" ? 401 : 404);
        Assert.Equal(401, Status(await GetAsync(path, service)));
    }

    [Fact]
    public async Task An_action_below_an_id_goes_where_the_resource_is()
    {
        Fill(Paging.None, 1, 2, 0);
        Task<Asked> SellAsync(int id) => _sites.WithTimeAsync(
            _sites["Site1"].AskAsync("items", "POST", $"{Things}/{id}/sell", "Scope: everywhere\r\n", """{"name":"x"}"""));

        Assert.Equal(409, Status(await SellAsync(1)));
        Assert.Equal("Site2", (await SellAsync(2)).Field("Cheops-Site"));
    }

    [Theory]
    [InlineData("7", 405)]
    [InlineData("0b7c1f0e-5f0a-4a55-9f50-0d6a0a1b2c3d", 200)]
    [InlineData("0b7c1f0e-5f0a-4a55-9f50-0d6a0a1b2c3d", 403)]
    public async Task A_create_below_what_names_no_other_resource_goes_to_the_first_site(string id, int statusOfRead)
    {
        foreach (var name in Names)
            _sites[name].Services["items"] = asked => Task.FromResult<string?>(
                SimulatedSites.Answer(asked.FirstLine.StartsWith("POST", StringComparison.Ordinal) ? 201 : statusOfRead, "{}", Json));
        var made = await _sites.WithTimeAsync(_sites["Site1"].AskAsync("items", "POST", $"/v2/{id}/notes", "Scope: everywhere\r\n", "{}"));
        Assert.Equal(201, Status(made));
    }

    [Theory]
    [InlineData("everywhere")]
    [InlineData("Site1 & Site2")]
    public async Task Discovery_gives_the_versions_that_all_sites_serve(string scope)
    {
        AllSay("ranges", """{"versions":[{"id":"v2.1","version":"2.100","min_version":"2.1"},{"id":"v3","version":""}]}""");
        Says("Site2", "ranges", """{"versions":[{"id":"v2.1","version":"2.95","min_version":"2.3"}]}""", 300);
        Assert.Equal("""{"versions":[{"id":"v2.1","version":"2.95","min_version":"2.3"}]}""",
            (await GetAsync("/", "ranges", scope: scope)).Content);

        const string Common = """{"name":"a","versions":[{"version":"v1"}],"preferredVersion":{"version":"v1"}}""";
        const string Own = """{"name":"b","versions":[{"version":"v1"}]}""";
        AllSay("kube", $$"""{"groups":[{{Common}}]}""");
        const string Newer = """{"name":"a","versions":[{"version":"v2"},{"version":"v1"}],"preferredVersion":{"version":"v2"}}""";
        Says("Site1", "kube", $$"""{"groups":[{{Newer}},{{Own}}]}""");
        Assert.Equal($$"""{"groups":[{{Common}},{{Own}}]}""", (await GetAsync("/apis", "kube", scope: scope)).Content);
    }
}
