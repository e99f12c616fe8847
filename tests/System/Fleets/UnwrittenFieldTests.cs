namespace Cheops.Tests.System.Fleets;

[Trait("Tier", "full")]
public sealed class UnwrittenFieldTests : Chain
{
    private const string Till = "fleet(till, kind=shop)", Tea = "/v1/items/tea";

    [Fact]
    public async Task ACheckShowsAFieldThatNoWriteHasNamedAndAWriteOfTheSameValueMendsIt()
    {
        var shop = await JoinAsync("shop-1", await InviteShopsAsync());
        At(Office).DefaultPrice = At(shop).DefaultPrice = 0;
        await ExpectAsync(201, Office, "POST", "/v1/items", Till, """{"name":"tea"}""");
        await RunAsync(Office, "fleets", "till", "--wait");
        At(shop).Things[Tea]["price"] = 99;

        var check = await shop.CheopsAsync("replicants", "check");
        Assert.True(check.ExitCode == 1 && check.All.Contains($"{Tea} differs in price. No write", StringComparison.Ordinal), check.All);

        await ExpectAsync(200, Office, "PATCH", Tea, Till, """{"price":0}""");
        await RunAsync(Office, "fleets", "till", "--wait");
        Assert.Equal("0", At(shop)[Tea, "price"]);
        Assert.Equal("1 checked, all in sync", await RunAsync(shop, "replicants", "check"));

        At(shop).IsBusy = true;
        check = await shop.CheopsAsync("replicants", "check");
        Assert.True(check.ExitCode == 1 && check.All.Contains($"{Tea} cannot be checked", StringComparison.Ordinal), check.All);
    }
}
