using Cheops.Agent.Mesh;
using Cheops.Proto.Operations;

namespace Cheops.Tests.Unit.Support;

/// <summary>What the version that an agent announces says of its abilities. Released agents fix the numbers.</summary>
public sealed class PeerFeaturesTests
{
    [Theory]
    [InlineData(PeerFeature.ReplicaIdentity, 2)]
    [InlineData(PeerFeature.Adoption, 2)]
    [InlineData(PeerFeature.Shares, 3)]
    [InlineData(PeerFeature.KnownResources, 3)]
    [InlineData(PeerFeature.Verbatim, 4)]
    [InlineData(PeerFeature.Returns, 4)]
    [InlineData(PeerFeature.WideUsers, 5)]
    public void A_feature_comes_with_one_version_and_stays_in_all_later_ones(PeerFeature feature, int first)
    {
        for (var version = 0; version <= byte.MaxValue; version++)
        {
            var site = new SiteStatus { Name = "Site2", State = SiteState.Up, EntryVersion = (byte)version };
            Assert.Equal((version >= first, version >= first), (PeerFeatures.Includes((byte)version, feature), site.Has(feature)));
        }
    }

    [Fact]
    public void This_agent_has_every_feature() =>
        Assert.All(Enum.GetValues<PeerFeature>(), feature => Assert.True(PeerFeatures.Includes(GroupEntry.Newest, feature)));

    [Fact]
    public void A_site_that_was_never_heard_has_no_feature()
    {
        var site = new SiteStatus { Name = "Site2", State = SiteState.Down };
        Assert.All(Enum.GetValues<PeerFeature>(), feature => Assert.False(site.Has(feature)));
    }
}
