using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation;

/// <summary>What scripts/simulate runs.</summary>
internal static class Program
{
    public static int Main(string[] args)
    {
        if (args is ["--costs"]) return Counting.Costs.Judge(Console.Out, Counting.Costs.Rows) ? 0 : 1;
        if (args is ["--coverage"]) return PrintCoverage();
        if (args is ["--round-trips"]) return new Counting.RoundTrips(Console.Out).Judge() ? 0 : 1;
        Arguments arguments;
        try
        {
            arguments = Arguments.Read(args, Random.Shared.Next());
        }
        catch (FormatException e)
        {
            Console.Error.WriteLine($"simulate: {e.Message}. scripts/simulate --help lists the options");
            return 2;
        }

        return RunWorlds(arguments);
    }

    private static int RunWorlds(Arguments arguments)
    {
        var (seed, seeds, wishes, shrinks) = arguments;
        var (failed, allowed) = (0, new List<IReadOnlyDictionary<Allowance, int>>());
        var (simulated, watch) = (TimeSpan.Zero, Stopwatch.StartNew());

        // Each world is one thread's; they are told of in the order of their seeds.
        var numbers = Partitioner.Create(Enumerable.Range(0, seeds), EnumerablePartitionerOptions.NoBuffering)
            .AsParallel().AsOrdered().WithMergeOptions(ParallelMergeOptions.NotBuffered);
        var worlds = ParallelEnumerable.Select(numbers, i =>
        {
            var (scenario, own) = (Scenario.Of(unchecked(seed + i), wishes), Stopwatch.StartNew());
            return (Scenario: scenario, Outcome: World.Run(scenario), Took: own.Elapsed);
        });
        foreach (var (told, found, took) in worlds)
        {
            var (scenario, outcome) = (told, found);
            Console.WriteLine(Report.Line(scenario, outcome, took));
            simulated += outcome.Simulated;
            allowed.Add(outcome.Allowed);
            if (outcome.Violations.IsEmpty) continue;
            failed++;
            if (shrinks) (scenario, outcome) = Shrinker.Shrink(scenario, outcome, World.Run);
            Console.WriteLine(Report.Whole(scenario, outcome));
        }

        Console.Write(Report.Allowed(allowed));
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"{seeds} seeds, {failed} failed; {simulated.TotalMinutes:0} min simulated in {watch.Elapsed.TotalSeconds:0} s, "
                + $"{simulated / watch.Elapsed:0} times as fast as real time"));
        return failed == 0 ? 0 : 1;
    }

    private static int PrintCoverage()
    {
        var (table, failures) = FixedWorlds.Cover();
        foreach (var failure in failures) Console.Error.WriteLine(failure);
        Console.Write(table.ToMarkdown());
        return failures.Count == 0 && !table.Empty.Any() ? 0 : 1;
    }
}
