using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.System.Harness;
using Xunit.Abstractions;

namespace Cheops.Tests.System.Soak;

/// <summary>
/// Histories of <c>&amp;</c>, <c>&amp;&amp;</c> and <c>&amp;~</c> on real agents that are 30 to 60 ms apart, where the shortcuts between
/// far sites apply. The simulation's checkers judge them. No response is expected of any one request, so a busy machine fails nothing.
/// </summary>
/// <remarks>
/// All operators are checked for convergence, and that a refused or <c>retrySafe</c> change was executed nowhere. <c>&amp;</c> and
/// <c>&amp;&amp;</c> are checked for exactly once, one order, ids one to one, and no early <c>applied</c>. With <c>&amp;</c>, reads at a
/// site never go back. <c>&amp;&amp;</c> is linearizable. With <c>&amp;~</c>, an acknowledged create exists once until it is deleted, and
/// no value wins over a later one of its own site.
/// </remarks>
[Trait("Needs", "root")]
public sealed class FarHistoryTests(ITestOutputHelper output)
{
    // Of each operator, before each fault and after the last.
    private const int AcceptedBetweenFaults = 5;

    private static readonly TimeSpan RecoveryMax = TimeSpan.FromMinutes(3);

    [Fact]
    public Task Every_promise_holds_under_partitions_kills_and_pauses() => RunAsync(count: 3, rounds: 1);

    [Theory]
    [Trait("Tier", "long")]
    [InlineData(3, 6)]
    [InlineData(5, 4)]
    public Task Every_promise_holds_under_many_faults(int count, int rounds) => RunAsync(count, rounds);

    private async Task RunAsync(int count, int rounds)
    {
        var seed = TestSeed.Value;
        await using var sites = await SoakSites.StartAsync(count, areFar: true);
        var eventual = new SoakClients(sites);
        var (strong, merging) = (new StrongClients(sites, eventual), new MergingClients(sites, eventual));
        try
        {
            await AssertFarAsync(sites);
            await strong.CreateAsync();
            await WorkUnderFaultsAsync(sites, eventual, strong, merging, seed, rounds);
            await sites.LinkedAsync();
            await eventual.RestAsync(RecoveryMax);
            await eventual.AskAgainAsync();
            await sites.NoteRestAsync(eventual.Replicants.Concat(strong.Replicants));
        }
        catch (Exception e) when (e is TimeoutException or InvalidOperationException)
        {
            var faults = string.Join('\n', sites.Story.Where(one => one.About.Length == 0).Select(one => $"{one.At:T} {one.What}"));
            throw new InvalidOperationException($"seed {seed}: {e.Message}\n{faults}\n{await sites.StandingAsync()}\n{sites.Logs()}", e);
        }

        output.WriteLine($"{eventual.Summary}; accepted of &&: {strong.Accepted}, of &~: {merging.Accepted}");
        var violations = Check.Everything(sites.History).Concat(strong.Judge()).Concat(merging.Judge());
        var broken = violations.Select(one => $"{one.Promise}: {one.Detail}").Concat(eventual.Lies).Take(20).ToArray();
        var stories = string.Join('\n', broken.Select(one => $"{one}\n{sites.StoryOf(one)}"));
        Assert.True(broken.Length == 0, $"seed {seed}:\n{stories}\n{sites.Logs()}");
        Assert.True(sites.Lines.Dropped > 0, "the cuts have dropped nothing");
    }

    // Each shortcut depends on the round trip that the agents measure.
    private static async Task AssertFarAsync(SoakSites sites)
    {
        for (var site = 1; site <= sites.Count; site++)
        {
            var agent = sites[site];
            await Wait.UntilAsync(
                $"{agent.Name} finds each other site {FarLines.RoundTripMinMs} ms away, or more",
                async () => (await agent.SitesAsync()).Where(other => other.Key != agent.Name).All(other =>
                    other.Value.TryGetProperty("roundTripMs", out var ms) && ms.GetDouble() >= FarLines.RoundTripMinMs - 1));
        }
    }

    // An optimistic write shows only by a header of its operation in the log.
    private static async Task<bool> HasOptimisticWriteAsync(SoakSites sites, int site) =>
        (await StolenDisk.OfAsync(Path.Combine(sites.DiskOf(site), "data"))).OpenLog().Contains("Cheops-Asks", StringComparison.Ordinal);

    private static async Task WorkUnderFaultsAsync(
        SoakSites sites, SoakClients eventual, StrongClients strong, MergingClients merging, int seed, int rounds)
    {
        using var stop = new CancellationTokenSource();
        var working = Task.WhenAll(
            eventual.WorkAsync(seed, stop.Token), strong.WorkAsync(seed, stop.Token), merging.WorkAsync(seed, stop.Token));
        var attending = AttendAsync();
        try
        {
            await Wait.UntilAsync("a write is optimistic", () => HasOptimisticWriteAsync(sites, 1));
            var faults = new FarFaults(sites, new Random(seed));
            foreach (var fault in Enumerable.Range(0, rounds).SelectMany(_ => faults.OneOfEach()))
            {
                await GoesOnAsync();
                await fault();
            }

            await GoesOnAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(working, attending);
        }

        // The accepted changes of && are among those of the clients that they share.
        long[] Accepted() => [eventual.Accepted - strong.Accepted, strong.Accepted, merging.Accepted];

        // The next fault waits for progress and not for time, so each meets requests however slow the machine is.
        async Task GoesOnAsync()
        {
            await sites.LinkedAsync();
            var before = Accepted();
            await Wait.UntilAsync(
                "changes of each operator are accepted",
                () => Accepted().Zip(before).All(counts => counts.First >= counts.Second + AcceptedBetweenFaults),
                RecoveryMax);
        }

        // Until the last client has its response: it may wait behind what is in doubt.
        async Task AttendAsync()
        {
            while (!working.IsCompleted)
            {
                await eventual.ResolveAsync();
                await Task.Delay(TimeSpan.FromSeconds(1));
            }
        }
    }
}
