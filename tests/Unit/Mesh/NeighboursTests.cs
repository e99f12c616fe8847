using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Node;

namespace Cheops.Tests.Unit.Mesh;

public sealed class NeighboursTests
{
    [Fact]
    public void A_neighbour_costs_a_line_when_it_goes_and_one_when_it_is_back()
    {
        var neighbours = new Neighbours();
        string? Notice(SiteState state) => neighbours.Notice(new SiteStatus { Name = "Site2", State = state, Reason = "no heartbeat" });
        Assert.Null(Notice(SiteState.Unknown));
        Assert.Null(Notice(SiteState.Up));
        for (var i = 0; i < 2; i++)
        {
            Assert.Equal("Site2 is down: no heartbeat", Notice(SiteState.Down));
            Assert.Null(Notice(SiteState.Down));
            Assert.Equal("Site2 is up again", Notice(SiteState.Up));
            Assert.Null(Notice(SiteState.Draining));
            Assert.Null(Notice(SiteState.Up));
        }
    }
}
