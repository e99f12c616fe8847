namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>The elements of a fleet's list are named by a member that the profile calls site-specific.</summary>
public sealed class SiteSpecificFleetListTests : SimulatedChain
{
    [Theory]
    [InlineData("")]
    [InlineData(",'siteFields':'listed'")]
    public async Task A_shop_gets_the_elements_that_the_user_has_written(string members)
    {
        await StartAsync($"'items':{{'collection':'/v1/items','id':'name','idChosenBy':'client','siteSpecific':'devices[].id'{members}}}");
        MakeShops(Shop);
        await WriteAsync(201, "POST", "/v1/items", "{'name':'tea','devices':[{'id':'OFFICE'}]}");
        await RolledOutAsync();
        Assert.Equal("""[{"id":"OFFICE"}]""", Devices());
        foreach (var devices in (string[])["""[{"id":"OFFICE"},{"id":"NEW"}]""", """[{"id":"HOME"},{"id":"NEW"}]"""])
        {
            await WriteAsync(200, "PATCH", Tea, $"{{'devices':{devices}}}");
            await RolledOutAsync();
            Assert.Equal(devices, Devices());
        }

        string Devices() => At(Shop).Things[Tea]["devices"]!.ToJsonString();
    }
}
