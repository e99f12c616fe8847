using System.Text.Json;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Replication;

/// <summary>Two sites that begin alone.</summary>
public sealed class LateWitnessTests
{
    [Fact]
    public async Task TwoSitesGetAWitnessWhenAThirdIsThereAndThenEitherMayFail()
    {
        await using var sites = await NumbersSites.StartAsync(3, 2, late: 1);
        // On a busy machine the two may lose sight of each other for a moment, and both are needed.
        Answer? made = null;
        await Wait.UntilAsync(
            "the two replicate", async () => (made = await sites.CreateAsync(1, "first")).Status == 201, more: sites.Mesh.Logs);
        var metaId = NumbersSites.MetaIdOf(made!);
        Assert.Equal(JsonValueKind.Null, (await sites.GroupAsync(1)).GetProperty("witness").ValueKind);
        Assert.Contains("no witness", (await sites.Mesh[1].CheopsAsync("groups")).Output, StringComparison.Ordinal);

        await sites.Mesh[3].StartAsync();
        foreach (var site in new[] { 1, 2 })
        {
            await Wait.UntilAsync(
                $"Site{site} knows of the witness",
                async () => (await sites.GroupAsync(site)).GetProperty("witness").GetString() == "Site3",
                more: sites.Mesh.Logs);
        }

        await sites.Mesh[1].KillAsync();
        await sites.Mesh[2].SeesAsync("Site1", "down");
        await Wait.UntilAsync(
            "changes are taken without Site1",
            async () => (await sites.PutAsync(2, metaId, "first", "1")).Status == 200,
            more: sites.Mesh.Logs);
        var second = await sites.CreatedAsync(2, "second");
        await sites.Mesh[1].StartAsync();
        await sites.Mesh.LinkedAsync();
        await sites.QuietAsync();
        await sites.AssertReplicatedAsync("first", metaId, 1, 2);
        await sites.AssertReplicatedAsync("second", second, 1, 2);
    }
}
