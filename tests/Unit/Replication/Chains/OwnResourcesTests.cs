namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>A shop's service chooses its ids, and has resources of its own beside the fleet's.</summary>
public sealed class OwnResourcesTests : SimulatedChain
{
    private const string Orders = "/v1/orders", Doubt = "look for duplicates";

    [Fact]
    public async Task The_natural_key_tells_a_shops_own_resources_from_the_fleets()
    {
        await StartAsync("'orders':{'collection':'/v1/orders','naturalKey':['key']}");
        MakeShops(Shop);
        At(Office).HasTimes = At(Shop).HasTimes = false;
        await ExpectAsync(201, Shop, "POST", Orders, null, "{'key':'a','count':1}");
        await WriteAsync(201, "POST", Orders, "{'key':'a','count':1}");
        await WriteAsync(201, "POST", Orders, "{'key':'b','count':1}");
        await RolledOutAsync();
        Assert.Equal(["a", "b"], ValuesAt(Shop, "key"));

        await WriteAsync(200, "PATCH", $"{Orders}/1", "{'count':2}");
        await RolledOutAsync();
        Assert.Equal("2", At(Shop)[$"{Orders}/101", "count"]);

        // The service is restored from a backup, and gives both ids to the shop's own orders.
        (At(Shop).Things[$"{Orders}/101"]["key"], At(Shop).Things[$"{Orders}/102"]["key"]) = ("own1", "own2");
        await WriteAsync(200, "PATCH", $"{Orders}/1", "{'key':'c'}");
        await WriteAsync(200, "DELETE", $"{Orders}/2");
        await RolledOutAsync();
        Assert.Equal(["c", "own1", "own2"], ValuesAt(Shop, "key"));
        Assert.Contains("has another natural key", IncidentsAt(Shop), StringComparison.Ordinal);
    }

    [Fact]
    public async Task No_repair_overwrites_a_resource_that_only_has_the_same_counted_name()
    {
        await StartAsync("'orders':{'collection':'/v1/orders','id':'id','naturalKey':['key']}");
        MakeShops(Shop);
        At(Office).IdPrefix = At(Shop).IdPrefix = "n";
        At(Shop).Restore(lastNumber: 0);
        await ExpectAsync(201, Shop, "POST", Orders, null, "{'key':'own'}");
        await WriteAsync(201, "POST", Orders, "{'key':'tea'}");
        await UntilFleetAsync(Shop, "it fails", static fleet => fleet.Here?.Detail.Contains("id n1", StringComparison.Ordinal) == true);
        await Sites.WithTimeAsync(Sites[Shop].Replication!.Fleets.Commands.RepairHereAsync(""));
        Assert.Equal(["own"], ValuesAt(Shop, "key"));
    }

    [Fact]
    public async Task Without_a_natural_key_equal_resources_are_adopted_and_doubts_are_an_incident()
    {
        await StartAsync();
        MakeShops(Shop, OtherShop);
        foreach (var (site, count) in new[] { (Shop, 2), (OtherShop, 1) })
        {
            await ExpectAsync(201, site, "POST", Orders, null, $"{{'key':'b','count':{count}}}");
            await ExpectAsync(201, site, "POST", Orders, null, "{'key':'a','count':1}");
        }

        await WriteAsync(201, "POST", Orders, "{'key':'a','count':1}");
        await WriteAsync(201, "POST", Orders, "{'key':'b','count':2}");
        await WriteAsync(201, "POST", Orders, "{'key':'a','count':1}");
        await RolledOutAsync();
        Assert.Equal(["a", "a", "b"], ValuesAt(Shop, "key"));
        Assert.Equal(["a", "a", "b", "b"], ValuesAt(OtherShop, "key"));
        Assert.Contains(Doubt, IncidentsAt(OtherShop), StringComparison.Ordinal);
        Assert.Empty(IncidentsAt(Shop));
    }

    [Fact]
    public async Task Without_a_natural_key_the_first_create_beside_an_own_resource_is_an_incident()
    {
        await StartAsync();
        MakeShops(Shop);
        await ExpectAsync(201, Shop, "POST", Orders, null, "{'key':'a','count':1}");
        await WriteAsync(201, "POST", Orders, "{'key':'a','count':2}");
        await RolledOutAsync();
        Assert.Contains(Doubt, IncidentsAt(Shop), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_id_that_a_shops_service_gives_again_is_not_the_fleets()
    {
        await StartAsync();
        MakeShops(Shop);
        At(Office).HasTimes = At(Shop).HasTimes = false;
        await WriteAsync(201, "POST", Orders, "{'key':'a','count':1}");
        await RolledOutAsync();
        At(Shop).Restore(lastNumber: 100);
        await ExpectAsync(201, Shop, "POST", Orders, null, "{'key':'own','count':1}");

        await WriteAsync(200, "PATCH", $"{Orders}/1", "{'count':2}");
        await RolledOutAsync();
        Assert.Equal(["a 2", "own 1"], At(Shop).Things.Values.Select(thing => $"{thing["key"]} {thing["count"]}").Order());
    }

    [Fact]
    public async Task A_service_that_fails_for_long_after_a_create_gets_no_second_one()
    {
        await StartAsync();
        MakeShops(Shop);
        At(Shop).BeforeResponse = request =>
        {
            At(Shop).IsBusy |= request == $"POST {Orders}";
            return Task.CompletedTask;
        };
        await WriteAsync(201, "POST", Orders, "{'count':1}");
        await UntilFleetAsync(
            Shop, "the shop waits", fleet => fleet.Here?.Detail.Contains("cannot be read yet", StringComparison.Ordinal) == true);
        (At(Shop).BeforeResponse, At(Shop).IsBusy) = (null, false);

        await RolledOutAsync();
        Assert.Equal([$"POST {Orders}"], At(Shop).Writes);
    }
}
