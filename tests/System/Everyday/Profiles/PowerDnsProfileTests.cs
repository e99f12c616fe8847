namespace Cheops.Tests.System.Everyday.Profiles;

/// <summary>The profile <c>powerdns</c>, with the real server.</summary>
[Collection(WithDns.Name)]
[Trait("Needs", "everyday")]
public sealed class PowerDnsProfileTests(DnsServers servers) : BuiltInProfileTests(servers, "powerdns")
{
    private const string Zones = "/api/v1/servers/localhost/zones";

    private string Zone => $"{Zones}/{Name}.org.";

    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task AZoneIsChangedRepairedAndSignedAtBothSites(string by)
    {
        await CreateAsync($"Site1 {by} Site2");
        await SendAsync(2, null, "PATCH", Zone, Order("www", "10.0.0.1"));
        await ShowsAsync("www=10.0.0.1");
        await AllIsWellAsync();

        // The serial numbers differ from now on, and are no finding.
        await DirectAsync(2, "PATCH", Zone, Order("www", "10.6.6.6"));
        await DirectAsync(2, "PATCH", Zone, Order("bad", "10.6.6.6"));
        await IsRepairedAsync("rrsets", Zone);
        await ShowsAsync("www=10.0.0.1");
        await DirectAsync(2, "DELETE", Zone);
        (await ReplicantsAsync("repair", Zone)).Succeeded();
        await ShowsAsync("www=10.0.0.1");

        var signed = await Sites.SendAsync(
            1, $"Site1 {by} Site2", "POST", Zones, $$"""{"name":"s{{Name}}.org.","kind":"Native","dnssec":true}""");
        Assert.Contains("key of its own", signed.Body, StringComparison.Ordinal);
        var key = await SendAsync(1, null, "POST", $"{Zone}/cryptokeys", new { keytype = "csk", active = true });
        await BothShowAsync(
            $"{Zone}/cryptokeys", static read => string.Concat(read.Json.EnumerateArray().Select(DnsKey)), DnsKey(key.Json));
        await AllIsWellAsync();

        static string DnsKey(global::System.Text.Json.JsonElement key) => key.GetProperty("dnskey").GetString()!;
    }

    [Fact]
    public async Task AnotherSpellingOfAZoneChangesNoSiteAlone()
    {
        await CreateAsync(Both);
        await SendAsync(1, null, "PATCH", Zone.TrimEnd('.'), Order("www", "10.0.0.1"));
        await ShowsAsync("www=10.0.0.1");

        // The id has the underscore as =5F.
        await SendAsync(1, Both, "POST", Zones, $$"""{"name":"_{{Name}}.org.","kind":"Native"}""");
        var byName = await Sites.SendAsync(1, null, "DELETE", $"{Zones}/_{Name}.org.", null);
        Assert.Equal(204, byName.Status);
        await AllIsWellAsync();
        foreach (var site in (int[])[1, 2])
            Assert.DoesNotContain($"_{Name}.org.", (await Sites.SendAsync(site, null, "GET", Zones, null)).Body, StringComparison.Ordinal);
    }

    [Fact]
    public async Task RecordsThatWereChangedApartMerge()
    {
        await CreateAsync("Site1 &~ Site2");
        await SendAsync(1, null, "PATCH", Zone, Order("old", "10.0.0.9"));
        await ShowsAsync("old=10.0.0.9");
        await ApartAsync(
            async () =>
            {
                await SendAsync(1, null, "PATCH", Zone, Order("www", "10.0.0.1"));
                await SendAsync(1, null, "PATCH", Zone, Order("old", null));
            },
            () => SendAsync(2, null, "PATCH", Zone, Order("ftp", "10.0.0.2")));
        await ShowsAsync("ftp=10.0.0.2 www=10.0.0.1");
        await AllIsWellAsync();
        Assert.Equal("no conflicts\n", (await Sites.Mesh[1].CheopsAsync("conflicts")).Output);

        await ApartAsync(
            () => SendAsync(1, null, "PATCH", Zone, Order("www", "10.0.0.3")), () =>
                SendAsync(2, null, "PATCH", Zone, Order("www", "10.0.0.4")));
        await ShowsAsync("ftp=10.0.0.2 www=10.0.0.4");
        Assert.Contains("10.0.0.3", (await Sites.Mesh[1].CheopsAsync("conflicts", "-o", "json")).Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task ATryFindsItsOrdersAndItsKeys()
    {
        var profile = await SecondTryIsCleanAsync("""
            A=$A/api/v1/servers/localhost; R='"records":[{"content":"10.0.0.1"}]'
            c() { curl -s -o /dev/null -H 'X-API-Key: dns-secret' -H 'Content-Type: application/json' -X $1 $A/$2 -d "$3"; }
            c POST zones '{"name":"'$N'.org.","kind":"Native","nameservers":["ns.example.org."]}'
            c PATCH zones/$N.org. '{"rrsets":[{"name":"w.'$N'.org.","type":"A","ttl":9,"changetype":"REPLACE",'$R'}]}'
            c PATCH zones/$N.org. '{"rrsets":[{"name":"w.'$N'.org.","type":"A","changetype":"DELETE"}]}'
            c POST tsigkeys '{"name":"'$N'","algorithm":"hmac-sha256"}'
            """);
        Assert.Contains("\"verb\": \"changetype\", \"set\": \"REPLACE\", \"remove\": \"DELETE\"", profile, StringComparison.Ordinal);
        Assert.Contains("\"handedOn\": [\"key\"]", profile, StringComparison.Ordinal);
    }

    private async Task CreateAsync(string scope)
    {
        await StartAsync();
        await SendAsync(1, scope, "POST", Zones, $$"""{"name":"{{Name}}.org.","kind":"Native","nameservers":["ns.example.org."]}""");
        await ShowsAsync("");
        await AllIsWellAsync();
    }

    private object Order(string host, string? address) => new
    {
        rrsets = new[]
        {
            new
            {
                name = $"{host}.{Name}.org.",
                type = "A",
                ttl = 60,
                changetype = address is null ? "DELETE" : "REPLACE",
                records = address is null ? [] : new[] { new { content = address, disabled = false } },
            },
        },
    };

    private Task ShowsAsync(string hosts) => BothShowAsync(
        Zone,
        static zone => string.Join(
            ' ', zone.Json.GetProperty("rrsets").EnumerateArray().Where(static set => set.GetProperty("type").GetString() == "A")
            .Select(static set => $"{set.GetProperty("name").GetString()![..3]}={set.GetProperty("records")[0].GetProperty("content")}")
            .Order(StringComparer.Ordinal)),
        hosts);
}
