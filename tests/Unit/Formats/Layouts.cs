using System.Buffers.Binary;
using System.Text;

namespace Cheops.Tests.Unit.Formats;

/// <summary>Prints bytes as named fields, by the written layouts and without the product's readers.</summary>
internal sealed class Layouts
{
    private readonly StringBuilder _text = new();
    private ReadOnlyMemory<byte> _rest;

    private Layouts(ReadOnlyMemory<byte> bytes) => _rest = bytes;

    public static string Show(ReadOnlyMemory<byte> bytes, Func<Layouts, Layouts> layout)
    {
        var fields = new Layouts(bytes);
        try
        {
            layout(fields);
        }
        catch (ArgumentOutOfRangeException)
        {
            fields.Put("NOT", "of this layout");
        }

        if (!fields._rest.IsEmpty) fields.Put("UNREAD", Convert.ToHexStringLower(fields._rest.Span));
        return fields._text.ToString().Trim();
    }

    // ---- fields ----

    public Layouts Byte(string name) => Byte(name, out _);

    public Layouts Byte(string name, out byte value) => Put(name, value = Take(1)[0]);

    public Layouts Letter(out char letter) => Put("letter", letter = (char)Take(1)[0]);

    public Layouts Int(string name) => Put(name, Count());

    public Layouts Long(string name) => Put(name, BinaryPrimitives.ReadInt64LittleEndian(Take(8)));

    /// <summary>Eight bytes whose value depends on the run, such as an index of a log.</summary>
    public Layouts Varying(string name) => Put(name, BinaryPrimitives.ReadInt64LittleEndian(Take(8)) == 0 ? "0" : "<n>");

    public Layouts Id(string name) => Put(name, Wire.Printed(Take(16)));

    public Layouts Group(string name) => Put(name, Wire.Printed(Take(Count())));

    public Layouts Hex(string name) => Put(name, Convert.ToHexStringLower(Take(Count())));

    /// <summary>Bytes or text that are new in each run, such as a certificate.</summary>
    public Layouts Opaque(string name) => Put(name, Take(Count()).IsEmpty ? "<none>" : "<bytes>");

    public Layouts OpaqueIf(bool isOpaque, string name) => isOpaque ? Opaque(name) : Text(name);

    public Layouts OpaqueRest(string name) => Put(name, Take(_rest.Length).IsEmpty ? "<none>" : "<bytes>");

    public Layouts Text(string name) => Put(name, Quoted(Take(Count())));

    public Layouts Rest(string name) => Put(name, Quoted(Take(_rest.Length)));

    public Layouts Texts(string name) =>
        Put(name, $"[{string.Join(", ", Enumerable.Range(0, Count()).Select(_ => Quoted(Take(Count()))))}]");

    public Layouts IfMore(Func<Layouts, Layouts> more) => _rest.IsEmpty ? this : more(this);

    public Layouts Many(string name, Func<Layouts, Layouts> each)
    {
        var count = Count();
        Put(name, count);
        for (var at = 0; at < count; at++) each(this);
        return this;
    }

    /// <summary>Bytes that have a layout of their own.</summary>
    public Layouts Nested(string name, Func<Layouts, Layouts> layout) => Take(Count()).ToArray() is { Length: > 0 } bytes
        ? Line().Put(name, $"{{\n  {Show(bytes, layout).Replace("\n", "\n  ", StringComparison.Ordinal)}\n}}")
        : Put(name, "<none>");

    public Layouts Line()
    {
        _text.Append('\n');
        return this;
    }

    // ---- proto/Operations/ENTRIES.md ----

    public Layouts Key() => Text("service").Text("collection").Text("metaId");

    public Layouts Operation() => Id("id").Byte("kind").Byte("operator").Byte("repetition").Byte("hasBody").Long("at").Text("origin")
        .Line().Key().Text("resource").Line().Text("method").Text("target").Line().Text("headers").Line().Text("body").Hex("hash")
        .Long("size").Line().Text("user").Texts("groups").Many("credentials", one => one.Text("site").Opaque("sealed"));

    public Layouts Record()
    {
        Byte("version", out var version).Byte("operator").Key().Text("resource").Line().Group("group").Id("createdBy").Long("created");
        Int("moves").Text("method").Text("user").Texts("groups").Line().Many("localIds", one => one.Text("site").Text("id"));
        if (version < 3) return this;
        Line().Many("sameness", one => one.Text("site").Text("is")).Byte("flags", out var flags);
        if ((flags & 2) != 0) Id("earlier").Text("localId").Text("sameness");
        return version < 4 ? this : Text("shares");
    }

    /// <summary>A record as the table has it: perhaps with the site's note, whose hashes and times vary.</summary>
    public Layouts StoredRecord() => _rest.Span[0] != 0x80 ? Record()
        : Byte("noted").Nested("record", one => one.Record()).Line().Byte("noteVersion").Int("marks").Byte("hasFinding")
            .OpaqueRest("baseline");

    public Layouts Entry()
    {
        Byte("version").Byte("tag", out var tag);
        return tag switch
        {
            1 => Operation(),
            6 => Operation().Line().Texts("sites").Byte("deletesReplica"),
            7 => Id("move").Key().Line().Group("from").Texts("fromSites").Varying("closedAt").Nested("record", one => one.Record())
                .Text("why").Copies().Former(),
            8 => Id("move").Key().Varying("openedAt"),
            11 => Nested("record", one => one.Record()).Copies(),
            _ => this,
        };
    }

    public Layouts Moves() => Byte("version").Key().Many("marks", one => one
        .Line().Varying("index").Byte("kind").Id("move").Group("other").Texts("otherSites").Varying("closedAt").Former());

    public Layouts Piece()
    {
        Letter(out var letter);
        return letter switch
        {
            'R' => Nested("record", one => one.Record()),
            'M' => Nested("moves", one => one.Moves()),
            'X' => Text("site").Varying("index"),
            'C' => Nested("entry", one => one.Entry()).Varying("index"),
            _ => Nested("entry", one => one.Entry()).Varying("index").Int("part").Id("makes").Text("decider").Varying("claim")
                .Byte("decision").Text("metaId").Many("steps", one => one
                    .Line().Text("site").Byte("step").Byte("hasResponse").Int("status").Text("localId").Text("excerpt")),
        };
    }

    private Layouts Copies() => Many("copies", one => one.Nested("copy", copy => copy.Operation()));

    private Layouts Former() => Many("former", one => one.Text("site").Texts("sites").Varying("closedAt"));

    private static string Quoted(ReadOnlySpan<byte> text) => "'" + Encoding.UTF8.GetString(text)
        .Replace("\r", "\\r", StringComparison.Ordinal).Replace("\n", "\\n", StringComparison.Ordinal)
        .Replace("\0", "\\0", StringComparison.Ordinal) + "'";

    private int Count() => BinaryPrimitives.ReadInt32LittleEndian(Take(4));

    private ReadOnlySpan<byte> Take(int count)
    {
        var taken = _rest.Span[..count];
        _rest = _rest[count..];
        return taken;
    }

    private Layouts Put(string name, object value)
    {
        _text.Append(_text.Length == 0 || _text[^1] == '\n' ? "" : " ").Append(name).Append('=').Append(value);
        return this;
    }
}
