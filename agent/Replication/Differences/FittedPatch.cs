using System.Globalization;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Differences;

/// <summary>
/// A JSON Patch as it applies to one replica. Its origin records which elements its positions mean, and each other site finds those in its
/// own lists. The fitted steps only add, replace and remove: tests are about the deciding site's replica.
/// </summary>
/// <remarks>
/// <see cref="Positions"/> has <c>,PATH;FROM;VALUE</c> for each step but the tests. A pointer has an <see cref="ElementMarks">element's
/// mark</see> for each position and nothing for other segments, with slashes between. The value is what a move or copy has taken.
/// </remarks>
internal sealed class FittedPatch
{
    /// <summary>Most positions in the steps of one patch.</summary>
    public const int PositionsMax = 1024;

    /// <summary>Most characters of a moved or copied scalar that travels with the positions. Else each site takes its own.</summary>
    private const int CarriedLengthMax = 256;

    private const int PointerDepthMax = 128;

    /// <summary>The positions of a patch whose steps fail at its origin.</summary>
    private const string Unknown = ",?";

    private readonly ResourceProfile _kind;
    private readonly JsonObject _replica;
    private readonly bool _isOrigin;
    private long _takenLength;

    private FittedPatch(ResourceProfile kind, JsonObject replica, JsonArray steps, string? positions)
    {
        (_kind, _replica, _isOrigin) = (RequestBodies.AsChosen(kind, withPreferred: false), replica, positions is null);
        Result = replica.DeepClone().AsObject();
        var (given, taken) = ((positions ?? "").Split(','), new List<string>());
        try
        {
            foreach (var step in ChangesIn(steps))
            {
                var marks = new Marks(step, given.ElementAtOrDefault(taken.Count + 1) ?? "");

                // A site need not have what another site has in its own fields.
                if (!Take(step, marks) && !FieldPointer.IsAmong(marks.Path.Pointer, _kind.SiteSpecific)) Unfit = marks.Path.Pointer;
                if (Unfit is not null) break;
                taken.Add(marks.ToString());
            }
        }
        catch (InvalidOperationException)
        {
            // A string has half of a surrogate pair, or the steps nest a value too deep.
            Unfit = "/";
        }

        Positions = Unfit is null ? "," + string.Join(',', taken) : Unknown;
    }

    /// <summary>The steps for this replica.</summary>
    public JsonArray Steps { get; } = [];

    /// <summary>The replica after them, without the service's defaults.</summary>
    public JsonObject Result { get; }

    /// <summary>What the patch's positions mean.</summary>
    public string Positions { get; }

    /// <summary>The path of the first step for which the replica has no place; null for none.</summary>
    public string? Unfit { get; private set; }

    /// <summary>The patch at the replica that its client means.</summary>
    public static FittedPatch AtOrigin(ResourceProfile kind, JsonObject replica, JsonArray steps) => new(kind, replica, steps, null);

    /// <summary>The patch at another site's replica.</summary>
    public static FittedPatch Elsewhere(ResourceProfile kind, JsonObject replica, JsonArray steps, string positions) =>
        new(kind, replica, steps, positions);

    /// <summary>Whether recorded positions say more than the steps do.</summary>
    public static bool HasMarks(string positions) => positions.AsSpan().ContainsAnyExcept(',');

    /// <summary>The steps that are no tests.</summary>
    public static IEnumerable<JsonObject> ChangesIn(JsonArray steps) =>
        steps.OfType<JsonObject>().Where(static step => step["op"]?.ToString() != "test");

    /// <summary>How many segments of the steps may be positions.</summary>
    public static int CountPositions(JsonArray steps) =>
        ChangesIn(steps).Sum(static step => $"{step["path"]}/{step["from"]}".Split('/').Count(static one => IndexIn(one) is not null));

    private static int? IndexIn(string segment) =>
        int.TryParse(segment, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var index) ? index : null;

    private bool Take(JsonObject step, Marks marks)
    {
        var verb = JsonTree.TextOf(step["op"]);
        if (marks.Path.Segments.Length is 0 or > PointerDepthMax) return false;
        if (verb is "add" or "replace") return Put(marks.Path, step["value"], inserts: verb == "add");
        if (verb == "remove") return Remove(marks.Path);
        return verb is "move" or "copy" && TakeSource(marks) is { } value
            && (verb == "copy" || Remove(marks.From)) && Put(marks.Path, value, inserts: true);
    }

    // Each copy may double the document.
    private JsonNode? TakeSource(Marks marks)
    {
        var own = Resolve(marks.From, Use.Read) is { } from ? JsonPatch.At(Result, from) : null;
        var text = own?.ToJsonString() ?? "";
        if ((_takenLength += text.Length) > Bounds.OperationResponseSizeMax) return null;
        if (_isOrigin && own is JsonValue && text.Length <= CarriedLengthMax) marks.Value = text;
        return marks.Value.Length > 0 ? Field.Parse(marks.Value) : own;
    }

    // What another site's replica lacks needs no removal.
    private bool Remove(MarkedPointer pointer) =>
        (Resolve(pointer, Use.Remove) is { } path && Do(DifferenceKind.Removed, path, null)) || !_isOrigin;

    private bool Put(MarkedPointer pointer, JsonNode? value, bool inserts)
    {
        if (Resolve(pointer, inserts ? Use.Insert : Use.Replace) is not { } path) return false;
        var replaces = !inserts && JsonPatch.At(Result, path) is not null;
        if (!Do(replaces ? DifferenceKind.Replaced : DifferenceKind.Added, path, value)) return false;
        if (!_isOrigin && value is JsonObject or JsonArray) KeepSiteFields(path);
        return true;
    }

    // A value may have the origin's address or uid in it, as a PUT has.
    private void KeepSiteFields(string path)
    {
        var (kind, names) = (RequestBodies.AsReplaced(_kind), FieldPointer.Names(path));
        if (!kind.SiteSpecific.Any(field => field.Segments.Length > names.Length && field.Segments.Take(names.Length).SequenceEqual(names)))
            return;
        if (SiteFields.Fit(kind, JsonTree.BytesOf(Result), JsonTree.BytesOf(_replica), ValueSource.Client) is not { } fitted) return;
        Steps[^1]!["value"] = JsonPatch.At(JsonTree.TryParse(fitted.Span), path)?.DeepClone();
        JsonPatch.TryApply(Result, Steps[^1]!.AsObject());
    }

    private bool Do(DifferenceKind kind, string path, JsonNode? value)
    {
        var step = JsonPatch.Step(kind, path, value);
        if (!JsonPatch.TryApply(Result, step.AsObject())) return false;
        Steps.Add(step);
        return true;
    }

    // The pointer with this replica's positions; null when that lacks an element. A write makes the objects and lists above its place.
    private string? Resolve(MarkedPointer pointer, Use use)
    {
        var (path, holder) = ("", (JsonNode?)Result);
        foreach (var (at, sent) in pointer.Segments.Index())
        {
            if (holder is null && use is Use.Insert or Use.Replace)
            {
                Do(DifferenceKind.Added, path, sent == "-" || pointer.Marks[at].Length > 0 ? new JsonArray() : new JsonObject());
                holder = JsonPatch.At(Result, path);
            }

            var segment = holder is JsonArray list && IndexIn(sent) is { } index
                ? Locate(list, index, pointer, at, use)?.ToString(CultureInfo.InvariantCulture)
                : sent;
            if (holder is null || segment is null) return null;
            (path, holder) = ($"{path}/{segment}", FieldSlot.ByIndex(holder, segment).Value);
        }

        return path;
    }

    private int? Locate(JsonArray list, int index, MarkedPointer pointer, int at, Use use)
    {
        var isLast = at == pointer.Segments.Length - 1;
        var isGap = isLast && use == Use.Insert;

        // A negative index counts from the end.
        if (index < 0) index += list.Count + (isGap ? 1 : 0);
        if (_isOrigin) pointer.Marks[at] = isGap ? ElementMarks.OfGap(list, index, _kind.Keys) : ElementMarks.Of(list, index, _kind.Keys);
        var mark = pointer.Marks[at];
        if (isGap) return ElementMarks.FindGap(list, mark, index, _kind.Keys);

        // An element without a key may have other defaults here. But no removal takes another one for it.
        var mayDiffer = !(isLast && use == Use.Remove) && ElementMarks.HasSameLength(list, mark);
        return ElementMarks.Find(list, mark, _kind.Keys) ?? (mayDiffer ? index : null);
    }

    private enum Use
    {
        Read,
        Remove,
        Replace,
        Insert,
    }

    private sealed class MarkedPointer
    {
        public MarkedPointer(string pointer, string marks)
        {
            var given = marks.Split('/');
            (Pointer, Segments) = (pointer, FieldPointer.Segments(pointer));
            Marks = [.. Segments.Select((_, at) => given.ElementAtOrDefault(at) ?? "")];
        }

        public string Pointer { get; }

        public string[] Segments { get; }

        public string[] Marks { get; }

        public override string ToString() => string.Join('/', Marks).TrimEnd('/');
    }

    private sealed class Marks
    {
        public Marks(JsonObject step, string text)
        {
            var parts = $"{text};;".Split(';');
            (Path, From) = (new(JsonTree.TextOf(step["path"]), parts[0]), new(JsonTree.TextOf(step["from"]), parts[1]));
            Value = Uri.UnescapeDataString(parts[2]);
        }

        public MarkedPointer Path { get; }

        public MarkedPointer From { get; }

        public string Value { get; set; }

        public override string ToString() => $"{Path};{From};{Uri.EscapeDataString(Value)}".TrimEnd(';');
    }
}
