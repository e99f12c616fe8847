using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Replication;

/// <summary>SIGTERM while a site executes another site's change.</summary>
public sealed class OrderlyStopTests
{
    [Theory]
    [InlineData("&")]
    [InlineData("&~")]
    public async Task AnActionUnderWayIsExecutedOnceAndNotLeftInDoubt(string replication)
    {
        await using var sites = await NumbersSites.StartAsync(3, 3);
        var created = await Client.SendAsync(
            HttpMethod.Post, sites.Mesh[1].Of(NumbersSites.Service), "/v1/things", $"Site1 {replication} Site2 {replication} Site3",
            """{"key":"thing","value":"0"}""");
        var id = NumbersSites.MetaIdOf(created);
        await Wait.UntilAsync("all sites have it", async () => (await sites.OperationsAsync(1)).Count == 0);
        var (hold, stopping) = (new Hold(sites.Of(3), isExecuted: true), sites.Mesh[3]);
        Assert.Equal(200, (await sites.AddAsync(1, id, 1)).Status);
        await hold.Arrived;
        var repetitions = 0;
        sites.Of(3).Behaviour = (call, execute) =>
        {
            // The held response takes a second, after which the agent probes the service.
            if (call.Target != "/" || call.Method != "HEAD") Interlocked.Increment(ref repetitions);
            var (status, body) = execute();
            return call.AnswerJsonAsync(status, body);
        };

        stopping.Agent.Signal(Daemon.SigTerm);
        await Task.Delay(TimeSpan.FromSeconds(1));
        Assert.False(stopping.Agent.HasExited);
        await hold.AnswerAsync();
        Assert.Equal(0, await stopping.Agent.WaitAsync());
        await stopping.StartAsync();

        await Wait.UntilAsync("no operation is open", async () => (await sites.OperationsAsync(1)).Count == 0);
        Assert.Equal(("1", 0), (sites.ThingAt(3, "thing").Value, repetitions));
    }
}
