using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Stories;

/// <summary>Runs written worlds, and tells what has happened in them.</summary>
internal static class Telling
{
    /// <summary>A world of three sites that has no application but the first.</summary>
    public static Wishes Calm { get; } = new()
    {
        Sites = 3,
        Changes = false,
        Neighbours = false,
        Herds = false,
        RealIds = false,
        Offers = false,
        Strong = false,
        Rights = false,
        Cascades = false,
        Slow = false,
    };

    /// <summary>Fails if the world breaks a promise, and else returns its story.</summary>
    public static string Passes(Scenario scenario)
    {
        var outcome = World.Run(scenario);
        if (!outcome.Violations.IsEmpty) Assert.Fail(Report.Whole(scenario, outcome));
        return StoryOf(outcome);
    }

    /// <summary>The same with other steps, and with links and leaders that fail only where a step says so.</summary>
    public static string Passes(Scenario scenario, IEnumerable<Step> steps) =>
        Passes(scenario with { Steps = [.. steps.OrderBy(step => step.AtMs)], Loss = 0, LeaderLostPerMille = 0 });

    public static string StoryOf(Outcome outcome) => string.Join('\n', outcome.Story.About(new HashSet<string>()));
}
