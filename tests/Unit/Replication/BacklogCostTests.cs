using Cheops.Proto;
using Cheops.Tests.Unit.Replication.Checking;

namespace Cheops.Tests.Unit.Replication;

/// <summary>What an operation costs a site must not grow with the operations that wait there before it.</summary>
public sealed class BacklogCostTests : CheckedShops
{
    private const string Scope = "Scope: Site1 & Site2 & Site3\r\n";
    private const int MinuteMs = 60_000;

    [Fact]
    [Trait("Tier", "full")]
    public async Task Deletions_that_wait_far_behind_do_not_look_at_the_earlier_ones_again_and_again()
    {
        // Those of the first part go to the service. Those of the second wait for one of the first, and the others for one that waits.
        const int Part = Bounds.EarlierReadMax + 1, Tail = 100;
        await SendAllAsync("PUT", 0, (2 * Part) + Tail, """{"price":7}""");
        var service = new TaskCompletionSource();
        At("Site3").Delay = () => service.Task;
        await SendAllAsync("DELETE", 0, Part);
        await Sites.PassAsync(3 * MinuteMs);
        var ofFirst = await BytesOfMinuteAsync();
        await SendAllAsync("DELETE", Part, Part);
        var withSecond = await BytesOfMinuteAsync();

        await SendAllAsync("DELETE", 2 * Part, Tail);

        var eachOfTail = (await BytesOfMinuteAsync() - withSecond) / Tail;
        Assert.InRange(eachOfTail, long.MinValue, (withSecond - ofFirst) / Part / 2);
        service.SetResult();
        await Sites.UntilAsync("Site3 has caught up", () => At("Site3").Items.Count == 0);
    }

    private async Task<long> BytesOfMinuteAsync()
    {
        await Sites.PassAsync(Bounds.FollowPauseMaxMs);
        var before = GC.GetAllocatedBytesForCurrentThread();
        await Sites.PassAsync(MinuteMs);
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    private async Task SendAllAsync(string method, int first, int count, string body = "")
    {
        foreach (var some in Enumerable.Range(first, count).Chunk(50))
        {
            var asked = some.Select(number => Sites["Site1"].AskAsync("shop", method, $"/items/item{number}", Json + Scope, body));
            foreach (var response in await Sites.WithTimeAsync(Task.WhenAll(asked)))
                Assert.InRange(RestorableShops.Status(response), 200, 299);
        }
    }
}
