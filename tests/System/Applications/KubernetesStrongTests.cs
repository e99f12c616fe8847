using System.Globalization;
using System.Text.Json.Nodes;

namespace Cheops.Tests.System.Applications;

/// <summary>kubectl at two clusters, racing for objects that behave as one copy.</summary>
[Collection(WithKubernetes.Name)]
[Trait("Needs", "kubernetes")]
public sealed class KubernetesStrongTests(KubernetesSitesWithWitness sites) : IAsyncLifetime
{
    private const string Strong = "/@Site1&&Site2";

    private static readonly int[] Clusters = [1, 2];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => sites.RestoreAsync();

    [Fact]
    public async Task OneOfTwoCreatesGetsALock()
    {
        for (var round = 0; round < 4; round++)
        {
            var tries = await Task.WhenAll(Clusters.Select(site =>
                sites.RunAsync(site, "user", Strong, "create", "configmap", "strong-lock", "--from-literal=held=yes")));
            Assert.Contains("already exists", Assert.Single(tries, ran => ran.ExitCode != 0).Error, StringComparison.Ordinal);
            (await sites.RunAsync(1 + (round % 2), "user", Strong, "delete", "configmap", "strong-lock")).Succeeded();
        }
    }

    [Fact]
    public async Task NoIncrementUnderAResourceVersionIsLost()
    {
        await ApplyAsync(1, "strong-count", "0");
        await Task.WhenAll(Clusters.Select(async site =>
        {
            for (var done = 0; done < 8;)
            {
                var got = await sites.RunAsync(site, "user", Strong, "get", "configmap", "strong-count", "-o", "json");
                var read = JsonNode.Parse(got.Succeeded().Output)!;
                read["data"]!["n"] = $"{int.Parse((string)read["data"]!["n"]!, CultureInfo.InvariantCulture) + 1}";
                var replaced = await sites.RunWithAsync(read.ToJsonString(), site, "user", "", "replace", "-f", "-");
                if (replaced.ExitCode == 0) done++;
                else Assert.Contains("(Conflict)", replaced.Error, StringComparison.Ordinal);
            }
        }));
        foreach (var site in Clusters) Assert.Equal("16", (await ReadAsync(site, "", "strong-count")).Succeeded().Output);
    }

    [Fact]
    public async Task AnApplyAdoptsAndAClusterAloneReadsOnlyWithTheScopeHere()
    {
        (await sites.RunAsync(1, "user", "", "create", "configmap", "strong-own", "--from-literal=n=0")).Succeeded();
        await ApplyAsync(1, "strong-own", "1");
        await ApplyAsync(2, "strong-own", "2");
        await ApplyAsync(2, "strong-own", "3", "--server-side", "--force-conflicts");
        Assert.Equal("3", (await ReadAsync(1, "", "strong-own")).Succeeded().Output);

        await Task.WhenAll(sites.Mesh[2].KillAsync(), sites.Mesh[3].KillAsync());
        Assert.Contains("(ServiceUnavailable)", (await ReadAsync(1, "", "strong-own")).Error, StringComparison.Ordinal);
        var here = (await ReadAsync(1, "/@here", "strong-own")).Succeeded();
        Assert.Contains("may be outdated", here.Error, StringComparison.Ordinal);
        (await sites.RunAsync(1, "user", "", "get", "configmaps")).Succeeded();
    }

    [Fact]
    public async Task AnObjectBecomesMergeableAndStrongAgain()
    {
        const string Path = "/api/v1/namespaces/default/configmaps/strong-mode";
        await ApplyAsync(1, "strong-mode", "0");
        (await sites.Mesh[2].CheopsAsync("replicants", "mode", Path, "&~")).Succeeded();
        (await sites.RunAsync(1, "user", "", "patch", "configmap", "strong-mode", "-p", """{"data":{"n":"1"}}""")).Succeeded();
        (await sites.Mesh[1].CheopsAsync("replicants", "mode", Path, "&&")).Succeeded();
        Assert.Equal("1", (await ReadAsync(2, Strong, "strong-mode")).Succeeded().Output);
    }

    private Task<Harness.Ran> ReadAsync(int site, string scope, string name) =>
        sites.RunAsync(site, "user", scope, "get", "configmap", name, "-o", "jsonpath={.data.n}");

    private async Task ApplyAsync(int site, string name, string value, params string[] options)
    {
        var manifest = $$$"""{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"{{{name}}}"},"data":{"n":"{{{value}}}"}}""";
        (await sites.RunWithAsync(manifest, site, "user", Strong, ["apply", "-f", "-", .. options])).Succeeded();
    }
}
