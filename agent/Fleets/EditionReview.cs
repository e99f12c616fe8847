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
    public bool WorkloadsDiffer => _workloadsDiffer ??= newest.Entries.Any(entry => entry.Is(EntryMarks.RollsOut) && Differs(entry.Address)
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

    /// <summary>The resource that exists at an address in the stable edition; null for none.</summary>
    public Entry? StableAt(string address) => At(stable, address);

    /// <summary>Whether the two editions differ in a resource, or in its overrides.</summary>
    public bool Differs(string address) =>
        At(newest, address)?.Content != At(stable, address)?.Content || !HasStableOverrides(address, newest.Overrides);

    /// <summary>Whether some overrides say of a resource what the stable ones do.</summary>
    public bool HasStableOverrides(string address, IEnumerable<Override> overrides)
    {
        var (own, others) = (Of(overrides), Of(stable.Overrides));
        return own.Count == others.Count && own.All(one => one.Value.Says(others.GetValueOrDefault(one.Key)));

        Dictionary<OverrideKey, Override> Of(IEnumerable<Override> all) =>
            all.Where(one => one.Key.Address == address).ToDictionary(static one => one.Key);
    }

    private static Entry? At(Edition edition, string address) =>
        edition.Entries.LastOrDefault(entry => entry.Address == address && entry.Removed == 0);
}
