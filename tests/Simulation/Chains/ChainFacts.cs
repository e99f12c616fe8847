using Cheops.Tests.Simulation.Fleets;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>What both judges of a chain know.</summary>
/// <param name="History">What has happened.</param>
/// <param name="Plan">The sites.</param>
/// <param name="Stocks">The clients' writes.</param>
internal sealed record ChainFacts(FleetHistory History, FleetScenario Plan, IReadOnlyList<Stock> Stocks)
{
    public int WaveOf(string site) => Plan.Waves.GetValueOrDefault(site, int.MaxValue);

    public Dictionary<string, string> LabelsOf(string site, int at = int.MaxValue)
    {
        var labels = new Dictionary<string, string> { ["kind"] = "shop" };
        if (WaveOf(site) < FleetScenario.LastWave) labels["wave"] = $"{WaveOf(site)}";
        if (Plan.Chain!.North.Contains(site)) labels["region"] = "north";
        var isNumbered = History.All<Commanded>(at).Any(one => (one.Verb, one.Detail) == (Commanded.Number, site));
        if (!Plan.Chain.Unnumbered.Contains(site) || isNumbered || IsMended(at)) labels["store"] = $"no{site[^1]}";
        return labels;
    }

    public bool IsMended(int at) => WasAsked(Commanded.Mend, -1, at);

    public bool WasAsked(string verb, int after, int before) =>
        History.All<Commanded>(before).Any(one => one.Verb == verb && one.At > after);

    public bool HasLed(string site, int at = int.MaxValue) => History.All<ChainHead>(at).Any(head => head.Author == site);

    /// <summary>Whether a follower cannot apply an item of an edition, because of its value or of its overrides.</summary>
    public bool Refuses(string site, ChainEdition edition, string item, int at = int.MaxValue) =>
        edition.GoodsAt(site, LabelsOf(site, at), item) is null
        || (!IsMended(at) && Stocks.Any(stock => stock.Value == edition.ValueOf(item) && stock.RefusedAt == site));

    /// <summary>The place at which an author has executed a value.</summary>
    public int PlaceOf(string? value) =>
        History.All<Stocked>().FirstOrDefault(write => !write.IsOfAgent && write.After?.Value == value)?.At ?? -1;

    /// <summary>The creates of a hook at a site before a place, since it has last lost its disk.</summary>
    public List<Stocked> RunsOf(string site, string hook, int at = int.MaxValue) =>
    [
        .. History.All<Stocked>(at).Where(write => write is { Before: null, After: not null } && (write.Site, write.Item) == (site, hook)
            && !History.HasLost(site, write.At, at)),
    ];

    /// <summary>Whether the run of a hook that a create has begun fails.</summary>
    public bool Fails(Stocked run) => !IsMended(run.At) && Stocks.Any(stock => stock.Hook == run.Item && stock.HookFailsAt == run.Site);

    /// <summary>The hook that a site must have run before it has a value; null for none. Only the newest one of a name is kept.</summary>
    public string? HookBefore(string? value, int at = int.MaxValue) =>
        History.All<Migrated>(at).FirstOrDefault(one => one.Value == value) is { Hook: var hook }
        && !History.All<Stocked>(at).Any(later => later is { IsOfAgent: false, Before: null } && Goods.Is(Goods.Hook, later.Item)
            && later.At > PlaceOf(hook))
            ? hook
            : null;
}
