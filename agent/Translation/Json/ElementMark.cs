using System.Buffers;
using System.Text;
using System.Text.Json;

namespace Cheops.Agent.Translation.Json;

/// <summary>Writes a string into an element of a list, such as its site, and keeps all else byte for byte.</summary>
public static class ElementMark
{
    private static readonly JsonReaderOptions Deep = new() { MaxDepth = Proto.Bounds.JsonDepthMax };

    /// <summary>
    /// Writes the element with a string at a path, which is created if absent. An element that cannot have the path is written unchanged.
    /// </summary>
    public static void Write(ReadOnlySpan<byte> element, ReadOnlySpan<string> path, string text, IBufferWriter<byte> output)
    {
        var reader = new Utf8JsonReader(element, Deep);
        if (!reader.Read() || reader.TokenType != JsonTokenType.StartObject)
        {
            output.Write(element);
            return;
        }

        for (var depth = 0; ; depth++)
        {
            var inside = (int)reader.BytesConsumed;
            if (!ElementFields.TryMember(ref reader, path[depth]))
            {
                // The object lacks the member, so insert it before the first one.
                output.Write(element[..inside]);
                WriteMember(path[depth..], text, output);
                if (!IsEmptyFrom(element[inside..])) output.Write(","u8);
                output.Write(element[inside..]);
                return;
            }

            if (depth < path.Length - 1 && reader.TokenType == JsonTokenType.StartObject) continue;
            var start = (int)reader.TokenStartIndex;
            reader.Skip();
            if (depth < path.Length - 1)
            {
                // The path leads through a value that is not an object, such as null.
                output.Write(element);
                return;
            }

            output.Write(element[..start]);
            JsonText.Write(Encoding.UTF8.GetBytes(text), output);
            output.Write(element[(int)reader.BytesConsumed..]);
            return;
        }
    }

    /// <summary>Writes the element with a string appended to a list member. An element without that list is written unchanged.</summary>
    public static void Append(ReadOnlySpan<byte> element, string member, string text, IBufferWriter<byte> output)
    {
        var reader = new Utf8JsonReader(element, Deep);
        if (!reader.Read() || !ElementFields.TryMember(ref reader, member) || reader.TokenType != JsonTokenType.StartArray)
        {
            output.Write(element);
            return;
        }

        var isEmpty = IsEmptyFrom(element[(int)reader.BytesConsumed..]);
        reader.Skip();
        var end = (int)reader.TokenStartIndex;
        output.Write(element[..end]);
        if (!isEmpty) output.Write(","u8);
        JsonText.Write(Encoding.UTF8.GetBytes(text), output);
        output.Write(element[end..]);
    }

    private static bool IsEmptyFrom(ReadOnlySpan<byte> inside) => inside.TrimStart(" \t\r\n"u8) is [(byte)'}' or (byte)']', ..];

    private static void WriteMember(ReadOnlySpan<string> path, string text, IBufferWriter<byte> output)
    {
        JsonText.Write(Encoding.UTF8.GetBytes(path[0]), output);
        output.Write(":"u8);
        if (path.Length == 1) JsonText.Write(Encoding.UTF8.GetBytes(text), output);
        else
        {
            output.Write("{"u8);
            WriteMember(path[1..], text, output);
            output.Write("}"u8);
        }
    }
}
