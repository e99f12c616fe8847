using Cheops.Agent.Settings;

namespace Cheops.Tests.Unit.Interception;

/// <summary>What a service is told of the address that its client uses.</summary>
[InSimulatedTime]
public sealed class ForwardedTests
{
    private static async Task<string[]> ToldAsync(string fields, string? proxies, string target = "/")
    {
        await using var rig = new Rig { TakesWorkflows = target != "/" };
        TrustedProxies? trusted = null;
        if (proxies is not null) Assert.Null(TrustedProxies.TryParse(proxies.Split(','), out trusted));
        var client = rig.Connect(origin => origin with { Proxies = trusted });
        await client.GetAsync(target, fields);
        var service = await rig.AcceptAsync();
        var head = await service.ReadHeadAsync();
        await service.AnswerAsync("");
        await client.ReadAnswerAsync();
        return
        [
            .. head.Split("\r\n").Where(line => line.Contains("Forwarded", StringComparison.OrdinalIgnoreCase)
                && !line.StartsWith("X-Forwarded-For:", StringComparison.Ordinal)).Order(StringComparer.Ordinal),
        ];
    }

    [Fact]
    public async Task A_client_is_not_believed()
    {
        const string claims =
            "X-Forwarded-Proto: https\r\nX-Forwarded-Host: evil\r\nX-Forwarded-Port: 1\r\nForwarded: proto=https;host=evil\r\n";
        Assert.Equal(["X-Forwarded-Host: shop", "X-Forwarded-Proto: http"], await ToldAsync(claims, null));
        Assert.Equal(["X-Forwarded-Host: shop", "X-Forwarded-Proto: http"], await ToldAsync("", "192.0.2.0/24"));
    }

    [Theory]
    [InlineData("X-Forwarded-Proto: https\r\n", "X-Forwarded-Host: shop", "X-Forwarded-Proto: https")]
    [InlineData(
        "X-Forwarded-Proto: https\r\nX-Forwarded-Host: a.example\r\nX-Forwarded-Port: 8443\r\n",
        "X-Forwarded-Host: a.example", "X-Forwarded-Port: 8443", "X-Forwarded-Proto: https")]
    [InlineData("X-Forwarded-Port: 443\r\n", "X-Forwarded-Host: shop", "X-Forwarded-Port: 443", "X-Forwarded-Proto: http")]
    [InlineData(
        "X-Forwarded-Proto: https\r\nX-Forwarded-Proto: http\r\n", "X-Forwarded-Host: shop", "X-Forwarded-Proto: https, http")]
    [InlineData(
        "Forwarded: for=198.51.100.9;proto=https;host=\"a.example:8443\"\r\n",
        "Forwarded: for=198.51.100.9;proto=https;host=\"a.example:8443\", for=192.0.2.1", "X-Forwarded-Host: a.example:8443",
        "X-Forwarded-Proto: https")]
    [InlineData("X-Forwarded-Prefix: /api\r\n", "X-Forwarded-Host: shop", "X-Forwarded-Prefix: /api", "X-Forwarded-Proto: http")]
    public async Task A_proxy_that_is_trusted_is_believed(string said, params string[] told) =>
        Assert.Equal(told, await ToldAsync(said, "192.0.2.0/24"));

    /// <summary>Each proxy appends who asked it: what stands before one that is not trusted was written by a client.</summary>
    [Theory]
    [InlineData("proto=https;host=evil, for=198.51.100.9;proto=http;host=good", "good", "http")]
    [InlineData("for=198.51.100.9;proto=https;host=good, for=\"[2001:db8::7]:4711\";proto=http;host=inner", "good", "https")]
    [InlineData("proto=http;host=evil, For=198.51.100.9;Proto=HTTPS;Host=good,, for=192.0.2.9:80;host=inner", "good", "https")]
    [InlineData("for=_hidden;proto=https;host=good", "good", "https")]
    [InlineData("host=evil, for=unknown;proto=https;host=\"go\\od\"", "good", "https")]
    [InlineData("for=198.51.100.9;proto=gopher", "shop", "http")]
    [InlineData("host=\"open", "shop", "http")]
    [InlineData("what is this", "shop", "http")]
    public async Task Of_several_proxies_the_outermost_that_is_trusted_counts(string forwarded, string host, string scheme)
    {
        var told = await ToldAsync($"Forwarded: {forwarded}\r\n", "192.0.2.0/24,2001:db8::/32");
        Assert.Equal([$"Forwarded: {forwarded}, for=192.0.2.1", $"X-Forwarded-Host: {host}", $"X-Forwarded-Proto: {scheme}"], told);
    }

    [Fact]
    public async Task The_prefix_of_a_scope_goes_behind_that_of_the_proxy()
    {
        Assert.Contains("X-Forwarded-Prefix: /api/@Here", await ToldAsync("X-Forwarded-Prefix: /api/\r\n", "192.0.2.1", "/@Here/v1"));
        Assert.Contains("X-Forwarded-Prefix: /@Here", await ToldAsync("X-Forwarded-Prefix: /api\r\n", null, "/@Here/v1"));
    }
}
