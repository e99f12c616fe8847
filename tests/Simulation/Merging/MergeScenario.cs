using System.Collections.Immutable;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>The kind of API that the <see cref="Stores"/> have.</summary>
internal enum Dialect
{
    /// <summary>As Kubernetes: names, containers, versions, controllers and asserted users.</summary>
    Cluster,

    /// <summary>As OpenStack: the service chooses ids, and agents pass credentials on.</summary>
    Cloud,

    /// <summary>The service chooses ids and counts versions, and has no profile.</summary>
    Plain,
}

/// <summary>What a client does to an item.</summary>
internal enum Verb
{
    Create,
    Delete,
    Set,
    Remove,
    Act,
    Read,
}

/// <summary>How a client sends a change of a field.</summary>
internal enum Form
{
    Put,
    MergePatch,
    JsonPatch,
}

/// <summary>A client's request. <c>What</c> is a field or an action, and an empty <c>Value</c> stands for the request's id.</summary>
internal sealed record AskOfItem(int AtMs, int Number, string Item, string Site, string User, Verb Verb, string What = "") : Step(AtMs)
{
    public string Value { get; init; } = "";

    public Form Form { get; init; }

    public bool NamesSites { get; init; }

    /// <summary>The site that its scope <c>only</c> names; null for a common change.</summary>
    public string? OnlyAt { get; init; }
}

/// <summary>A person changes an item's operator.</summary>
internal sealed record SetMode(int AtMs, string Item, string Site, string Operator) : Step(AtMs);

/// <summary>An agent ends a few of its steps after its service's next write.</summary>
internal sealed record CrashAtWrite(int AtMs, string Site, int AfterSteps, int DownMs) : Step(AtMs);

/// <summary>A site's service takes a user's token for expired, for a while.</summary>
internal sealed record Expire(int AtMs, string Site, string User, int ForMs) : Step(AtMs);

/// <summary>The items of a world of <c>&amp;~</c>. With a detour, the first two sites stay cut until the rest has settled.</summary>
/// <remarks>
/// Sites are cut off from all others or from some. Agents crash, also right after their service's write. Clocks are hours wrong, disks fill
/// up, services misbehave, and in one world of eight a site loses its disk. With odd seeds, logs are compacted early and whole records
/// travel.
/// </remarks>
internal sealed record MergeScenario(Dialect Dialect, ImmutableArray<Item> Items, bool HasDetour)
{
    private const int TurnMs = 1_000;
    private const int BurstMs = 3_000;

    public static string[] Users { get; } = ["ann", "bob", "eve"];

    /// <summary>Whether items have other operators too, so that a change may need other sites.</summary>
    public bool IsMixed { get; init; }

    public Item this[string name] => Items.First(item => item.Name == name);

    /// <summary>Draws a world. In one of eight nothing goes wrong, and each change arrives before the next.</summary>
    public static Scenario Of(int seed, Wishes wishes)
    {
        var chance = new Random(unchecked((seed * 715_827_883) ^ 0x3E26_E001));
        var count = wishes.Sites > 0 ? wishes.Sites : Any(chance, [2, 3, 3, 3, 4]);
        ImmutableArray<string> sites = [.. Enumerable.Range(1, count).Select(number => $"Site{number}")];
        var dialect = Any(chance, [Dialect.Cluster, Dialect.Cluster, Dialect.Cloud, Dialect.Plain]);
        var (harm, length) = (chance.Next(8), chance.Next(10_000, 40_000));
        ImmutableArray<Item> items = [.. ItemsOf(chance, sites, dialect, Math.Max(1, wishes.Asks / 12))];
        var asks = items.SelectMany(item => Asks(chance, item, dialect, length)).OrderBy(ask => ask.AtMs).ToList()
            .Select((ask, index) => ask with { Number = index + 1, AtMs = harm == 0 ? index * TurnMs : ask.AtMs });
        Step[] faults = harm == 0 ? [] : [.. Cuts(chance, sites, length), .. Faults(chance, sites, length, harm)];
        if (harm == 0) items = [.. items.Select(item => item with { IsSequential = true })];
        var steps = asks.Concat(faults);

        // In bursts, requests and faults meet within the time that one request takes.
        if (harm > 0 && chance.Next(2) == 0) steps = steps.Select(step => step with { AtMs = step.AtMs - (step.AtMs % BurstMs * 9 / 10) });
        return new Scenario
        {
            Seed = seed,
            Sites = sites,
            Things = ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty,
            Merges = new(dialect, items, HasDetour: count > 2 && harm is 2 or 4),
            Steps = [.. steps.OrderBy(step => step.AtMs)],
            Loss = harm == 0 || chance.Next(4) > 0 ? 0 : chance.NextDouble() * 0.02,
            Duplication = chance.Next(4) > 0 ? 0 : chance.NextDouble() * 0.05,
            JitterMs = chance.Next(30),
            DriftPpm = chance.Next(200),
        };
    }

    public static T Any<T>(Random chance, IReadOnlyList<T> all) => all[chance.Next(all.Count)];

    private static IEnumerable<Item> ItemsOf(Random chance, ImmutableArray<string> sites, Dialect dialect, int count)
    {
        Usage[] common = [Usage.OwnFields, Usage.SameFields, Usage.Limits, Usage.Stock, Usage.Lives];
        Usage[] usages = [.. common, .. common, Usage.Unwanted, .. dialect == Dialect.Cluster ? [Usage.Taken] : (Usage[])[]];
        var hasContainer = dialect == Dialect.Cluster && chance.Next(3) == 0;
        if (hasContainer) yield return new Item("room1", Usage.Container, sites);
        for (var number = 1; number <= count; number++)
        {
            var scope = sites.Length > 2 && chance.Next(4) == 0 ? sites.RemoveAt(chance.Next(sites.Length)) : sites;
            var usage = Any(chance, usages);
            yield return new Item($"item{number}", usage, scope)
            {
                Container = hasContainer && usage != Usage.Taken && chance.Next(2) == 0 ? "room1" : null,
                IsSequential = chance.Next(5) == 0,
            };
        }
    }

    private static IEnumerable<AskOfItem> Asks(Random chance, Item item, Dialect dialect, int length)
    {
        string[] sites = item.IsSequential ? [item.Sites[0]] : [.. item.Sites.SkipLast(item.Usage == Usage.Taken ? 1 : 0)];
        var begin = item.Usage == Usage.Container ? 0 : chance.Next(length / (item.Container is null ? 8 : 2));
        yield return Ask(begin, Verb.Create);
        if (item.Usage == Usage.Container)
        {
            if (chance.Next(3) > 0) yield return Ask(chance.Next(length / 3, length), Verb.Delete);
            yield break;
        }

        for (var left = chance.Next(4, 20); left > 0; left--)
            yield return Change(chance, item.Usage, dialect, Ask(chance.Next(begin, length), Verb.Set));

        AskOfItem Ask(int at, Verb verb) => new(at, 0, item.Name, Any(chance, sites), Any(chance, Users), verb)
        {
            Form = (Form)chance.Next(3),
            NamesSites = chance.Next(4) == 0,
        };
    }

    public static AskOfItem Change(Random chance, Usage usage, Dialect dialect, AskOfItem ask)
    {
        var key = usage is Usage.OwnFields or Usage.Unwanted ? ask.Site : Any(chance, ["a", "b"]);
        return (usage, chance.Next(12)) switch
        {
            (Usage.OwnFields or Usage.SameFields, < 3) or (Usage.Stock, 7) => ask with { Verb = Verb.Act, What = "increment" },
            (Usage.SameFields, 3) when dialect != Dialect.Plain => ask with { Verb = Verb.Act, What = Any(chance, ["start", "stop"]) },
            (Usage.SameFields, 4) when dialect == Dialect.Cluster => ask with { What = "replicas", Value = "1" },
            (Usage.Limits, < 9) => ask with { What = Any(chance, ["min", "max", "size"]), Value = $"{chance.Next(1, 10)}" },
            (Usage.Stock, < 5) => ask with { Verb = Verb.Act, What = Any(chance, ["sell", "sell", "sell", "double"]) },
            (Usage.Stock, < 7) => ask with { What = "stock", Value = "1" },
            (Usage.Lives, < 4) when dialect == Dialect.Cluster => ask with { Verb = Verb.Create },
            (Usage.Lives, 4) => ask with { Verb = Verb.Delete },
            (Usage.Lives, 5 or 6) when dialect == Dialect.Cluster => ask with { Verb = Verb.Delete },
            (Usage.Unwanted, < 3) => ask with { What = Stores.Unwanted },
            (_, 11) when dialect == Dialect.Cluster =>
                ask with { User = MergeHistory.Controller, What = Stores.Tuned, Form = Form.MergePatch, NamesSites = false },
            _ => ask with { Verb = chance.Next(4) == 0 ? Verb.Remove : Verb.Set, What = Any(chance, [key, $"env[{key}]"]) },
        };
    }

    // A site is cut off from all others, or from some.
    public static IEnumerable<Step> Cuts(Random chance, ImmutableArray<string> sites, int length)
    {
        for (var left = chance.Next(1, 5); left > 0; left--)
        {
            var (at, site, isWhole, time) = (chance.Next(length), Any(chance, sites), chance.Next(3) > 0, chance.Next(1_000, length));
            foreach (var other in sites.Where(other => other != site && (isWhole || chance.Next(2) == 0)))
            {
                var flap = chance.Next(8) == 0 ? chance.Next(50, 3_000) : 0;
                yield return new Cut(at, site, other, isWhole || chance.Next(3) > 0, time + chance.Next(3_000), flap);
            }
        }
    }

    // The more harm, the more kinds: 2 has wrong clocks, 3 and 4 agents that end, 5 and 6 bad services. 7 has a lost disk instead.
    public static IEnumerable<Step> Faults(Random chance, ImmutableArray<string> sites, int length, int harm)
    {
        if (harm == 7) yield return new LoseData(chance.Next(length), Any(chance, sites), DataLoss.Everything, chance.Next(1, 8_000));
        for (var left = harm == 1 ? 0 : chance.Next(2, 9); left > 0; left--)
        {
            var (at, site, time) = (chance.Next(length), Any(chance, sites), chance.Next(100, 8_000));
            yield return chance.Next(harm switch { 2 => 1, 5 or 6 => 14, _ => 8 }) switch
            {
                0 => new ClockJump(at, site, chance.Next(-10_000_000, 10_000_000)),
                < 3 => new CrashAtWrite(at, site, chance.Next(12), time / 2),
                < 6 => new Crash(at, site, chance.Next(1, 200), time / 2),
                6 => new Stop(at, site, time),
                7 => new Freeze(at, site, time),
                8 => new DiskFull(at, site, time),
                9 => new Expire(at, site, Any(chance, Users), time),
                _ => new Trouble(at, site, (Mishap)chance.Next((int)Mishap.Hangs + 1), time),
            };
        }
    }
}
