namespace Cheops.Agent.Fleets.State;

/// <summary>Finds the changes that a deletion would overtake at a site. Any of them may have moved a resource out of its cascade.</summary>
/// <remarks>
/// An edition has only the last change of each resource. But each change has the next place, so a place that the edition does not name
/// was a change that a later one has replaced.
/// </remarks>
internal sealed class EarlierChanges
{
    private readonly Edition _edition;
    private readonly long _followed;
    private readonly Lazy<HashSet<long>> _named;

    /// <param name="edition">The edition.</param>
    /// <param name="followed">The last write of the edition that the site has last applied as a whole; null where that is unknown.</param>
    public EarlierChanges(Edition edition, WritePlace? followed)
    {
        _edition = edition;
        _followed = edition.Ancestry.Any(one => one.Start == followed?.Start && one.Place >= followed.Place) ? followed!.Place : 0;
        _named = new(() =>
        [
            .. edition.Entries.SelectMany(static one => (long[])[one.Created, one.Changed, one.Ended, one.Removed]),
            .. edition.Deletions.Select(static one => one.At.Place),
        ]);
    }

    /// <summary>The entries that a site holds without a change that has, or may have, preceded a deletion.</summary>
    /// <param name="deleted">What is deleted.</param>
    /// <param name="held">What the site has of each resource.</param>
    public IEnumerable<Entry> Before(Entry deleted, IEnumerable<Entry> held)
    {
        var deletion = _edition.Deletions.LastOrDefault(one => one.Id == deleted.Id);
        if (!deleted.Is(EntryMarks.Cascades) || deletion is not { At.Place: var place }) return [];
        var replaced = place - 1;
        while (replaced > _followed && _named.Value.Contains(replaced)) replaced--;

        var states = held.ToDictionary(static one => one.Id);
        return _edition.Entries.Where(entry => states.GetValueOrDefault(entry.Id) is { } state && (entry.Changed < place
            ? state.Content != entry.Content
            : replaced > Math.Max(state.Changed, _followed)));
    }
}
