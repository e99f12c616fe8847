using System.Diagnostics;
using System.Globalization;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.System.Harness;
using Xunit.Abstractions;

namespace Cheops.Tests.System.Soak;

/// <summary>
/// The campaign of <c>scripts/soak</c>: agents as processes in network namespaces, clients that change and read, faults at
/// random, and the checkers of the simulation as judges. Set by CHEOPS_TEST_MINUTES (default 5), CHEOPS_TEST_SITES (3 to 5),
/// CHEOPS_TEST_RESTS (how often all has to come to rest, default 1) and CHEOPS_TEST_SEED, which repeats a run's choices;
/// CHEOPS_TEST_PROGRESS names a file to follow it.
/// </summary>
[Trait("Needs", "root")]
[Collection(Busy.Name)]
[Trait("Tier", "long")]
public sealed class SoakTests(ITestOutputHelper output)
{
    private const double DefaultMinutes = 5;

    private static readonly TimeSpan TellEvery = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RestWithin = TimeSpan.FromMinutes(3);

    private readonly long _started = Stopwatch.GetTimestamp();

    [Fact]
    public async Task NothingIsLostOrDoubledWhateverIsKilledCutOrFull()
    {
        var seed = TestSeed.Value;
        var count = Math.Clamp((int)Number("CHEOPS_TEST_SITES", 3), 3, 5);
        var minutes = Number("CHEOPS_TEST_MINUTES", DefaultMinutes);
        var rests = Math.Max(1, (int)Number("CHEOPS_TEST_RESTS", 1));
        Tell($"{count} sites, {minutes} minutes, CHEOPS_TEST_SEED={seed}");
        await using var sites = await SoakSites.StartAsync(count);
        var trouble = await sites.Hosts.FindTroubleAsync();
        Tell(trouble switch
        {
            LinkTrouble.DelayAndLoss => "links are slow and lossy by netem",
            LinkTrouble.Loss => "this kernel has no netem: links are lossy by nftables, and never slow",
            _ => "this kernel has neither netem nor nftables' random numbers: links are cut, and never slow or lossy",
        });
        var clients = new SoakClients(sites);
        var faults = new SoakFaults(sites, trouble);
        try
        {
            // What is stuck until an agent starts again is seen only at a rest: the next kill would hide it.
            for (var round = 0; round < rests; round++)
            {
                await RunAsync(clients, faults, seed + (round * 1000), TimeSpan.FromMinutes(minutes / rests));
                Tell("the faults have ended: waiting until nothing is left to do");
                await sites.LinkedAsync();
                await clients.RestAsync(RestWithin);
            }

            await clients.AskAgainAsync();
            await sites.NoteRestAsync(clients.Replicants);
        }
        catch (Exception e) when (e is TimeoutException or InvalidOperationException)
        {
            throw new InvalidOperationException(
                $"seed {seed}: {e.Message}\n{await sites.StandingAsync()}\n{faults.Summary}\n{sites.Logs()}", e);
        }

        var broken = Check.Everything(sites.History).Select(one => $"{one.Promise}: {one.Detail}").Concat(clients.Lies).ToList();
        Tell($"{clients.Summary}; {faults.Summary}; "
            + (broken.Count == 0
                ? "nothing lost, nothing doubled, one order, ids one to one, status true"
                : $"{broken.Count} promises broken"));
        Assert.True(broken.Count == 0,
            $"seed {seed}:\n{string.Join('\n', broken.Take(50).Select(one => $"{one}\n{sites.StoryOf(one)}"))}\n{sites.Logs()}");
        Assert.True(clients.Accepted > 0 && faults.Count > 0, "nothing happened");
    }

    private async Task RunAsync(SoakClients clients, SoakFaults faults, int seed, TimeSpan most)
    {
        using var stop = new CancellationTokenSource(most);
        var working = clients.WorkAsync(seed, stop.Token);
        var tasks = new[] { working, faults.BreakAsync(seed, stop.Token), AttendAsync(clients, faults, working) };

        // One that fails ends the others.
        await Task.WhenAny(tasks);
        await stop.CancelAsync();
        await Task.WhenAll(tasks);
    }

    // Until the last client has its answer: it may wait behind what is in doubt.
    private async Task AttendAsync(SoakClients clients, SoakFaults faults, Task working)
    {
        var told = Stopwatch.GetTimestamp();
        while (!working.IsCompleted)
        {
            await clients.ResolveAsync();
            if (Stopwatch.GetElapsedTime(told) >= TellEvery)
            {
                told = Stopwatch.GetTimestamp();
                Tell($"{clients.Summary}; {faults.Summary}");
            }

            await Task.Delay(TimeSpan.FromSeconds(1), CancellationToken.None);
        }
    }

    private void Tell(string line)
    {
        var text = $"{Stopwatch.GetElapsedTime(_started):hh\\:mm\\:ss} {line}";
        output.WriteLine(text);
        if (Environment.GetEnvironmentVariable("CHEOPS_TEST_PROGRESS") is { Length: > 0 } file) File.AppendAllText(file, text + "\n");
    }

    private static double Number(string variable, double otherwise) =>
        double.TryParse(Environment.GetEnvironmentVariable(variable), NumberStyles.Float, CultureInfo.InvariantCulture, out var number)
            ? number
            : otherwise;
}
