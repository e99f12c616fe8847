using System.Buffers;
using System.Text;

namespace Cheops.Agent.Translation.Json;

/// <summary>Reads and edits single fields of a JSON body in memory, and keeps all else byte for byte.</summary>
internal static class JsonFields
{
    /// <summary>The string, number or literal in a field; null for none. Of a list, the first element that has a value counts.</summary>
    public static string? Read(FieldPath field, ReadOnlySpan<byte> body)
    {
        if (!MayHave(field, body)) return null;
        var root = new FieldNode<ValueSlot>();
        root.Reach(field.Segments).Data.Slot = 0;
        var reader = new ElementReader(1, root);
        reader.Feed(body);
        return reader.Values[0];
    }

    /// <summary>The body with a field set to a string.</summary>
    public static byte[] With(FieldPath field, ReadOnlySpan<byte> body, string text)
    {
        var value = new ArrayBufferWriter<byte>(text.Length + 2);
        JsonText.Write(Encoding.UTF8.GetBytes(text), value);
        return Edit(body, new BodyEdit(new BodyChanges([], field, value.WrittenMemory)));
    }

    /// <summary>The body after an edit.</summary>
    public static byte[] Edit(ReadOnlySpan<byte> body, BodyEdit edit)
    {
        var output = new ArrayBufferWriter<byte>(body.Length + 64);
        edit.Feed(body, output);
        edit.Complete(output);
        return output.WrittenSpan.ToArray();
    }

    // Most conventional fields are absent, and a search is cheaper than a reader. An escape may spell a name otherwise.
    private static bool MayHave(FieldPath field, ReadOnlySpan<byte> body)
    {
        Span<byte> bytes = stackalloc byte[64];
        return field.Segments is not [.., var name] || name == FieldPath.Each || FieldPath.IsFamily(name)
            || !Encoding.UTF8.TryGetBytes(name, bytes, out var length) || body.IndexOf(bytes[..length]) >= 0 || body.Contains((byte)'\\');
    }
}
