using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Tests.Unit.Replication.Chains;

namespace Cheops.Tests.Unit.Replication.Triggers;

/// <summary>A fleet's resources are listed like replicas.</summary>
public sealed class FleetTriggerTests : SimulatedChain
{
    [Fact]
    public async Task A_list_has_the_resource_read_that_was_changed_at_a_shop()
    {
        await StartAsync();
        MakeShops(Shop);
        for (var number = 0; number < 130; number++) await WriteAsync(201, "POST", "/v1/items", $"{{'name':'n{number}','price':7}}");
        await RolledOutAsync();
        await Sites.PassAsync(2 * Bounds.SamplePauseMs);

        var triggers = 0;
        Sites[Shop].ProtocolParts!.Context.Events.Subscribe<ReplicaChangeSeen>(_ => triggers++);
        At(Shop).Things.Values.Last()["price"] = 9;
        await Sites.PassAsync(Bounds.SamplePauseMs + 2_000);
        Assert.Equal(1, triggers);
        await UntilFleetAsync(Office, "the shop differs", static fleet => fleet.Waves!.Any(wave => wave.Differs > 0));
    }
}
