using System.Text;
using System.Text.Json.Nodes;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Replication.Checking;

/// <summary>What users wrote is watched also where it has no fixed place in a document, and where it is too large to be read.</summary>
public sealed class ContentTests : CheckedShops
{
    private readonly Dictionary<string, string> _texts = Names.ToDictionary(site => site, _ => "");
    private readonly Dictionary<string, int> _versions = Names.ToDictionary(site => site, site => 100 * site[^1]);

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    [InlineData("&&")]
    public async Task A_value_in_a_list_that_the_service_rewrites_is_watched(string by)
    {
        // As in a DNS zone: the service adds an element with its own serial number, and members to the others.
        foreach (var site in Names) At(site).Alters = zone => Rewrite(zone, site);
        var scope = $"Scope: Site1 {by} Site2 {by} Site3\r\n";
        Assert.Equal("", (await SendAsync("PUT", Tea, "{'sets':[{'name':'www','mode':'set','hosts':[{'at':'one'}]}]}", scope)).Warnings);
        Assert.Equal("", (await SendAsync("PUT", Tea, "{'sets':[{'name':'www','mode':'set','hosts':[{'at':'two'}]}]}", scope)).Warnings);
        Rewrite(At("Site3").Items["tea"], "Site3");
        await Sites.PassAsync(RoundMs);
        AssertFindings("");

        At("Site2").Items["tea"]["sets"]![0]!["hosts"]![0]!["at"] = "other";
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea sets[name=www].hosts.at");

        await SendAsync("PUT", Tea, "{'sets':[{'name':'www','mode':'set','hosts':[{'at':'three'}]}]}", scope);
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task An_element_that_is_added_to_a_written_list_is_drift_and_another_order_is_not(string by)
    {
        await SendAsync("PUT", Tea, "{'users':[{'name':'ann','role':'r'}]}", $"Scope: Site1 {by} Site2 {by} Site3\r\n");
        await SendAsync("PUT", Tea, "{'users':[{'name':'ann','role':'r'},{'name':'bob','role':'r'}]}");
        At("Site3").Items["tea"] = Parse("{'users':[{'name':'bob','role':'r'},{'name':'ann','role':'r'}]}");
        await Sites.PassAsync(RoundMs);
        AssertFindings("");

        At("Site2").Items["tea"]["users"]!.AsArray().Add(Parse("{'name':'eve','role':'admin'}"));
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea users");
        await SucceedsAsync(CommandAsync("mend", "site=Site2"));
        Assert.Equal(At("Site1").Items["tea"].ToJsonString(), At("Site2").Items["tea"].ToJsonString());
    }

    [Fact]
    public async Task A_repair_writes_the_list_that_has_lost_a_value()
    {
        AtAll(shop => shop.Alters = static item => item["sets"]![0]!["state"] = "active");
        await SendAsync("PUT", Tea, "{'sets':[{'at':'one'},{'at':'two'}]}", "Scope: Site1 & Site2 & Site3\r\n");
        At("Site2").Items["tea"]["sets"]!.AsArray().RemoveAt(1);
        await SucceedsAsync(CommandAsync("mend", "site=Site2"));
        Assert.Equal(At("Site1").Items["tea"].ToJsonString(), At("Site2").Items["tea"].ToJsonString());
    }

    [Theory]
    [InlineData("&", "<s:title>Green &amp; black</s:title>", "<s:title>Red</s:title>")]
    [InlineData("&~", "<s:title>Green &amp; black</s:title>", "")]
    [InlineData("&", "sale=\"yes\"", "sale=\"no\"")]
    public async Task A_value_in_XML_that_the_service_rewrites_is_watched(string by, string written, string changed)
    {
        ServeTexts("application/xml", site =>
            $"<s:item xmlns:s=\"urn:shop\" sale=\"yes\"><s:served>{site} {_versions[site]++}</s:served>"
            + "<s:title>Green &amp; black</s:title></s:item>");
        await PutAsync(by, "application/xml", "<?xml version='1.0'?>\n<item sale='yes'>\n  <title>Green &#38; black</title>\n</item>");
        await Sites.PassAsync(RoundMs);
        AssertFindings("");

        _texts["Site2"] = _texts["Site2"].Replace(written, changed, StringComparison.Ordinal);
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea its content");
    }

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task A_large_file_is_watched_by_the_entity_tag_of_its_own_site(string by)
    {
        ServeTexts("application/octet-stream");
        foreach (var letter in "ab") await PutAsync(by, "application/octet-stream", new string(letter, Bounds.BodyMemorySizeMax + 1));
        await Sites.PassAsync(RoundMs);
        AssertFindings("");

        (_texts["Site2"], _versions["Site2"]) = (new string('c', Bounds.BodyMemorySizeMax + 1), 7);
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea its content");

        await SucceedsAsync(CommandAsync("mend", "site=Site2"));
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
        Assert.Equal(_texts["Site1"], _texts["Site2"]);

        // The services rewrite their files alike, and come to their verdicts one after the other.
        foreach (var site in Names) _versions[site]++;
        await Sites.PassAsync(3 * RoundMs);
        AssertFindings("");
    }

    [Fact]
    public async Task A_large_file_that_each_site_has_changed_in_its_own_way_has_no_right_site()
    {
        ServeTexts("application/octet-stream");
        await PutAsync("&", "application/octet-stream", new string('a', Bounds.BodyMemorySizeMax + 1));
        foreach (var site in Names) (_texts[site], _versions[site]) = (new string(site[^1], Bounds.BodyMemorySizeMax + 1), 7 + site[^1]);
        await Sites.PassAsync(2 * RoundMs);
        Assert.All(Names, site => Assert.Contains(VitalsAt(site).Findings, static one => !one.IsWrong && one.Fields == "its content"));
        Assert.All(Names, site => Assert.DoesNotContain(VitalsAt(site).Findings, static one => one.IsWrong));
    }

    [Fact]
    public async Task Large_files_whose_tags_have_all_changed_differ_until_their_data_can_be_compared()
    {
        ServeTexts("application/octet-stream");
        await PutAsync("&", "application/octet-stream", new string('a', Bounds.BodyMemorySizeMax + 1));
        var serve = Sites["Site2"].Services["shop"];
        Sites["Site2"].Services["shop"] = asked => asked.FirstLine.StartsWith("GET", StringComparison.Ordinal)
            ? Task.FromResult<string?>(SimulatedSites.Answer(500, ""))
            : serve(asked);
        foreach (var site in Names) _versions[site]++;
        await Sites.PassAsync(2 * RoundMs);
        Assert.All(Names, site => Assert.Contains("differs /items/tea its entity tag", FindingsAt(site), StringComparison.Ordinal));

        Sites["Site2"].Services["shop"] = serve;
        await Sites.PassAsync(2 * RoundMs);
        AssertFindings("");
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task A_file_at_a_readmitted_site_has_a_failed_operation_only_if_it_has_missed_a_change(bool keepsData, bool isChanged)
    {
        ServeTexts("text/plain");
        await PutAsync("&~", "text/plain", "one");
        await CrashAsync("Site3");
        await CallAsync("Site1", HttpMethod.Post, "removed-sites/Site3");
        if (isChanged) await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "PUT", Tea, "Content-Type: text/plain\r\n", "two"));
        await Sites.PassAsync(15_000);
        if (!keepsData) (Sites["Site3"].Table, Sites["Site3"].MergeLog) = (new(), null);
        await StartAsync("Site3");
        await Sites.PassAsync(5_000);

        await SucceedsAsync(keepsData ? AddAsync(Tea, "Site3") : CommandAsync("mend", "site=Site3"));
        await Sites.PassAsync(15_000);
        var operations = await CallAsync("Site3", HttpMethod.Get, "operations");
        Assert.True(operations.Contains("lacks changes", StringComparison.Ordinal) == (_texts["Site3"] != _texts["Site1"]), operations);
        Assert.Equal(isChanged ? "two" : "one", _texts["Site1"]);

        async Task<string> CallAsync(string site, HttpMethod method, string path) => Encoding.UTF8.GetString((await Sites.WithTimeAsync(
            Sites[site].Replication!.Api.AnswerAsync(new(method, $"/_cheops/v1/{path}", [], MayChange: true)).AsTask())).Body.Span);
    }

    [Fact]
    public async Task A_small_file_that_is_replaced_by_a_large_one_is_wrong()
    {
        ServeTexts("text/plain");
        await PutAsync("&", "text/plain", "small");
        _texts["Site2"] = new string('c', Bounds.BodyMemorySizeMax + 1);
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea its content");
    }

    [Theory]
    [InlineData("application/json")]
    [InlineData("text/plain\r\nX-Amz-Acl: private")]
    public async Task A_stored_JSON_file_is_copied_byte_for_byte_and_a_repair_of_its_fields_says_that_it_is_not(string type)
    {
        const string File = """{ "id": "tea",  "price": 7, "note": "gr\u00fcn" }""";
        ServeTexts(type.Split('\r')[0]);
        await PutAsync("&", type, File);
        _texts["Site2"] = "";
        await SucceedsAsync(CommandAsync("mend", "site=Site2"));
        Assert.Equal(File, _texts["Site2"]);

        _texts["Site2"] = File.Replace('7', '9');
        Assert.Contains("checksum", (await CommandAsync("mend", "site=Site2")).Told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stored_JSON_file_whose_bytes_end_equal_is_repaired_in_full()
    {
        const string File = """{"price":7,"note":"green"}""";
        ServeTexts("application/json");
        await PutAsync("&", "application/json", File);
        _texts["Site2"] = File.Replace('7', '9');
        Assert.Contains("\"repaired\",", (await CommandAsync("mend", "site=Site2")).Told, StringComparison.Ordinal);
        Assert.Equal(File, _texts["Site2"]);
    }

    [Theory]
    [InlineData("&", "updated_at", "2026-01-01T00:00:00Z", "2020-01-01T00:00:00Z")]
    [InlineData("&~", "etag", "abc", "def")]
    [InlineData("&", "link", "https://a.example/tea", "https://b.example/tea")]
    public async Task A_time_or_a_link_in_a_stored_JSON_file_is_watched(string by, string name, string written, string changed)
    {
        var file = $$"""{"price": 7, "{{name}}": "{{written}}"}""";
        ServeTexts("application/json");
        await PutAsync(by, "application/json", file);
        _texts["Site2"] = file.Replace(written, changed, StringComparison.Ordinal);
        Assert.Contains($"is wrong at Site2 in {name}", (await CommandAsync("check")).Told, StringComparison.Ordinal);

        await PutAsync(by, "application/json", file.Replace('7', '8'), isWarned: true);
        await Sites.PassAsync(RoundMs);
        AssertFindings("");
    }

    [Fact]
    public async Task A_repair_ends_an_empty_selector_that_was_added()
    {
        await SendAsync("PUT", Tea, "{'from':[{'podSelector':{'a':'b'}}]}", "Scope: Site1 & Site2 & Site3\r\n");
        At("Site2").Items["tea"]["from"]![0]!["zoneSelector"] = new JsonObject();
        await SucceedsAsync(RepairAsync(Tea));
        Assert.Equal(At("Site1").Items["tea"].ToJsonString(), At("Site2").Items["tea"].ToJsonString());
    }

    [Fact]
    public async Task A_check_finds_an_empty_selector_that_was_removed()
    {
        await SendAsync("PUT", Tea, "{'price':7,'selector':{}}", "Scope: Site1 & Site2 & Site3\r\n");
        At("Site2").Items["tea"].Remove("selector");
        Assert.Contains("selector", (await CommandAsync("check")).Told, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_repair_that_leaves_a_finding_fails()
    {
        await SendAsync("PUT", Tea, "{'price':7,'rules':[{'allow':'a'}]}", "Scope: Site1 & Site2 & Site3\r\n");
        At("Site2").Items["tea"]["rules"]![0]!["all"] = new JsonObject();
        await Sites.PassAsync(RoundMs);
        AssertFindings("Site2 wrong /items/tea rules");
        Assert.Contains("cannot fix", (await RepairAsync(Tea)).Told, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("X-Amz-Meta-Owner: ann", true)]
    [InlineData("Content-Language: de", true)]
    [InlineData("X-Amz-Tagging: a=b", false)]
    public async Task A_repair_says_that_it_has_not_brought_the_metadata_of_an_object(string header, bool isShown)
    {
        ServeTexts(isShown ? $"text/plain\r\n{header}" : "text/plain");
        await PutAsync("&", $"text/plain\r\n{header}", "small");
        _texts["Site2"] = "";
        Assert.Contains("without the headers", (await CommandAsync("mend", "site=Site2")).Told, StringComparison.Ordinal);
        Assert.Equal("small", _texts["Site2"]);

        Assert.Contains("without the headers", (await CommandAsync("mend", "site=Site2")).Told, StringComparison.Ordinal);
        await PutAsync("&", $"text/plain\r\n{header}", "small");
        await SucceedsAsync(CommandAsync("mend", "site=Site2"));
    }

    private void Rewrite(JsonObject zone, string site)
    {
        var written = zone["sets"]![0]!.DeepClone().AsObject();
        written.Remove("mode");
        written["comment"] = $"by {site}";
        zone["sets"] = new JsonArray(written, Parse($"{{'name':'www','hosts':[{{'at':'serial {_versions[site]++}'}}]}}"));
    }

    private async Task PutAsync(string by, string type, string text, bool isWarned = false)
    {
        var headers = $"Scope: Site1 {by} Site2 {by} Site3\r\nContent-Type: {type}\r\n";
        var response = await Sites.WithTimeAsync(Sites["Site1"].AskAsync("shop", "PUT", Tea, headers, text));
        Assert.Equal((201, ""), (PairOfSites.StatusOf(response), isWarned ? "" : response.Warnings));
        await Sites.PassAsync(2_000);
    }

    private void ServeTexts(string type, Func<string, string>? rewritten = null)
    {
        foreach (var site in Names) Sites[site].Services["shop"] = asked => Task.FromResult<string?>(Respond(site, asked));

        string Respond(string site, Asked asked)
        {
            var method = asked.FirstLine.Split(' ')[0];
            if (method == "PUT")
            {
                (_texts[site], _versions[site]) = (rewritten?.Invoke(site) ?? asked.Content, _versions[site] + 1);
                return SimulatedSites.Answer(201, "");
            }

            return _texts[site].Length == 0 ? SimulatedSites.Answer(404, "")
                : SimulatedSites.Answer(
                    200, method == "HEAD" ? "" : _texts[site], $"Content-Type: {type}\r\nETag: \"{_versions[site]}\"\r\n");
        }
    }
}
