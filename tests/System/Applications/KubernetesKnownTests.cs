using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Applications;

/// <summary>What was made for two sites and lives at the first.</summary>
public sealed partial class KubernetesReplicationTests
{
    [Fact]
    public async Task AConfigMapOfTheFirstSiteIsKnownAtTheOther()
    {
        var made = await sites.RunAsync(2, "admin", "/@Site1+Site2", "create", "configmap", "colours", "--from-literal=sky=blue");
        Assert.Matches(@"^Warning: with this scope, new configmaps are created only at Site1, .*\n$", made.Succeeded().Error);
        Assert.Equal("blue", await SkyAsync(""));
        Assert.Matches(@"colours .* Site1\s", (await sites.RunAsync(2, "admin", "", "get", "configmaps")).Succeeded().Output);
        Assert.DoesNotContain("colours", (await sites.RunAsync(2, "kcm", "", "get", "configmaps", "-o", "name")).Succeeded().Output,
            StringComparison.Ordinal);
        (await sites.RunAsync(2, "admin", "", "patch", "configmap", "colours", "--type=merge", "-p", """{"data":{"sky":"grey"}}"""))
            .Succeeded();
        Assert.Equal("grey",
            (await sites.RunAsync(1, "admin", "direct", "get", "configmap", "colours", "-o", "jsonpath={.data.sky}")).Succeeded().Output);
        Assert.Equal("grey", await SkyAsync(""));

        // That was Site1's own answer. What is read while it is away has been told a moment later.
        await Wait.UntilAsync(
            "Site2 has heard of it",
            async () => (await StolenDisk.OfAsync(sites.Mesh[2])).OpenKnown().Contains("grey", StringComparison.Ordinal));

        var frozen = sites.Mesh[2].NatsServer();
        Daemon.Signal(frozen, Daemon.SigStop);
        try
        {
            await sites.Mesh[2].SeesAsync("Site1", "down");
            var read = (await sites.RunAsync(2, "admin", "", "get", "configmap", "colours", "-o", "jsonpath={.data.sky}")).Succeeded();
            Assert.Equal("grey", read.Output);
            Assert.Matches("cached.*Site1", read.Error);
            Assert.Matches(
                @"colours +<unknown> +<unknown> +Site1\s", (await sites.RunAsync(2, "admin", "", "get", "configmaps")).Succeeded().Output);
            Assert.Contains("exists only at Site1", (await sites.RunAsync(2, "admin", "", "label", "configmap", "colours", "a=b")).Error,
                StringComparison.Ordinal);
        }
        finally
        {
            Daemon.Signal(frozen, Daemon.SigCont);
        }

        await sites.Mesh.LinkedAsync();
        (await sites.RunAsync(2, "admin", "", "delete", "configmap", "colours")).Succeeded();
        Assert.Contains(
            "(NotFound)", (await sites.RunAsync(1, "admin", "direct", "get", "configmap", "colours")).Error, StringComparison.Ordinal);

        async Task<string> SkyAsync(string scope) =>
            (await sites.RunAsync(2, "admin", scope, "get", "configmap", "colours", "-o", "jsonpath={.data.sky}")).Succeeded().Output;
    }
}
