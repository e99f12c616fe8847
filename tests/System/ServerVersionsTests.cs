using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>Meshes with one nats-server of each version that the manual names, as scripts/lib/nats-servers fetches them.</summary>
[Trait("Needs", "nats-servers")]
public sealed class ServerVersionsTests : IAsyncLifetime
{
    private readonly string _directory = Places.NewDirectory();
    private readonly RestService _service = new(call => call.AnswerAsync(200, "fine"));
    private readonly List<Site> _sites = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        foreach (var site in _sites) await site.DisposeAsync();
        await _service.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private static string ServerOf(string version)
    {
        var cache = Environment.GetEnvironmentVariable("XDG_CACHE_HOME") is { Length: > 0 } given
            ? given
            : Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".cache");
        var server = Path.Combine(cache, "cheops", "nats-server", version, "nats-server");
        return File.Exists(server) ? server : throw new FileNotFoundException($"{server} is missing: scripts/lib/nats-servers fetches it");
    }

    private Site Add(string version)
    {
        var site = new Site($"Site{_sites.Count + 1}", Places.NewAddress());
        _sites.Add(site);
        site.Services.Add(new FrontedService("shop", _service.Url, 18001));
        site.Settings["CHEOPS_MESH_LISTEN"] = site.MeshAddress;
        site.Settings["CHEOPS_NATS_SERVER"] = ServerOf(version);
        return site;
    }

    // The certificates have the sites' names, and not the addresses at which they are dialed.
    private async Task CertifyAsync()
    {
        var certificates = await MeshCertificates.IssueAsync(_directory, [.. _sites.Select(site => (site.Name, "192.0.2.1"))]);
        foreach (var site in _sites) certificates.SetUp(site.Name, site.Settings);
    }

    private static async Task JoinAsync(Site newcomer, Site by) =>
        (await newcomer.CheopsAsync("join", (await by.CheopsAsync("invite", newcomer.Name)).Succeeded().Output.Trim())).Succeeded();

    private async Task AllReachAllAsync()
    {
        foreach (var (site, other) in from site in _sites from other in _sites where other != site select (site, other))
        {
            await Wait.UntilAsync(
                $"{site.Name} reaches {other.Name}",
                async () => await Client.GetAsync(site.Of("shop"), "/", other.Name) is { Status: 200 } answer && answer.Site == other.Name,
                more: () => string.Join("\n====\n", _sites.Select(one => one.Log)));
        }
    }

    // Else a link through the third site would stand in for one that cannot be made.
    private Task StartWithoutRelaysAsync()
    {
        foreach (var site in _sites) site.Settings["CHEOPS_RELAY"] = "off";
        return Task.WhenAll(_sites.Select(site => site.StartAsync()));
    }

    // The later site dials: between them the two orders have each version dial each other one.
    [Theory]
    [InlineData(true, "2.9", "2.10", "newest")]
    [InlineData(true, "newest", "2.10", "2.9")]
    [InlineData(false, "2.9", "2.10", "newest")]
    [InlineData(false, "newest", "2.10", "2.9")]
    public async Task Sites_of_the_settings_link_whatever_their_servers(bool hasCertificates, string first, string second, string third)
    {
        Mesh.Link([Add(first), Add(second), Add(third)]);
        if (hasCertificates) await CertifyAsync();
        await StartWithoutRelaysAsync();
        await AllReachAllAsync();

        // Those who dial it find it again.
        await _sites[0].KillAsync();
        await _sites[0].StartAsync();
        await AllReachAllAsync();
        Assert.All(_sites, site => Assert.DoesNotContain(".cheops.internal", site.Log, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("2.9", "2.10", "newest")]
    [InlineData("newest", "2.10", "2.9")]
    public async Task Invited_sites_link_whatever_their_servers(string first, string second, string third)
    {
        var (one, two, three) = (Add(first), Add(second), Add(third));
        await StartWithoutRelaysAsync();
        await JoinAsync(two, by: one);
        await JoinAsync(three, by: two);
        await AllReachAllAsync();

        // The first site has taken both in by reloads.
        Assert.Equal(1, await one.MetricAsync("cheops_nats_server_starts_total"));
        foreach (var site in _sites) Assert.Equal("", (await site.CheopsAsync("check")).Succeeded().Error);
    }

    [Theory]
    [InlineData("2.9")]
    [InlineData("2.10")]
    [InlineData("newest")]
    public async Task Check_asks_the_server_and_tells_what_it_refuses(string version)
    {
        var site = Add(version);
        site.Settings["CHEOPS_PEERS"] = "Site0@127.0.0.1:7422,Site2";
        await CertifyAsync();
        Assert.Equal("", (await site.CheopsAsync("check")).Succeeded().Error);

        // The same server, shown a word that no version knows.
        var picky = Path.Combine(_directory, "picky");
        (await Commands.ShellAsync($"""
            printf '%s\n' '#!/bin/sh' 'echo "unheard_of: 1" >>"$3"' 'exec "{ServerOf(version)}" "$@"' >{picky}
            chmod +x {picky}
            """)).Succeeded();
        site.Settings["CHEOPS_NATS_SERVER"] = picky;
        var refused = await site.CheopsAsync("check");
        Assert.Equal(2, refused.ExitCode);
        Assert.Matches("CHEOPS_NATS_SERVER: .*picky refuses .* CHEOPS_PEERS .*unheard_of.*install", refused.Error);
        Assert.False(Directory.Exists(site.Environment()["CHEOPS_DATA"]));
    }

    [Fact]
    [Trait("Needs", "root")]
    public async Task Certificates_are_checked_for_a_user_without_a_name_or_a_home()
    {
        var site = Add("2.10");
        site.Settings["CHEOPS_PEERS"] = "Site2";
        await CertifyAsync();
        var ran = await Commands.RunAsync(["unshare", "--map-user=54321", "env", "-u", "HOME", Places.Cheops, "check"], site.Environment());
        Assert.Contains("1 other site, with mutual TLS", ran.Succeeded().Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Check_shows_the_server_the_links_of_an_invited_site_and_leaves_its_data_alone()
    {
        var (one, two) = (Add("2.9"), Add("2.10"));
        await one.StartAsync();
        await JoinAsync(two, by: one);
        var data = new DirectoryInfo(two.Environment()["CHEOPS_DATA"]);
        string[] Files() =>
            [.. data.GetFileSystemInfos("*", SearchOption.AllDirectories).Select(file => $"{file} {file.LastWriteTime:O}").Order()];
        var before = Files();
        Assert.Contains(
            "\n1 invited site, with mutual TLS\n", (await two.CheopsAsync("check")).Succeeded().Output, StringComparison.Ordinal);

        var picky = Path.Combine(_directory, "picky");
        (await Commands.ShellAsync($"""
            printf '%s\n' '#!/bin/sh' '! grep -o "LINK_Site1_[0-9a-f]*" "$3"' >{picky}
            chmod +x {picky}
            """)).Succeeded();
        two.Settings["CHEOPS_NATS_SERVER"] = picky;
        var refused = await two.CheopsAsync("check");
        Assert.Equal(2, refused.ExitCode);
        Assert.Matches("refuses the configuration for invited sites .*LINK_Site1_", refused.Error);
        Assert.Equal(before, Files());
    }
}
