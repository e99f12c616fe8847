using System.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Calls.Agents;

/// <summary>Reads the fields of a body. It fails the reader, or gives null, for a malformed one.</summary>
internal delegate T? FieldsReader<out T>(ref EntryReader reader)
    where T : class;

/// <summary>A body that its user encodes and decodes, since that needs the site's state.</summary>
internal sealed class Payload(ReadOnlyMemory<byte> bytes)
{
    public ReadOnlyMemory<byte> Bytes => bytes;
}

/// <summary>The body of a request or a response that has none.</summary>
internal sealed class NoContent
{
    public static NoContent Value { get; } = new();
}

/// <summary>The bytes of a call's request or response.</summary>
/// <param name="encode">Gives the body.</param>
/// <param name="decode">Reads the body and the request's target; null if they are malformed.</param>
/// <param name="target">Gives a request's target, where that carries arguments.</param>
internal sealed class Codec<T>(
    Func<T, ReadOnlyMemory<byte>> encode, Func<ReadOnlyMemory<byte>, string, T?> decode, Func<T, string>? target)
    where T : class
{
    /// <summary>For a body with a format of its own.</summary>
    public Codec(Func<T, ReadOnlyMemory<byte>> encode, Func<ReadOnlyMemory<byte>, T?> decode)
        : this(encode, (body, _) => decode(body), target: null)
    {
    }

    /// <summary>For a body of fields. Bytes after the last field make it malformed.</summary>
    public Codec(Func<EntryWriter, T, EntryWriter> write, FieldsReader<T> read)
        : this(value => write(new(), value).Written, (body, _) => Codec.ReadWhole(body, read), target: null)
    {
    }

    /// <summary>That of a response. Requests name none.</summary>
    public string MediaType { get; init; } = AgentResponse.BinaryType;

    public ReadOnlyMemory<byte> Encode(T value) => encode(value);

    /// <summary>Null for what is malformed.</summary>
    public T? Decode(ReadOnlyMemory<byte> body, string requestTarget = "") => decode(body, requestTarget);

    /// <summary>Null where the target is the call's path.</summary>
    public string? TargetOf(T request) => target?.Invoke(request);

    public AgentResponse ToResponse(T value) => new(200, MediaType, encode(value));
}

/// <summary>The codecs that many calls share.</summary>
internal static class Codec
{
    /// <summary>Sends no body, and ignores one that comes.</summary>
    public static Codec<NoContent> None { get; } = new(static _ => default, static _ => NoContent.Value) { MediaType = "" };

    public static Codec<Payload> Bytes { get; } = new(static payload => payload.Bytes, static body => new(body));

    public static Codec<string> Utf8 { get; } = TextIn(Encoding.UTF8);

    public static Codec<string> Ascii { get; } = TextIn(Encoding.ASCII);

    /// <summary>Null unless the fields are valid, and are all of the body.</summary>
    public static T? ReadWhole<T>(ReadOnlyMemory<byte> body, FieldsReader<T> read)
        where T : class
    {
        var reader = new EntryReader(body);
        var value = read(ref reader);
        return reader.IsWhole ? value : null;
    }

    private static Codec<string> TextIn(Encoding encoding) =>
        new(text => encoding.GetBytes(text), body => encoding.GetString(body.Span)) { MediaType = AgentResponse.TextType };
}
