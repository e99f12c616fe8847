using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>The path templates that one service's observed writes support.</summary>
internal sealed class ObservedPaths
{
    private const string Slashed = "{id+}";

    private readonly List<Observation> _items;
    private readonly HashSet<string> _chosen;
    private readonly Dictionary<string, int> _idStarts = new(StringComparer.Ordinal);

    /// <param name="requests">The service's requests, oldest first.</param>
    public ObservedPaths(List<Observation> requests)
    {
        var writes = requests.FindAll(static request => request.Item.Length > 0);
        _chosen = [.. requests.SelectMany(ChosenIn)];
        var second = requests.Select(write => (Write: write, Of: FirstPathOf(write))).Where(static one => one.Of is not null)
            .ToList();
        var places = second.ConvertAll(static one => PlaceOf(one.Write.Path, DifferingSegment(one.Write.Path, one.Of!.Item)));
        _items = writes.FindAll(
            write => write.Here.Status == 200 && !places.Exists(place => write.Item.StartsWith(place, StringComparison.Ordinal)));
        foreach (var item in _items)
        {
            var starts = second.Where(one => one.Of!.Item == item.Item).Select(one => DifferingSegment(one.Write.Path, item.Item) + 1)
                .Append(StartByField(item)).Append(StartByDepth(item));
            if (starts.Min() is var start && start < SegmentsOf(item.Item).Length - 1) _idStarts[PlaceOf(item.Item, start - 1)] = start;
        }

        SecondPaths = second.ConvertAll(static one => (one.Write, one.Of!));
    }

    /// <summary>The writes after which their item could be read.</summary>
    public IReadOnlyList<Observation> Items => _items;

    /// <summary>The writes to a further path of an item, each with an earlier write of that item.</summary>
    public List<(Observation Write, Observation Of)> SecondPaths { get; }

    public static string[] SegmentsOf(string path) => path.Trim('/').Split('/');

    /// <summary>The one segment in which two paths differ, if that is neither the first nor the last; else -1.</summary>
    public static int DifferingSegment(string path, string other)
    {
        var (one, two) = (SegmentsOf(path), SegmentsOf(other));
        return one.Length == two.Length && Enumerable.Range(0, one.Length).Where(at => one[at] != two[at]).ToArray() is [var only]
            && only > 0 && only < one.Length - 1 ? only : -1;
    }

    /// <summary>Whether a PUT's path has no read, or shows a list of others.</summary>
    public static bool MayBeToCollection(Observation put) =>
        put.Here.Status == 405 || ResourceView.AddsToList(put.Sent.Span, put.Here.Body.Span, SegmentsOf(put.Path)[^1]);

    /// <summary>The template of an item's path.</summary>
    public string ItemOf(Observation item)
    {
        if (item.Kind is { } kind) return kind.Item.Text;
        var segments = SegmentsOf(item.Item);
        var starts = _idStarts.Where(place => item.Item.StartsWith(place.Key, StringComparison.Ordinal))
            .Select(static place => place.Value);
        var start = starts.DefaultIfEmpty(segments.Length - 1).Min();
        var above = TemplateOf(segments[..start], item.Here.Document);
        return starts.Any() ? $"{above}/{Slashed}" : $"{IdNames.WithoutSuffix(above)}/{{id}}{IdNames.SuffixOf(above)}";
    }

    /// <summary>The template of a path that ends in no id.</summary>
    public string TemplateOf(string path) => TemplateOf(SegmentsOf(path), null);

    /// <summary>The templates of a further path and of its item, as <c>about</c> has them.</summary>
    public (string Path, string Item) TemplatesOf(Observation write, Observation of)
    {
        var item = ItemOf(of).Replace("{id", "{name", StringComparison.Ordinal);
        var (segments, at) = (SegmentsOf(item), DifferingSegment(write.Path, of.Item));
        if (at < segments.Length) segments[at] = SegmentsOf(write.Path)[at];
        return ($"/{string.Join('/', segments)}", item);
    }

    /// <summary>Whether a path lies below an item whose id has no slashes.</summary>
    public bool IsBelowItem(string path) => _items.Exists(
        item => (path.StartsWith($"{item.Item}/", StringComparison.Ordinal) || IsBelowFormatted(path, item))
            && !ItemOf(item).EndsWith(Slashed, StringComparison.Ordinal));

    // Without a profile, what '/issues.json' has made is recorded below that path. Clients find it below '/issues'.
    private static bool IsBelowFormatted(string path, Observation item) =>
        item.Item[..item.Item.LastIndexOf('/')] is var above && IdNames.SuffixOf(above).Length > 0
        && Array.Exists(
            [item.LocalId, item.MetaId], id => path.StartsWith($"{IdNames.WithoutSuffix(above)}/{id}/", StringComparison.Ordinal));

    // A path that differs from an item's in one word is a further one if a write there changes that item, or if nothing can be read there.
    private static Observation? FirstPathOf(Observation write) => write.Kind is not null ? null : write.Earlier.LastOrDefault(
        earlier => earlier.Here.Status == 200 && DifferingSegment(write.Path, earlier.Item) > 0
            && (write.Affected.Any(one => one.Item == earlier.Item) || write is { Method: not "DELETE", Here.Status: 405 }));

    // The names that a client has given: the texts of a create, and the end of a PUT's path.
    private static IEnumerable<string> ChosenIn(Observation request) => request.Method switch
    {
        "PUT" when !MayBeToCollection(request) && (request.IsCreate || request.IsRefused) => [SegmentsOf(request.Path)[^1]],
        "POST" => Leaves.Of(JsonTree.TryParse(request.Sent.Span)).Where(static leaf => ObservedLinks.IsName(leaf.Path[^1]))
            .Select(static leaf => Uri.EscapeDataString(JsonTree.TextOf(leaf.Value))),
        _ => [],
    };

    private string TemplateOf(string[] segments, JsonObject? item)
    {
        var written = segments.Select((segment, at) => at < segments.Length - 1 ? IdNames.WithoutSuffix(segment) : segment).ToArray();
        for (var at = segments.Length - 1; at >= 0; at--)
        {
            if (VariableAt(item, segments, at) is { } name) written[at] = written.Contains($"{{{name}}}") ? written[at] : $"{{{name}}}";
        }

        return $"/{string.Join('/', written)}";
    }

    // The path up to and including a segment, with a slash at its end.
    private static string PlaceOf(string path, int segment) => $"/{string.Join('/', SegmentsOf(path)[..(segment + 1)])}/";

    // A field of the item has the last segments of its path.
    private static int StartByField(Observation item)
    {
        var segments = Array.ConvertAll(SegmentsOf(item.Item), Uri.UnescapeDataString);
        var texts = (item.Here.Document ?? []).Select(static member => JsonTree.TextOf(member.Value)).ToHashSet();
        return Enumerable.Range(1, Math.Max(0, segments.Length - 1))
            .FirstOrDefault(at => texts.Contains(string.Join('/', segments[at..])), int.MaxValue);
    }

    // Items of one form that are put at different depths below one path are of one kind.
    private int StartByDepth(Observation item)
    {
        var segments = SegmentsOf(item.Item);
        var starts = from other in _items
                     let theirs = SegmentsOf(other.Item)
                     where theirs.Length != segments.Length && IsPut(item) && IsPut(other) && FormOf(other) == FormOf(item)
                     let common = Math.Min(segments.AsSpan().CommonPrefixLength(theirs), Math.Min(segments.Length, theirs.Length) - 1)
                     where common >= 2
                     select common;
        return starts.DefaultIfEmpty(int.MaxValue).Min();

        static bool IsPut(Observation write) => write.Item == write.Path.TrimEnd('/');

        static string FormOf(Observation write) => string.Join(' ', Leaves.Of(write.Here.Document)
            .Select(static leaf => string.Join('.', leaf.Path.Take(2))).Distinct().Order(StringComparer.Ordinal));
    }

    // A segment is a variable if a field of the item has it as its value, if the path up to it is an item, if a client has chosen it,
    // or if it is a number after a plural.
    private string? VariableAt(JsonObject? item, string[] segments, int at)
    {
        var value = Uri.UnescapeDataString(segments[at]);
        var field = (item ?? []).FirstOrDefault(member => member.Value is JsonValue && JsonTree.TextOf(member.Value) == value
            && member.Key is not ("id" or "type" or "kind") && PathTemplate.Parse($"/{{{member.Key}}}", out _) is not null).Key;
        if (at > 1 && field is not null) return field;
        var path = $"/{string.Join('/', segments[..(at + 1)])}";
        if (_items.Exists(other => other.Item == path)) return at == segments.Length - 2 ? "parent" : $"parent{at}";
        var isNumbered = at > 0 && segments[at - 1].EndsWith('s') && segments[at].All(char.IsAsciiDigit);
        return _chosen.Contains(segments[at]) || isNumbered ? $"name{at}" : null;
    }
}
