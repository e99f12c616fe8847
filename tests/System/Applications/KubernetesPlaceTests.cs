using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Applications;

/// <summary>What is in a namespace that two sites have together.</summary>
public sealed partial class KubernetesReplicationTests
{
    [Fact]
    public async Task ANamespaceOfTwoSitesIsOnePlace()
    {
        (await sites.RunAsync(1, "admin", "/@Site1+Site2", "create", "namespace", "shop")).Succeeded();
        await ComesToAsync(2, "namespace", "shop", "{.status.phase}", "Active");
        await using var watch = Daemon.Start(
            sites.Kubectl(1, "admin", "", "-n", "shop", "get", "pods", "-w"), new Dictionary<string, string>());

        // What is made at either site is seen at both, as soon as it is there, and its name is taken.
        foreach (var site in (int[])[1, 2])
            (await sites.RunWithAsync(Pod($"pod-{site}"), site, "admin", "", "-n", "shop", "create", "-f", "-")).Succeeded();
        foreach (var site in (int[])[1, 2])
        {
            var listed = (await sites.RunAsync(site, "admin", "", "-n", "shop", "get", "pods")).Succeeded().Output;
            Assert.Matches(@"NAME .* SITE\s+pod-1 .* Site1\s+pod-2 .* Site2\s+$", listed);
            Assert.Contains(
                "pod-2", (await sites.RunAsync(site, "admin", "", "get", "pods", "-A")).Succeeded().Output, StringComparison.Ordinal);

            // Its controllers see their own.
            var own = (await sites.RunAsync(site, "kcm", "", "-n", "shop", "get", "pods", "-o", "name")).Succeeded().Output;
            Assert.Equal($"pod/pod-{site}", own.Trim());
        }

        await Wait.UntilAsync(
            "the watch tells of both",
            () => watch.Log.Contains("pod-1", StringComparison.Ordinal) && watch.Log.Contains("pod-2", StringComparison.Ordinal),
            more: () => watch.Log);
        var taken = await sites.RunWithAsync(Pod("pod-2"), 1, "admin", "", "-n", "shop", "create", "-f", "-");
        Assert.Contains("(AlreadyExists)", taken.Error, StringComparison.Ordinal);
        (await sites.RunAsync(1, "admin", "", "-n", "shop", "label", "pod", "pod-2", "seen=1")).Succeeded();
        Assert.Equal("1",
            (await sites.RunAsync(2, "admin", "direct", "-n", "shop", "get", "pod", "pod-2", "-o", "jsonpath={.metadata.labels.seen}"))
                .Succeeded().Output);

        // Cut off, each goes on with what it has; what both have made then is shown twice.
        var frozen = sites.Mesh[2].NatsServer();
        Daemon.Signal(frozen, Daemon.SigStop);
        try
        {
            await sites.Mesh[1].SeesAsync("Site2", "down");
            var listed = (await sites.RunAsync(1, "admin", "", "-n", "shop", "get", "pods")).Succeeded();
            Assert.Contains("this list omits Site2", listed.Error, StringComparison.Ordinal);
            (await sites.RunWithAsync(Pod("pod-2"), 1, "admin", "", "-n", "shop", "create", "-f", "-")).Succeeded();
        }
        finally
        {
            Daemon.Signal(frozen, Daemon.SigCont);
        }

        await sites.Mesh.LinkedAsync();
        Assert.Matches(@"pod-1 .* Site1\s+pod-2 .* Site1\s+pod-2 .* Site2\s+$",
            (await sites.RunAsync(1, "admin", "", "-n", "shop", "get", "pods")).Succeeded().Output);
    }
}
