using System.Buffers;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>Holds the elements of a plain list against their replicas' baselines.</summary>
/// <remarks>
/// A list may show fewer fields than a read, or show them in another form. So the digest of an element is made of what differs from the
/// baseline, and of the revision. It stays the same until somebody changes the resource.
/// </remarks>
internal sealed class ListedElements(ReplicaCollections collections, ReplicaNotes notes, ReplicaViewer viewer)
{
    /// <summary>Of a larger element only the id is read, so that lists need no share of the budget for documents.</summary>
    private const int ParsedSizeMax = 256 * 1024;

    private static readonly string[] UsualNames = ["name", "key", "slug"];
    private static readonly string[] ChangeWords = ["updated", "modified", "update_time", "updateTime"];

    /// <summary>The replicant that an element shows; null for any other resource.</summary>
    public ReplicantRecord? ReplicaOf(ReplicaCollection collection, ResourceProfile kind, ReadOnlySpan<byte> element)
    {
        // A list may have nothing but ids.
        if (element is not [(byte)'{', ..]) return Find(ElementFields.Read(element, [], out _));
        var skipped = BodyFields.WrapperOf(kind) is null ? 0 : 1;
        foreach (var field in BodyFields.IdsOf(kind))
        {
            if (Find(ElementFields.Read(element, field.Segments.AsSpan()[skipped..], out _)) is { } record) return record;
        }

        // Where no profile names the id, a client may have made the item's path of its name.
        foreach (var name in kind.Id is null ? UsualNames : [])
        {
            if (ElementFields.Read(element, [name], out _) is { } id) return Find(id);
        }

        return null;

        ReplicantRecord? Find(string? id) => id is { Length: > 0 } ? collections.ReplicaIn(collection, id) : null;
    }

    public Shown Compare(DecodedOperation reader, ReplicantRecord record, ReadOnlyMemory<byte> element)
    {
        var kind = reader.ResourceProfile!;
        var note = notes.Of(record);
        var operation = unchecked((int)note.ChangedUnixMs);
        if (element.Length > ParsedSizeMax) return new(1, ShowsChanges: false, operation);

        var digest = 1L;
        if (note.HasBaseline && viewer.FieldsIn(record, reader, new(200, default, AsRead(kind, element))) is { } fields)
        {
            var baseline = viewer.BaselineOf(record.Key, note);
            var moved = baseline.MovedIn(fields);

            // A list may leave out what the read of one item shows, so only a form that it has counts.
            var forms = viewer.ExactMovedIn(record.Key, note, fields)
                .SelectMany(one => fields.Exact.Forms.Where(form => form.Name == one.Name)).ToList();
            foreach (var form in forms) digest = unchecked(digest + form.HashWith(baseline.Salt));
            if (moved.Count + forms.Count == 0 && baseline.Fields.All(field => !fields.IsExempt(field.Name)))
                return new(Shown.AsBaseline, ShowsChanges: true, operation);
            foreach (var (name, value) in fields.HashesOf(moved, baseline.Salt)) digest = unchecked(digest + (((long)name << 32) | value));
        }

        // A restored backup may bring back the revision of the last list, after an operation that no list has shown.
        return RevisionIn(kind, element.Span) is { Length: > 0 } revision
            ? new(unchecked(digest + Digests.Of(Encoding.UTF8.GetBytes(revision)) + operation), ShowsChanges: true, operation)
            : new(digest, ShowsChanges: false, operation);
    }

    private static ReadOnlyMemory<byte> AsRead(ResourceProfile kind, ReadOnlyMemory<byte> element)
    {
        if (BodyFields.WrapperOf(kind) is not { } wrapper) return element;
        var wrapped = new ArrayBufferWriter<byte>(element.Length + 64);
        wrapped.Write("{"u8);
        JsonText.Write(Encoding.UTF8.GetBytes(wrapper), wrapped);
        wrapped.Write(":"u8);
        wrapped.Write(element.Span);
        wrapped.Write("}"u8);
        return wrapped.WrittenMemory;
    }

    // The profile's revision, and members that are named like a revision or like the time of the last change.
    private static string RevisionIn(ResourceProfile kind, ReadOnlySpan<byte> element)
    {
        try
        {
            if (JsonTree.TryParse(element) is not JsonObject members) return "";
            var named = members.Where(static member => IsRevision(member.Key, member.Value)).Select(static member => member.Value);
            var stated = (kind.Revision?.Fields ?? []).Select(field => JsonTree.At(members, field.Segments));
            return string.Join('\n', named.Concat(stated).OfType<JsonValue>().Select(JsonTree.TextOf));
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair.
            return "";
        }
    }

    private static bool IsRevision(string name, JsonNode? value) =>
        FieldOwnership.Of(name, FieldContent.Of(value)) is var owner && (owner.IsAny(FieldOwner.RevisionNumber | FieldOwner.RevisionTag)
            || (owner.IsAny(FieldOwner.TimeShape | FieldOwner.EpochTime)
                && Array.Exists(ChangeWords, word => name.Contains(word, StringComparison.OrdinalIgnoreCase))));
}
