using Cheops.Agent.Identity;
using Cheops.Tests.Unit.Collaboration;

namespace Cheops.Tests.Unit.Replication;

/// <summary>One site of a pair without a witness stops while the other decides a change.</summary>
[InSimulatedTime]
public sealed class StoppingPartnerTests
{
    [Fact]
    public async Task It_stays_until_the_outcome_is_recorded()
    {
        var directory = Directory.CreateTempSubdirectory("cheops-unit-");
        using var seal = CredentialSeal.Open(Path.Combine(directory.FullName, "key"));
        await using var sites = new SimulatedSites("Site1", "Site2");
        foreach (var name in (string[])["Site1", "Site2"]) sites.StartKubernetes(name, "a").DryRunMethods = [];
        await sites.ReplicateAsync(1, seal);
        var (service, serve) = sites["Site2"].Services.Single();
        var (arrived, released) = (false, new TaskCompletionSource());
        sites["Site2"].Services[service] = async asked =>
        {
            if (asked.FirstLine.StartsWith("POST", StringComparison.Ordinal) && (arrived = true)) await released.Task;
            return await serve(asked);
        };
        var create = sites["Site2"].AskAsync(
            service, "POST", "/api/v1/namespaces/a/configmaps", PairOfSites.Both + PairOfSites.Json,
            """{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"one"}}""");
        await sites.UntilAsync("Site2 executes it", () => arrived);

        var drain = sites["Site1"].Replication!.DrainAsync(TimeSpan.FromSeconds(20));
        await sites.PassAsync(2_000);
        Assert.False(drain.IsCompleted);
        released.SetResult();
        await sites.PassAsync(500);
        Assert.True(drain.IsCompleted);
        Assert.Equal(201, PairOfSites.StatusOf(await sites.WithTimeAsync(create)));
        directory.Delete(recursive: true);
    }
}
