using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Cheops.Tests.Simulation.Fleets;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Merging.MergeScenario;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>A client gives an item the value <c>writeNUMBER</c>, and creates the item if there is none.</summary>
internal sealed record Stock(int AtMs, int Number, string Site, string Item) : Step(AtMs)
{
    /// <summary>The site whose service does not take the value from its agent; null for none.</summary>
    public string? RefusedAt { get; init; }

    /// <summary>Whether pods with this value crash soon after they are ready.</summary>
    public bool Crashes { get; init; }

    /// <summary>Whether the client first runs a sync hook, and deletes that when it has succeeded.</summary>
    public bool Migrates { get; init; }

    /// <summary>The site at which that hook fails; null for none.</summary>
    public string? HookFailsAt { get; init; }

    /// <summary>Whether its scope has the labels, so that it may found the fleet.</summary>
    public bool Founds { get; init; }

    public string Value => $"write{Number}";

    public string Hook => $"{Goods.Hook}{Number}";
}

/// <summary>A client deletes an item.</summary>
internal sealed record Unstock(int AtMs, string Site, string Item) : Step(AtMs);

/// <summary>An administrator runs <c>cheops fleets VERB</c>.</summary>
internal sealed record FleetCommand(int AtMs, string Site, string Verb, string Body = "{}") : Step(AtMs)
{
    public static FleetCommand Set(int atMs, string site, string setting, string value) =>
        new(atMs, site, "set", $$"""{"{{setting}}":"{{value}}"}""");

    public static FleetCommand Found(int atMs, string site, string soak) =>
        new(atMs, site, "set", $$"""{"service":"{{Tills.Service}}","labels":"kind=shop","soak":"{{soak}}"}""");

    public static FleetCommand Pin(int atMs, string site, string pinned, bool pins = true) =>
        new(atMs, site, pins ? "pin" : "unpin", $$"""{"sites":["{{pinned}}"]}""");

    public static FleetCommand Delete(int atMs, string site, bool removes) =>
        new(atMs, site, "delete", $$"""{"resources":"{{(removes ? "remove" : "keep")}}"}""");

    /// <summary>An override without a text is removed.</summary>
    public static FleetCommand Override(int atMs, string site, StoreOverride one)
    {
        var body = new JsonObject { ["resource"] = $"{Till.Items}/{one.Item}", ["field"] = "spec.store" };
        if (one.Site.Length > 0) body["site"] = one.Site;
        if (one.Labels.Length > 0) body["labels"] = one.Labels;
        if (one.Text.Length > 0) body["value"] = $"\"{one.Text}\"";
        return new(atMs, site, "override", $$"""{"overrides":[{{body.ToJsonString()}}]}""");
    }
}

/// <summary>An administrator gives a site the label <c>store</c>. Only stories have it, since judges take it for done.</summary>
internal sealed record NumberShop(int AtMs, string Site) : Step(AtMs);

/// <summary>All pods of a site crash for a while.</summary>
internal sealed record CrashPods(int AtMs, string Site, int ForMs) : Step(AtMs);

/// <summary>What a world of a chain has beyond one of a fleet.</summary>
/// <param name="North">The sites with the label <c>region=north</c>.</param>
/// <param name="Unnumbered">The sites without the label <c>store</c>, until a person mends that.</param>
internal sealed record ChainScenario(ImmutableArray<string> North, ImmutableArray<string> Unnumbered)
{
    /// <summary>The beginning of each override's text.</summary>
    public const string Own = "own-";

    /// <summary>The labels whose overrides are tied with those of <c>kind=shop</c>.</summary>
    public const string Northern = "region=north";

    /// <summary>The end of the names of the items that are written after the fleet's deletion.</summary>
    public const string OfSuccessor = "-new";

    private static readonly string[] Items = [Goods.Workload, $"{Goods.Chart}1", $"{Goods.Chart}2", "price1", "price2"];

    public override string ToString() => $"north [{string.Join(' ', North)}], unnumbered [{string.Join(' ', Unnumbered)}]";

    /// <summary>Draws a world. Each has some of the features, so that they meet each other without all ending in a halt.</summary>
    public static Scenario Of(int seed, Wishes wishes)
    {
        var chance = new Random(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes((long)seed))));
        ImmutableArray<string> sites =
            [.. Enumerable.Range(1, wishes.Sites > 0 ? Math.Max(4, wishes.Sites) : chance.Next(5, 7)).Select(number => $"Site{number}")];
        var members = sites[chance.Next(2)..];
        var plan = new FleetScenario(members.ToImmutableSortedDictionary(
            site => site, site => site == sites[2] ? 1 : Any(chance, [2, FleetScenario.LastWave, FleetScenario.LastWave]),
            StringComparer.Ordinal))
        {
            Chain = new([.. members.Where(_ => chance.Next(3) == 0)], chance.Next(4) == 0 ? [Any(chance, members)] : []),
        };
        var draw = new Draw(chance, sites, chance.Next(50_000, 100_000));
        Step[] steps = [.. draw.Writes(), .. draw.Overrides(), .. draw.Settings(), .. draw.Pods(), .. draw.Faults(), .. draw.End()];
        return FleetScenario.With(seed, sites.Length, plan, steps) with
        {
            RepairsDrift = chance.Next(2) == 0,
            JitterMs = chance.Next(30),
            DriftPpm = chance.Next(200),
        };
    }

    private sealed class Draw(Random chance, ImmutableArray<string> sites, int length)
    {
        private readonly int _deletedAt = chance.Next(3) == 0 ? chance.Next(length / 2, length) : int.MaxValue;
        private int _writes;

        private string Admin => FleetScenario.Admins[chance.Next(4) / 3];

        private string Shop => Any(chance, sites[FleetScenario.Admins.Length..]);

        private int Time => chance.Next(3_000, length);

        public IEnumerable<Step> Writes()
        {
            yield return FleetCommand.Found(0, sites[0], Any(chance, ["auto", "none", "none", "4s", "4s", "20s"]));
            foreach (var (index, item) in Items.Index()) yield return StockAt(1_000 + (300 * index), item);
            var (refuses, migrates) = (chance.Next(3) == 0, chance.Next(2) == 0);
            for (var left = chance.Next(4, 12); left > 0; left--)
            {
                var (at, dice) = (Time, chance.Next(10));
                var stock = StockAt(at, Any(chance, Items));
                yield return dice == 0 ? new Unstock(at, Admin, stock.Item)
                    : migrates && dice > 6 ? stock with { Migrates = true, HookFailsAt = chance.Next(6) == 0 ? Shop : null }
                    : stock with { RefusedAt = refuses && dice < 5 ? Any(chance, sites[1..]) : null };
                if (refuses && dice < 5) yield return StockAt(at + 500, Any(chance, Items));
            }

            var (from, steady) = (Time / 2, chance.Next(4) == 0 ? 14 : 0);
            for (var count = 0; count < steady; count++) yield return StockAt(from + (3_000 * count), Goods.Workload);
        }

        public IEnumerable<Step> Overrides()
        {
            var items = new[] { Any(chance, Items), Any(chance, Items) };
            for (var left = chance.Next(7); left > 0; left--)
            {
                var at = chance.Next(2) == 0 ? chance.Next(500, 3_000) : Time;
                var (item, text) = (NameAt(at, Any(chance, items)), $"{Own}{left}-");
                StoreOverride one = chance.Next(8) switch
                {
                    < 2 => new(item, "", "", text + "${site}"),
                    < 4 => new(item, "", "kind=shop", text + "${labels.store}"),
                    4 => new(item, "", Northern, text + "$${site}"),
                    5 => new(item, "", $"kind=shop,{Northern}", text + "${labels.region}-${site}"),
                    _ => new(item, Any(chance, sites), "", text),
                };
                yield return FleetCommand.Override(at, Admin, one);
                if (chance.Next(4) == 0) yield return FleetCommand.Override(at + Time / 2, Admin, one with { Text = "" });
            }
        }

        public IEnumerable<Step> Settings()
        {
            if (chance.Next(3) == 0) yield return FleetCommand.Set(chance.Next(2) * Time + 500, Admin, "atOnce", $"{chance.Next(1, 3)}");
            for (var left = chance.Next(3); left > 0; left--)
            {
                var (at, until, shop) = (Time, chance.Next(5_000, 40_000), Shop);
                Step[] steps = chance.Next(4) switch
                {
                    0 => [new FleetCommand(at, Admin, "pause"), new FleetCommand(at + until, Admin, "resume")],
                    1 => [FleetCommand.Pin(at, Admin, shop), FleetCommand.Pin(at + until, Admin, shop, pins: false)],

                    // Worlds begin at midnight, and the shop is twelve hours ahead.
                    2 =>
                    [
                        FleetCommand.Set(at / 2, Admin, "window", Any(chance, ["00:01-06:00", "00:00-00:01", "12:00-13:00"])),
                        new ClockJump(0, shop, 12 * 3_600_000),
                    ],
                    _ => [new Proceed(at, Admin)],
                };
                foreach (var step in steps.Take(chance.Next(4) == 0 ? 1 : 2)) yield return step;
            }
        }

        public IEnumerable<Step> Pods()
        {
            if (chance.Next(4) == 0) yield return StockAt(Time, Goods.Workload) with { Crashes = true };
            if (chance.Next(3) == 0) yield return new CrashPods(Time, Shop, chance.Next(5_000, 40_000));
        }

        public IEnumerable<Step> End()
        {
            if (_deletedAt == int.MaxValue) yield break;
            yield return FleetCommand.Delete(_deletedAt, Admin, removes: chance.Next(2) == 0);
            if (chance.Next(2) == 0) yield return new Stop(_deletedAt - chance.Next(10_000), Shop, chance.Next(10_000, 30_000));
            var (at, dice) = (_deletedAt + chance.Next(1_000, 8_000), chance.Next(3));
            if (dice == 0) yield return FleetCommand.Found(at, Admin, "none");
            if (dice < 2) yield return StockAt(at + 1_000, "price1") with { Founds = dice == 1 };
        }

        // One of the two admin sites keeps its disk.
        public IEnumerable<Step> Faults()
        {
            var harm = chance.Next(5);
            if (harm > 0) yield return new Stop(Time, Shop, chance.Next(10_000, 50_000));
            foreach (var cut in harm < 3 ? [] : Cuts(chance, sites, length / 3)) yield return cut with { AtMs = 3_000 + (3 * cut.AtMs) };
            for (var left = harm < 2 ? 0 : chance.Next(1, 5); left > 0; left--)
            {
                var (at, site, down) = (Time, Any(chance, sites), chance.Next(100, 8_000));
                yield return chance.Next(3) switch
                {
                    0 => new Crash(at, site, chance.Next(1, 200), down),
                    1 => new CrashAtFile(at, site, chance.Next(12), down),
                    _ => new TakeFleet(at, FleetScenario.Admins[1]),
                };
            }

            if (harm < 2 || chance.Next(2) == 0) yield break;
            var (lostAt, lost) = (Time, chance.Next(3) == 0 ? sites[0] : Shop);
            yield return new LoseDisk(lostAt, lost, DataLoss.Everything, WithService: true, chance.Next(1, 15_000));
            if (lost == sites[0]) yield return new TakeFleet(lostAt + chance.Next(10_000), FleetScenario.Admins[1]);
        }

        private string NameAt(int at, string item) => at < _deletedAt ? item : item + OfSuccessor;

        private Stock StockAt(int at, string item) => new(at, ++_writes, Admin, NameAt(at, item));
    }
}
