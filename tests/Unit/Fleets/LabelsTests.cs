using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

public sealed class LabelsTests
{
    [Theory]
    [InlineData("region=north, wave=1", "kind=shop,region=north,wave=1")]
    [InlineData("kind=depot", "kind=depot")]
    [InlineData("kind=,kin=d", "kin=d")]
    public void A_change_keeps_the_other_labels(string change, string result)
    {
        Assert.Null(FleetWorld.Shops.TryChange(change, out var changed));
        Assert.Equal(Labels.Parse(result), changed);
    }

    [Theory]
    [InlineData("north", "a label is KEY=VALUE")]
    [InlineData("a=b=c", "a label is KEY=VALUE")]
    [InlineData("region=far north", "the value of region")]
    [InlineData("wave=10", "the waves are 1 to 9")]
    [InlineData("a=1,a=2", "a is given twice")]
    public void A_mistake_changes_nothing(string change, string error)
    {
        Assert.StartsWith(error, FleetWorld.Shops.TryChange(change, out var changed), StringComparison.Ordinal);
        Assert.Equal(FleetWorld.Shops, changed);
    }
}
