using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>
/// The values that a user has written and that a copy or a comparison takes for a site's own, such as a node port or a date. They are a
/// JSON Merge Patch, which a follower sends unless its resource has them.
/// </summary>
internal static class PinnedFields
{
    /// <summary>The body of a copy with the fields that its kind lets a user choose, as far as one has.</summary>
    public static JsonObject WithChosen(ResourceProfile kind, JsonObject copy, JsonObject item, DecodedOperation write, JsonObject before)
    {
        var (isWritten, sent) = (kind.Rules.Resources.FindWritten(item), SentBy(kind, write));
        var pinned = new FieldSet(before, kind.Keys).All.Select(static field => field.Path).ToHashSet();
        var chosen = new FieldSet(item, kind.Keys).All.Where(
            field => field.Kind == FieldKind.Leaf && FieldPointer.IsAmong(field.Path, kind.Choosable)
            && (isWritten?.Invoke(field.Path) ?? (sent.ContainsKey(field.Path) || pinned.Contains(field.Path))));
        return DocumentEditor.With(copy, chosen);
    }

    /// <summary>The members of a document that another lacks or has otherwise. A list counts as a whole.</summary>
    public static JsonObject Beyond(JsonObject document, JsonObject other)
    {
        var beyond = new JsonObject();
        foreach (var (name, value) in document)
        {
            if (JsonNode.DeepEquals(value, other[name])) continue;
            beyond[name] = value is JsonObject members && other[name] is JsonObject inner ? Beyond(members, inner) : value?.DeepClone();
        }

        return beyond;
    }

    /// <summary>Whether a comparison may pass over what a user has written for all sites.</summary>
    public static bool MayBeUncompared(ResourceProfile kind) => !kind.Traits.NamesAllSiteFields || ListsOf(kind).Any();

    /// <summary>What may be pinned of a write's body. Where nothing is guessed, only lists with site-specific members.</summary>
    public static JsonObject? PinnableIn(ResourceProfile kind, ReadOnlySpan<byte> body)
    {
        var (sent, lists) = (JsonTree.TryParse(body) as JsonObject, new JsonObject());
        if (!kind.Traits.NamesAllSiteFields) return sent;
        foreach (var field in ListsOf(kind))
        {
            if (JsonTree.At(sent, field.Segments) is JsonArray list) DocumentEditor.Put(lists, FieldPointer.Of(field), list.DeepClone());
        }

        return lists;
    }

    /// <summary>Adds the values that a write has changed past the comparison, and those of earlier writes that still hold.</summary>
    /// <param name="pins">Receives them.</param>
    /// <param name="earlier">The pins before the write.</param>
    /// <param name="sent">The write's body.</param>
    /// <param name="views">The resource before and after the write, and what a comparison looks at of both.</param>
    public static void AddUncompared(JsonObject pins, JsonObject? earlier, JsonObject? sent, Views views)
    {
        foreach (var name in (earlier ?? []).Concat(sent ?? []).Select(static member => member.Key).Distinct().ToList())
        {
            var (value, inner) = (views.After?[name], new JsonObject());
            if (value is JsonObject)
            {
                AddUncompared(inner, earlier?[name] as JsonObject, sent?[name] as JsonObject, views.Of(name));
                if (inner.Count > 0) pins[name] = inner;
                continue;
            }

            // A client may send back what it has read, such as the time of the create.
            var isWritten = Has(sent, name, value) && !JsonNode.DeepEquals(views.Before?[name], value);
            var isCompared = value is null ? views.ComparedBefore?[name] is not null : JsonNode.DeepEquals(views.Compared?[name], value);
            if ((isWritten || Has(earlier, name, value)) && !isCompared) pins[name] = value?.DeepClone();
        }
    }

    /// <summary>Adds the common values for what only a former content pins. No comparison would undo an override that has ended.</summary>
    /// <param name="pins">Receives them.</param>
    /// <param name="former">The former content's pins.</param>
    /// <param name="common">The body of the present content's create.</param>
    public static JsonObject Undoing(JsonObject pins, JsonObject former, JsonObject? common)
    {
        foreach (var (name, value) in former)
        {
            if (value is JsonObject inner && pins[name] is JsonObject or null)
                pins[name] = Undoing(pins[name]?.DeepClone().AsObject() ?? [], inner, common?[name] as JsonObject);
            else if (!pins.ContainsKey(name)) pins[name] = common?[name]?.DeepClone();
        }

        return pins;
    }

    /// <summary>Whether a resource has all pinned values.</summary>
    public static bool AreIn(JsonNode? pins, JsonNode? item) => pins switch
    {
        JsonObject members => (item is JsonObject || (item is null && members.Count > 0))
            && members.All(member => AreIn(member.Value, item?[member.Key])),
        JsonArray list =>
            item is JsonArray other && list.Count == other.Count && list.Zip(other).All(static both => AreIn(both.First, both.Second)),
        _ => JsonNode.DeepEquals(pins, item),
    };

    /// <summary>A resource with the pinned values, for a service that takes no patch.</summary>
    public static JsonObject Into(JsonObject pins, JsonObject item)
    {
        var whole = item.DeepClone().AsObject();
        foreach (var (name, value) in pins)
        {
            if (value is null) whole.Remove(name);
            else whole[name] = value is JsonObject members && item[name] is JsonObject inner ? Into(members, inner) : value.DeepClone();
        }

        return whole;
    }

    private static IEnumerable<FieldPath> ListsOf(ResourceProfile kind) =>
        from field in kind.SiteSpecific
        where SiteFields.IsInElements(field) && !kind.Choosable.Contains(field)
        let above = field.Segments[..field.Segments.IndexOf(FieldPath.Each)]
        select new FieldPath(string.Join('.', above), above);

    private static bool Has(JsonObject? members, string name, JsonNode? value) =>
        members?.ContainsKey(name) == true && JsonNode.DeepEquals(members[name], value);

    private static Dictionary<string, Field> SentBy(ResourceProfile kind, DecodedOperation write) =>
        (FieldSelection.SentIn(kind, write, write.Body) ?? []).DistinctBy(static field => field.Path)
            .ToDictionary(static field => field.Path);

    /// <summary>One place in a resource before and after a write, as it is read and as it is compared.</summary>
    public sealed record Views(JsonObject? Before, JsonObject? After, JsonObject? ComparedBefore, JsonObject? Compared)
    {
        public Views Of(string name) =>
            new(Before?[name] as JsonObject, After?[name] as JsonObject, ComparedBefore?[name] as JsonObject,
                Compared?[name] as JsonObject);
    }
}
