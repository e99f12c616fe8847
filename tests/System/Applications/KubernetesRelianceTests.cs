namespace Cheops.Tests.System.Applications;

/// <summary>Deletions of what replicas at the other site rely on.</summary>
public sealed partial class KubernetesReplicationTests
{
    [Fact]
    public async Task TheDeletionOfAConfigMapNamesTheDeploymentThatUsesIt()
    {
        const string Warning = "deployments/reader at Site1 and Site2 depends on configmaps/texts";
        await DoAsync(1, Both, ConfigMap("texts", "1"), "create", "-f", "-");
        await DoAsync(1, Both, Deployment("reader", 1), "create", "-f", "-");
        Assert.DoesNotContain("depends on", await DeleteAsync("--dry-run=server"), StringComparison.Ordinal);

        await DoAsync(1, "", "", "set", "env", "deployment/reader", "--from=configmap/texts");
        Assert.Contains(Warning, await DeleteAsync("--dry-run=none"), StringComparison.Ordinal);
        await DoAsync(1, "", "", "delete", "deployment", "reader");
        await QuietAsync();

        async Task<string> DeleteAsync(string how) =>
            (await sites.RunAsync(1, "user", "", "delete", "configmap", "texts", how)).Succeeded().Error;
    }

    // Newer versions of kubectl send these creates in protobuf.
    [Fact]
    public async Task TheDeletionOfAnAccountNamesTheBindingThatWasMadeWithoutAManifest()
    {
        await DoAsync(1, Both, "", "create", "serviceaccount", "clerk");
        await DoAsync(1, Both, "", "create", "rolebinding", "clerks", "--clusterrole=view", "--serviceaccount=default:clerk");
        var deleted = (await sites.RunAsync(1, "admin", "", "delete", "serviceaccount", "clerk")).Succeeded();
        Assert.Contains("rolebindings/clerks at Site1 and Site2 depends on serviceaccounts/clerk", deleted.Error, StringComparison.Ordinal);
        await DoAsync(1, "", "", "delete", "rolebinding", "clerks");
        await QuietAsync();
    }
}
