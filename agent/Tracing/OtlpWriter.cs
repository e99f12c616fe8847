using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Cheops.Agent.Tracing;

/// <summary>Writes one message in an encoding of OTLP. Each field is given by its number for protobuf, and its name for JSON.</summary>
internal abstract class OtlpWriter
{
    /// <summary>Begins a field that is a message. The name is null for an element of a list.</summary>
    public abstract void Begin(int number, string? name = null);

    public abstract void End();

    public abstract void BeginList(string name);

    public abstract void EndList();

    public abstract void Text(int number, string name, string value);

    /// <summary>The last <paramref name="size"/> bytes of an id.</summary>
    public abstract void Id(int number, string name, UInt128 value, int size);

    /// <summary>An <c>int64</c>.</summary>
    public abstract void Number(int number, string name, long value);

    public abstract void Enum(int number, string name, int value);

    public abstract void Fixed32(int number, string name, int value);

    public abstract void Fixed64(int number, string name, long value);

    /// <summary>Ends the message.</summary>
    public abstract ReadOnlyMemory<byte> Complete();
}

/// <summary>The binary encoding. A message's length comes before it, so each level is gathered in a buffer of its own.</summary>
internal sealed class OtlpProtobufWriter : OtlpWriter
{
    private const int Varint = 0, EightBytes = 1, Delimited = 2, FourBytes = 5;

    private readonly List<ArrayBufferWriter<byte>> _levels = [new()];
    private int _depth;

    private ArrayBufferWriter<byte> Output => _levels[_depth];

    public override void Begin(int number, string? name = null)
    {
        Tag(number, Delimited);
        if (++_depth == _levels.Count) _levels.Add(new());
        Output.ResetWrittenCount();
    }

    public override void End() => WithLength(_levels[_depth--].WrittenSpan);

    public override void BeginList(string name)
    {
    }

    public override void EndList()
    {
    }

    public override void Text(int number, string name, string value)
    {
        Tag(number, Delimited);
        WithLength(Encoding.UTF8.GetBytes(value));
    }

    public override void Id(int number, string name, UInt128 value, int size)
    {
        Span<byte> bytes = stackalloc byte[16];
        BinaryPrimitives.WriteUInt128BigEndian(bytes, value);
        Tag(number, Delimited);
        WithLength(bytes[^size..]);
    }

    public override void Number(int number, string name, long value)
    {
        Tag(number, Varint);
        WriteVarint((ulong)value);
    }

    public override void Enum(int number, string name, int value) => Number(number, name, value);

    public override void Fixed32(int number, string name, int value) => Fixed(number, FourBytes, value, sizeof(int));

    public override void Fixed64(int number, string name, long value) => Fixed(number, EightBytes, value, sizeof(long));

    public override ReadOnlyMemory<byte> Complete() => Output.WrittenMemory;

    private void Fixed(int number, int type, long value, int size)
    {
        Tag(number, type);
        BinaryPrimitives.WriteInt64LittleEndian(Output.GetSpan(sizeof(long)), value);
        Output.Advance(size);
    }

    private void Tag(int number, int type) => WriteVarint((uint)((number << 3) | type));

    private void WithLength(ReadOnlySpan<byte> content)
    {
        WriteVarint((uint)content.Length);
        Output.Write(content);
    }

    private void WriteVarint(ulong value)
    {
        for (; value >= 0x80; value >>= 7) Output.Write([(byte)(value | 0x80)]);
        Output.Write([(byte)value]);
    }
}

/// <summary>The JSON encoding: ids are hexadecimal, enums are numbers, and 64-bit numbers are strings.</summary>
internal sealed class OtlpJsonWriter : OtlpWriter
{
    private readonly ArrayBufferWriter<byte> _output;
    private readonly Utf8JsonWriter _json;

    /// <param name="output">Gets the text.</param>
    /// <param name="json">Writes to it. The caller disposes of it.</param>
    public OtlpJsonWriter(ArrayBufferWriter<byte> output, Utf8JsonWriter json)
    {
        (_output, _json) = (output, json);
        json.WriteStartObject();
    }

    public override void Begin(int number, string? name = null)
    {
        if (name is null) _json.WriteStartObject();
        else _json.WriteStartObject(name);
    }

    public override void End() => _json.WriteEndObject();

    public override void BeginList(string name) => _json.WriteStartArray(name);

    public override void EndList() => _json.WriteEndArray();

    public override void Text(int number, string name, string value) => _json.WriteString(name, value);

    public override void Id(int number, string name, UInt128 value, int size) =>
        _json.WriteString(name, value.ToString("x32", CultureInfo.InvariantCulture)[^(2 * size)..]);

    public override void Number(int number, string name, long value) =>
        _json.WriteString(name, value.ToString(CultureInfo.InvariantCulture));

    public override void Enum(int number, string name, int value) => _json.WriteNumber(name, value);

    public override void Fixed32(int number, string name, int value) => _json.WriteNumber(name, value);

    public override void Fixed64(int number, string name, long value) => Number(number, name, value);

    public override ReadOnlyMemory<byte> Complete()
    {
        _json.WriteEndObject();
        _json.Flush();
        return _output.WrittenMemory;
    }
}
