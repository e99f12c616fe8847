using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>A written world of the <see cref="Stores"/>. Times are in seconds, and all heals after the last step.</summary>
internal sealed record ItemStory(int SiteCount, Dialect Dialect, params Item[] Items)
{
    /// <summary>Whether it is judged as a world with all operators.</summary>
    public bool IsMixed { get; init; }

    public static string[] Sites(params int[] numbers) => Array.ConvertAll(numbers, number => $"Site{number}");

    /// <summary>A request, whose name in the story is <c>m</c> and its time.</summary>
    public static AskOfItem Ask(int at, int site, Verb verb, string what = "", string item = "item1") =>
        new(at * 1_000, at, item, $"Site{site}", "ann", verb, what) { Form = Form.MergePatch };

    public static Cut Cut(int at, int site, int other, int seconds = 999) =>
        new(at * 1_000, $"Site{site}", $"Site{other}", BothWays: true, seconds * 1_000, 0);

    /// <summary>Runs it, whatever the judges find. The seed decides only delays, and which requests a misbehaving service fails.</summary>
    public Outcome Run(IEnumerable<Step> steps, int seed = 2) => World.Run(ScenarioOf(steps, seed));

    /// <summary>Fails if it breaks a promise, and else returns what has happened.</summary>
    public string Passes(IEnumerable<Step> steps, int seed = 2) => Telling.Passes(ScenarioOf(steps, seed));

    private Scenario ScenarioOf(IEnumerable<Step> steps, int seed) =>
        Scenario.Of(seed, new Wishes { Merges = !IsMixed, Mixed = IsMixed, Sites = SiteCount }) with
        {
            Merges = new(Dialect, [.. Items], HasDetour: false) { IsMixed = IsMixed },
            Steps = [.. steps.OrderBy(step => step.AtMs)],
            Loss = 0,
            Duplication = 0,
            JitterMs = 0,
        };
}
