using Cheops.Tests.System.Harness;
using Xunit.Abstractions;

namespace Cheops.Tests.System.Everyday.Conformance;

/// <summary>
/// A day's requests with each operator are right or refused, and never wrong. <c>pinned.md</c> has a row for each application with and
/// without its profile, so nothing that is right becomes refused unnoticed.
/// </summary>
public abstract class ConformanceTests(
    EverydayServers servers, string application, string service, string profile, ITestOutputHelper output)
{
    private static string Pinned => File.ReadAllText(Path.Combine(Places.Repository, "tests/System/Everyday/Conformance/pinned.md"));

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task ADayIsAsPinned(bool withProfile)
    {
        var setting = profile.EndsWith(".json", StringComparison.Ordinal) ? EverydayServers.ExampleProfile(profile[..^5]) : profile;
        await using var sites = await servers.SitesAsync(service, withProfile ? setting : null);
        var head = $"| {application} | {(withProfile ? $"`{profile}`" : "none")} |";
        var row = head;
        foreach (var scope in (string[])[DayJudge.OtherSite, DayJudge.Otherwise, DayJudge.Everywhere, DayJudge.Replicated])
        {
            var judge = new DayJudge(NewDay(withProfile), sites, servers.Credential, scope);
            try
            {
                row += $" {await judge.RunAsync()} |";
            }
            finally
            {
                output.WriteLine(judge.Log);
            }
        }

        var pinned = Pinned.Split('\n').SingleOrDefault(line => line.StartsWith(head, StringComparison.Ordinal));
        Assert.True(row == pinned && !row.Contains("WRONG", StringComparison.Ordinal), $"now:    {row}\npinned: {pinned}");
    }

    private protected abstract Day NewDay(bool withProfile);
}

[Collection(WithRegistry.Name)]
[Trait("Needs", "everyday")]
public sealed class RegistryConformanceTests(RegistryServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "OCI registry", "registry", "oci-registry", output)
{
    private protected override Day NewDay(bool withProfile) => new RegistryDay();
}

[Collection(WithS3.Name)]
[Trait("Needs", "everyday")]
public sealed class S3ConformanceTests(S3Servers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "MinIO", "s3", "s3.json", output)
{
    private protected override Day NewDay(bool withProfile) => new S3Day();
}

[Collection(WithGitea.Name)]
[Trait("Needs", "everyday")]
public sealed class GiteaConformanceTests(GiteaServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Gitea", "gitea", "gitea", output)
{
    private protected override Day NewDay(bool withProfile) => new GiteaDay();
}

[Collection(WithAlertmanager.Name)]
[Trait("Needs", "everyday")]
public sealed class AlertmanagerConformanceTests(AlertmanagerServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Alertmanager", "alertmanager", "alertmanager", output)
{
    private protected override Day NewDay(bool withProfile) => new AlertmanagerDay();
}

[Collection(WithCouch.Name)]
[Trait("Needs", "everyday")]
public sealed class CouchConformanceTests(CouchServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "PouchDB", "couch", "couch.json", output)
{
    private protected override Day NewDay(bool withProfile) => new CouchDay();
}

[Collection(WithStock.Name)]
[Trait("Needs", "everyday")]
public sealed class StockConformanceTests(StockServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Django REST Framework", "stock", "stock.json", output)
{
    private protected override Day NewDay(bool withProfile) => new StockDay();
}

[Collection(WithDav.Name)]
[Trait("Needs", "everyday")]
public sealed class DavConformanceTests(DavServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Radicale", "dav", "dav.json", output)
{
    private protected override Day NewDay(bool withProfile) => new DavDay { IsPlaceReplicated = withProfile };
}

[Collection(WithDns.Name)]
[Trait("Needs", "everyday")]
public sealed class DnsConformanceTests(DnsServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "PowerDNS", "dns", "dns.json", output)
{
    private protected override Day NewDay(bool withProfile) => new DnsDay();
}

[Collection(WithVault.Name)]
[Trait("Needs", "everyday")]
public sealed class VaultConformanceTests(VaultServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Vault", "secrets", "secrets.json", output)
{
    private protected override Day NewDay(bool withProfile) => new VaultDay();
}

[Collection(WithBroker.Name)]
[Trait("Needs", "everyday")]
public sealed class BrokerConformanceTests(BrokerServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "RabbitMQ", "broker", "broker.json", output)
{
    private protected override Day NewDay(bool withProfile) => new BrokerDay();
}

[Collection(WithConsul.Name)]
[Trait("Needs", "everyday")]
public sealed class ConsulConformanceTests(ConsulServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Consul", "kv", "kv.json", output)
{
    private protected override Day NewDay(bool withProfile) => new ConsulDay();
}

[Collection(WithSearch.Name)]
[Trait("Needs", "everyday")]
public sealed class SearchKeyConformanceTests(SearchServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Meilisearch's keys", "search", "search.json", output)
{
    private protected override Day NewDay(bool withProfile) => new SearchKeyDay(revokesByUid: !withProfile);
}

[Collection(WithSearch.Name)]
[Trait("Needs", "everyday")]
public sealed class SearchIndexConformanceTests(SearchServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Meilisearch's indexes", "search", "search.json", output)
{
    private protected override Day NewDay(bool withProfile) => new SearchIndexDay();
}

[Collection(WithSeries.Name)]
[Trait("Needs", "everyday")]
public sealed class SeriesConformanceTests(SeriesServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "InfluxDB", "series", "series.json", output)
{
    private protected override Day NewDay(bool withProfile) => new SeriesDay();
}

[Collection(WithFlows.Name)]
[Trait("Needs", "everyday")]
public sealed class FlowsConformanceTests(FlowsServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Node-RED", "flows", "flows.json", output)
{
    private protected override Day NewDay(bool withProfile) => new FlowDay();
}

[Collection(WithWeb.Name)]
[Trait("Needs", "everyday")]
public sealed class WebConformanceTests(WebServers servers, ITestOutputHelper output)
    : ConformanceTests(servers, "Caddy", "web", "web.json", output)
{
    private protected override Day NewDay(bool withProfile) => new RouteDay();
}
