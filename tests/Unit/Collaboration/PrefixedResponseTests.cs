using System.Text.Json.Nodes;
using Cheops.Agent.Hosting;
using Cheops.Agent.Identity;
using Cheops.Agent.Interception;
using Cheops.Agent.Settings;
using Cheops.Proto;
using Cheops.Tests.Twins;
using static Cheops.Tests.Unit.Collaboration.SimulatedSites;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>A service makes its links of <c>Host</c> and its own path. A client that follows them keeps its scope.</summary>
[InSimulatedTime]
public sealed class PrefixedResponseTests : IAsyncLifetime
{
    private const string Json = "Content-Type: application/json\r\n";
    private const string Products = "http://shop.test/api/products/";
    private const string Page = $$"""{"count":4,"next":"{{Products}}?page=2","results":[{"id":1,"note":"{{Products}}?page=2"}]}""";

    private readonly SimulatedSites _sites = new("Site1", "Site2") { UsesErrorFormats = true };

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        Assert.Empty(_sites["Site1"].Errors.Concat(_sites["Site2"].Errors));
        await _sites.DisposeAsync();
    }

    private void BothSay(string response) =>
        _sites["Site1"].Services["shop"] = _sites["Site2"].Services["shop"] = _ => Task.FromResult<string?>(response);

    private Task<Asked> GetAsync(string prefix, string fields = "") =>
        _sites.WithTimeAsync(_sites["Site1"].AskAsync("shop", "GET", prefix + "/api/products/", fields));

    [Theory]
    [InlineData("/@here")]
    [InlineData("/@Site2")]
    [InlineData("/@Site2;Site1")]
    [InlineData("/@everywhere")]
    public async Task The_next_page_has_the_prefix_once_and_data_have_none(string prefix)
    {
        BothSay(Answer(200, Page, Json));
        var page = JsonNode.Parse((await GetAsync(prefix)).Content)!;
        Assert.StartsWith($"http://shop.test{prefix}/api/products/?", (string)page["next"]!, StringComparison.Ordinal);
        Assert.Equal(Products + "?page=2", (string)page["results"]![0]!["note"]!);
    }

    [Fact]
    public async Task A_large_or_chunked_list_has_it_too()
    {
        var large = $$"""{"results":["{{new string('x', Bounds.BodyMemorySizeMax)}}"],"next":"{{Products}}?page=2"}""";
        var chunked = $"HTTP/1.1 200 OK\r\n{Json}Transfer-Encoding: chunked\r\n\r\n{Page.Length:x}\r\n{Page}\r\n0\r\n\r\n";
        foreach (var response in (string[])[Answer(200, large, Json), chunked])
        {
            BothSay(response);
            var next = (string)JsonNode.Parse((await GetAsync("/@Site2")).Content)!["next"]!;
            Assert.Equal("http://shop.test/@Site2/api/products/?page=2", next);
        }
    }

    [Fact]
    public async Task Without_a_prefix_or_such_links_a_response_stays_as_it_is()
    {
        BothSay(Answer(200, Page, $"{Json}Link: <{Products}?page=2>; rel=next\r\n"));
        var plain = await GetAsync("", "Scope: Site2\r\nAccept-Encoding: br, gzip\r\n");
        Assert.Equal((Page, $"<{Products}?page=2>; rel=next"), (plain.Body, plain.Field("Link")));
        BothSay(Answer(200, """{"layers":[]}""", $"{Json}Digest: sha-256=x\r\n"));
        var manifest = await GetAsync("/@Site2", "Accept-Encoding: br, gzip\r\n");
        Assert.Equal(("13", "sha-256=x"), (manifest.Field("Content-Length"), manifest.Field("Digest")));
        Assert.Equal(["br, gzip", "gzip"], _sites["Site2"].Log.Select(one => one.Asked.Field("Accept-Encoding")));
    }

    [Theory]
    [InlineData(201, "Location", Products + "1/", "http://shop.test/@Site2/api/products/1/")]
    [InlineData(200, "Content-Location", Products + "1/", "http://shop.test/@Site2/api/products/1/")]
    [InlineData(200, "Link", $"<{Products}?page=2>; rel=next", "<http://shop.test/@Site2/api/products/?page=2>; rel=next")]
    [InlineData(301, "Location", "/api/products/", "/@Site2/api/products/")]
    [InlineData(302, "Location", "//login.test/", "//login.test/")]
    [InlineData(201, "Location", "/api/products/1/", "/api/products/1/")]
    [InlineData(200, "Link", "</api/products/?page=2>; rel=next", "</api/products/?page=2>; rel=next")]
    public async Task Headers_have_it(int status, string name, string value, string expected)
    {
        BothSay(Answer(status, "", $"{name}: {value}\r\n"));
        var response = await GetAsync("/@Site2");
        var lines = response.Head.Split("\r\n").Where(line => line.StartsWith(name, StringComparison.Ordinal));
        Assert.Equal([$"{name}: {expected}"], lines);
    }

    [Theory]
    [InlineData(true, "https://public.test/eu/@Site2/a")]
    [InlineData(false, "https://public.test/a")]
    public async Task A_proxy_s_name_and_prefix_count_if_it_is_trusted(bool isTrusted, string expected)
    {
        BothSay(Answer(201, "", "Location: https://public.test/a\r\n"));
        var origin = new ExchangeOrigin { Service = "shop", Scheme = "http", Proxies = isTrusted ? TrustedProxies.Loopback : null };
        const string told = "X-Forwarded-Proto: https\r\nX-Forwarded-Host: public.test\r\n"
            + "X-Forwarded-Port: 443\r\nX-Forwarded-Prefix: /eu\r\n";
        Assert.Equal(expected, (await _sites["Site1"].AskAtAsync(origin, "GET", "/@Site2/a", told)).Field("Location"));
    }

    [Fact]
    public async Task A_replicated_create_has_it()
    {
        var directory = Directory.CreateTempSubdirectory("cheops-unit-");
        using var seal = CredentialSeal.Open(Path.Combine(directory.FullName, "key"));
        directory.Delete(recursive: true);
        await _sites.ReplicateAsync(1, seal);
        BothSay(Answer(201, """{"id":1}""", $"{Json}Location: {Products}1\r\n"));
        var made = await _sites.WithTimeAsync(_sites["Site1"].AskAsync("shop", "POST", "/@Site1&Site2/api/products", Json, "{}"));
        Assert.Equal($"http://shop.test/@Site1&Site2/api/products/{JsonNode.Parse(made.Content)!["id"]}", made.Field("Location"));
    }

    [Fact]
    public async Task A_list_that_breaks_off_is_an_error()
    {
        _sites["Site1"].Services["shop"] = _ => Task.FromResult<string?>(
            $"HTTP/1.1 200 OK\r\n{Json}Transfer-Encoding: chunked\r\n\r\n5\r\n{{\"a\":\r\nzz\r\n");
        Assert.Contains(" 502 ", (await GetAsync("/@here")).FirstLine, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Site2")]
    [InlineData("Site2 ; Site2")]
    public async Task An_error_of_a_site_without_the_profile_has_this_site_s_form(string scope)
    {
        _sites["Site2"].HandleBy(_ => new WithoutProfile());
        var error = await _sites["Site1"].AskAsync("kube", "POST", "/api/v1/namespaces", $"Scope: {scope}\r\n");
        var status = JsonNode.Parse(error.Content)!;
        Assert.Equal(("application/json", "Status", 502), (error.Field("Content-Type"), (string?)status["kind"], (int)status["code"]!));
        Assert.Contains("it hung up", (string)status["message"]!, StringComparison.Ordinal);
        Assert.Contains("\"sites\":[\"Site2\"]", error.Content, StringComparison.Ordinal);
        Assert.Equal("stage=respond;retry-safe=?0", error.Field("Cheops-Error"));
    }

    [Fact]
    public async Task Such_an_error_has_the_status_with_which_the_client_shows_it()
    {
        await using var sites = new SimulatedSites(BuiltInProfiles.Find("alertmanager")!, new MemoryBodyStore(), "Site1", "Site2")
        {
            UsesErrorFormats = true,
        };
        sites["Site2"].HandleBy(_ => new WithoutProfile());
        var error = await sites["Site1"].AskAsync("alertmanager", "GET", "/@Site2/api/v2/silences", "User-Agent: amtool\r\n");
        Assert.Equal("HTTP/1.1 500 Internal Server Error", error.FirstLine);
        Assert.Contains("it hung up", (string)JsonNode.Parse(error.Content)!, StringComparison.Ordinal);
    }

    // kubectl ignores the body of an error in discovery, and prints only its warnings.
    [Theory]
    [InlineData("/api?timeout=32s", "Scope: sites(region=x)\r\n", true)]
    [InlineData("/@sites(region=x)/api?timeout=32s", "", true)]
    [InlineData("/@sites(region=x)/openapi/v3", "", true)]
    [InlineData("/@sites(region=x)/api/v1/namespaces/api", "", false)]
    public async Task An_error_in_the_discovery_of_Kubernetes_is_repeated_as_a_warning(string target, string headers, bool warns)
    {
        await using var sites = new SimulatedSites(BuiltInProfiles.Find("kubernetes")!, new MemoryBodyStore(), "Site1", "Site2")
        {
            UsesErrorFormats = true,
        };
        var error = await sites["Site1"].AskAsync("kube", "GET", target, headers);
        var message = (string)JsonNode.Parse(error.Content)!["message"]!;
        error.AssertProblem("scope-not-possible", "region=x");
        Assert.Equal(warns, error.Head.Contains($"Warning: 299 Site1 \"{message}\"", StringComparison.Ordinal));
    }

    private sealed class WithoutProfile : IExchangeHandler
    {
        public ValueTask HandleAsync(Exchange exchange)
        {
            var problem = Agent.Calls.CallProblems.Lost() with { Detail = "it hung up", Members = [("sites", (string[])["Site2"])] };
            var headers = new Proto.Http.FieldLines().Add("Cheops-Error"u8, "stage=respond;retry-safe=?0");
            return exchange.RespondAsync(problem.Status, "application/problem+json", problem.ToJson(), headers);
        }
    }
}
