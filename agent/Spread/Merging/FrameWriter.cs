using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Cheops.Agent.Applications;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Merging;

/// <summary>
/// Writes what stands around the elements of several sites' lists: what the first of them has there. What depends on where the page ends
/// comes after the elements, since members have no order.
/// </summary>
/// <param name="lists">What is known of the service's lists.</param>
/// <param name="followsUrls">Whether answers may tell by a URL what comes next, though nothing is known of it (<see cref="NextUrl"/>).</param>
public sealed class FrameWriter(ListProfile lists, bool followsUrls)
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = Proto.Bounds.JsonDepthMax };
    private static readonly JsonWriterOptions Writing = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    private readonly HashSet<string> _written = [];
    private string _name = "";
    private bool _isBare;

    // What becomes of a field: another value, as JSON, or nothing.
    private readonly record struct Edit(ImmutableArray<string> Path, string? Json);

    /// <summary>Writes all up to the first element.</summary>
    /// <param name="frame">The answer without its elements, as far as it was read (<see cref="AnswerReader.Frame"/>).</param>
    /// <param name="name">The member with the elements; empty when the answer is the list itself.</param>
    /// <param name="output">Gets it.</param>
    public void Begin(byte[] frame, string name, IBufferWriter<byte> output)
    {
        (_name, _isBare) = (name, name.Length == 0);
        if (_isBare)
        {
            output.Write("["u8);
            return;
        }

        output.Write("{"u8);
        using var document = Parse(frame);
        foreach (var member in document.RootElement.EnumerateObject().Where(member => member.Name != name && !IsLate(member.Name) && _written.Add(member.Name)))
        {
            WriteName(member.Name, output);
            if (lists.Table is { SiteColumn.Length: > 0 } table && name == table.Rows && member.Name == table.Columns && member.Value.ValueKind == JsonValueKind.Array) WriteColumns(member.Value, table, output);
            else output.Write(Encoding.UTF8.GetBytes(member.Value.GetRawText()));
            output.Write(","u8);
        }

        WriteName(name, output);
        output.Write("["u8);
    }

    /// <summary>Writes all after the last element.</summary>
    /// <param name="frames">The answers without their elements, of each site; the first is the one that was begun with.</param>
    /// <param name="continuation">What the list goes on with; null when this is its last page.</param>
    /// <param name="url">The URL of the page after this one.</param>
    /// <param name="version">The version that stands for those of all sites; empty for none.</param>
    /// <param name="output">Gets it.</param>
    /// <param name="next">Where the URL stands, if that is not known of the service; null for nowhere.</param>
    public void End(IReadOnlyList<byte[]> frames, string? continuation, string url, string version, IBufferWriter<byte> output, ImmutableArray<string>? next = null)
    {
        output.Write("]"u8);
        if (_isBare) return;
        using var document = Parse(frames[0]);
        var edits = Edits(frames, continuation, url, version);
        if (next is { } place)
        {
            // Where there is an object around it, another site may have none.
            var isInside = place[^1] == "href";
            if (isInside) place = place[..^1];
            edits.AddRange(NextUrl.OfOneSite(place).Select(path => new Edit(path, null)));
            edits.Add(new Edit(place, continuation is null ? "null" : isInside ? $$"""{"href":{{TextOf(url)}}}""" : TextOf(url)));
        }

        foreach (var member in document.RootElement.EnumerateObject().Where(member => member.Name != _name && _written.Add(member.Name)))
            WriteLate(member.Name, member.Value, edits, output);
        foreach (var name in edits.Where(edit => edit.Json is not null).Select(edit => edit.Path[0]).Where(_written.Add))
            WriteLate(name, default, edits, output);
        output.Write("}"u8);
    }

    /// <summary>Whether an answer says that its list goes on, and what it says of where; the value is empty for a URL.</summary>
    /// <param name="frame">The answer without its elements.</param>
    /// <param name="name">The member with the elements.</param>
    /// <param name="next">How the service's lists go on.</param>
    public static string? NextOf(byte[] frame, string name, ListContinuation next)
    {
        if (name.Length == 0) return null;
        if (next.Field is { } field) return ElementFields.Read(frame, field.Segments.AsSpan(), out _) is { Length: > 0 } value ? next.IsMarker ? "" : value : null;
        using var document = Parse(frame);
        return document.RootElement.TryGetProperty(name + next.Links, out var links) && links.ValueKind == JsonValueKind.Array
            && links.EnumerateArray().Any(link => link.ValueKind == JsonValueKind.Object && link.TryGetProperty("rel", out var rel) && rel.ValueKind == JsonValueKind.String && rel.ValueEquals("next"))
            ? "" : null;
    }

    private static JsonDocument Parse(byte[] frame) =>
        Utf8.IsValid(frame) ? JsonDocument.Parse(frame, Deep) : throw new IOException("a site's answer is not UTF-8");

    private bool IsLate(string name) =>
        (followsUrls && NextUrl.MayBeIn(name)) || lists.OfOneSite.Concat(lists.Counts).Any(field => field.Segments[0] == name)
        || (lists.Next is { } next && name == (next.Field?.Segments[0] ?? _name + next.Links));

    private List<Edit> Edits(IReadOnlyList<byte[]> frames, string? continuation, string url, string version)
    {
        var edits = lists.OfOneSite.Select(field => new Edit(field.Segments, null)).ToList();
        if (version.Length > 0 && lists.Events?.VersionField is { } versionField)
        {
            edits.RemoveAll(edit => edit.Path.SequenceEqual(versionField));
            edits.Add(new Edit(versionField, TextOf(version)));
        }

        edits.AddRange(lists.Counts.Select(field => new Edit(field.Segments, Sum(frames, field))));
        if (lists.Next is { Field: { } field } next) edits.Add(new Edit(field.Segments, continuation is null ? null : TextOf(next.IsMarker ? url : continuation)));
        else if (lists.Next is { } links) edits.Add(new Edit([_name + links.Links], continuation is null ? null : $$"""[{"rel":"next","href":{{TextOf(url)}}}]"""));
        return edits;
    }

    private static string? Sum(IReadOnlyList<byte[]> frames, FieldPath field)
    {
        var sum = 0L;
        foreach (var frame in frames)
        {
            if (!long.TryParse(ElementFields.Read(frame, field.Segments.AsSpan(), out _), NumberStyles.None, CultureInfo.InvariantCulture, out var count)) return null;
            sum += count;
        }

        return sum.ToString(CultureInfo.InvariantCulture);
    }

    private static void WriteLate(string name, JsonElement value, List<Edit> edits, IBufferWriter<byte> output)
    {
        var own = edits.Where(edit => edit.Path[0] == name).ToList();
        if (own.Find(edit => edit.Path.Length == 1) is { Path.IsDefault: false } whole && whole.Json is null) return;
        output.Write(","u8);
        WriteName(name, output);
        using var json = new Utf8JsonWriter(output, Writing);
        WriteValue(json, value, own, 1);
    }

    // Writes a value with the edits that reach into it; 'depth' names of their paths have led here.
    private static void WriteValue(Utf8JsonWriter json, JsonElement value, List<Edit> edits, int depth)
    {
        if (edits.Find(edit => edit.Path.Length == depth).Json is { } other)
        {
            json.WriteRawValue(other);
            return;
        }

        if (edits.Count == 0 || value.ValueKind is not (JsonValueKind.Object or JsonValueKind.Undefined))
        {
            value.WriteTo(json);
            return;
        }

        json.WriteStartObject();
        var there = new HashSet<string>();
        IEnumerable<JsonProperty> members = value.ValueKind == JsonValueKind.Object ? value.EnumerateObject() : [];
        foreach (var member in members)
        {
            there.Add(member.Name);
            var own = edits.Where(edit => edit.Path[depth] == member.Name).ToList();
            if (own.Exists(edit => edit.Path.Length == depth + 1 && edit.Json is null)) continue;
            json.WritePropertyName(member.Name);
            WriteValue(json, member.Value, own, depth + 1);
        }

        foreach (var edit in edits.Where(edit => edit.Json is not null && there.Add(edit.Path[depth])))
        {
            json.WritePropertyName(edit.Path[depth]);
            WriteValue(json, default, [edit], depth + 1);
        }

        json.WriteEndObject();
    }

    private static void WriteColumns(JsonElement columns, ListTable table, IBufferWriter<byte> output)
    {
        output.Write("["u8);
        foreach (var column in columns.EnumerateArray())
        {
            output.Write(Encoding.UTF8.GetBytes(column.GetRawText()));
            output.Write(","u8);
        }

        output.Write(Encoding.UTF8.GetBytes(table.SiteColumn));
        output.Write("]"u8);
    }

    private static void WriteName(string name, IBufferWriter<byte> output)
    {
        JsonText.Write(Encoding.UTF8.GetBytes(name), output);
        output.Write(":"u8);
    }

    private static string TextOf(string text)
    {
        var output = new ArrayBufferWriter<byte>(text.Length + 2);
        JsonText.Write(Encoding.UTF8.GetBytes(text), output);
        return Encoding.UTF8.GetString(output.WrittenSpan);
    }
}
