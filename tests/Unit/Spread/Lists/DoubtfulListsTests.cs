using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Spread.Lists;

/// <summary>A joined list has each element once, or says that it may not.</summary>
[InSimulatedTime]
public sealed class DoubtfulListsTests : ListingSites
{
    private static int? NumberIn(string target, string name) => target.Split('?', '&').Select(static text => text.Split('='))
        .FirstOrDefault(pair => pair[0] == name) is [_, var value] ? int.Parse(value, CultureInfo.InvariantCulture) : null;

    private static string ListOf(IEnumerable<string> names) =>
        $"[{string.Join(',', names.Select(static one => $$"""{"name":"{{one}}"}"""))}]";

    [Theory]
    [InlineData("a b a c", "items", 12, null)]
    [InlineData("a b a b", "items", 6, "may miss elements")]
    [InlineData("a b a b", "told", 12, null)]
    public async Task A_repeated_id_does_not_end_a_list_without_a_total_in_silence(string ids, string service, int count, string? why)
    {
        var offset = service == "told" ? "first" : "offset";
        AllAnswer(service, (_, target) => $"[{string.Join(',', ids.Split(' ').Select((id, at) => $$"""{"id":"{{id}}","of":"SITE-{{at}}"}""")
            .Skip(NumberIn(target, offset) ?? 0).Take(2))}]");
        var answer = await GetAsync($"/v1/queues?limit=20&{offset}=0", service);
        Assert.Equal(count, ElementsOf(answer).Count);
        if (why is null) Assert.Equal("", WarningsIn(answer));
        else Assert.Contains(why, WarningsIn(answer), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_order_that_no_profile_describes_is_warned_of_with_the_line_that_sorts_the_joined_list()
    {
        foreach (var service in (string[])["items", "sorted"])
            AllAnswer(service, static (_, _) => """[{"name":"b-SITE"},{"name":"a-SITE"}]""");
        var (target, scope) = ("/v1/teams?ordering=-name", "Site1 + Site2");
        var warning = WarningsIn(await GetAsync(target, scope: scope));
        Assert.Contains(""" "lists": {"sort": {"both": "ordering"}}""", warning, StringComparison.Ordinal);
        var sorted = await GetAsync(target, "sorted", scope: scope);
        Assert.Equal(("", "b-Site2 b-Site1 a-Site2 a-Site1"), (WarningsIn(sorted), string.Join(' ', NamesIn(sorted))));
    }

    [Fact]
    public async Task A_page_that_comes_again_with_other_values_is_not_doubled_in_silence()
    {
        var clock = 0;
        AllAnswer("items", (_, _) => $$"""{"items":[{"id":"SITE","age":{{Interlocked.Increment(ref clock)}}}],"total":2}""");
        Assert.Contains("may repeat elements", WarningsIn(await GetAsync("/v1/queues?limit=9&offset=0")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("first", "max", 0)]
    [InlineData("pos", "limit", 1)]
    [InlineData("start", "count", 0)]
    public async Task An_unusual_offset_is_found_by_what_it_does(string offset, string limit, int from)
    {
        AllAnswer("items", (_, target) => ListOf(Enumerable.Range(0, 3).Select(static n => $"SITE-{n}")
            .Skip((NumberIn(target, offset) ?? from) - from).Take(NumberIn(target, limit) ?? 9)));
        var warning = WarningsIn(await GetAsync($"/v1/users?{limit}=1&{offset}=5"));
        Assert.Contains($"\"lists\": {{\"offset\": \"{offset}\"}}", warning, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_filter_by_a_number_is_no_offset()
    {
        AllAnswer("items", (_, target) => ListOf(Enumerable.Range(0, 2).Select(n => $"SITE-{NumberIn(target, "shelf")}-{n}")));
        Assert.Equal("", WarningsIn(await GetAsync("/v1/users?shelf=5")));
    }

    [Theory]
    [InlineData(2, 2, 0)]
    [InlineData(1, 5, 2)]
    [InlineData(4, 0, 1)]
    public async Task A_client_that_follows_a_token_in_a_header_gets_every_element(int first, int second, int third)
    {
        var all = Names.Zip([first, second, third], static (site, count) => Enumerable.Range(0, count).Select(n => $"{site}-{n}").ToArray())
            .ToArray();
        foreach (var (name, own) in Names.Zip(all))
        {
            Sites[name].Services["items"] = asked =>
            {
                var size = NumberIn(asked.FirstLine.Split(' ')[1], "per_page") ?? own.Length;
                var token = size < own.Length ? $"X-Nomad-NextToken: {own[size]}\r\n" : "";
                return Task.FromResult<string?>(SimulatedSites.Answer(200, ListOf(own.Take(size)), Json + token));
            };
        }

        var seen = new List<string>();
        for (var token = ""; token is not null && seen.Count < 20;)
        {
            var answer = await GetAsync($"/v1/vars?per_page=2{(token.Length == 0 ? "" : $"&next_token={Uri.EscapeDataString(token)}")}");
            Assert.Equal("", WarningsIn(answer));
            seen.AddRange(NamesIn(answer));
            token = answer.Field("X-Nomad-NextToken");
        }

        Assert.Equal(all.SelectMany(static own => own), seen);
    }

    [Theory]
    [InlineData(2, true)]
    [InlineData(3, false)]
    public async Task A_page_of_lists_too_short_to_show_their_tokens_says_that_there_are_more(int size, bool isWarned)
    {
        AllSay("items", """[{"id":"SITE"}]""");
        Assert.Equal(isWarned, WarningsIn(await GetAsync($"/v1/vars?per_page={size}")).Contains("more pages", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("""{"text":"same"}""", false, false, true)]
    [InlineData("""{"id":7,"text":"same"}""", false, false, true)]
    [InlineData("""{"id":7,"text":"same"}""", true, false, false)]
    [InlineData("""{"id":"node","z":"SITE"}""", false, true, true)]
    [InlineData("""{"id":"SITE","name":"tea"}""", false, true, true)]
    [InlineData("""{"id":"SITE","name":"tea"}""", true, true, false)]
    [InlineData("""{"id":"SITE","name":"tea"}""", false, false, false)]
    [InlineData("""{"id":7,"name":"SITE"}""", false, true, false)]
    public async Task What_has_no_path_is_not_shown_twice_in_silence(string element, bool hasPath, bool hasReplicants, bool isWarned)
    {
        if (hasReplicants) await ReplicateAsync("tea");
        AllAnswer("items", (_, target) => target == "/v2/found" ? $"[{element}]" : hasPath ? element : null);
        var answer = await GetAsync("/v2/found", at: "Site3");
        Assert.Equal(3, ElementsOf(answer).Count);
        Assert.Equal(isWarned, WarningsIn(answer).Contains("once for each site", StringComparison.Ordinal));
    }

    [Fact]
    public async Task What_all_sites_have_within_a_replicant_is_not_shown_twice_in_silence()
    {
        await ReplicateAsync("tea");
        AllAnswer("items", static (_, target) => target.EndsWith('s') ? """[{"id":7}]""" : """{"id":7}""");
        Assert.Contains("once for each site", WarningsIn(await GetAsync($"{Things}/1/notes")), StringComparison.Ordinal);
        Assert.Equal("", WarningsIn(await GetAsync($"{Things}/9/notes")));
    }

    [Fact]
    public async Task A_replicant_is_known_by_a_name_in_another_member()
    {
        foreach (var name in Names) Says(name, "items", """{"id":"tea","name":"tea"}""", 201);
        await ReplicateAsync("tea");
        AllSay("items", """[{"uid":"tea","at":"SITE"}]""");
        Assert.Single(ElementsOf(await GetAsync(Things, scope: "Site1 & Site2")));
    }

    [Fact]
    public async Task A_list_below_a_replicant_names_the_site_that_is_down()
    {
        AllSay("shop", """{"id":"tea","name":"tea"}""");
        await Sites.WithTimeAsync(
            Sites["Site1"].AskAsync("shop", "POST", "/v1/orders", "Scope: Site1 & Site2\r\n" + Json, """{"name":"tea"}"""));
        await SettleAsync();
        AllSay("shop", """[{"id":1}]""");
        var path = $"/v1/orders/{Sites["Site1"].Replication!.Index.Store.FindAll(static _ => true).Single().Key.MetaId}/notes";
        Assert.Equal("", WarningsIn(await GetAsync(path, "shop", scope: "Site1 + Site2")));
        Sites.Down.Add("Site2");
        Assert.Contains("omits Site2", WarningsIn(await GetAsync(path, "shop", scope: "Site1 + Site2")), StringComparison.Ordinal);
        Assert.Equal(503, Status(await GetAsync(path, "shop", scope: "Site1 + Site2\r\nCheops-Partial: refuse")));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Pages_have_a_replicant_once_whether_or_not_its_first_site_lists_it(bool isListed)
    {
        var own = Fill(Paging.SparseLinks, 5, 4, 1);
        await ReplicateAsync("tea");
        if (!isListed) Services["Site1"].Things.RemoveAt(5);
        foreach (var at in Names)
        {
            var seen = new List<string>();
            for (var target = $"{Things}?limit=2"; target is not null && seen.Count < 30;)
            {
                var answer = await GetAsync(target, at: at);
                Assert.Equal("", WarningsIn(answer));
                seen.AddRange(NamesIn(answer));
                target = NextOf(answer);
            }

            Assert.Equal([.. own, "tea"], seen.Order(StringComparer.Ordinal));
        }
    }

    [Fact]
    public async Task A_total_that_may_count_a_replicant_twice_says_so()
    {
        Fill(Paging.Offset, 0, 0, 1100);
        await ReplicateAsync("tea");
        var answer = await GetAsync($"{Things}?limit=1");
        Assert.NotEqual(1101, (int)JsonNode.Parse(answer.Content)!["total"]!);
        Assert.Contains("may count a replicant once for each site", WarningsIn(answer), StringComparison.Ordinal);
    }
}
