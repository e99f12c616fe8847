using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Lists;

/// <summary>However a service pages, the joined list has every element once, or is refused.</summary>
[InSimulatedTime]
public sealed class ListPagingTests : ListingSites
{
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
    [InlineData(Paging.LinksFromZero, "")]
    [InlineData(Paging.LinksFromZero, "?page=0")]
    [InlineData(Paging.NextNumber, "?page=1")]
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
        string[] all = [.. own, .. Enumerable.Range(0, 4).Select(n => (string)Services["Site1"].Add($"late-{n}")["name"]!), "tea"];
        foreach (var at in Names)
        {
            var pages = await FollowedAsync(Things + query, at: at);
            Assert.Equal(all, pages.SelectMany(NamesIn).Order(StringComparer.Ordinal));
            if (total.Length > 0) Assert.All(pages, page => Assert.Equal(all.Length, (int)JsonNode.Parse(page.Content)![total]!));
        }
    }

    [Fact]
    public async Task A_site_that_refuses_anotherSites_marker_is_not_left_out()
    {
        AllSay("items", """[{"id":"c"}]""");
        Says("Site2", "items", "{}", 404);
        Assert.Equal(422, Status(await GetAsync("/v1/things?marker=b")));
    }

    [Fact]
    public async Task An_offset_that_no_profile_names_is_not_given_to_each_site()
    {
        foreach (var name in Names)
            Sites[name].Services["items"] = asked => Task.FromResult<string?>(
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
    public async Task String_ids_lead_through_every_element_once()
    {
        foreach (var (name, own) in Names.Zip(["c d e", "a f", "b"]))
        {
            Sites[name].Services["items"] = asked =>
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
            Sites[name].Services["items"] = Sites[name].Services["names"] = asked =>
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
            Sites[name].Services["marked"] = asked =>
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

    [Theory]
    [InlineData("page=last")]
    [InlineData("page=-1")]
    [InlineData("offset=0&page=2")]
    [InlineData("page=1&page=2")]
    [InlineData("cursor=c2l0ZTE")]
    public async Task A_position_that_is_another_at_each_site_is_refused(string position)
    {
        foreach (var name in Names)
            Sites[name].Services["items"] = asked => Task.FromResult<string?>(SimulatedSites.Answer(
                200, $$"""[{"name":"{{name}}-{{asked.FirstLine.Contains(position.Split('&')[^1], StringComparison.Ordinal)}}"}]""", Json));
        var answer = await GetAsync($"{Things}?{position}");
        Assert.Equal(422, Status(answer));
        Assert.Contains(position.Split('&')[^1].Split('=')[0], answer.Content, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("page=last")]
    [InlineData("page=-1")]
    [InlineData("page=")]
    [InlineData("page=0")]
    [InlineData("page=1&page=1")]
    [InlineData("page=home")]
    [InlineData("cursor=*")]
    public async Task A_position_that_changes_nothing_at_any_site_gives_the_whole_list(string position)
    {
        AllSay("items", """[{"name":"SITE"}]""");
        Assert.Equal(Names, NamesIn(await GetAsync($"{Things}?{position}")));
    }

    [Fact]
    public async Task The_last_page_of_the_only_site_with_elements_is_the_last_page()
    {
        AllSay("items", "[]");
        Sites["Site2"].Services["items"] = asked => Task.FromResult<string?>(
            SimulatedSites.Answer(200, $"[\"{asked.FirstLine.Contains("page=last", StringComparison.Ordinal)}\"]", Json));
        Assert.Equal(["True"], NamesIn(await GetAsync($"{Things}?page=last")));
    }

    [Theory]
    [InlineData("""{"items":[{"id":"SITE"}],"response_metadata":{"next_cursor":"SITE"}}""")]
    [InlineData("""{"items":[{"id":"SITE"}],"NextToken":"SITE"}""")]
    [InlineData("""{"items":[{"id":"SITE"}],"paging":{"next":{"after":"SITE"}}}""")]
    [InlineData("""{"items":[{"id":"SITE"}],"pageInfo":{"hasNextPage":true}}""")]
    public async Task OneSites_cursor_is_not_given_for_all(string body)
    {
        AllSay("items", body);
        Assert.Equal(422, Status(await GetAsync(Things)));
        const string Last = """{"items":[{"id":"SITE"}],"response_metadata":{"next_cursor":""}}""";
        AllSay("items", Last);
        Assert.EndsWith("""{"id":"Site3"}],"response_metadata":{"next_cursor":""}}""", (await GetAsync(Things)).Content,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"value":ROWS,"@odata.nextLink":URL}""", "@odata.nextLink")]
    [InlineData("""{"meta":{"pagination":{"next":URL}},"data":ROWS}""", "meta pagination next")]
    [InlineData("""{"meta":{"pagination":{"next":NUMBER}},"data":ROWS}""", "meta pagination next")]
    public async Task The_next_page_is_found_and_told_wherever_it_stands(string form, string place)
    {
        foreach (var (name, count) in Names.Zip([1, 3, 2]))
        {
            Sites[name].Services["items"] = asked =>
            {
                var page = (asked.FirstLine.Split("page=").ElementAtOrDefault(1)?[0] ?? '1') - '0';
                var body = form.Replace("ROWS", page > count ? "[]" : $$"""[{"id":{{page}},"name":"{{name}}"}]""", StringComparison.Ordinal)
                    .Replace("URL", page < count ? $"\"{Things}?page={page + 1}\"" : "null", StringComparison.Ordinal)
                    .Replace("NUMBER", page < count ? $"{page + 1}" : "null", StringComparison.Ordinal);
                return Task.FromResult<string?>(SimulatedSites.Answer(200, body, Json));
            };
        }

        var seen = new List<string>();
        for (var next = "1"; next is not null && seen.Count < 9;)
        {
            var answer = await GetAsync(next.Length == 1 ? $"{Things}?page={next}" : new Uri(next).PathAndQuery);
            seen.AddRange(NamesIn(answer));
            next = place.Split(' ').Aggregate(JsonNode.Parse(answer.Content), (node, member) => node?[member])?.ToString();
        }

        Assert.Equal(["Site1", "Site2", "Site2", "Site2", "Site3", "Site3"], seen.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_link_that_differs_only_in_its_path_does_not_give_the_first_page_again()
    {
        AllSay("items", """{"items":[{"id":"SITE"}],"next":"/v1/things/page/2?kind=tea"}""");
        Assert.Equal(422, Status(await GetAsync($"{Things}?kind=tea")));
    }

    [Theory]
    [InlineData("b", "a b")]
    [InlineData("c", "a b c")]
    public async Task A_link_beside_a_whole_list_adds_only_new_elements(string onSecondPage, string expected)
    {
        const string Link = $"Link: <http://here{Things}?limit=100&page=2>; rel=\"next\"\r\n";
        foreach (var name in Names)
        {
            Sites[name].Services["items"] = asked => Task.FromResult<string?>(asked.FirstLine.Contains("page=2", StringComparison.Ordinal)
                ? SimulatedSites.Answer(200, $$"""[{"id":"{{name}}{{onSecondPage}}"}]""", Json + "X-Total-Count: 2\r\n")
                : SimulatedSites.Answer(200, $$"""[{"id":"{{name}}a"},{"id":"{{name}}b"}]""", Json + "X-Total-Count: 2\r\n" + Link));
        }

        var listed = JsonNode.Parse((await GetAsync($"{Things}?limit=100")).Content)!.AsArray().Select(static one => (string)one!["id"]!);
        Assert.Equal(Names.SelectMany(name => expected.Split(' ').Select(id => name + id)), listed.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task A_HEAD_counts_the_elements_of_allSites()
    {
        foreach (var name in Names)
            Sites[name].Services["items"] = asked => Task.FromResult<string?>(SimulatedSites.Answer(
                200, asked.FirstLine.StartsWith("HEAD", StringComparison.Ordinal) ? "" : """[{"id":1}]""", Json + "X-Total-Count: 1\r\n"));
        var answer = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("items", "HEAD", Things, "Scope: everywhere\r\n"));
        Assert.Equal((200, "3", ""), (Status(answer), answer.Field("X-Total-Count"), answer.Body));
    }
}
