namespace Cheops.Tests.System.Applications;

/// <summary>Operators within each other.</summary>
public sealed partial class KubernetesReplicationTests
{
    [Fact]
    public async Task AnAlternativeDividesADeploymentAndAPatchTestsItsTotal()
    {
        const string Scope = "/@Site1+Site2;here";
        (await sites.RunWithAsync(Deployment("combined", 5), 2, "user", Scope, "create", "-f", "-")).Succeeded();
        await ComesToAsync(1, "deployment", "combined", "{.spec.replicas}", "3");
        await ComesToAsync(2, "deployment", "combined", "{.spec.replicas}", "2");

        // The share here is not what a test means; nor may the next alternative change that share alone.
        Assert.NotEqual(
            0, (await sites.RunAsync(2, "user", Scope, "patch", "deployment", "combined", "--type=json", "-p", ToEightFrom(2))).ExitCode);
        (await sites.RunAsync(2, "user", Scope, "patch", "deployment", "combined", "--type=json", "-p", ToEightFrom(5))).Succeeded();
        for (var site = 1; site <= 2; site++) await ComesToAsync(site, "deployment", "combined", "{.spec.replicas}", "4");
        (await sites.RunAsync(2, "user", Scope, "delete", "deployment", "combined")).Succeeded();
        for (var site = 1; site <= 2; site++) await ComesToAsync(site, "deployment", "combined", "{.metadata.name}", null);
        await QuietAsync();

        static string ToEightFrom(int total) =>
            $$"""[{"op":"test","path":"/spec/replicas","value":{{total}}},{"op":"replace","path":"/spec/replicas","value":8}]""";
    }
}
