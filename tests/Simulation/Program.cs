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
    private const string Help = """
        simulate [--seeds N] [--seed S] [--sites N] [--steps N] [--changes 0|1] [--neighbours 0|1] [--herds 0|1] [--merges 0|1]
                 [--real-ids 0|1] [--offers 0|1] [--rights 0|1] [--strong 0|1] [--cascades 0|1] [--slow 0|1] [--mixed 0|1]
                 [--recovery 0|1] [--restores 0|1] [--fleets 0|1] [--no-extras] [--no-shrink]
        simulate --round-trips    counts the round trips of writes
        simulate --coverage       counts in how many of the tests' fixed worlds each operator meets each fault
        simulate --costs          counts what an operation costs

          --seeds N    how many worlds, each from a seed of its own (default 100)
          --seed S     the first seed (default: by chance)
          --sites N    how many sites, 2 to 50 (default: by the seed 3 to 5, now and then more)
          --steps N    how many requests clients make (default 60)
          --merges 1   runs worlds of &~ instead, which have none of the options with 0|1 below
          --mixed 1    the same with &, && and &~ at once, changes of operator, only and deep
          --restores 1  lets a site of each mixed world lose its disk, and restores its backup
          --recovery 1  the same with all operators, and a lost disk, an image, a snapshot, a backup, moves, a join or drift
          --fleets 1   runs worlds of a fleet instead, which have none of the options with 0|1 below
          --no-extras  a seed as it was before clients asked again (in seeds.txt: one without +)
          --changes 1  lets sites come and go in all worlds, 0 in none (default: in some, by the seed)
          --neighbours 1  gives sites a life of their own in all worlds without changes, 0 in none (default: in some, by the seed)
          --herds 1    has things divided between sites, and lists of several, in all worlds, 0 in none (default: in some, by the seed)
          --real-ids 1  has small ids, ids within parents and paths that are no ids in all worlds, 0 in none (default: by the seed)
          --offers 1   has revisions and references by number in all worlds without changes, 0 in none (default: by the seed)
          --strong 1   has replicants of && in all worlds without changes, 0 in none (default: by the seed)
          --rights 1   has users with rights by site in all worlds without changes, 0 in none (default: by the seed)
          --cascades 1  has a service that cascades and creates by PUT in all worlds without changes, 0 in none (default: by the seed)
          --slow 1     has lines of 100 to 600 ms, from 128 kbit/s, in all worlds, 0 in none (default: by the seed)
          --no-shrink  tells the story of a failing seed as it is
        """;

    public static int Main(string[] args)
    {
        if (args is ["--costs"]) return Counting.Costs.Judge(Console.Out, Counting.Costs.Rows) ? 0 : 1;
        if (args is ["--coverage"]) return PrintCoverage();
        if (args is ["--round-trips"]) return new Counting.RoundTrips(Console.Out).Judge() ? 0 : 1;
        if (!TryRead(args, out var seeds, out var seed, out var wishes, out var shrinks))
        {
            Console.Error.WriteLine(Help);
            return 2;
        }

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

    private static bool TryRead(string[] args, out int seeds, out int seed, out Wishes wishes, out bool shrinks)
    {
        (seeds, seed, wishes, shrinks) = (100, Random.Shared.Next(), new Wishes(), true);
        for (var i = 0; i < args.Length; i++)
        {
            if (args[i] == "--no-shrink")
            {
                shrinks = false;
                continue;
            }

            if (args[i] == "--no-extras")
            {
                wishes = wishes with { HasExtras = false };
                continue;
            }

            if (i + 1 == args.Length || !int.TryParse(args[i + 1], NumberStyles.None, CultureInfo.InvariantCulture, out var number))
                return false;
            switch (args[i++])
            {
                case "--seeds" when number > 0:
                    seeds = number;
                    break;
                case "--seed":
                    seed = number;
                    break;
                case "--sites" when number is >= 2 and <= 50:
                    wishes = wishes with { Sites = number };
                    break;
                case "--merges" when number is 0 or 1:
                    wishes = wishes with { Merges = number == 1 };
                    break;
                case "--mixed" when number is 0 or 1:
                    wishes = wishes with { Mixed = number == 1 };
                    break;
                case "--recovery" when number is 0 or 1:
                    wishes = wishes with { Recovery = number == 1 };
                    break;
                case "--restores" when number is 0 or 1:
                    wishes = wishes with { Restores = number == 1 };
                    break;
                case "--fleets" when number is 0 or 1:
                    wishes = wishes with { Fleets = number == 1 };
                    break;
                case "--changes" when number is 0 or 1:
                    wishes = wishes with { Changes = number == 1 };
                    break;
                case "--neighbours" when number is 0 or 1:
                    wishes = wishes with { Neighbours = number == 1 };
                    break;
                case "--herds" when number is 0 or 1:
                    wishes = wishes with { Herds = number == 1 };
                    break;
                case "--real-ids" when number is 0 or 1:
                    wishes = wishes with { RealIds = number == 1 };
                    break;
                case "--strong" when number is 0 or 1:
                    wishes = wishes with { Strong = number == 1 };
                    break;
                case "--cascades" when number is 0 or 1:
                    wishes = wishes with { Cascades = number == 1 };
                    break;
                case "--slow" when number is 0 or 1:
                    wishes = wishes with { Slow = number == 1 };
                    break;
                case "--offers" when number is 0 or 1:
                    wishes = wishes with { Offers = number == 1 };
                    break;
                case "--rights" when number is 0 or 1:
                    wishes = wishes with { Rights = number == 1 };
                    break;
                case "--steps" when number > 0:
                    wishes = wishes with { Asks = number };
                    break;
                default:
                    return false;
            }
        }

        return true;
    }
}
