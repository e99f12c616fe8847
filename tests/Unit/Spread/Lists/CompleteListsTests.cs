using System.IO.Compression;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Lists;

/// <summary>Only a list is joined, and only whole, whatever else a service responds with.</summary>
[InSimulatedTime]
public sealed class CompleteListsTests : ListingSites
{
    [Fact]
    public async Task A_replica_is_listed_when_the_firstSites_list_lacks_it()
    {
        await ReplicateAsync("tea");
        Services["Site1"].Things.Clear();
        foreach (var at in Names) Assert.Equal(["tea"], NamesIn(await GetAsync(Things, at: at)));
    }

    [Fact]
    public async Task A_further_array_of_one_site_is_not_left_out()
    {
        AllSay("items", """{"consul":[]}""");
        Says("Site2", "items", """{"consul":[],"own":[]}""");
        Assert.Equal(422, Status(await GetAsync("/v1/catalog/services")));
    }

    [Theory]
    [InlineData("""["red"]""", false)]
    [InlineData("""["red","blue"]""", true)]
    public async Task A_further_array_beside_the_elements_gets_a_warning_where_it_differs(string atSecond, bool isWarned)
    {
        AllSay("items", """{"products":[{"id":"SITE"}],"colours":["red"]}""");
        Says("Site2", "items", $$"""{"products":[{"id":"b"}],"colours":{{atSecond}}}""");
        var answer = await GetAsync("/v1/products");
        Assert.Equal((200, isWarned), (Status(answer), answer.Head.Contains("'colours' differs", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("", 422)]
    [InlineData("?per_page=5", 200)]
    public async Task A_page_that_only_a_header_leads_to_is_not_left_out_in_silence(string query, int status)
    {
        AllSay("items", """[{"id":"SITE"}]""");
        Says("Site2", "items", """[{"id":"b"}]""", fields: Json + "X-Nomad-NextToken: c\r\n");
        var answer = await GetAsync($"/v1/vars{query}");
        Assert.Equal(status, Status(answer));
        Assert.Contains("Site2 has more pages", answer.Head + answer.Content, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("{}", 200)]
    [InlineData("""{"name":"tea"}""", 422)]
    public async Task A_GET_with_a_query_in_its_body_gets_no_list_that_ignores_it(string body, int status)
    {
        AllSay("items", """[{"id":"SITE"}]""");
        var answer = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("items", "GET", "/v1/search", "Scope: everywhere\r\n" + Json, body));
        Assert.Equal(status, Status(answer));
    }

    [Fact]
    public async Task An_offset_beside_a_size_is_not_applied_at_each_site()
    {
        foreach (var name in Names)
        {
            Sites[name].Services["items"] = asked => Task.FromResult<string?>(asked.FirstLine.Split(' ')[1].Split('?', '&', '=') switch
            {
                [_, "size", _, "from", var from] => SimulatedSites.Answer(200, $$"""[{"id":"{{name}}-{{from}}"}]""", Json),
                _ => SimulatedSites.Answer(400, "{}", Json),
            });
        }

        Assert.Equal(422, Status(await GetAsync("/v1/hits?size=1&from=1")));
    }

    [Fact]
    public async Task A_GET_of_a_search_that_the_profile_names_is_joined()
    {
        AllSay("shop", """{"orders":[{"id":"SITE","name":"SITE"}]}""");
        Assert.Equal(Names, NamesIn(await GetAsync("/v1/find?text=a", "shop")));
    }

    [Theory]
    [InlineData("page", "limit", """{"id":"ID","of":"OF"}""", 200)]
    [InlineData("_page", "_limit", """{"id":"ID","of":"OF"}""", 200)]
    [InlineData("page", "limit", """{"id":"ID"}""", 422)]
    [InlineData("page_num", "limit", """{"id":"ID","of":"OF"}""", 422)]
    public async Task No_page_leaves_out_elements_whose_ids_repeat(string page, string limit, string element, int status)
    {
        foreach (var name in Names) Sites[name].Services["items"] = asked => Task.FromResult<string?>(PageOf(name, asked));
        var shown = new List<string>();
        for (var number = 1; number <= 6; number++)
        {
            var answer = await GetAsync($"/v1/queues?{page}={number}&{limit}=2");
            if (Status(answer) == status && status != 200) return;
            shown.AddRange(ElementsOf(answer).Select(static one => $"{one!["id"]} {one["of"]}"));
        }

        Assert.Equal((200, 12), (status, shown.Distinct().Count()));

        // Each site has 'a' and 'b' of two parents.
        string PageOf(string site, Asked asked)
        {
            var query = asked.FirstLine.Split(' ')[1].Split('?', '&').Select(static text => text.Split('=')).ToList();
            var (number, size) = (NumberOf(page) ?? 1, NumberOf(limit) ?? 4);
            var elements = Enumerable.Range(0, 4).Skip((number - 1) * size).Take(size).Select(at => element
                .Replace("ID", at % 2 == 0 ? "a" : "b", StringComparison.Ordinal)
                .Replace("OF", $"{site}-{at / 2}", StringComparison.Ordinal));
            return SimulatedSites.Answer(200, $$"""{"items":[{{string.Join(',', elements)}}],"total":4}""", Json);

            int? NumberOf(string name) => query.Find(one => one[0] == name) is [_, var value] ? value[0] - '0' : null;
        }
    }

    [Fact]
    public async Task A_list_below_an_item_that_no_site_has_is_joined()
    {
        foreach (var name in Names)
        {
            Sites[name].Services["pools"] = asked => Task.FromResult<string?>(asked.FirstLine.Contains("/views", StringComparison.Ordinal)
                ? SimulatedSites.Answer(200, $$"""[{"id":"{{name}}","name":"{{name}}"}]""", Json)
                : SimulatedSites.Answer(404, "{}", Json));
        }

        Assert.Equal(Names, NamesIn(await GetAsync("/pools/_design/views", "pools")));
    }

    [Fact]
    public async Task A_replicant_without_a_status_is_read_as_the_client_asks_for_it()
    {
        await ReplicateAsync("tea");
        var path = $"{Things}/{Sites["Site1"].Replication!.Index.Store.FindAll(static _ => true).Single().Key.MetaId}";
        var file = new string('x', Bounds.SummedAnswerSizeMax + 1);
        Says("Site1", "items", file, fields: "Content-Type: text/plain\r\n");
        Assert.Equal(file.Length, (await GetAsync(path, scope: "Site1 & Site2")).Content.Length);
        Assert.Null(Sites["Site1"].Log[^1].Asked.Field("Accept"));
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task A_replicant_is_listed_once_though_one_of_itsSites_knows_nothing_of_it(string lost)
    {
        var own = Fill(Paging.None, 1, 2, 0);
        await ReplicateAsync("tea");
        Sites[lost].Forget();
        foreach (var at in Names) Assert.Equal([.. own, "tea"], NamesIn(await GetAsync(Things, at: at)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_divided_resource_is_listed_with_its_sum_in_any_application()
    {
        foreach (var name in Names)
        {
            JsonNode? pool = null;
            Sites[name].Services["pools"] = asked =>
            {
                var isPost = asked.FirstLine.StartsWith("POST", StringComparison.Ordinal);
                if (isPost) pool = JsonNode.Parse(asked.Content);
                var body = !isPost && !asked.FirstLine.Contains("/pools/", StringComparison.Ordinal)
                    ? $$"""{"pools":[{{pool?["pool"]!.ToJsonString()}}]}""" : pool?.ToJsonString();
                return Task.FromResult<string?>(SimulatedSites.Answer(isPost ? 201 : body is null ? 404 : 200, body ?? "{}", Json));
            };
        }

        const string Pool = """{"name":"a","size":7}""";
        await Sites.WithTimeAsync(
            Sites["Site1"].AskAsync("pools", "POST", "/pools", "Scope: Site1 + Site2\r\n" + Json, $$"""{"pool":{{Pool}}}"""));
        await SettleAsync();
        foreach (var at in Names) Assert.Equal($"[{Pool}]", ElementsOf(await GetAsync("/pools", "pools", at)).ToJsonString());
        Assert.Equal($"[{Pool}]",
            ElementsOf(await Sites.WithTimeAsync(Sites["Site2"].AskAsync("pools", "GET", "/pools"))).ToJsonString());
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
    [InlineData("/v1/things", """{"data":{"items":["SITE"]}}""", Json, "not in the expected member")]
    [InlineData("/v1/things", """{"data":["SITE"],"has_more":true}""", Json, "has_more")]
    [InlineData("/v1/things?since_id=4", """[{"id":5}]""", Json, "since_id")]
    [InlineData("/v1/things?marker=b", """[{"id":"a"}]""", Json, "after the given marker")]
    [InlineData("/v1/things", "<a>SITE</a>", Xml + "ETag: \"SITE\"\r\n", "only JSON")]
    [InlineData("/v1/things", """{"_embedded":{"thingList":[{"id":"SITE"}]}}""", Json, "not in the expected member")]
    [InlineData("/v1/things", """{"SITE":{"id":"SITE"}}""", Json, "not in the expected member")]
    [InlineData("/v1/things", """{"columns":["SITE"],"rows":[[1]]}""", Json, "different columns")]
    [InlineData("/v1/things", """{"errors":[],"result":{"items":["SITE"]}}""", Json, "'result.items'")]
    [InlineData("/v1/things", """{"errors":[],"messages":[],"found":["SITE"]}""", Json, "'found'")]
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
            Sites[name].Services["shop"] = _ => Task.FromResult<string?>(response);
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
}
