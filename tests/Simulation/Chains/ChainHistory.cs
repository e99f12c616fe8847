using System.Collections.Immutable;
using Cheops.Tests.Simulation.Fleets;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>Something that has happened in a world of a chain.</summary>
internal abstract record ChainFact : FleetFact
{
    /// <summary>The world's time.</summary>
    public long Ms { get; init; }
}

/// <summary>What a service has of an item. Clients write its value, and overrides set its store.</summary>
internal sealed record Goods(string Value, string Store = Goods.Common)
{
    public const string Common = "common";

    /// <summary>The beginnings of the names of workloads, of the members of the one release, and of sync hooks.</summary>
    public const string Workload = "web", Chart = "chart", Hook = "migrate";

    public static bool Is(string kind, string item) => item.StartsWith(kind, StringComparison.Ordinal);
}

/// <summary>An override of an item's store.</summary>
/// <param name="Item">The item.</param>
/// <param name="Site">Its site; empty for one by labels.</param>
/// <param name="Labels">Its labels, with commas between them.</param>
/// <param name="Text">Its value, with placeholders.</param>
internal sealed record StoreOverride(string Item, string Site, string Labels, string Text);

/// <summary>An edition without its hooks. Each is one object, since numbers come again.</summary>
internal sealed class ChainEdition(long number, IReadOnlyDictionary<string, Goods> items, params StoreOverride[] overrides)
{
    public static ChainEdition None { get; } = new(0, new Dictionary<string, Goods>());

    public long Number => number;

    public IReadOnlyDictionary<string, Goods> Items => items;

    public IReadOnlyList<StoreOverride> Overrides => overrides;

    public string? ValueOf(string item) => items.GetValueOrDefault(item)?.Value;

    /// <summary>What a follower is to have of an item; null if it lacks a label, or its overrides are tied.</summary>
    public Goods? GoodsAt(string site, IReadOnlyDictionary<string, string> labels, string item)
    {
        var own = overrides.Where(one => one.Item == item && (one.Site.Length == 0 || one.Site == site)
            && PairsOf(one).All(pair => labels.Any(label => $"{label.Key}={label.Value}" == pair)));
        if (own.GroupBy(one => one.Site.Length > 0 ? int.MaxValue : PairsOf(one).Length).MaxBy(rank => rank.Key) is not { } best)
            return items[item];
        return best.Select(one => Filled(one.Text)).Distinct().ToList() is [{ } store] ? items[item] with { Store = store } : null;

        string? Filled(string text)
        {
            var parts = text.Split("$${").Select(part => labels.Aggregate(
                part.Replace("${site}", site, StringComparison.Ordinal),
                (filled, label) => filled.Replace($"${{labels.{label.Key}}}", label.Value, StringComparison.Ordinal))).ToList();
            return parts.Exists(part => part.Contains("${", StringComparison.Ordinal)) ? null : string.Join("${", parts);
        }

        static string[] PairsOf(StoreOverride one) => one.Labels.Split(',', StringSplitOptions.RemoveEmptyEntries);
    }
}

/// <summary>An author has signed a head.</summary>
/// <param name="Author">The author.</param>
/// <param name="Id">Of two heads, the greater one wins.</param>
/// <param name="Newest">The newest edition.</param>
/// <param name="Stable">The stable one.</param>
/// <param name="Wave">The open wave; 0 for none.</param>
internal sealed record ChainHead(string Author, (long Count, long Tie, long Number) Id, ChainEdition Newest, ChainEdition Stable, int Wave)
    : ChainFact
{
    public bool IsHalted { get; init; }

    public bool IsPaused { get; init; }

    /// <summary>Whether the author has said just before that the roll-out stands still.</summary>
    public bool StoodStill { get; init; }

    public ImmutableArray<string> Pinned { get; init; } = [];

    /// <summary>0 for all.</summary>
    public int AtOnce { get; init; }

    public ImmutableArray<string> Admitted { get; init; } = [];

    /// <summary>In minutes of the day.</summary>
    public (int From, int To)? Window { get; init; }

    /// <summary>Null for a new fleet's.</summary>
    public int? SoakSeconds { get; init; } = 0;

    /// <summary>Whether the last deletion of a fleet of this name has removed its resources; null before any.</summary>
    public bool? Removes { get; init; }

    public bool IsDeleted { get; init; }

    public (long Count, long Tie) Epoch => (Id.Count, Id.Tie);

    public bool IsRolling => Newest != Stable && !IsHalted && !IsPaused;

    public bool IsOpenAt(int minute) => Window is not var (from, to) || (minute >= from && minute < to);

    public bool Allows(string site, int wave, ChainEdition edition) => !Pinned.Contains(site)
        && (edition == Stable || (edition == Newest && IsRolling && wave <= Wave && (AtOnce == 0 || Admitted.Contains(site))));
}

/// <summary>An edition's content has text of an override.</summary>
internal sealed record Leaked(string Item, long Edition) : ChainFact;

/// <summary>A service has executed a write. Goods are null where there is no resource.</summary>
internal sealed record Stocked(string Site, string Item, Goods? Before, Goods? After, bool IsOfAgent = true) : ChainFact;

/// <summary>A person has asked for a command, or a client for a deletion.</summary>
/// <param name="Verb">The command; <see cref="Unstock"/> for the deletion of an item.</param>
/// <param name="Detail">The command's body, the item, or the site that gets its <see cref="Number"/>.</param>
internal sealed record Commanded(string Verb, string Detail = "") : ChainFact
{
    public const string Unstock = "unstock", Number = "number", Mend = "mend";
}

/// <summary>One author has acknowledged a sync hook, its deletion after its success, and then a value.</summary>
internal sealed record Migrated(string Hook, string Item, string Value) : ChainFact;

/// <summary>A follower has begun an edition since it was looked at last.</summary>
/// <param name="Site">The follower.</param>
/// <param name="Edition">The edition.</param>
/// <param name="Heads">The heads that it had at the two looks.</param>
/// <param name="Minutes">Its local minutes of the day at the two looks; none if it had no edition, and so need not wait.</param>
internal sealed record Began(
    string Site, ChainEdition Edition, ((long, long, long) From, (long, long, long) To) Heads, params int[] Minutes) : ChainFact;

/// <summary>How a site is from now on.</summary>
/// <param name="Site">The site.</param>
/// <param name="Edition">The edition that it has begun last.</param>
/// <param name="State">How far it is with that.</param>
internal sealed record Sight(string Site, ChainEdition Edition, string State) : ChainFact
{
    public const string Working = "working", Ready = "ready", Differs = "differs", Failed = "failed";

    public (long Count, long Tie, long Number) Head { get; init; }

    public bool IsAuthor { get; init; }

    /// <summary>Whether it and the only author are up, and the links between them whole.</summary>
    public bool IsCalm { get; init; } = true;

    /// <summary>Whether the last report of it that the author has says that it has its edition.</summary>
    public bool CountsAsReady { get; init; }

    /// <summary>Whether the pods of a workload of its edition have crashed.</summary>
    public bool HasCrashed { get; init; }

    public bool IsReady => State is Ready or Differs;
}
