using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>A collection's number of elements at one site.</summary>
/// <param name="Site">The site.</param>
/// <param name="Count">Null where the read shows no list, or only a page of it.</param>
/// <param name="IsMissing">Whether the site has no such collection, which counts as an empty one.</param>
internal readonly record struct CollectionSize(string Site, long? Count, bool IsMissing = false);

/// <summary>
/// The sizes that the collections of one service had when a run last read them. Each site has resources of its own, so the sizes may
/// differ, but a replicated write must change them alike. Safe from any thread.
/// </summary>
internal sealed class ObservedCollections
{
    /// <summary>Most collections that are read after a write. Those that writes have concerned last are kept.</summary>
    private const int WatchedMax = 8;

    private readonly Lock _gate = new();
    private readonly List<(string Path, ImmutableArray<CollectionSize> Sizes)> _watched = [];

    public ImmutableArray<string> Watched
    {
        get
        {
            lock (_gate) return [.. _watched.Select(static one => one.Path)];
        }
    }

    /// <summary>The elements in a read; null if it shows no list.</summary>
    public static JsonArray? ElementsIn(ObservedRead read, ListProfile lists) =>
        read.Status == 200 ? ElementsIn(JsonTree.TryParse(read.Body.Span), lists) : null;

    public static CollectionSize SizeOf(string site, ObservedRead read, ListProfile lists)
    {
        if (read.Status == 404) return new(site, 0, IsMissing: true);
        var document = read.Status == 200 ? JsonTree.TryParse(read.Body.Span) : null;
        if (ElementsIn(document, lists) is not { } elements) return new(site, null);
        var total = read.Total ?? lists.Counts.Concat(ListProfile.Conventions.Counts)
            .Select(field => JsonTree.NumberIn(JsonTree.At(document, field.Segments))).FirstOrDefault(static count => count is not null);
        return new(site, total ?? (read.HasNextPage || Leaves.Of(document).Exists(NamesNextPage) ? null : elements.Count));
    }

    /// <summary>Begins to watch a collection, unless a site does not show its size.</summary>
    public void Watch(string path, ImmutableArray<CollectionSize> sizes)
    {
        lock (_gate)
        {
            _watched.RemoveAll(one => one.Path == path);
            if (sizes.All(static size => size.Count is not null)) _watched.Add((path, sizes));
            if (_watched.Count > WatchedMax) _watched.RemoveAt(0);
        }
    }

    /// <summary>Says how a collection has changed in different ways since it was last noted; null if it has changed alike.</summary>
    public string? UnlikeChange(string path, ImmutableArray<CollectionSize> now)
    {
        ImmutableArray<CollectionSize> before;
        lock (_gate) before = _watched.Find(one => one.Path == path).Sizes;

        // A container that is deleted everywhere takes each site's own contents along.
        if (before.IsDefault || now.All(static size => size.IsMissing || size.Count is null)) return null;
        var changes = now.Join(before, static size => size.Site, static size => size.Site, static (after, earlier) =>
            (after.Site, By: after.Count - earlier.Count)).ToList();
        return changes.DistinctBy(static change => change.By).Count() < 2
            ? null
            : $"{path} has {string.Join(", but ", changes.GroupBy(static change => change.By, static change => change.Site)
                .Select(static sites => $"{Describe(sites.Key)} at {string.Join(" and ", sites)}"))}";
    }

    private static string Describe(long? change) => change switch
    {
        null => "no readable size",
        0 => "kept its size",
        _ => $"{(change > 0 ? "gained" : "lost")} {Math.Abs(change.Value)} {(change is 1 or -1 ? "element" : "elements")}",
    };

    // An object with an id or a name is one resource, whatever arrays it has.
    private static JsonArray? ElementsIn(JsonNode? document, ListProfile lists) =>
        document is not JsonObject members ? document as JsonArray
        : lists.Elements.Select(field => JsonTree.At(members, field.Split('.'))).OfType<JsonArray>().FirstOrDefault()
            ?? (members.Any(static member => ObservedLinks.IsName(member.Key))
                || members.Select(static member => member.Value).OfType<JsonArray>().ToList() is not [var only] ? null : only);

    private static bool NamesNextPage((ImmutableArray<string> Path, JsonNode? Value) leaf) =>
        (leaf.Path[^1] is "continue" or "has_more" or "hasMore" || leaf.Path[^1].StartsWith("next", StringComparison.OrdinalIgnoreCase))
        && JsonTree.TextOf(leaf.Value) is not ("" or "false" or "0");
}
