using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Profiles.Observed;

/// <summary>Follows the ids of created resources into a client's later requests: into their paths, and into their bodies.</summary>
internal static class ObservedLinks
{
    /// <summary>An id of this length is in no other value by chance.</summary>
    private const int TellingLengthMin = 12;

    /// <summary>Whether a member is named like a resource's name or id.</summary>
    public static bool IsName(string member) =>
        member.EndsWith("name", StringComparison.OrdinalIgnoreCase) || member.EndsWith("id", StringComparison.OrdinalIgnoreCase);

    /// <summary>Where a later request shows the item of a create whose path the agent has not found; null where none does.</summary>
    /// <returns>The path above the item, the field with its id, and whether the client has sent that.</returns>
    public static (string Above, string Id, bool IsSent)? ItemOf(Observation create, IEnumerable<Observation> later)
    {
        var collection = ObservedPaths.SegmentsOf(create.Path);

        // The ids in a 202 are those of a task.
        var ids = IdsIn(create.Sent).Select(static id => (id.Field, id.Value, IsSent: true))
            .Concat(IdsIn(create.Status == 202 ? default : create.Response).Select(static id => (id.Field, id.Value, IsSent: false)));

        // The item is below its collection, or below a word that differs from the collection's only in its ending.
        var found = from id in ids
                    from request in later
                    let segments = ObservedPaths.SegmentsOf(request.Path)
                    where segments.Length > collection.Length && segments[collection.Length] == id.Value
                        && segments.AsSpan(0, collection.Length - 1).SequenceEqual(collection.AsSpan(..^1))
                        && collection[^1].StartsWith(segments[collection.Length - 1], StringComparison.Ordinal)
                    select ((string, string, bool)?)($"/{string.Join('/', segments[..collection.Length])}", id.Field, id.IsSent);
        return found.FirstOrDefault() ?? ByMetaId(create, later) ?? BySentId(create, later);
    }

    /// <summary>The create of a resource that a list shows although its path is elsewhere; null for none.</summary>
    public static Observation? ListedIn(string list, JsonArray? elements, IEnumerable<Observation> writes) =>
        (from create in writes
         where HasTellingId(create) && create.Path.TrimEnd('/') != list && !create.Item.StartsWith($"{list}/", StringComparison.Ordinal)
         from id in create.Here.Document ?? []
         where JsonTree.TextOf(id.Value) == create.MetaId
         from element in (elements ?? []).OfType<JsonObject>()
         where JsonTree.TextOf(element[id.Key]) is var shown && (shown == create.MetaId || shown == create.LocalId)
         select create).FirstOrDefault();

    /// <summary>The fields within arrays in which a service has written the id that it chose for the item itself.</summary>
    public static IEnumerable<string> SelfReferencesIn(Observation create) =>
        from value in ValuesIn(create.Here.Body)
        where HasTellingId(create) && value.Value == create.LocalId && value.Field.Contains(FieldPath.Each, StringComparison.Ordinal)
        select value.Field;

    /// <summary>The field with an id that a service has chosen, and that a later request sends outside its path; null for none.</summary>
    public static string? IdSentBack(Observation create, IEnumerable<Observation> later) =>
        (from id in IdsIn(create.Response)
         where !IdsIn(create.Sent).Any(sent => sent.Value == id.Value)
         from request in later
         from sent in IdsIn(request.Sent).Concat(request.Query.Select(static one => (Field: one.Name, one.Value)))
         where sent.Value == id.Value && sent.Field.Split('.')[^1] == id.Field.Split('.')[^1]
         select id.Field).FirstOrDefault();

    /// <summary>A later request whose path ends in the last word of a create's path, and in the id that its client has got.</summary>
    public static Observation? RequestForMade(Observation create, IEnumerable<Observation> later)
    {
        var id = create.HasMadePart ? IdsIn(create.Response).FirstOrDefault(static one => one.Field == "id").Value : create.MetaId;
        var word = ObservedPaths.SegmentsOf(create.Path)[^1];
        return later.FirstOrDefault(request => ObservedPaths.SegmentsOf(request.Path) is [.., var above, var last]
            && (above, last) == (word, id) && !request.Path.StartsWith(create.Path, StringComparison.Ordinal));
    }

    private static bool HasTellingId(Observation create) =>
        create is { IsCreate: true, HasPath: true, Method: "POST", LocalId.Length: >= TellingLengthMin }
        && !ValuesIn(create.Sent).Any(sent => sent.Value == create.LocalId);

    // The item's path may have nothing in common with its collection's.
    private static (string, string, bool)? BySentId(Observation create, IEnumerable<Observation> later) =>
        (from id in IdsIn(create.Sent)
         from write in later
         let path = write.IsRefused ? write.Path.TrimEnd('/') : write.Item
         where write is { IsCreate: false, Kind: null } && path.EndsWith($"/{id.Value}", StringComparison.Ordinal)
             && path.LastIndexOf('/') > 0 && !create.Earlier.Any(earlier => earlier.Item == path) && IsOfCreated(create, id, write)
         select ((string, string, bool)?)(path[..path.LastIndexOf('/')], id.Field, true)).FirstOrDefault();

    // The agent refuses a write of a resource that it knows by its id alone. Else a read shows the create's id in the same field.
    private static bool IsOfCreated(Observation create, (string Field, string Value) id, Observation write) => write.IsRefused
        ? write.Status == 422 && Uri.EscapeDataString(create.MetaId) == id.Value
        : IdsIn(write.Here.Body).Contains(id) && AreNamesShown(create, write.Here.Document);

    // A create that only refers to the item has members of its own.
    private static bool AreNamesShown(Observation create, JsonObject? item) =>
        (JsonTree.TryParse(create.Sent.Span) as JsonObject ?? []).All(member => item?.ContainsKey(member.Key) == true);

    // No other resource has the id that the agent has given the client, so any path with it is the item's.
    private static (string, string, bool)? ByMetaId(Observation create, IEnumerable<Observation> later) =>
        (from id in IdsIn(create.Status == 202 ? default : create.Response)
         where id.Value == create.LocalId && IdShape.IsUnique(create.MetaId)
         from request in later
         let segments = ObservedPaths.SegmentsOf(request.Path)
         where Array.IndexOf(segments, create.MetaId) > 0
         select ((string, string, bool)?)($"/{string.Join('/', segments.TakeWhile(one => one != create.MetaId))}", id.Field, false))
        .FirstOrDefault();

    /// <summary>
    /// The fields in which a write has sent the id that a service had chosen for an earlier item, each with that item's create.
    /// </summary>
    public static IEnumerable<(string Field, Observation Create)> ReferencesIn(Observation write) =>
        from create in write.Earlier
        where create is { IsCreate: true, HasPath: true, Method: "POST", Here.Status: 200 } && create.Item != write.Item
        let id = Uri.UnescapeDataString(ObservedPaths.SegmentsOf(create.Item)[^1])
        where !write.Path.Contains($"/{id}", StringComparison.Ordinal) && !ValuesIn(create.Sent).Any(sent => sent.Value == id)
        from value in ValuesIn(write.Sent)
        where value.Value == id || (value.Value == create.LocalId && PointsTo(value.Field, create))
        select (value.Field, create);

    // A client has a site's own number if the create's response was not translated. Any field may have that by chance.
    private static bool PointsTo(string field, Observation create) =>
        IdNames.NounsOf(IdNames.WordsOf(field.Split('.')[^1]), field.EndsWith(FieldPath.Each, StringComparison.Ordinal))
            .Contains(IdNames.NounOf(create.Path.TrimEnd('/')));

    private static IEnumerable<(string Field, string Value)> IdsIn(ReadOnlyMemory<byte> body) =>
        from leaf in Leaves.Of(JsonTree.TryParse(body.Span))
        where leaf.Value is JsonValue && IsName(leaf.Path[^1])
        select (Leaves.TextOf(leaf.Path), Uri.EscapeDataString(JsonTree.TextOf(leaf.Value)));

    private static IEnumerable<(string Field, string Value)> ValuesIn(ReadOnlyMemory<byte> body) =>
        ValuesIn(JsonTree.TryParse(body.Span), "");

    private static IEnumerable<(string Field, string Value)> ValuesIn(JsonNode? node, string field) => node switch
    {
        JsonObject => Leaves.Of(node).SelectMany(leaf => ValuesIn(leaf.Value, Below(field, leaf.Path))),
        JsonArray list when field.Length > 0 => list.SelectMany(element => ValuesIn(element, field + FieldPath.Each)),
        JsonValue when field.Length > 0 => [(field, JsonTree.TextOf(node))],
        _ => [],
    };

    private static string Below(string field, ImmutableArray<string> path) =>
        Leaves.TextOf(path) is var inner && (field.Length == 0 || inner[0] == '[') ? field + inner : $"{field}.{inner}";
}
