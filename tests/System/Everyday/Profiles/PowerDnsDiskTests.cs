using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Everyday.Profiles;

/// <summary>What the disks of two sites and their witness give away of the keys that the real PowerDNS makes up.</summary>
[Collection(WithDns.Name)]
[Trait("Needs", "everyday")]
public sealed class PowerDnsDiskTests(DnsServers servers) : IAsyncLifetime
{
    private const string Server = "/api/v1/servers/localhost";

    private readonly string _name = "d" + Guid.NewGuid().ToString("N")[..10];
    private readonly List<string> _secrets = [];
    private EverydaySites _sites = null!;

    public async Task InitializeAsync() => _sites = await servers.SitesAsync("powerdns", "powerdns", witnesses: 1, setUp: site =>
    {
        var file = site.Settings["CHEOPS_SERVICE_CREDENTIAL"] = Path.Combine(site.Directory, "credential");
        File.WriteAllText(file, $"{servers.Credential[0].Name}: {servers.Credential[0].Value}\n");
        File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite);
    });

    public async Task DisposeAsync() => await _sites.DisposeAsync();

    [Fact]
    public async Task NoKeyThatTheServerMakesIsInAnyDataDirectory()
    {
        var keys = new List<string>();
        foreach (var (number, op) in ((string[])["&", "&&", "&~"]).Index())
        {
            var (name, scope) = ($"{_name}{number}", $"Site1 {op} Site2");
            var zone = $"{Server}/zones/{name}.org.";
            await SendAsync(scope, "POST", $"{Server}/zones", new { name = $"{name}.org.", kind = "Native" });
            var signing = await SendAsync(null, "POST", $"{zone}/cryptokeys", new { keytype = "csk", active = true });
            var transfer = await SendAsync(scope, "POST", $"{Server}/tsigkeys", new { name, algorithm = "hmac-sha256" });
            keys.AddRange($"{zone}/cryptokeys/{signing.GetProperty("id")}", $"{Server}/tsigkeys/{name}.");
            await ArrivesAsync($"{zone}/cryptokeys", signing.GetProperty("dnskey").GetString()!);
            await ArrivesAsync(keys[^1], transfer.GetProperty("key").GetString()!);
        }

        // A key that a client replaces, one that is adopted and copied, and a replica that a repair makes anew.
        foreach (var key in (string[])["Zmlyc3Qgcm90YXRlZCBrZXk=", "c2Vjb25kIHJvdGF0ZWQga2V5"])
        {
            await SendAsync(null, "PUT", keys[1], new { key });
            await ArrivesAsync(keys[1], key);
        }

        keys.Add($"{Server}/tsigkeys/{_name}.");
        var own = await SendAsync("Site1", "POST", $"{Server}/tsigkeys", new { name = _name, algorithm = "hmac-sha256" });
        await SendAsync("Site1 & Site2", "PUT", keys[^1], new { algorithm = "hmac-sha512" });
        await ArrivesAsync(keys[^1], own.GetProperty("key").GetString()!);
        await IsIdleAsync();
        await _sites.DirectAsync(2, "DELETE", keys[^1]);
        (await _sites.Mesh[1].CheopsAsync("replicants", "repair", keys[^1])).Succeeded();
        await ArrivesAsync(keys[^1], own.GetProperty("key").GetString()!);
        await AssertNothingInClearAsync();

        foreach (var key in keys) await SendAsync(null, "DELETE", key, null);
        await IsIdleAsync();
        foreach (var key in keys.Where(static key => key.Contains("tsigkeys", StringComparison.Ordinal)))
            Assert.Equal(404, (await _sites.DirectAsync(2, "GET", key)).Status);
        foreach (var site in _sites.Mesh.Sites)
        {
            site.Agent.Signal(Daemon.SigTerm);
            Assert.Equal(0, await site.Agent.WaitAsync());
        }

        Assert.All(await AssertNothingInClearAsync(), static disk => Assert.Equal("", disk.OpenLog()));
    }

    // Each key in a response is a secret. The last line of a DNSSEC key has its private number.
    private async Task<JsonElement> SendAsync(string? scope, string method, string path, object? body)
    {
        var response = await _sites.SendAsync(1, scope, method, path, body is null ? null : JsonSerializer.Serialize(body));
        Assert.True(response.Status < 300, $"{method} {path}: {response.Status}: {response.Body}");
        if (response.Body.Length == 0) return default;
        if (response.Json.TryGetProperty("key", out var key) || response.Json.TryGetProperty("privatekey", out key))
            _secrets.Add(key.GetString()!.Trim().Split(' ')[^1]);
        return response.Json;
    }

    private Task ArrivesAsync(string path, string value) => Wait.UntilAsync(
        $"Site2 has {path}",
        async () => (await _sites.DirectAsync(2, "GET", path)).Body.Contains(value, StringComparison.Ordinal),
        more: _sites.Mesh.Logs);

    private Task IsIdleAsync() =>
        Wait.UntilAsync("no operation is open", async () => await Merging.SharedCut.ListAsync(_sites.Mesh[1], "operations") is []);

    private async Task<StolenDisk[]> AssertNothingInClearAsync()
    {
        Assert.Equal(9, _secrets.Distinct().Count(static secret => secret.Length >= 24));
        var disks = await Task.WhenAll(_sites.Mesh.Sites.Select(StolenDisk.OfAsync));
        Assert.All(disks, disk => Assert.NotEmpty(disk.FilesWith($"/tsigkeys/{_name}0.")));
        Assert.All(disks, disk => Assert.Empty(_secrets.SelectMany(disk.FilesWith)));
        Assert.DoesNotContain(_secrets, _sites.Mesh.Logs().Contains);
        return disks;
    }
}
