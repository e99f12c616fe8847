using System.Buffers;
using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// Writes what stands around the elements of several sites' lists: what the first of them has there. What depends on where the page ends
/// comes after the elements, since members have no order.
/// </summary>
/// <param name="isByConvention">Whether a <see cref="JoinedPage"/> says what the frame has of its page.</param>
internal sealed class FrameWriter(ListProfile lists, bool isByConvention)
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = Proto.Bounds.JsonDepthMax };
    private static readonly JsonWriterOptions Writing =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    private readonly HashSet<string> _written = [];
    private string _name = "";
    private bool _isBare;

    // The members that lead to the elements, the outermost first.
    private string[] _place = [];

    /// <summary>Writes all up to the first element.</summary>
    /// <param name="frame">The answer without its elements, as far as it was read (<see cref="AnswerReader.Frame"/>).</param>
    /// <param name="name">The member with the elements; empty when the answer is the list itself.</param>
    /// <param name="columns">The columns of a table; null for other lists.</param>
    public void Begin(byte[] frame, string name, TableColumns? columns, IBufferWriter<byte> output)
    {
        (_name, _isBare) = (name, name.Length == 0);
        if (_isBare)
        {
            output.Write("["u8);
            return;
        }

        output.Write("{"u8);
        using var document = Parse(frame);
        _place = document.RootElement.TryGetProperty(name, out _) ? [name] : name.Split('.');
        _written.Add(_place[0]);
        foreach (var member in document.RootElement.EnumerateObject()
            .Where(member => !IsLate(member.Name) && _written.Add(member.Name)))
        {
            WriteName(member.Name, output);
            if (columns is not null && lists.Table is { SiteColumn.Length: > 0 } table && member.Name == table.Columns)
                output.Write(Encoding.UTF8.GetBytes($"[{string.Join(',', columns.Descriptions.Append(table.SiteColumn))}]"));
            else output.Write(Encoding.UTF8.GetBytes(member.Value.GetRawText()));
            output.Write(","u8);
        }

        foreach (var (depth, member) in _place.Index())
        {
            WriteName(member, output);
            output.Write(depth == _place.Length - 1 ? "["u8 : "{"u8);
        }
    }

    /// <summary>Writes all after the last element.</summary>
    /// <param name="frame">The answer that was begun with, without its elements.</param>
    /// <param name="edits">What is said instead of what that answer says.</param>
    public void End(byte[] frame, List<FrameEdit> edits, IBufferWriter<byte> output)
    {
        output.Write("]"u8);
        if (_isBare) return;
        using var document = Parse(frame);
        edits.AddRange(lists.OfOneSite.Where(field => !edits.Exists(edit => edit.Path.SequenceEqual(field.Segments)))
            .Select(static field => new FrameEdit(field.Segments, null)).ToArray());
        if (isByConvention) edits.AddRange(RevisionsIn(document.RootElement, []).Where(edit => !edits.Exists(edit.IsAt)).ToArray());
        for (var depth = _place.Length - 1; depth > 0; depth--) EndInner(document.RootElement, depth, edits, output);
        foreach (var member in document.RootElement.EnumerateObject().Where(member => _written.Add(member.Name)))
            WriteLate(member.Name, member.Value, edits, output);
        foreach (var name in edits.Where(edit => edit.Json is not null).Select(edit => edit.Path[0]).Where(_written.Add))
            WriteLate(name, default, edits, output);
        output.Write("}"u8);
    }

    /// <summary>Whether a member or a header is named like the revision of a whole store. Each site counts its own.</summary>
    public static bool IsRevision(string name) => ListSigns.Plain(name) is var plain
        && (plain is "rev" or "etag" or "updateseq" or "lastseq"
            || plain.EndsWith("revision", StringComparison.Ordinal));

    // Writes the members that stand beside the elements, or beside an object around them, and ends their object.
    private void EndInner(JsonElement frame, int depth, List<FrameEdit> edits, IBufferWriter<byte> output)
    {
        var above = _place[..depth];
        var own = edits.Where(edit => edit.Path.Length > depth && edit.Path.Take(depth).SequenceEqual(above))
            .Select(edit => edit with { Path = edit.Path[depth..] }).ToList();
        var written = new HashSet<string> { _place[depth] };

        // Of two members with one name, the elements have come from an object.
        var holders = above.Aggregate<string, IEnumerable<JsonElement>>([frame], static (outer, name) => outer
            .SelectMany(static holder => holder.EnumerateObject())
            .Where(member => member.Name == name && member.Value.ValueKind == JsonValueKind.Object).Select(static member => member.Value));
        foreach (var member in holders.SelectMany(static holder => holder.EnumerateObject()))
        {
            if (written.Add(member.Name)) WriteLate(member.Name, member.Value, own, output);
        }

        foreach (var name in own.Where(static edit => edit.Json is not null).Select(static edit => edit.Path[0]).Where(written.Add))
            WriteLate(name, default, own, output);
        output.Write("}"u8);
    }

    private IEnumerable<FrameEdit> RevisionsIn(JsonElement members, ImmutableArray<string> at) => members.EnumerateObject().SelectMany(
        member => member.Value.ValueKind switch
        {
            JsonValueKind.String or JsonValueKind.Number when IsRevision(member.Name) => [new(at.Add(member.Name), null)],
            JsonValueKind.Object when PageNumbers.IsContainer(member.Name) || _place.AsSpan().StartsWith(at.Add(member.Name).AsSpan()) =>
                RevisionsIn(member.Value, at.Add(member.Name)),
            _ => [],
        });

    /// <summary>Whether an answer says that its list goes on, and what it says of where; the value is empty for a URL.</summary>
    /// <param name="frame">The answer without its elements.</param>
    /// <param name="name">The member with the elements.</param>
    /// <param name="next">How the service's lists go on.</param>
    public static string? NextOf(byte[] frame, string name, ListContinuation next)
    {
        if (name.Length == 0) return null;
        if (next.Field is { } field)
            return ElementFields.Read(frame, field.Segments.AsSpan(), out _) is { Length: > 0 } value ? next.IsMarker ? "" : value : null;
        using var document = Parse(frame);
        return document.RootElement.TryGetProperty(name + next.Links, out var links) && links.ValueKind == JsonValueKind.Array
            && links.EnumerateArray().Any(link => link.ValueKind == JsonValueKind.Object && link.TryGetProperty("rel", out var rel)
                && rel.ValueKind == JsonValueKind.String && rel.ValueEquals("next"))
            ? "" : null;
    }

    /// <summary>Parses a frame.</summary>
    /// <exception cref="IOException">It is not UTF-8.</exception>
    public static JsonDocument Parse(byte[] frame) =>
        Utf8.IsValid(frame) ? JsonDocument.Parse(frame, Deep) : throw new IOException("a site's response is not UTF-8");

    private bool IsLate(string name) =>
        (isByConvention && (JoinedPage.MayEdit(name) || IsRevision(name)))
        || lists.OfOneSite.Concat(lists.Counts).Any(field => field.Segments[0] == name)
        || (lists.Next is { } next && name == (next.Field?.Segments[0] ?? _name + next.Links));

    /// <summary>What the frame says of a page that continues as the profile says.</summary>
    /// <param name="frames">The answers without their elements, of each site.</param>
    /// <param name="dropped">The number of elements that were left out because they are shown once.</param>
    /// <param name="continuation">What the list goes on with; null when this is its last page.</param>
    /// <param name="url">The URL of the page after this one.</param>
    /// <param name="version">The version that stands for those of all sites; empty for none.</param>
    public List<FrameEdit> Edits(byte[][] frames, int dropped, string? continuation, string url, string version)
    {
        var edits = lists.Counts.Select(
            field => new FrameEdit(field.Segments, (Sum(frames, field.Segments) - dropped)?.ToString(CultureInfo.InvariantCulture)))
                .ToList();
        if (version.Length > 0 && lists.Events?.VersionField is { } versionField) edits.Add(new FrameEdit(versionField, TextOf(version)));
        if (lists.Next is { Field: { } field } next)
            edits.Add(new FrameEdit(field.Segments, continuation is null ? null : TextOf(next.IsMarker ? url : continuation)));
        else if (lists.Next is { } links)
            edits.Add(new FrameEdit(
                [_name + links.Links], continuation is null ? null : $$"""[{"rel":"next","href":{{TextOf(url)}}}]"""));
        return edits;
    }

    /// <summary>The sum of a number in all frames; null when one lacks it.</summary>
    public static long? Sum(byte[][] frames, ImmutableArray<string> path)
    {
        long? sum = 0;
        foreach (var frame in frames) sum += ElementFields.NumberAt(frame, path.AsSpan());
        return sum;
    }

    private static void WriteLate(string name, JsonElement value, List<FrameEdit> edits, IBufferWriter<byte> output)
    {
        var own = edits.Where(edit => edit.Path[0] == name).ToList();
        if (own.Find(edit => edit.Path.Length == 1) is { Json: null }) return;
        output.Write(","u8);
        WriteName(name, output);
        using var json = new Utf8JsonWriter(output, Writing);
        WriteValue(json, value, own, 1);
    }

    // Writes a value with the edits that reach into it; 'depth' names of their paths have led here.
    private static void WriteValue(Utf8JsonWriter json, JsonElement value, List<FrameEdit> edits, int depth)
    {
        if (edits.Find(edit => edit.Path.Length == depth)?.Json is { } other)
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

    private static void WriteName(string name, IBufferWriter<byte> output)
    {
        JsonText.Write(Encoding.UTF8.GetBytes(name), output);
        output.Write(":"u8);
    }

    /// <summary>A text as a JSON string.</summary>
    public static string TextOf(string text)
    {
        var output = new ArrayBufferWriter<byte>(text.Length + 2);
        JsonText.Write(Encoding.UTF8.GetBytes(text), output);
        return Encoding.UTF8.GetString(output.WrittenSpan);
    }
}

/// <summary>What becomes of a field of a frame.</summary>
/// <param name="Json">Its value; null to leave it out.</param>
internal sealed record FrameEdit(ImmutableArray<string> Path, string? Json)
{
    public bool IsAt(FrameEdit other) => Path.SequenceEqual(other.Path);
}
