using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Differences;

/// <summary>Reads and writes own fields. A field is a leaf or a whole element, named by a <see cref="FieldPointer"/>.</summary>
internal static class FieldValues
{
    /// <summary>The JSON text at a path; null for none.</summary>
    public static string? At(JsonNode? document, string path) => DocumentEditor.At(document, path)?.ToJsonString();

    /// <summary>A field with the value and the position that it has in a document.</summary>
    public static OwnField In(JsonObject document, string path) => new(path, At(document, path), null, PositionIn(document, path));

    public static int PositionIn(JsonObject document, string path) =>
        DocumentEditor.At(document, path) is { Parent: JsonArray list } element ? list.IndexOf(element) : -1;

    /// <summary>Whether a document has the elements that a path leads through.</summary>
    public static bool HasPlaceFor(JsonObject document, string path)
    {
        while ((path = FieldPointer.Parent(path)).Length > 0)
        {
            if (FieldPointer.IsElement(FieldPointer.LastSegment(path))) return DocumentEditor.At(document, path) is not null;
        }

        return true;
    }

    /// <summary>A copy of a document with the own or the common values of some fields.</summary>
    public static JsonObject With(JsonObject document, List<OwnField> fields, bool own)
    {
        var edited = document.DeepClone().AsObject();
        PutAll(edited, fields, own);
        return edited;
    }

    /// <summary>Writes the own or the common values of some fields, but none into an element that is absent.</summary>
    public static void PutAll(JsonObject document, List<OwnField> fields, bool own)
    {
        var sorted = new List<OwnField>(fields);
        sorted.Sort(static (one, other) => one.Position.CompareTo(other.Position));
        foreach (var field in sorted)
        {
            if ((own ? field.Own : field.Common) is null) DocumentEditor.Remove(document, field.Path);
        }

        foreach (var field in sorted)
        {
            if ((own ? field.Own : field.Common) is { } text && HasPlaceFor(document, field.Path))
                DocumentEditor.Put(document, field.Path, Field.Parse(text), field.Position);
        }
    }

    /// <summary>Some fields with the own values that a replica has now.</summary>
    public static List<OwnField> Present(List<OwnField> fields, JsonObject replica) =>
        fields.ConvertAll(field => Present(field, replica).WrittenAs(field.Written));

    /// <summary>The own fields that a replica does not show as users have set them. A site's controllers may change them.</summary>
    public static List<OwnField> Overwritten(DocumentShape shape, List<OwnField> fields, JsonObject replica)
    {
        var left = fields.FindAll(field => HasPlaceFor(replica, field.Path) && !Holds(At(replica, field.Path), field.Written));
        var ofControllers = left.Count == 0 ? [] : OfControllers(shape, replica);
        return left.FindAll(field => !ofControllers.Exists(path => FieldPointer.Overlap(path, field.Path))
            && !FieldPointer.IsAmong(field.Path, shape.Kind.SiteSpecific));
    }

    // A service may fill further members into an object.
    private static bool Holds(string? now, string? written) => Field.AreSame(now, written)
        || (now is ['{', ..] && written is ['{', ..] && Field.Parse(now) is JsonObject whole && Field.Parse(written) is JsonObject set
            && set.All(member => Holds(whole[member.Key]?.ToJsonString(), member.Value?.ToJsonString())));

    /// <summary>The same for the fields of a backup. One that shows a common value, the backup's or a later one, keeps its own.</summary>
    public static List<OwnField> AfterRestore(List<OwnField> fields, JsonObject replica, List<OwnField> saved) =>
    [
        .. fields.Zip(saved, (field, before) =>
            At(replica, field.Path) is var now && (Field.AreSame(now, field.Common) || Field.AreSame(now, before.Common))
                ? field
                : Present(field, replica)),
    ];

    private static OwnField Present(OwnField field, JsonObject replica) =>
        In(replica, field.Path) is { Own: not null } now ? now.With(now.Own, field.Common) : field.With(null, field.Common);

    /// <summary>The outermost paths at which two states of a replica differ, but for its bookkeeping.</summary>
    public static List<string> Changed(DocumentShape shape, Document before, Document after, Predicate<Field>? counts = null)
    {
        var (changed, paths, outermost) = (after.Fields.Since(before.Fields), new List<string>(), new List<string>());
        foreach (var field in changed)
        {
            if (FieldPointer.IsPart(field.Path) || FieldPointer.IsAmong(field.Path, shape.Kind.Bookkeeping)) continue;
            if (counts?.Invoke(field) == false) continue;
            var path = field.Overrides ? field.Path : FieldPointer.Parent(field.Path);

            // An order or an emptiness is a difference only where no value says it.
            if (field.Overrides || !changed.Exists(other => other.Overrides && FieldPointer.IsBelow(other.Path, path))) paths.Add(path);
        }

        paths.Sort(StringComparer.Ordinal);
        var taken = new HashSet<string>(StringComparer.Ordinal);
        foreach (var path in paths)
        {
            var above = path;
            while (above.Length > 0 && !taken.Contains(above)) above = FieldPointer.Parent(above);
            if (above.Length == 0 && taken.Add(path)) outermost.Add(path);
        }

        return outermost;
    }

    /// <summary>The paths of what a site's controllers have written into its replica.</summary>
    public static List<string> OfControllers(DocumentShape shape, JsonObject replica)
    {
        if (!shape.Traits.RecordsWriters) return [];
        ReadOnlyMemory<byte> whole = JsonTree.BytesOf(replica);
        var rest = shape.Kind.Rules.Resources.WithoutSiteWritten(whole);
        return !rest.Span.SequenceEqual(whole.Span) && shape.Read(JsonTree.TryParse(rest.Span)) is { } ofPeople
            && shape.Read(replica) is { } all
                ? Changed(shape, ofPeople, all, static field => field.Overrides)
                : [];
    }

    /// <summary>The own fields after a change of the replica alone. Each new one has the common value that it had before.</summary>
    /// <remarks>
    /// A field that the change has neither altered nor named keeps the value that a user has set, also if the replica lacks it.
    /// </remarks>
    public static List<OwnField> After(
        List<OwnField> fields, List<string> changed, JsonObject before, JsonObject after, Predicate<string>? isNamed = null)
    {
        var common = With(before, fields, own: false);
        var now = fields.ConvertAll(field => field.With(At(after, field.Path), field.Common) is var set
            && (isNamed?.Invoke(field.Path) == true || !Field.AreSame(At(before, field.Path), set.Own))
                ? set
                : set.WrittenAs(field.Written));
        foreach (var path in changed)
        {
            if (now.Exists(field => FieldPointer.IsWithin(path, field.Path))) continue;
            now.RemoveAll(field => FieldPointer.IsBelow(field.Path, path));
            now.Add(new(path, At(after, path), At(common, path), Math.Max(PositionIn(after, path), PositionIn(common, path))));
        }

        now.RemoveAll(field => field is { Own: null, Common: null } && changed.Exists(path => FieldPointer.Overlap(path, field.Path)));
        return now;
    }
}
