using Cheops.Agent.Api.Contracts;

namespace Cheops.Tests.Unit.Replication.Chains;

/// <summary>A shop sleeps while resources are deleted, and others get their names and their children.</summary>
public sealed class SleepingShopTests : SimulatedChain
{
    private const string Orders = "/v1/orders";

    [Fact]
    public async Task A_name_that_the_author_has_freed_is_freed_at_the_shop()
    {
        await StartAsync();
        MakeShops(Shop);
        foreach (var code in (string[])["a", "b", "c"]) await WriteAsync(201, "POST", Orders, $"{{'code':'{code}','count':1}}");
        await RolledOutAsync();

        CutShop(true);
        await WriteAsync(200, "DELETE", $"{Orders}/3");
        await WriteAsync(201, "POST", Orders, "{'code':'c','count':2}");
        await WriteAsync(200, "PATCH", $"{Orders}/1", "{'code':'x'}");
        await WriteAsync(200, "PATCH", $"{Orders}/2", "{'code':'a'}");
        await WriteAsync(200, "PATCH", $"{Orders}/1", "{'code':'y'}");
        await WakeAsync("ready");
        Assert.Equal(["a1", "c2", "y1"], At(Shop).Things.Values.Select(thing => $"{thing["code"]}{thing["count"]}").Order());
    }

    [Fact]
    public async Task A_parent_that_is_created_again_is_changed_in_place()
    {
        await SleepAsync("/v1/items", "{'name':'tea','price':1,'discount':50}", "{'name':'n','item':'tea'}");
        await WriteAsync(200, "PATCH", Note, "{'item':null}");
        await WriteAsync(200, "DELETE", Tea);
        await WriteAsync(201, "POST", "/v1/items", "{'name':'tea','price':2}");
        await WriteAsync(200, "PATCH", Note, "{'item':'tea'}");
        await WakeAsync("ready");

        Assert.Equal(("2", "tea"), (At(Shop)[Tea, "price"], At(Shop)[Note, "item"]));
        Assert.Null(At(Shop)[Tea, "discount"]);
        Assert.DoesNotContain($"DELETE {Tea}", At(Shop).Writes);
    }

    [Fact]
    public async Task A_parent_that_keeps_a_unique_name_fails_the_shop_until_the_name_is_another()
    {
        await SleepAsync(Orders, "{'code':'a'}", "{'name':'n','order':ID}");
        var second = IdIn(await WriteAsync(201, "POST", Orders, "{'code':'b'}"));
        await WriteAsync(200, "PATCH", Note, $"{{'order':{second}}}");
        await WriteAsync(200, "DELETE", $"{Orders}/1");
        await WriteAsync(200, "PATCH", $"{Orders}/2", "{'code':'a'}");
        Assert.Contains($"{Note} still depends on a deleted resource", await WakeAsync("failed"), StringComparison.Ordinal);

        foreach (var code in (string[])["b", "a"])
        {
            await WriteAsync(200, "PATCH", $"{Orders}/2", $"{{'code':'{code}'}}");
            await UntilAsync(
                $"the shop has one order, {code}", () => At(Shop)[$"{Orders}/102", "code"] == code && At(Shop).Things.Count == 2);
        }

        Assert.Equal("102", At(Shop)[Note, "order"]);
        Assert.Single(At(Shop).Writes, "POST /v1/notes");
    }

    [Fact]
    public async Task An_earlier_change_goes_before_a_deletion_that_frees_a_name_though_the_profile_has_no_reference()
    {
        await SleepAsync(Orders, "{'code':'a'}", "{'name':'n','order':101}", hasReferences: false);
        await WriteAsync(201, "POST", Orders, "{'code':'b'}");
        await WriteAsync(200, "PATCH", Note, "{'order':0}");
        await WriteAsync(200, "DELETE", $"{Orders}/1");
        await WriteAsync(200, "PATCH", $"{Orders}/2", "{'code':'a'}");
        await WakeAsync("ready");

        Assert.Equal("0", At(Shop)[Note, "order"]);
        Assert.Single(At(Shop).Writes, "POST /v1/notes");
    }

    [Fact]
    public async Task A_dependent_that_is_hidden_before_and_after_a_deletion_stays_in_the_fleet()
    {
        await SleepAsync("/v1/items", "{'name':'tea'}", "{'name':'n','item':'tea'}");
        (At(Office).Things[Note]["item"], At(Shop).Things[Note]["item"]) = ("other", "other");
        At(Office).ReadsRefused[Note] = 403;
        At(Office).BeforeResponse = request =>
        {
            if (request == $"DELETE {Tea}") At(Office).ReadsRefused[Note] = 404;
            return Task.CompletedTask;
        };

        Assert.Contains($"{Note} stays in the fleet", await WriteAsync(200, "DELETE", Tea), StringComparison.Ordinal);
        CutShop(false);
        await UntilAsync("the shop deletes the parent", () => At(Shop).Writes.Contains($"DELETE {Tea}"));
        Assert.DoesNotContain($"DELETE {Note}", At(Shop).Writes);
    }

    private async Task SleepAsync(string parents, string parent, string child, bool hasReferences = true)
    {
        var references = hasReferences
            ? "'order':{'resource':'orders','dependency':'reliance'},'item':{'resource':'items','dependency':'reliance'}"
            : "";
        await StartAsync(
            "'orders':{'collection':'/v1/orders'},'items':{'collection':'/v1/items','id':'name','idChosenBy':'client'},"
            + $"'notes':{{'collection':'/v1/notes','id':'name','idChosenBy':'client','references':{{{references}}}}}");
        MakeShops(Shop);
        var id = IdIn(await WriteAsync(201, "POST", parents, parent));
        await WriteAsync(201, "POST", "/v1/notes", child.Replace("ID", id, StringComparison.Ordinal));
        await RolledOutAsync();
        CutShop(true);
    }

    // Returns what the shop says of the newest edition.
    private async Task<string> WakeAsync(string state)
    {
        var signed = await UntilFleetAsync(Office, "all is signed", fleet => fleet.State != FleetInfo.Writing);
        CutShop(false);
        var woken = await UntilFleetAsync(
            Shop, $"the shop is {state}", one => (one.Here?.State, one.Here?.Edition) == (state, signed.Edition));
        return woken.Here!.Detail;
    }
}
