using System.Text.Json.Nodes;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;
using static Cheops.Tests.Unit.Replication.PairOfSites;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A number that a site has counted up never comes to name another resource at another site.</summary>
[InSimulatedTime]
public sealed class NumberedReferencesTests
{
    private const string Tea = """{"id":1,"name":"tea garden","rank":3}""";
    private const string Tyres = """{"id":1,"name":"tyre works","rank":3}""";
    private const string Product = """{"name":"tea","supplier":1}""";

    private readonly Stock _first = new() { ["/suppliers/1"] = Tea };
    private readonly Stock _second = new() { ["/suppliers/1"] = Tyres };

    public static TheoryData<string, string> Bodies => new()
    {
        { "application/json", Product },
        { "application/json", """{"supplier":"1"}""" },
        { "application/json", """{"supplier":"http://app/suppliers/1/"}""" },
        { "application/json", """{"offers":[{"by":7},{"by":1}]}""" },
        { "application/json", $$"""{"text":"{{new string('t', Bounds.BodyMemorySizeMax)}}","supplier":1}""" },
        { "application/x-www-form-urlencoded", "name=tea&supplier=1" },
        { "multipart/form-data; boundary=b", "--b\r\nContent-Disposition: form-data; name=\"supplier\"\r\n\r\n1\r\n--b--\r\n" },
    };

    private Task<PairOfSites> StartAsync(string ofSuppliers = """, "naturalKey": "name" """) => PairOfSites.StartAsync(
        $$"""
        "suppliers": { "collection": "/suppliers" {{ofSuppliers}} },
        "notes": { "collection": "/suppliers/{supplier}/notes" },
        "products": { "collection": "/products", "idsBelow": { "/makers": "suppliers" }, "references": {
            "supplier": { "resource": "suppliers", "dependency": "reliance" },
            "offers[].by": { "resource": "suppliers", "dependency": "reliance" } } }
        """,
        _first.Respond,
        _second.Respond);

    private void AssertRefused(Asked response, int status = 409)
    {
        Assert.Equal(status, StatusOf(response));
        Assert.Contains("/suppliers/1 of Site1, and Site2 has", response.Content, StringComparison.Ordinal);
        Assert.Equal((0, 0), (_first.Writes, _second.Writes));
    }

    private void AssertMade(Asked response) => Assert.Equal((201, 1, 1), (StatusOf(response), _first.Writes, _second.Writes));

    [Theory]
    [MemberData(nameof(Bodies), DisableDiscoveryEnumeration = true)]
    public async Task A_create_is_refused_where_another_site_has_another_resource(string type, string body)
    {
        await using var pair = await StartAsync();
        AssertRefused(await pair.AskAsync("POST", "/products", $"{Both}Content-Type: {type}\r\nAuthorization: Bearer a\r\n", body));
        Assert.All(pair.Got("Site1").Concat(pair.Got("Site2")), read => Assert.Equal("Bearer a", read.Field("Authorization")));
    }

    [Theory]
    [InlineData("PATCH", "", "application/json", """{"supplier":1}""")]
    [InlineData("PUT", "", "application/json", Product)]
    [InlineData("PATCH", "", "application/json-patch+json", """[{"value":1,"op":"replace","path":"/supplier"}]""")]
    [InlineData("PUT", "/makers/1", "application/json", "{}")]
    public async Task So_is_an_update(string method, string below, string type, string body)
    {
        await using var pair = await StartAsync();
        var id = JsonNode.Parse((await pair.AskAsync("POST", "/products", Both + Json, """{"name":"tea"}""")).Content)!["id"];
        _first.Writes = _second.Writes = 0;
        AssertRefused(await pair.AskAsync(method, $"/products/{id}{below}", $"Content-Type: {type}\r\n", body));
    }

    [Fact]
    public async Task Only_takes_no_number_to_a_site_that_has_another_for_the_replica()
    {
        _second["/products/1"] = """{"id":1,"name":"tyre"}""";
        await using var pair = await StartAsync();
        var id = JsonNode.Parse((await pair.AskAsync("POST", "/products", Both + Json, """{"name":"tea"}""")).Content)!["id"];
        _second.Writes = 0;
        var refused = await pair.AskAsync("PATCH", "/products/1", "Scope: only(Site2)\r\n" + Json, """{"price":2}""");
        Assert.Contains($"Use the meta-id, {id}", refused.Content, StringComparison.Ordinal);
        Assert.Equal(0, _second.Writes);
        await pair.AskAsync("PATCH", $"/products/{id}", "Scope: only(Site2)\r\n" + Json, """{"price":2}""");
        Assert.Contains(pair.Got("Site2"), sent => sent.FirstLine.StartsWith("PATCH /products/2 ", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Deep_brings_what_a_number_names_and_the_resource_refers_to_the_copy()
    {
        await using var pair = await StartAsync();
        var made = await pair.AskAsync("POST", "/products", "Scope: deep(Site1 & Site2)\r\n" + Json, Product);
        Assert.True(StatusOf(made) == 201, made.ToString());
        Assert.Equal("tea garden", (string?)JsonNode.Parse(_second["/suppliers/2"])!["name"]);
        Assert.Equal((1, 2), (SupplierAt(_first), SupplierAt(_second)));

        static int SupplierAt(Stock stock) => (int)JsonNode.Parse(stock["/products/1"])!["supplier"]!;
    }

    [Fact]
    public async Task A_number_that_its_own_site_fails_to_read_goes_nowhere()
    {
        _first.ReadStatus = 500;
        await using var pair = await StartAsync();
        var response = await pair.AskAsync("POST", "/products", Both + Json, Product);
        Assert.Equal((503, 0, 0), (StatusOf(response), _first.Writes, _second.Writes));
    }

    [Fact]
    public async Task So_is_a_number_that_another_site_lacks()
    {
        _second.Clear();
        await using var pair = await StartAsync();
        AssertRefused(await pair.AskAsync("POST", "/products", Both + Json, Product), 422);
    }

    [Theory]
    [InlineData(""", "naturalKey": "name" """, """{"id":1,"name":"tea garden","rank":4,"city":"Kiel"}""", true)]
    [InlineData(""", "naturalKey": "name", "names": "shared" """, """{"id":1,"name":"tea garden","rank":3,"city":"Kiel"}""", false)]
    [InlineData(""", "equalBy": "rank" """, Tyres, true)]
    [InlineData("", """{"rank":3,"name":"tea garden","id":1,"seen":"2026-01-02T03:04:05Z","url":"http://b/1","products":[5]}""", true)]
    [InlineData("", """{"id":1,"name":"tea garden","rank":4}""", false)]
    [InlineData("", Tyres, false)]
    [InlineData(""", "idChosenBy": "client" """, Tyres, true)]
    public async Task The_key_says_what_is_the_same_and_else_the_content(string ofSuppliers, string second, bool isSame)
    {
        _second["/suppliers/1"] = second;
        await using var pair = await StartAsync(ofSuppliers);
        var response = await pair.AskAsync("POST", "/products", Both + Json, Product);
        if (isSame) AssertMade(response);
        else AssertRefused(response);
        Assert.All(pair.Got("Site2"), got => Assert.Null(got.Field("Cheops-References")));
    }

    [Fact]
    public async Task A_replicant_is_translated_and_not_read()
    {
        _second["/suppliers/2"] = "{}";
        await using var pair = await StartAsync();
        await pair.AskAsync("POST", "/suppliers", Both + Json, """{"name":"mill"}""");
        Assert.Equal(201, StatusOf(await pair.AskAsync("POST", "/products", Both + Json, """{"supplier":2}""")));
        Assert.Equal(3, (int)JsonNode.Parse(_second["/products/1"])!["supplier"]!);
        Assert.DoesNotContain(pair.Got("Site2"), got => got.FirstLine.StartsWith("GET /suppliers/2", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("", "run 'cheops replicants add-site /suppliers/")]
    [InlineData(""", "copy": { "refused": "it has a secret" } """, "it cannot be copied: it has a secret")]
    public async Task A_replicant_that_a_site_of_the_scope_lacks_is_refused_with_advice_that_works(string ofSuppliers, string advice)
    {
        await using var pair = await StartAsync(ofSuppliers);
        var third = new Stock();
        pair.Sites["Site3"].Services["app"] = asked => Task.FromResult<string?>(third.Respond(asked));
        var mill = JsonNode.Parse((await pair.AskAsync("POST", "/suppliers", $"Scope: Site1 & Site3\r\n{Json}", "{}")).Content)!["id"];

        foreach (var number in (string[])["2", $"{mill}"])
        {
            var refused = await pair.AskAsync("POST", "/products", Both + Json, $$"""{"supplier":{{number}}}""");
            Assert.Equal((422, 1, 0), (StatusOf(refused), _first.Writes, _second.Writes));
            Assert.Contains(advice, JsonNode.Parse(refused.Content)!["detail"]!.ToString(), StringComparison.Ordinal);
        }

        var elsewhere = await pair.AskAsync("PATCH", $"/suppliers/{mill}", Both + Json, "{}");
        Assert.Equal(409, StatusOf(elsewhere));
        Assert.Equal(ofSuppliers.Length == 0, elsewhere.Content.Contains("add-site", StringComparison.Ordinal));
    }

    [Fact]
    public async Task What_the_user_may_not_read_is_not_called_different()
    {
        _second.ReadStatus = 403;
        await using var pair = await StartAsync();
        AssertMade(await pair.AskAsync("POST", "/products", Both + Json, Product));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_site_that_could_not_be_asked_looks_before_it_executes(bool isSame)
    {
        if (isSame) _second["/suppliers/1"] = Tea;
        _second.ReadStatus = 503;
        await using var pair = await StartAsync();
        Assert.Equal(201, StatusOf(await pair.AskAsync("POST", "/products", Both + Json, Product)));
        await pair.Sites.PassAsync(2_000);
        Assert.Equal(0, _second.Writes);

        _second.ReadStatus = 200;
        if (isSame) await pair.Sites.UntilAsync("it is made", () => _second.Writes == 1);
        else Assert.Contains("'supplier' names /suppliers/1 of Site1", await pair.FailureAsync(), StringComparison.Ordinal);
        Assert.Equal(isSame ? 1 : 0, _second.Writes);
    }

    [Fact]
    public async Task A_resource_that_exists_is_not_copied_with_such_a_number()
    {
        _first["/products/1"] = """{"id":1,"name":"tea","supplier":1}""";
        await using var pair = await StartAsync();
        AssertRefused(await pair.AskAsync("PATCH", "/products/1", Both + Json, """{"name":"green tea"}"""));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    public async Task A_parent_in_the_path_is_such_a_reference(bool hasProfile, bool isSame)
    {
        if (isSame) _second["/suppliers/1"] = Tea;
        await using var pair = hasProfile ? await StartAsync() : await PairOfSites.StartAsync(null, _first.Respond, _second.Respond);
        var response = await pair.AskAsync("POST", "/suppliers/1/notes", Both + Json, """{"text":"late"}""");
        if (isSame) AssertMade(response);
        else AssertRefused(response);
    }

    [Fact]
    public async Task The_version_of_an_API_is_no_parent()
    {
        (_first["/api/2"], _second["/api/2"]) = ("""{"host":"a"}""", """{"host":"b"}""");
        await using var pair = await PairOfSites.StartAsync(null, _first.Respond, _second.Respond);
        AssertMade(await pair.AskAsync("POST", "/api/2/notes", Both + Json, "{}"));
    }

    // Counts each collection from 1, and checks no reference.
    private sealed class Stock : Dictionary<string, string>
    {
        public int Writes { get; set; }

        public int ReadStatus { get; set; } = 200;

        public string Respond(Asked asked)
        {
            var (method, path) = (asked.FirstLine.Split(' ')[0], asked.FirstLine.Split(' ', '?')[1]);
            if (method == "GET") return TryGetValue(path, out var found) ? Answer(ReadStatus, found) : Answer(404, "{}");
            Writes++;
            if (method != "POST") return Answer(200, "{}");
            var made = JsonNode.Parse(asked.Content)!;
            made["id"] = 1 + Keys.Count(key => key.StartsWith(path + "/", StringComparison.Ordinal));
            return Answer(201, this[$"{path}/{made["id"]}"] = made.ToJsonString(), $"Location: {path}/{made["id"]}\r\n");
        }
    }
}
