using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>Finds how the reads of one kind differ in form from its writes: wrappers, and lists of orders.</summary>
internal static class ObservedForm
{
    /// <summary>The view by which a read shows what a write has sent; null where it does so as it is, or nothing shows one.</summary>
    public static ResourceView? ViewOf(IEnumerable<Observation> writes) => writes
        .Where(static write => write is { Method: not "DELETE", Here.Document: not null, Sent.IsEmpty: false })
        .Select(static write => BytesIn(write) ?? WrapperIn(write)).FirstOrDefault(static view => view is not null);

    /// <summary>Whether the read after a write is one object with a value that the write has sent. A list may have those too.</summary>
    public static bool ShowsSent(Observation write) => JsonTree.IsObject(write.Here.Body.Span) && ViewOf([write]) is var view
        && (view is { IsBase64: true } || Shown(Sent(write), Viewed(write.Here, view), [], []) > 0);

    /// <summary>Whether the read after a write has the written object as the only element of a list.</summary>
    public static bool IsReadInList(Observation write) => write.Here.Document is not null
        && !JsonTree.IsObject(write.Here.Body.Span) && Shown(Sent(write), write.Here.Document, [], []) > 0;

    /// <summary>Whether a later read lacks values that a write has sent, and that the read after it had shown.</summary>
    public static bool HasLostSent(Observation write, ObservedRead later) => ViewOf([write]) is var view
        && Shown(Sent(write), Viewed(later, view), [], []) < Shown(Sent(write), Viewed(write.Here, view), [], []);

    /// <summary>The item in a read, in its written form.</summary>
    public static JsonObject? Viewed(ObservedRead read, ResourceView? view) =>
        view is null || read.Document is null ? read.Document
        : view.IsBase64 ? null
        : JsonTree.TryParse(view.Of(read.Body.Span)) as JsonObject;

    /// <summary>The members of <c>orders</c> that the PATCHes support; null when they have the item's own fields.</summary>
    /// <remarks>An order has a word that no read shows. It has removed an element if the next read lacks that.</remarks>
    public static JsonObject? OrdersOf(IEnumerable<Observation> writes)
    {
        var orders = (from write in writes
                      where write.Method == "PATCH"
                      from member in JsonTree.TryParse(write.Sent.Span) as JsonObject ?? []
                      where write.Here.Document?[member.Key] is JsonArray
                      from order in (member.Value as JsonArray ?? []).OfType<JsonObject>()
                      select new Order(member.Key, order, [.. write.Here.Document![member.Key]!.AsArray().OfType<JsonObject>()])).ToList();
        if (orders is not [var first, ..] || VerbOf(orders = orders.FindAll(order => order.List == first.List)) is not { } verb)
            return null;

        var key = KeyOf(orders, verb);
        var edits = orders.Where(order => order.IsShownInPart(key)).Select(order => JsonTree.TextOf(order.Members[verb])).ToHashSet();
        orders.RemoveAll(order => edits.Contains(JsonTree.TextOf(order.Members[verb])));
        var (set, removed) = (orders.Find(order => order.IsShown(key)), orders.Find(order => !order.IsShown(key)));
        if (set is null || key.Count == 0) return null;
        var fields = set.Elements.SelectMany(static element => element.Select(static member => member.Key)).Distinct().Except(key);
        var found = new JsonObject
        {
            ["list"] = first.List,
            ["key"] = ObservedKind.ListOf(key),
            ["fields"] = ObservedKind.ListOf(fields),
            ["verb"] = verb,
            ["set"] = set.Members[verb]!.DeepClone(),
            ["remove"] = removed?.Members[verb]!.DeepClone(),
        };
        if (edits.Count > 0) found["edits"] = ObservedKind.ListOf(edits.Order(StringComparer.Ordinal));
        return found;
    }

    private static string? VerbOf(List<Order> orders) => orders[0].Members.Select(static member => member.Key).FirstOrDefault(name =>
        orders.TrueForAll(order => IsText(order.Members[name]) && !order.Elements.Exists(element => element.ContainsKey(name))));

    // The texts that every order has. A removal has no others.
    private static List<string> KeyOf(List<Order> orders, string verb) =>
    [
        .. orders[0].Members.Select(static member => member.Key)
            .Where(name => name != verb && orders.TrueForAll(order => IsText(order.Members[name]))),
    ];

    private static bool IsText(JsonNode? value) => value?.GetValueKind() == System.Text.Json.JsonValueKind.String;

    private static ResourceView? BytesIn(Observation write)
    {
        var encoded = Convert.ToBase64String(write.Sent.Span);
        return Leaves.Of(write.Here.Document).Find(leaf => JsonTree.TextOf(leaf.Value) == encoded) is { Path.IsDefault: false } holder
            ? new() { Field = FieldOf(holder.Path), IsBase64 = true }
            : null;
    }

    // The place of a read at which most sent values are. A body whose values all have one member above them has a wrapper of its own.
    private static ResourceView? WrapperIn(Observation write)
    {
        // A member that is named after the item is another one for each.
        var (sent, read, name) = (Sent(write), write.Here.Document, Uri.UnescapeDataString(ObservedPaths.SegmentsOf(write.Item)[^1]));
        var inner = sent.Where(static leaf => leaf.Path.Length > 1).GroupBy(static leaf => leaf.Path[0]).Select(static top => top.Key);
        var outers = Leaves.Of(read).SelectMany(
            static leaf => Enumerable.Range(1, leaf.Path.Length - 1).Select(length => leaf.Path[..length]))
            .DistinctBy(Leaves.TextOf).Where(outer => !outer.Contains(name)).ToList();
        var places = from wrapper in inner.Select(static name => ImmutableArray.Create(name)).Append([])
                     from outer in outers
                     select (Wrapper: wrapper, Outer: outer, Shown: Shown(sent, read, wrapper, outer));
        var best = places.OrderByDescending(static place => place.Shown).FirstOrDefault();
        return best.Shown > Shown(sent, read, [], [])
            ? new() { Field = FieldOf(best.Outer), Wrapper = best.Wrapper.IsEmpty ? null : FieldOf(best.Wrapper) }
            : null;
    }

    private static List<(ImmutableArray<string> Path, JsonNode? Value)> Sent(Observation write) =>
        Leaves.Of(JsonTree.TryParse(write.Sent.Span)).FindAll(static leaf => leaf.Value is not null);

    private static int Shown(
        List<(ImmutableArray<string> Path, JsonNode? Value)> sent, JsonNode? read, ImmutableArray<string> wrapper,
        ImmutableArray<string> outer) =>
        sent.Count(leaf => leaf.Path.AsSpan().StartsWith(wrapper.AsSpan())
            && JsonNode.DeepEquals(JsonTree.At(read, outer.AddRange(leaf.Path[wrapper.Length..])), leaf.Value));

    private static FieldPath FieldOf(ImmutableArray<string> path) => new(Leaves.TextOf(path), path);

    private sealed record Order(string List, JsonObject Members, List<JsonObject> Elements)
    {
        public bool IsShown(List<string> key) => ElementOf(key) is not null;

        /// <summary>Whether its element has kept more of a list than the order has sent, so that it has not replaced that list.</summary>
        public bool IsShownInPart(List<string> key) => ElementOf(key) is { } element
            && Members.Any(sent => sent.Value is JsonArray list && element[sent.Key] is JsonArray shown && shown.Count > list.Count);

        private JsonObject? ElementOf(List<string> key) =>
            Elements.Find(element => key.TrueForAll(name => JsonNode.DeepEquals(element[name], Members[name])));
    }
}
