using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets;

/// <summary>
/// Makes an edition with this site's overrides, which the follower then follows like any other. The caller has the fleet's turn.
/// </summary>
internal sealed class SiteEdition(FleetParts parts, Fleet fleet)
{
    private volatile Made? _made;
    private volatile bool _isOutdated;

    /// <param name="Content">The content with the site's values; none when it is refused.</param>
    /// <param name="Refusal">Why the site applies nothing of the resource.</param>
    /// <param name="Finding">Which overrides have no place in it.</param>
    private sealed record Overridden(ObjectHash Content, string? Refusal, string? Finding);

    private sealed record Made(Edition Common, Labels Labels, ImmutableDictionary<long, Overridden> Entries);

    /// <summary>The contents that only this site has.</summary>
    public IEnumerable<ObjectHash> Contents => _made?.Entries.Values.Select(static one => one.Content) ?? [];

    /// <summary>The overrides that the last edition had no place for.</summary>
    public IEnumerable<string> Findings =>
        _made?.Entries.Values.Select(static one => one.Finding).OfType<string>().Order(StringComparer.Ordinal).ToList() ?? [];

    /// <summary>Why the site applies nothing at each address of the last edition whose overrides it cannot use.</summary>
    public IReadOnlyDictionary<string, string> Refusals { get; private set; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>Has the next pass make the contents anew, since one may be damaged. It needs no turn.</summary>
    public void Invalidate() => _isOutdated = true;

    /// <summary>Forgets the last edition.</summary>
    public void Forget() => (_made, Refusals) = (null, ImmutableDictionary<string, string>.Empty);

    /// <summary>The edition as this site is to have it; null while a content is lacking. The author gets no override.</summary>
    /// <exception cref="IOException">A content cannot be stored.</exception>
    public Edition? Of(Edition common)
    {
        var (labels, made) = (parts.Labels.Of(parts.Site), _isOutdated ? null : _made);
        _isOutdated = false;
        if (fleet.Author is not null) made = new(common, labels, []);
        else if (!ReferenceEquals(made?.Common, common) || made.Labels != labels) made = Make(common, labels);
        _made = made;
        if (made is null) return null;

        var (refusals, entries) = (new Dictionary<string, string>(StringComparer.Ordinal), made.Entries);
        var edition = common with { Entries = [.. common.Entries.Select(Own)] };
        Refusals = refusals;
        return edition;

        Entry Own(Entry entry)
        {
            // A run that has begun cannot be changed, and an override is no reason to repeat it.
            var (held, own) = (fleet.Holdings.Find(entry.Id), entries.GetValueOrDefault(entry.Id));
            if (entry.Is(EntryMarks.Run) && held is { State: not HoldingState.Begun } && held.IsAt(entry))
                return entry with { Content = held.Entry.Content, Marks = entry.Marks | (held.Entry.Marks & EntryMarks.Overridden) };
            if (own?.Refusal is { } refusal) refusals[entry.Address] = refusal;
            return own is null || own.Content == entry.Content
                ? entry
                : entry with { Content = own.Content, Marks = entry.Marks | EntryMarks.Overridden };
        }
    }

    private Made? Make(Edition common, Labels labels)
    {
        var overrides = common.Overrides.Where(one => one.Key.IsFor(parts.Site, labels)).ToList();
        var entries = ImmutableDictionary.CreateBuilder<long, Overridden>();
        foreach (var entry in common.Entries)
        {
            if (overrides.FindAll(one => OverrideKey.Names(one.Key.Address, entry)) is not [_, ..] named) continue;
            if (fleet.Editions.Read(entry.Content) is not { } content) return null;
            var facts = parts.Contents.FactsOf(content) ?? new(null);
            var values = SiteValues.Of(named, facts.Document, parts.Site, labels);

            // The override may have been set before the resource showed what names it.
            var refusal = values.Refusal ?? values.Edits.Select(edit => facts.WhyFixed(edit.Path))
                .FirstOrDefault(static why => why is not null);
            var finding = values.Lost is [var field, ..]
                ? $"{entry.Address} has no place for the override of {field}. Remove that override, or set it anew"
                : null;
            entries[entry.Id] = refusal is not null ? new(default, refusal, null)
                : values.Edits is [] ? new(entry.Content, null, finding)
                : parts.Contents.With(content, values.Edits) is { } own ? new(fleet.Editions.Put(own), null, finding)
                : new(default, $"with its overrides, it has more than {Edition.DocumentSizeMax} bytes", null);
        }

        return new(common, labels, entries.ToImmutable());
    }
}
