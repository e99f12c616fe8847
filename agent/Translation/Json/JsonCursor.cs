using System.Diagnostics.CodeAnalysis;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Json;

/// <summary>Follows a JSON text's tokens through a tree of fields. Its memory is bounded by the tree's depth.</summary>
/// <remarks><paramref name="root"/> is the node of each top-level text; with null, no field is ever found.</remarks>
internal sealed class JsonCursor<T>(JsonTokenizer tokens, FieldNode<T>? root) where T : class, new()
{
    private FieldNode<T>?[] _open = new FieldNode<T>?[8];
    private FieldNode<T>? _member;
    private byte[] _scratch = [];

    /// <summary>Whether <see cref="TryRead"/> has reached the end of the text, or invalid JSON.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Reads on to the next string, number or literal at a field of the tree; false when the input has no more.</summary>
    public bool TryRead(ReadOnlySpan<byte> input, ref int at, out JsonToken token, [NotNullWhen(true)] out FieldNode<T>? node)
    {
        token = default;
        node = null;
        while (node is null && !IsOver)
        {
            token = tokens.Next(input, ref at);
            switch (token.Kind)
            {
                case JsonTokenKind.None:
                    return false;
                case JsonTokenKind.Malformed:
                    IsOver = true;
                    return false;
                case JsonTokenKind.Name:
                    Name(token.Bytes);
                    break;
                case JsonTokenKind.LongName:
                    Member(null);
                    break;
                case JsonTokenKind.StartObject or JsonTokenKind.StartArray:
                    Enter(OfOpened);
                    break;
                case JsonTokenKind.String or JsonTokenKind.Number or JsonTokenKind.Literal:
                    node = OfValue;
                    break;
            }

            IsOver = tokens.Depth == 0;
        }

        return node is not null;
    }

    /// <summary>The node of the innermost open object or list; null when there is none, or no path continues into it.</summary>
    public FieldNode<T>? Around => At(tokens.Depth);

    /// <summary>The node of the string, number or literal that was just read.</summary>
    public FieldNode<T>? OfValue => Inside(tokens.Depth);

    /// <summary>The node of the object or list that was just opened, before the call of <see cref="Enter"/>.</summary>
    public FieldNode<T>? OfOpened => Inside(tokens.Depth - 1);

    /// <summary>The node of the object or list that was just closed.</summary>
    public FieldNode<T>? JustLeft => At(tokens.Depth + 1);

    /// <summary>Takes a member's name, and returns the node of the value that follows.</summary>
    public FieldNode<T>? Name(ReadOnlySpan<byte> quoted) =>
        _member = Around is { } around && TryUnescape(quoted, out var name) ? around.Find(name) : null;

    /// <summary>Sets the node of the value that follows.</summary>
    public void Member(FieldNode<T>? node) => _member = node;

    /// <summary>Sets the node of the object or list that was just opened.</summary>
    public void Enter(FieldNode<T>? node)
    {
        _member = null;
        var depth = tokens.Depth;
        if (depth > _open.Length)
        {
            if (node is null) return;
            Array.Resize(ref _open, 2 * depth);
        }

        _open[depth - 1] = node;
    }

    /// <summary>Unquotes and unescapes a string or name; false for invalid Unicode. The text is valid until the next call.</summary>
    public bool TryUnescape(ReadOnlySpan<byte> quoted, out ReadOnlySpan<byte> text)
    {
        if (_scratch.Length < quoted.Length) _scratch = new byte[Math.Min(Bounds.JsonTokenSizeMax, Math.Max(256, 2 * quoted.Length))];
        return JsonText.TryUnescape(quoted[1..^1], _scratch, out text);
    }

    private FieldNode<T>? At(int depth) => depth > 0 && depth <= _open.Length ? _open[depth - 1] : null;

    private FieldNode<T>? Inside(int depth) => depth == 0 ? root : tokens.IsArray(depth) ? At(depth)?.Each : _member;
}
