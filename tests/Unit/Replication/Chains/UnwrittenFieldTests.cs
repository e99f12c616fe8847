namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>The services give a price to an item that was created without one.</summary>
public sealed class UnwrittenFieldTests : SimulatedChain
{
    [Fact]
    public async Task A_check_shows_a_field_that_no_write_has_named_and_a_write_of_the_same_value_mends_it()
    {
        await StartAsync();
        MakeShops(Shop);
        At(Office).DefaultPrice = At(Shop).DefaultPrice = 0;
        await WriteAsync(201, "POST", "/v1/items", "{'name':'tea'}");
        await RolledOutAsync();
        At(Shop).Things[Tea]["price"] = 99;
        Assert.Contains($"{Tea} differs in price. No write", (await CheckAsync()).Finding, StringComparison.Ordinal);
        var repaired = Assert.Single(await Sites.WithTimeAsync(Sites[Shop].Replication!.Fleets.Commands.RepairHereAsync("")));
        Assert.Contains($"{Tea} differs in price. No write", repaired.Here!.Detail, StringComparison.Ordinal);

        await WriteAsync(200, "PATCH", Tea, "{'price':0}");
        await RolledOutAsync();
        Assert.Equal("0", At(Shop)[Tea, "price"]);
        Assert.Equal((1, null), await CheckAsync());

        At(Shop).IsBusy = true;
        Assert.Contains($"{Tea} cannot be checked", (await CheckAsync()).Finding, StringComparison.Ordinal);
    }

    private Task<(int Count, string? Finding)> CheckAsync() =>
        Sites.WithTimeAsync(Sites[Shop].Replication!.Fleets.Commands.CheckHereAsync(""));
}
