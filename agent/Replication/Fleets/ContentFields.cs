using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>The fields of a content, and which of them reach the followers.</summary>
/// <param name="All">All that a read shows, with the elements of the parts.</param>
/// <param name="Compared">Those that a repair looks at.</param>
/// <param name="Pinned">The <see cref="PinnedFields"/>.</param>
/// <param name="Copied">Those of a create.</param>
internal sealed record ContentFields(FieldSet All, FieldSet Compared, FieldSet Pinned, FieldSet Copied)
{
    private const long PathsLengthMax = 64 * 1024 * 1024;

    /// <summary>Null for a content that is no JSON document, and so is one value.</summary>
    public static ContentFields? Of(ResourceProfile kind, FleetContent copy)
    {
        if (ResourceContent.Decode(copy.Repair.Body.Span) is not { } content || DocumentOf(kind, content) is not { } whole) return null;
        var compared = ContentComparison.FieldsOf(kind, AdoptedRecord.IsNamedByClients(kind, copy.Repair.Replicant.MetaId), [], content);
        foreach (var state in kind.Copy.States.Where(state => content.Has(state.Value)))
            DocumentEditor.Put(compared, FieldPointer.Of(state.Value.Field), state.Value.Value);
        return new(whole.Fields, new(compared, kind.Keys), In(kind, copy.Pins), In(kind, copy.Create.Body));
    }

    /// <summary>A content with its parts as one document, in which no field is left out. Null when it is none.</summary>
    public static Document? DocumentOf(ResourceProfile kind, ResourceContent content)
    {
        if (!content.IsJson) return null;
        var json = content.Item.DeepClone().AsObject();
        if (PartFields.Of(DocumentShape.Of(kind), content) is { Count: > 0 } parts) json[FieldPointer.PartsMember] = parts;
        return FieldsOf(kind, json) is { } fields ? new(json, fields) : null;
    }

    /// <summary>The fields of a JSON text; none for anything else.</summary>
    public static FieldSet In(ResourceProfile kind, ReadOnlyMemory<byte> json) =>
        FieldsOf(kind, JsonTree.TryParse(json.Span) as JsonObject ?? []) ?? FieldSet.None;

    /// <summary>Whether a follower brings an existing replica to a field.</summary>
    public bool Updates(string path) => Compared[path] is not null || Pinned[path] is not null || FieldPointer.IsPart(path);

    /// <summary>Whether an earlier content has another value in a field. What a service keeps within a list does not count.</summary>
    public bool IsChangedSince(ContentFields before, Field field) => !Field.AreSame(before.All[field.Path]?.Content, field.Content)
        && (Compared[field.Path] is not { } compared || Pinned[field.Path] is not null
            || !Field.AreSame(before.Compared[field.Path]?.Content, compared.Content));

    private static FieldSet? FieldsOf(ResourceProfile kind, JsonObject json)
    {
        try
        {
            return new(json, kind.Keys, PathsLengthMax);
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair, or the paths are too long.
            return null;
        }
    }
}
