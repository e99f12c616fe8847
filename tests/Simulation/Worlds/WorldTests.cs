using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Xunit.Abstractions;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>Whole meshes of agents: some seeds, those that failed once, and that a seed is always the same run. scripts/simulate looks for others.</summary>
public sealed partial class WorldTests(ITestOutputHelper output)
{
    private const int First = 20_261_223;
    private const int Seeds = 300;
    private const int SeedsOfFirstTier = 40;

    private static readonly Wishes Plain =
        new() { Changes = false, Neighbours = false, Herds = false, Offers = false, Rights = false, Strong = false, Cascades = false };

    private static readonly ParallelOptions OnAllCores = new() { MaxDegreeOfParallelism = Environment.ProcessorCount };

    [Fact]
    public void Some_seeds_break_no_promise() => AllPass(First, SeedsOfFirstTier);

    [Fact]
    [Trait("Tier", "full")]
    public void Many_seeds_break_no_promise() => AllPass(First + SeedsOfFirstTier, Seeds - SeedsOfFirstTier);

    [Fact]
    public void Seeds_that_failed_once_do_not_fail_again()
    {
        using var file = new StreamReader(typeof(WorldTests).Assembly.GetManifestResourceStream("seeds.txt")!);
        var known = file.ReadToEnd().Split('\n').Where(line => line.Length > 0 && line[0] != '#').Select(line => line.Split(' ', 4)).ToArray();
        Parallel.ForEach(known, OnAllCores, parts =>
            Passes(Number(parts[0]), new Wishes
            {
                Sites = Number(parts[1]),
                Asks = Number(string.Concat(parts[2].TakeWhile(char.IsAsciiDigit))),
                HasExtras = parts[2].Contains('+'),
                Changes = parts[2].Contains('*'),
                Neighbours = parts[2].Contains('~'),
                Herds = parts[2].Contains('%'),
                RealIds = parts[2].Contains('#'),
                Offers = parts[2].Contains('$'),
                Strong = parts[2].Contains('&'),
                Rights = parts[2].Contains('!'),
                Cascades = parts[2].Contains('^'),
                Slow = parts[2].Contains('/'),
            }));
        Assert.NotEmpty(known);
    }

    [Fact]
    public void A_site_whose_full_disk_has_kept_it_from_a_create_may_send_a_read_on() => Passes(8100439, new Wishes());

    [Fact]
    public void Strong_replicants_behave_as_one_copy() =>
        Parallel.For(0, 20, OnAllCores, i => Passes(First + i, Plain with { Sites = 3 + (i % 2), Strong = true }));

    [Fact]
    public void A_request_keeps_its_place_in_services_that_cascade_and_create_by_put() =>
        Parallel.For(First, First + 16, OnAllCores, seed => Passes(seed, Plain with { Sites = 3, Asks = 1, Cascades = true }));

    [Fact]
    public void Twenty_sites_break_no_promise()
    {
        Passes(First, new Wishes { Sites = 20 });
    }

    [Fact]
    public void Two_sites_that_begin_alone_get_a_witness_and_then_either_may_go()
    {
        Parallel.For(0, 60, OnAllCores, i =>
        {
            var wishes = Plain with { Sites = 3 + (i % 2) };
            var scenario = LateWitness.Add(Scenario.Of(First + i, wishes));
            var outcome = World.Run(scenario);
            Assert.True(outcome.Violations.IsEmpty, outcome.Violations.IsEmpty ? "" : Report.Whole(scenario, outcome));
        });
    }

    [Fact]
    public void Nobody_gets_more_than_the_application_gives() =>
        Parallel.For(First, First + 16, OnAllCores, seed => Passes(seed, Plain with { Sites = 3, Asks = 1, Rights = true }));

    [Fact]
    public void The_same_seed_is_the_same_run()
    {
        var scenario = Scenario.Of(First, new Wishes());
        Assert.Equal(World.Run(scenario).Trace, World.Run(scenario).Trace);
    }

    // Hash codes of strings, for one, are others in each process. The sites have several services, whose order must not follow them.
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void The_same_seed_is_the_same_run_in_another_process(int slow)
    {
        string[] arguments =
        [
            typeof(WorldTests).Assembly.Location, "--seeds", "1", "--seed", $"{First}", "--slow", $"{slow}",
            "--changes", "0", "--neighbours", "1", "--herds", "1",
        ];
        var wishes = new Wishes { Slow = slow == 1, Changes = false, Neighbours = true, Herds = true };
        var program = new ProcessStartInfo("dotnet", arguments) { RedirectStandardOutput = true };
        using var process = Process.Start(program)!;
        var there = Trace().Match(process.StandardOutput.ReadToEnd()).Groups[1].Value;
        process.WaitForExit();
        Assert.Equal($"{World.Run(Scenario.Of(First, wishes)).Trace:x16}", there);
    }

    private void AllPass(int first, int count)
    {
        var (watch, simulated) = (Stopwatch.StartNew(), 0L);
        Parallel.For(first, first + count, OnAllCores, seed => Interlocked.Add(ref simulated, Passes(seed, new Wishes()).Simulated.Ticks));
        var (minutes, factor) = (TimeSpan.FromTicks(simulated).TotalMinutes, (double)simulated / watch.Elapsed.Ticks);
        output.WriteLine($"{count} seeds, {minutes:0} min simulated, {factor:0} times as fast as real time");
    }

    private static Outcome Passes(int seed, Wishes wishes)
    {
        var scenario = Scenario.Of(seed, wishes);
        var outcome = World.Run(scenario);
        Assert.True(outcome.Violations.IsEmpty, $"seed {seed}, {scenario.Sites.Length} sites, {wishes.Asks} requests{(wishes.HasExtras ? "" : " --no-extras")}; scripts/simulate makes less of it\n{(outcome.Violations.IsEmpty ? "" : Report.Whole(scenario, outcome))}");
        return outcome;
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    [GeneratedRegex("trace ([0-9a-f]{16})")]
    private static partial Regex Trace();
}
