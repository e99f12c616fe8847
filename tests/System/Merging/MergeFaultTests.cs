using System.Globalization;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Merging;

/// <summary>Merging with crashes, wrong clocks and long absences.</summary>
public sealed class MergeFaultTests : ShopSites
{
    [Fact]
    public async Task BothAgentsAreKilledDuringTheMerge()
    {
        await StartAsync(2);
        var items = Enumerable.Range(0, 20).Select(number => $"item{number}").ToArray();
        foreach (var item in items) await CreateAsync(1, item, "{'a':0,'b':0,'price':0}");
        foreach (var item in (string[])["counted", "deleted"]) await CreateAsync(1, item, "{'stock':0}");
        await SharedCut.RestAsync(Mesh[1], Mesh[2]);

        var (killed, held) = (new TaskCompletionSource(), new List<Task>());
        await SharedCut.ApartAsync(Mesh, async () =>
        {
            await ActAsync(1, "counted/add", "{'n':1}");
            await ActAsync(2, "counted/add", "{'n':10}");
            await DeleteAsync(2, "deleted");
            await SendAsync(1, "PUT", "/v1/items/new", "{'price':1}", Everywhere);
            foreach (var item in items)
            {
                await PatchAsync(1, item, "{'a':1,'price':1}");
                await PutAsync(2, item, "{'a':0,'b':2,'price':2}");
            }

            held.AddRange([HoldAsync(ShopOf(1), killed.Task), HoldAsync(ShopOf(2), killed.Task)]);
        });

        await Task.WhenAll(held).WaitAsync(Wait.Long);
        await Task.WhenAll(Mesh.Sites.Select(site => site.KillAsync()));
        killed.SetResult();
        await Task.WhenAll(Mesh.Sites.Select(site => site.StartAsync()));

        // Each service has executed the other site's action, and its agent cannot know.
        foreach (var site in Mesh.Sites) await ConfirmDoubtAsync(site);
        await SharedCut.RestAsync(Mesh[1], Mesh[2]);
        foreach (var item in items) await BothHaveAsync(item, "a=1 b=2 price=2");
        await BothHaveAsync("counted", "stock=11");
        await BothHaveAsync("deleted", "gone");
        await BothHaveAsync("new", "price=1");
        await SharedCut.BothShowAsync("(price=1 ){20}", async site => string.Concat(
            from conflict in await SharedCut.ListAsync(Mesh[site], "conflicts")
            select $"{conflict.GetProperty("field")}={conflict.GetProperty("lost").GetProperty("value")} "));

        (await Mesh[2].CheopsAsync("conflicts", "restore", "--all")).Succeeded();
        foreach (var item in items) await BothHaveAsync(item, "a=1 b=2 price=1");
        await SharedCut.BothShowAsync("", async site => string.Concat(await SharedCut.ListAsync(Mesh[site], "operations")));
    }

    [Fact]
    public async Task AClockThatIsAheadWinsOnceAndASiteThatWasAwayForMonthsGetsThePresentStateFromAThird()
    {
        await StartAsync(3, FakeClock.PutInto);
        await SetClockAsync(1, hours: 5);
        await SharedCut.RunAsync(Mesh, AClockIsAheadAsync);

        foreach (var item in (string[])["kept", "deleted"]) await CreateAsync(2, item, "{'price':3,'stock':0,'offer':true}");
        await SharedCut.RestAsync([.. Mesh.Sites]);
        await Mesh[2].KillAsync();
        await DeleteAsync(3, "deleted");
        await CreateAsync(3, "new", "{'price':1}");
        for (var price = 1; price <= 100; price++) await PutAsync(3, "kept", $"{{'price':{price},'stock':0}}");
        await ActAsync(3, "kept/add", "{'n':7}");
        await Wait.UntilAsync("Site1 has Site3's changes", () => ShopOf(1)["/v1/items/kept"] == "price=100 stock=7", more: Mesh.Logs);
        await Mesh[3].KillAsync();

        const int HalfAYear = 183 * 24;
        await SetClockAsync(1, HalfAYear);
        FakeClock.Set(Mesh[2], $"+{HalfAYear}h");
        await Mesh[2].StartAsync();
        await BothHaveAsync("kept", "price=100 stock=7");
        await BothHaveAsync("new", "price=1");
        await BothHaveAsync("deleted", "gone");
        Assert.Empty(await SharedCut.ListAsync(Mesh[2], "conflicts"));
    }

    // The service answers five changes of documents, and then none. Completes when it has executed a sixth, and the action.
    private static Task HoldAsync(Shop shop, Task until)
    {
        var (action, document, count) = (new TaskCompletionSource(), new TaskCompletionSource(), 0);
        shop.Executed = call =>
        {
            if (call.Method != "POST" && Interlocked.Increment(ref count) <= 5) return Task.CompletedTask;
            (call.Method == "POST" ? action : document).TrySetResult();
            return until;
        };
        return Task.WhenAll(action.Task, document.Task);
    }

    private async Task ConfirmDoubtAsync(Site site)
    {
        string[] doubts = [];
        await Wait.UntilAsync($"{site.Name} is in doubt", async () => (doubts = await DoubtsAsync()).Length > 0, more: Mesh.Logs);
        var retried = await site.CheopsAsync("operations", "retry", "--all");
        Assert.Equal(retried.Output.Contains("for 0 waiting", StringComparison.Ordinal) ? 1 : 0, retried.ExitCode);
        Assert.Contains($"left out: {Assert.Single(doubts)} POST /v1/items/counted/add", retried.Output, StringComparison.Ordinal);
        (await site.CheopsAsync("operations", "done", doubts[0])).Succeeded();

        async Task<string[]> DoubtsAsync() =>
        [
            .. from operation in await SharedCut.ListAsync(site, "operations")
               where operation.GetProperty("sites").GetProperty(site.Name).GetProperty("step").ValueEquals("in-doubt")
               select $"{operation.GetProperty("id")}",
        ];
    }

    private async Task AClockIsAheadAsync(SharedCut cut)
    {
        await CreateAsync(2, "timed", "{'price':3}");
        await cut.CutAsync();
        await PatchAsync(1, "timed", "{'price':4}");
        await PatchAsync(2, "timed", "{'price':5}");
        await cut.LinkAsync();
        await BothHaveAsync("timed", "price=4");
        await cut.LostAsync("timed", "price Site2 5");
        await PatchAsync(2, "timed", "{'price':6}");
        await SharedCut.RestAsync([.. Mesh.Sites]);
        await BothHaveAsync("timed", "price=6");
        await cut.EndConflictAsync(3, "dismiss", "timed");
    }

    private async Task SetClockAsync(int site, int hours)
    {
        FakeClock.Set(Mesh[site], $"+{hours}h");
        await Wait.UntilAsync($"the clock of Site{site} has jumped", async () =>
        {
            var date = (await SendAsync(site, "GET", "/v1/orders")).Fields["Date"];
            return DateTimeOffset.Parse(date, CultureInfo.InvariantCulture) > DateTimeOffset.UtcNow.AddHours(hours - 1);
        });
    }
}
