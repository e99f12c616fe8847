using Cheops.Agent.Fleets.State;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

public sealed class LabelTrustTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_site_takes_labels_only_from_an_admin(bool isAdmin)
    {
        var world = new FleetWorld(seed: 1);
        var (signer, shop) = (world.Add("signer", isAdmin), world.Add("shop"));
        world.Simulator.Run(() =>
        {
            shop.Start();
            var labels = SiteLabels.Make("shop", FleetWorld.Shops, 1, signer.Key, System.Security.Cryptography.SHA512.HashData);
            Assert.Equal(isAdmin, shop.Labels.Learn([labels.Statement]));
            Assert.Equal(isAdmin ? FleetWorld.Shops : Labels.None, shop.Labels.Of("shop"));
            return Task.CompletedTask;
        });
    }
}
