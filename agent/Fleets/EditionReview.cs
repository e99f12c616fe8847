using Cheops.Agent.Fleets.State;

namespace Cheops.Agent.Fleets;

/// <summary>How an edition differs from the stable one, as far as its roll-out depends on that. Contents are read when needed.</summary>
/// <param name="parts">The site.</param>
/// <param name="fleet">The fleet.</param>
/// <param name="newest">The edition.</param>
/// <param name="stable">The stable one.</param>
internal sealed class EditionReview(FleetParts parts, Fleet fleet, Edition newest, Edition stable)
{
    private bool? _workloadsDiffer;

    /// <summary>The overrides whose targets it drops or renames.</summary>
    public List<Override> Dropped =>
        field ??= newest.Overrides.IsEmpty ? [] : TargetsIn(parts, fleet, newest).DroppedSince(TargetsIn(parts, fleet, stable));

    /// <summary>Whether it brings or changes a workload, at any site.</summary>
    public bool WorkloadsDiffer => _workloadsDiffer ??= newest.Entries.Any(entry => entry.Is(EntryMarks.RollsOut) && Differs(entry)
        && FactsOf(parts, fleet, entry)?.IsWorkload != false);

    /// <summary>Why it halts before its first wave.</summary>
    public Halt Halt => newest.DeletesMostOf(stable) ? Halt.Deletions : Dropped.Count > 0 ? Halt.Targets : Halt.None;

    public Edition Newest => newest;

    public Edition Stable => stable;

    public static OverrideTargets TargetsIn(FleetParts parts, Fleet fleet, Edition edition) =>
        new(edition, entry => FactsOf(parts, fleet, entry)?.Document);

    /// <summary>Null while this site lacks the entry's content.</summary>
    public static ContentFacts? FactsOf(FleetParts parts, Fleet fleet, Entry entry) =>
        fleet.Editions.Read(entry.Content) is { } content ? parts.Contents.FactsOf(content) : null;

    /// <summary>Whether a write gives a resource its stable state again, which this edition has left.</summary>
    /// <param name="address">The resource.</param>
    /// <param name="written">Its new entry; null for its deletion.</param>
    /// <remarks>Tools write and delete their runs, hooks and records as a matter of course.</remarks>
    public bool IsReturn(string address, Entry? written) => At(newest, address) is var rolling
        && (written ?? rolling)?.Is(EntryMarks.Run | EntryMarks.Hook | EntryMarks.Record) == false
        && AreSame(written, At(stable, address)) && !AreSame(written, rolling);

    /// <summary>Whether some overrides say of a resource what the stable ones do.</summary>
    public bool HasStableOverrides(string address, IEnumerable<Override> overrides)
    {
        var (own, others) = (Of(overrides), Of(stable.Overrides));
        return own.Count == others.Count && own.All(one => one.Value.Says(others.GetValueOrDefault(one.Key)));

        Dictionary<OverrideKey, Override> Of(IEnumerable<Override> all) =>
            all.Where(one => one.Key.Address == address).ToDictionary(static one => one.Key);
    }

    private bool Differs(Entry entry) => !AreSame(entry, At(stable, entry.Address)) || !HasStableOverrides(entry.Address, newest.Overrides);

    private bool AreSame(Entry? one, Entry? other) => one?.Content == other?.Content || (one is not null && other is not null
        && fleet.Editions.Read(one.Content) is { } first && fleet.Editions.Read(other.Content) is { } second
        && parts.Contents.HaveSameValues(first, second));

    private static Entry? At(Edition edition, string address) =>
        edition.Entries.LastOrDefault(entry => entry.Address == address && entry.Removed == 0);
}
