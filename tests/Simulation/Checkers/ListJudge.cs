namespace Cheops.Tests.Simulation.Checkers;

/// <summary>Something was at a site for a while.</summary>
/// <param name="Site">The site.</param>
/// <param name="Name">Its name; only what is one thing has the same at several sites.</param>
/// <param name="From">Since when.</param>
/// <param name="Until">Until when; <see cref="long.MaxValue"/> while it is there.</param>
public sealed record Presence(string Site, string Name, long From, long Until);

/// <summary>A list of what several sites have together, as a client got it, on one page or many.</summary>
/// <param name="Names">The names in it, in their order.</param>
/// <param name="Scope">The sites that it was asked of.</param>
/// <param name="Missing">Those that it says are missing from it.</param>
/// <param name="AskedAt">When it was asked for.</param>
/// <param name="EndedAt">When its last page was there.</param>
/// <param name="IsWhole">Whether the client has come to its end.</param>
public sealed record JoinedList(
    IReadOnlyList<string> Names, IReadOnlyCollection<string> Scope, IReadOnlyCollection<string> Missing, long AskedAt,
    long EndedAt, bool IsWhole)
{
    /// <summary>What came to a site or left one meanwhile, or just before, so that the sites do not know of each other's yet.</summary>
    public IReadOnlySet<string> Moving { get; init; } = new HashSet<string>();

    /// <summary>Counts what its judge lets pass.</summary>
    public Allowances Allowances { get; init; } = new();
}

/// <summary>Whether a list of several sites has everything once, and nothing else.</summary>
public static class ListJudge
{
    /// <summary>What is wrong with a list.</summary>
    /// <param name="list">The list.</param>
    /// <param name="there">What was where.</param>
    public static IEnumerable<Violation> Judge(JoinedList list, IReadOnlyCollection<Presence> there)
    {
        var possible = there.Where(one => list.Scope.Contains(one.Site) && one.Until >= list.AskedAt && one.From <= list.EndedAt).ToArray();
        foreach (var (name, times) in list.Names.CountBy(name => name).Where(one => one.Value > 1))
        {
            if (times > possible.Count(one => one.Name == name) || !IsMoving(list, name))
                yield return new Violation("a list has nothing twice", $"{name} stands {times} times in the list of {Text(list)}");
        }

        foreach (var other in list.Names.Except(possible.Select(one => one.Name)))
            yield return new Violation(
                "a list has nothing from outside its scope", $"{other} stands in the list of {Text(list)}, which do not have it");
        if (!list.IsWhole) yield break;

        foreach (var lacking in possible.Where(
            one => !list.Missing.Contains(one.Site) && one.From < list.AskedAt && one.Until > list.EndedAt)
            .GroupBy(one => one.Name).Where(one => !list.Names.Contains(one.Key) && !IsMoving(list, one.Key)))
            yield return new Violation("a list lacks nothing",
                $"{lacking.Key} is at {string.Join(" and ", lacking.Select(one => one.Site))}, "
                    + $"and does not stand in the list of {Text(list)}");
    }

    private static bool IsMoving(JoinedList list, string name) =>
        list.Allowances.Excuse(Allowance.ListedWhileMoving, $"{name} {list.AskedAt}", list.Moving.Contains(name));

    private static string Text(JoinedList list) =>
        string.Join(" % ", list.Scope) + (list.Missing.Count > 0 ? $" without {string.Join(", ", list.Missing)}" : "");
}
