using System.Buffers;
using System.Text;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>
/// Edits the metadata of an object in Kubernetes' protobuf (<see cref="KubernetesObject"/>), and keeps all else byte for byte.
/// </summary>
internal static class ProtobufEdit
{
    private const int LengthDelimited = 2;

    /// <summary>Sets the object's name; null for a body that is not understood.</summary>
    public static byte[]? WithName(ReadOnlySpan<byte> body, string name) => WithText(body, KubernetesObject.MetaName, name);

    /// <summary>Sets the object's UID; null for a body that is not understood.</summary>
    public static byte[]? WithUid(ReadOnlySpan<byte> body, string uid) => WithText(body, KubernetesObject.MetaUid, uid);

    private static byte[]? WithText(ReadOnlySpan<byte> body, int number, string text)
    {
        var added = new ArrayBufferWriter<byte>(text.Length + 8);
        if (text.Length > 0) WriteField(number, Encoding.UTF8.GetBytes(text), added);
        return WithMetadata(body, 1UL << number, added.WrittenSpan);
    }

    /// <summary>
    /// Removes and adds fields of the metadata; null for a body that is not understood. <paramref name="removed"/> has a bit for each field
    /// number.
    /// </summary>
    internal static byte[]? WithMetadata(ReadOnlySpan<byte> body, ulong removed, ReadOnlySpan<byte> added)
    {
        if (KubernetesObject.Read(body) is null) return null;
        var unknown = body[KubernetesObject.Magic.Length..];
        var raw = Content(unknown, KubernetesObject.UnknownRaw);
        var written = new ArrayBufferWriter<byte>(body.Length + added.Length + 16);
        written.Write(added);
        if (!TryCopy(Content(raw, KubernetesObject.ObjectMetadata), removed, written)) return null;
        var metadata = written.WrittenSpan.ToArray();
        written.ResetWrittenCount();
        if (!TryReplace(raw, KubernetesObject.ObjectMetadata, metadata, written)) return null;
        var changed = written.WrittenSpan.ToArray();
        written.ResetWrittenCount();
        written.Write(KubernetesObject.Magic);
        return TryReplace(unknown, KubernetesObject.UnknownRaw, changed, written) ? written.WrittenSpan.ToArray() : null;
    }

    /// <summary>The content of a message's field, or of its repetition at an index; empty when absent.</summary>
    internal static ReadOnlySpan<byte> Content(ReadOnlySpan<byte> message, int number, int at = 0)
    {
        var reader = new ProtobufReader(message);
        while (reader.TryRead(out var found, out var bytes, out _))
        {
            if (found == number && at-- == 0) return bytes;
        }

        return default;
    }

    /// <summary>Copies a message without some of its fields; false when it is damaged.</summary>
    internal static bool TryCopy(ReadOnlySpan<byte> message, ulong removed, IBufferWriter<byte> output)
    {
        var reader = new ProtobufReader(message);
        var start = 0;
        while (reader.TryRead(out var number, out _, out var isWhole))
        {
            if (!isWhole) return false;
            var end = message.Length - reader.Left;
            if (number >= 64 || (removed & (1UL << number)) == 0) output.Write(message[start..end]);
            start = end;
        }

        return reader.Left == 0;
    }

    // Fails for a field that occurs twice. Protobuf would merge the two, and no client writes objects that way.
    internal static bool TryReplace(ReadOnlySpan<byte> message, int number, ReadOnlySpan<byte> content, IBufferWriter<byte> output)
    {
        var reader = new ProtobufReader(message);
        var (start, count) = (0, 0);
        while (reader.TryRead(out var found, out _, out var isWhole))
        {
            if (!isWhole) return false;
            var end = message.Length - reader.Left;
            if (found != number) output.Write(message[start..end]);
            else if (count++ == 0) WriteField(number, content, output);
            start = end;
        }

        return reader.Left == 0 && count == 1;
    }

    internal static void WriteField(int number, ReadOnlySpan<byte> content, IBufferWriter<byte> output)
    {
        WriteVarint((uint)(number << 3) | LengthDelimited, output);
        WriteVarint((uint)content.Length, output);
        output.Write(content);
    }

    private static void WriteVarint(uint value, IBufferWriter<byte> output)
    {
        Span<byte> bytes = stackalloc byte[5];
        var size = 0;
        for (; value > 0x7F; value >>= 7) bytes[size++] = (byte)((value & 0x7F) | 0x80);
        bytes[size++] = (byte)value;
        output.Write(bytes[..size]);
    }
}
