using Xunit.Sdk;

namespace Cheops.Tests.Unit.Running;

/// <summary>What would make a test depend on luck fails it.</summary>
public sealed class SimulatedTimeTests
{
    private static string FailureOf(Func<Task> test) =>
        Assert.ThrowsAny<XunitException>(() => new SimulatedTime().Run(test, TimeSpan.FromMinutes(1))).Message;

    [Fact]
    public void What_goes_to_the_pool_fails_the_test()
    {
        var failure = FailureOf(async () =>
        {
            var ran = false;
            _ = Task.Run(() => Volatile.Write(ref ran, true));
            SpinWait.SpinUntil(() => Volatile.Read(ref ran));
            await Task.Yield();
        });
        Assert.Contains("the scheduler was left", failure, StringComparison.Ordinal);
    }

    [Fact]
    public void A_test_that_waits_for_a_clock_that_nobody_moves_fails()
    {
        var failure = FailureOf(() => Task.Delay(TimeSpan.FromSeconds(1), SimulatedTime.NewClock()));
        Assert.Contains("can never finish", failure, StringComparison.Ordinal);
    }

    [Fact]
    public void A_harness_is_refused_outside_of_it() =>
        Assert.Throws<InvalidOperationException>(() => new Collaboration.SimulatedSites("Site1"));

    [Fact]
    public void Time_moves_only_when_nothing_else_can_run_and_the_order_is_always_the_same()
    {
        var order = Run();
        Assert.Equal(order, Run());
        Assert.Equal(302, order.Count);
        Assert.Equal(["idle", "timer"], order[^2..]);

        static List<string> Run()
        {
            var (time, order) = (new SimulatedTime(), new List<string>());
            time.Run(() => Task.WhenAll(
                AfterAsync(Task.Delay(TimeSpan.FromMilliseconds(1), time.Clock), "timer"), AfterAsync(SimulatedTime.IdleAsync(), "idle"),
                BusyAsync("a"), BusyAsync("b"), BusyAsync("c")), TimeSpan.FromSeconds(1));
            return order;

            async Task AfterAsync(Task task, string name)
            {
                await task;
                order.Add(name);
            }

            async Task BusyAsync(string name)
            {
                for (var i = 0; i < 100; i++)
                {
                    await Task.Yield();
                    order.Add(name);
                }
            }
        }
    }
}
