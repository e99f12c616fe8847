using Cheops.Tests.Simulation.Checkers;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>A site is there only from some time on: others have not heard of it before.</summary>
internal sealed record StartLate(int AtMs, string Site) : Step(AtMs);

/// <summary>
/// Worlds in which two sites begin alone, and the others come later: the two are founded without a witness, and get one under whatever
/// goes wrong meanwhile.
/// </summary>
internal static class LateWitness
{
    /// <summary>What is made when one of the two is gone.</summary>
    public const string Last = "name9100";

    /// <summary>Gives all things of a scenario to its first two sites, and lets the others come late.</summary>
    public static Scenario Add(Scenario scenario)
    {
        var chance = new Random(unchecked((scenario.Seed * 104_729) + 13));
        var (pair, late) = (scenario.Sites[..2], scenario.Sites[2..]);
        var length = scenario.Steps.Max(step => step.AtMs);
        return scenario with
        {
            Things = scenario.Things.SetItems(scenario.Things.Where(thing => !thing.Key.StartsWith("name9", StringComparison.Ordinal))
                .Select(thing => KeyValuePair.Create(thing.Key, pair))).Add(Last, pair),
            Steps = [.. scenario.Steps.Concat(late.Select(site => new StartLate(chance.Next(length), site))).OrderBy(step => step.AtMs)],
        };
    }
}

internal sealed partial class World
{
    // Two sites that began alone have a witness by now: either of them may go.
    private void GoOnWithoutOne()
    {
        RunUntil(NowMs + 60_000, () => Groups.Rosters.All(HasWitness) && IsAtRest);
        foreach (var group in Groups.Rosters.Where(group => !HasWitness(group)))
            Violate("a pair gets a witness", $"{string.Join(" & ", group.Founding.Sites)} have none");
        if (!Groups.Rosters.All(HasWitness)) return;
        var pair = Scenario.Things[LateWitness.Last];
        var (gone, left) = Scenario.Seed % 2 == 0 ? (pair[0], pair[1]) : (pair[1], pair[0]);
        Life.Run(SiteNamed(gone).Crash);
        RunUntil(NowMs + MeetMs, static () => false);
        _clients.Begin(new Ask(0, 9100, left, Deed.Create, LateWitness.Last, false, 0));
        RunUntil(NowMs + RestMaxMs, () => _clients.AreQuiet);
        if (History.Asked.All(one => one.Id != "op9100" || one.Told != Checkers.Told.Accepted))
            Violate("goes on", $"{LateWitness.Last} could not be made at {left} while {gone} was gone");
        Life.Run(SiteNamed(gone).Start);
        RunUntil(NowMs + RestMaxMs, () => _clients.AreQuiet && IsAtRest);
    }

    private static bool HasWitness(Raft.Protocol.FoundingRecord group) => group.Founding.Sites.Length != 2 || group.Voters.Length == 3;
}
