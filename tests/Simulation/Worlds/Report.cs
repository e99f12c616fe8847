using System.Globalization;
using System.Text;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Coverage;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>What a person is told of a run.</summary>
internal static class Report
{
    private const int StoryLinesMax = 400;

    /// <summary>One line for a run.</summary>
    public static string Line(Scenario scenario, Outcome outcome, TimeSpan took) => string.Create(
        CultureInfo.InvariantCulture,
        $"seed {scenario.Seed}: {(outcome.Violations.IsEmpty ? "ok" : $"FAILED ({outcome.Violations[0].Promise})")}, "
            + $"{outcome.Simulated.TotalSeconds:0} s simulated in {took.TotalMilliseconds:0} ms, {outcome.Counts}, "
            + $"trace {outcome.Trace:x16}")
        + (outcome.Met.Count > 0 ? $"\n  met: {CoverageTable.Describe(outcome.Met)}" : "");

    /// <summary>How many requests each allowance has excused in some worlds, and in how many of them.</summary>
    public static string Allowed(IEnumerable<IReadOnlyDictionary<Allowance, int>> worlds) => string.Concat(
        from made in worlds.SelectMany(world => world)
        group made.Value by made.Key into counts
        orderby counts.Key
        select $"allowed {counts.Key}: {counts.Sum()} requests in {counts.Count()} worlds\n");

    /// <summary>All of a run that failed: what it broke, the scenario, the story of what is concerned.</summary>
    public static string Whole(Scenario scenario, Outcome outcome)
    {
        var text = new StringBuilder();
        foreach (var violation in outcome.Violations.Take(10))
            text.Append(CultureInfo.InvariantCulture, $"  broken: {violation.Promise}: {violation.Detail}\n");
        text.Append(CultureInfo.InvariantCulture, $"  the scenario, {scenario.Steps.Length} steps; "
            + $"leader lost {scenario.LeaderLostPerMille}/1000, forgets commit {scenario.ForgetsCommit}, loss {scenario.Loss:0.000}, "
            + $"duplication {scenario.Duplication:0.000}, jitter {scenario.JitterMs} ms:\n");
        if (scenario.Lines is { } slow) text.Append(CultureInfo.InvariantCulture, $"    {slow}\n");
        if (scenario.Fleet is { } fleet) text.Append(CultureInfo.InvariantCulture, $"    {fleet}, repairs drift {scenario.RepairsDrift}\n");
        if (scenario.Guards is { } guards)
        {
            var (prefixing, narrowing) = (string.Join(", ", guards.Prefixing), string.Join(", ", guards.Narrowing));
            text.Append(CultureInfo.InvariantCulture, $"    users asserted {guards.IsAsserted}, dry runs {guards.HasDryRuns}, ")
                .Append(CultureInfo.InvariantCulture, $"prefixes at [{prefixing}], [{guards.ReadOnly}] only reads at [{narrowing}]\n");
        }

        foreach (var item in scenario.Merges?.Items.Where(item => outcome.Concerned.Contains(item.Name)) ?? [])
        {
            var scope = string.Join($" {item.Operator} ", item.Sites);
            text.Append(CultureInfo.InvariantCulture, $"    {item.Name}, {item.Usage}, at {scope}\n");
        }

        foreach (var account in scenario.Ledgers?.Accounts.Where(account => outcome.Concerned.Contains(account.Name)) ?? [])
        {
            var scope = string.Join($" {account.Operator} ", account.Sites);
            text.Append(CultureInfo.InvariantCulture, $"    {account.Name} at {scope}; ids by the service {scenario.Ledgers!.CountsIds}, ")
                .Append(CultureInfo.InvariantCulture, $"logs reclaimed {scenario.ReclaimsLogs}\n");
        }

        foreach (var step in scenario.Steps)
            text.Append(CultureInfo.InvariantCulture, $"    {step}").Append(
                step is Ask ask ? $" of {string.Join(" & ", scenario.Things[ask.Thing])}"
                    : step is AskOfBox of ? $" of {string.Join(" & ", scenario.Boxes[of.Box])}"
                    : step is AskOfHerd { Act: Checkers.HerdAct.Make } made ? $" of {string.Join(" % ", scenario.Herds[made.Herd])}"
                    : "").Append('\n');
        var lines = outcome.Story.About(outcome.Concerned).ToArray();
        text.Append(CultureInfo.InvariantCulture,
            $"  the story{(outcome.Concerned.Count > 0 ? $" of {string.Join(", ", outcome.Concerned)}" : "")}"
                + $"{(lines.Length > StoryLinesMax ? $", the first {StoryLinesMax} of {lines.Length} lines" : "")}:\n");
        foreach (var line in lines.Take(StoryLinesMax)) text.Append("    ").Append(line).Append('\n');
        return text.ToString();
    }
}
