using System.Collections.Concurrent;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Coverage;

/// <summary>The worlds of one kind that the tests always run. Each runs once in a process, whichever test asks first.</summary>
/// <param name="options">How <c>scripts/simulate</c> draws them.</param>
/// <param name="draw">Draws the world of a seed.</param>
/// <param name="firstSeed">The seed of the first. The others follow it.</param>
/// <param name="inFirstTier">How many the first tier runs.</param>
/// <param name="inFullTier">How many the full tier runs, with those of the first.</param>
internal sealed class FixedWorlds(string options, Func<int, Scenario> draw, int firstSeed, int inFirstTier, int inFullTier)
{
    /// <summary>The first seed of the ordinary worlds.</summary>
    public const int FirstOrdinary = 20_261_223;

    private const string PlainOptions = "--changes 0 --neighbours 0 --herds 0 --offers 0 --rights 0 --strong 0 --cascades 0";

    private static readonly Wishes Plain =
        new() { Changes = false, Neighbours = false, Herds = false, Offers = false, Rights = false, Strong = false, Cascades = false };

    private readonly ConcurrentDictionary<int, Lazy<(string? Failure, IReadOnlySet<Encounter> Met)>> _results = [];

    public static FixedWorlds Ordinary { get; } = new("", seed => Scenario.Of(seed, new()), FirstOrdinary, 10, 160);

    public static FixedWorlds Strong { get; } = new(
        $"{PlainOptions} --strong 1, and --sites 3 for an odd seed, else 4",
        seed => Scenario.Of(seed, Plain with { Sites = 4 - (seed % 2), Strong = true }), FirstOrdinary, 0, 20);

    public static FixedWorlds Cascades { get; } = new(
        $"{PlainOptions} --cascades 1 --sites 3 --steps 1",
        seed => Scenario.Of(seed, Plain with { Sites = 3, Asks = 1, Cascades = true }), FirstOrdinary, 0, 16);

    public static FixedWorlds Rights { get; } = new(
        $"{PlainOptions} --rights 1 --sites 3 --steps 1",
        seed => Scenario.Of(seed, Plain with { Sites = 3, Asks = 1, Rights = true }), FirstOrdinary, 0, 16);

    public static FixedWorlds LateWitnesses { get; } = new(
        "(no option draws a late witness)",
        seed => LateWitness.Add(Scenario.Of(seed, Plain with { Sites = 4 - (seed % 2) })), FirstOrdinary, 0, 20);

    public static FixedWorlds Merges { get; } = new("--merges 1", seed => Scenario.Of(seed, new() { Merges = true }), 1, 8, 100);

    public static FixedWorlds Mixed { get; } = new("--mixed 1", seed => Scenario.Of(seed, new() { Mixed = true }), 1, 4, 24);

    public static FixedWorlds Restores { get; } =
        new("--mixed 1 --restores 1", seed => Scenario.Of(seed, new() { Mixed = true, Restores = true }), 1, 0, 20);

    public static FixedWorlds Recovery { get; } = new("--recovery 1", seed => Scenario.Of(seed, new() { Recovery = true }), 0, 7, 105);

    public static FixedWorlds Fleets { get; } = new("--fleets 1", seed => Scenario.Of(seed, new() { Fleets = true }), 1, 10, 80);

    public static FixedWorlds Chains { get; } = new("--chains 1", seed => Scenario.Of(seed, new() { Chains = true }), 1, 4, 40);

    public static FixedWorlds Sick { get; } = new("--sick 1", seed => Scenario.Of(seed, new() { Sick = true }), 0, 8, 32);

    // Three for each fault, since the sick site may not have a resource of the fleet yet.
    public static FixedWorlds SickFleets { get; } =
        new("--fleets 1 --sick 1", seed => Scenario.Of(seed, new() { Fleets = true, Sick = true }), 10, 0, 24);

    /// <summary>The seeds of the first tier.</summary>
    public TheoryData<int> FirstTier => Between(0, inFirstTier);

    /// <summary>The seeds that the full tier adds.</summary>
    public TheoryData<int> FullTier => FullTierFrom(inFirstTier);

    // The other kinds meet a pair only by chance, so the table must be whole without them.
    private static FixedWorlds[] Covering => [Recovery, Restores, Rights, Fleets, Sick, SickFleets];

    private IEnumerable<int> Seeds => Enumerable.Range(firstSeed, inFullTier);

    /// <summary>What the full tier's <see cref="Covering"/> worlds meet, and the reports of those that fail.</summary>
    public static (CoverageTable Table, List<string> Failures) Cover()
    {
        var (table, failures) = (new CoverageTable(), new ConcurrentQueue<string>());
        var worlds = Partitioner.Create(
            Covering.SelectMany(kind => kind.Seeds, (kind, seed) => (Kind: kind, Seed: seed)),
            EnumerablePartitionerOptions.NoBuffering);
        Parallel.ForEach(worlds, new() { MaxDegreeOfParallelism = Environment.ProcessorCount }, world =>
        {
            var (failure, met) = world.Kind.ResultOf(world.Seed);
            if (failure is null) table.Add(met);
            else failures.Enqueue(failure);
        });
        return (table, [.. failures]);
    }

    public TheoryData<int> FullTierFrom(int place) => Between(place, inFullTier);

    /// <summary>The seeds that the long tier adds, up to a number of worlds.</summary>
    public TheoryData<int> LongTier(int count) => Between(inFullTier, count);

    /// <summary>The seeds of the worlds from one place in their row up to another.</summary>
    public TheoryData<int> Between(int from, int until) => new(Enumerable.Range(firstSeed + from, until - from));

    /// <summary>Fails with a world's report if it breaks a promise.</summary>
    public void Passes(int seed)
    {
        if (ResultOf(seed).Failure is { } failure) Assert.Fail(failure);
    }

    private (string? Failure, IReadOnlySet<Encounter> Met) ResultOf(int seed) => _results.GetOrAdd(seed, _ => new(() =>
    {
        var scenario = draw(seed);
        var outcome = World.Run(scenario);
        var failure = outcome.Violations.IsEmpty ? null : $"--seeds 1 --seed {seed} {options}\n{Report.Whole(scenario, outcome)}";
        return (failure, outcome.Met);
    })).Value;
}
