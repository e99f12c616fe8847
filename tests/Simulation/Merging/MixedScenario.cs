using System.Collections.Immutable;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Merging.MergeScenario;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Draws worlds in which the <see cref="Stores"/> have items of all operators, which people change while clients write.</summary>
internal static class MixedScenario
{
    private const string Room = "room1";
    private const int BurstMs = 3_000;
    private static readonly string[] Operators = ["&", "&&", "&~"];

    /// <summary>Draws a world. In one of seven nothing goes wrong, and a disk is lost only where that is wished for.</summary>
    public static Scenario Of(int seed, Wishes wishes)
    {
        var chance = new Random(unchecked((seed * 715_827_883) ^ 0x313D_0A11));
        var count = wishes.Sites > 0 ? wishes.Sites : Any(chance, [2, 3, 3, 3, 4]);
        ImmutableArray<string> sites = [.. Enumerable.Range(1, count).Select(number => $"Site{number}")];
        var dialect = Any(chance, [Dialect.Cluster, Dialect.Cluster, Dialect.Cloud, Dialect.Plain]);
        var (harm, length) = (chance.Next(7), chance.Next(20_000, 60_000));
        ImmutableArray<Item> items = [.. ItemsOf(chance, sites, dialect, Math.Max(1, wishes.Asks / 15))];
        var asks = items.SelectMany(item => Asks(chance, item, dialect, length)).OrderBy(ask => ask.AtMs).ToList()
            .Select((ask, index) => ask with { Number = index + 1 });
        Step[] steps = [.. asks, .. items.SelectMany(item => Modes(chance, item, length))];
        if (harm > 0) steps = [.. steps, .. Cuts(chance, sites, length / 3).Select(Later), .. Faults(chance, sites, length, harm)];

        // A change of operator takes a fraction of a second, so faults and requests meet it only in bursts.
        if (chance.Next(3) > 0) steps = [.. steps.Select(step => step with { AtMs = step.AtMs - (step.AtMs % BurstMs * 9 / 10) })];
        if (wishes.Restores) steps = [.. steps, .. Restore(new Random(unchecked((seed * 48_271) ^ 0x0BAC_C0FF)), sites, length)];
        return new Scenario
        {
            Seed = seed,
            Sites = sites,
            Things = ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty,
            Merges = new(dialect, items, HasDetour: false) { IsMixed = true },
            Steps = [.. steps.OrderBy(step => step.AtMs)],
            LeaderLostPerMille = harm == 0 ? 0 : Any(chance, [0, 0, 20]),
            Loss = harm == 0 || chance.Next(4) > 0 ? 0 : chance.NextDouble() * 0.02,
            Duplication = chance.Next(4) > 0 ? 0 : chance.NextDouble() * 0.05,
            JitterMs = chance.Next(30),
            DriftPpm = chance.Next(200),
            ReclaimsLogs = wishes.Restores,
        };

        // Cuts are short, since a change of operator needs all sites.
        Step Later(Step cut) => cut with { AtMs = cut.AtMs * 3 };
    }

    // The backup is fresh, so that it has every own value. By chance of its own, so that the seed's other steps stay.
    private static Step[] Restore(Random chance, ImmutableArray<string> sites, int length)
    {
        var (at, site) = (chance.Next(length / 3, length), Any(chance, sites));
        return [new TakeBackup(at, site), new LoseDisk(at, site, DataLoss.Everything, WithService: false, chance.Next(1, 4_000))];
    }

    private static IEnumerable<Item> ItemsOf(Random chance, ImmutableArray<string> sites, Dialect dialect, int count)
    {
        var hasRoom = dialect == Dialect.Cluster && chance.Next(3) > 0;
        if (hasRoom) yield return new Item(Room, Usage.Container, sites) { IsNeed = true };
        for (var number = 1; number <= count; number++)
        {
            var isInRoom = hasRoom && chance.Next(2) == 0;
            var scope = !isInRoom && sites.Length > 2 && chance.Next(3) == 0 ? sites.RemoveAt(chance.Next(sites.Length)) : sites;
            yield return new Item($"item{number}", Any(chance, [Usage.OwnFields, Usage.SameFields]), scope)
            {
                Container = isInRoom ? Room : null,
                Operator = Any(chance, Operators),
            };
        }
    }

    private static IEnumerable<AskOfItem> Asks(Random chance, Item item, Dialect dialect, int length)
    {
        if (item.IsNeed)
        {
            yield return Ask(0, Verb.Create) with { Site = item.Sites[0] };
            yield break;
        }

        var begin = chance.Next(BurstMs, BurstMs + (length / 8));
        yield return item.Container is null ? Ask(begin, Verb.Create) : Ask(begin, Verb.Create) with { Site = item.Sites[0] };
        for (var left = chance.Next(8, 24); left > 0; left--)
        {
            var ask = Change(chance, item.Usage, dialect, Ask(chance.Next(begin, length), Verb.Set));

            // Only &~ keeps a controller's request at its site.
            if (ask.User == MergeHistory.Controller) continue;
            yield return item.Usage == Usage.SameFields && ask.What == "b" && chance.Next(2) == 0 ? ask with { What = Stores.Own } : ask;
            if (ask.What == "increment") yield return Ask(ask.AtMs + chance.Next(1_500), Verb.Read);
        }

        // A site gets one own value at most. A client that sends an earlier one back would mean it for all sites.
        foreach (var site in chance.Next(3) == 0 ? item.Sites.Where(_ => chance.Next(2) == 0) : [])
            yield return Ask(chance.Next(begin, length), Verb.Set) with { What = Stores.Own, Form = Form.MergePatch, OnlyAt = site };
        if (item.Usage == Usage.SameFields && chance.Next(4) == 0) yield return Ask(chance.Next(length / 2, length), Verb.Delete);

        AskOfItem Ask(int at, Verb verb) => new(at, 0, item.Name, Any(chance, item.Sites), Any(chance, Users), verb)
        {
            Form = (Form)chance.Next(3),
            NamesSites = chance.Next(4) == 0,
        };
    }

    private static IEnumerable<Step> Modes(Random chance, Item item, int length) => Enumerable.Range(0, chance.Next(2, 8))
        .Select(_ => new SetMode(chance.Next(BurstMs, length), item.Name, Any(chance, item.Sites), Any(chance, Operators)));
}
