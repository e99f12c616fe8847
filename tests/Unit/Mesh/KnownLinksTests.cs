using Cheops.Agent.Replication.Consensus;

namespace Cheops.Tests.Unit.Mesh;

public sealed class KnownLinksTests
{
    [Fact]
    public void Groups_know_from_heartbeats_which_other_sites_are_linked()
    {
        var mesh = new SimulatedMesh(1, "A", "B", "V", "W") { AreLinked = (one, other) => one + other is not ("BV" or "VB") };
        mesh.Simulator.Run(async () =>
        {
            foreach (var site in (string[])["A", "B", "V", "W"]) mesh.Start(site);
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(5));
            var groups = new MeshGroupTransport("A", "", mesh["A"], () => []);
            Assert.True(groups.Links("B", "W"));
            Assert.False(groups.Links("B", "V"));
            Assert.True(new MeshGroupTransport("A", "", mesh["A"], () => []) { LinkOnDemand = (_, _) => true }.Links("B", "V"));
        });
    }
}
