using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Translation.Json;

/// <summary>A node in a tree of field paths, with data of the type <c>T</c> about that field. Immutable once built.</summary>
internal sealed class FieldNode<T> where T : class, new()
{
    private readonly List<(byte[] Name, FieldNode<T> Node)> _children = [];

    // The prefixes of names that end in *.
    private readonly List<(byte[] Start, FieldNode<T> Node)> _families = [];

    /// <summary>The data about this field.</summary>
    public T Data { get; } = new();

    /// <summary>The node for the elements of a list here; null when no path continues into them.</summary>
    public FieldNode<T>? Each { get; private set; }

    /// <summary>The node of a member; null when no path continues into it.</summary>
    public FieldNode<T>? Find(ReadOnlySpan<byte> name)
    {
        foreach (var (known, node) in _children)
        {
            if (known.Length == name.Length && name.SequenceEqual(known)) return node;
        }

        foreach (var (start, node) in _families)
        {
            if (name.StartsWith(start)) return node;
        }

        return null;
    }

    /// <inheritdoc cref="Find(ReadOnlySpan{byte})"/>
    public FieldNode<T>? Find(string name)
    {
        var bytes = name.Length <= 64 ? stackalloc byte[3 * 64] : new byte[3 * name.Length];
        return Find(bytes[..Encoding.UTF8.GetBytes(name, bytes)]);
    }

    /// <summary>The node of a member, which is added if absent.</summary>
    public FieldNode<T> Child(string name)
    {
        var isFamily = FieldPath.IsFamily(name);
        var text = isFamily ? name.AsSpan(..^1) : name;
        var among = isFamily ? _families : _children;
        var bytes = text.Length <= 64 ? stackalloc byte[3 * 64] : new byte[3 * text.Length];
        bytes = bytes[..Encoding.UTF8.GetBytes(text, bytes)];
        foreach (var (known, node) in among)
        {
            if (bytes.SequenceEqual(known)) return node;
        }

        var added = new FieldNode<T>();
        among.Add((bytes.ToArray(), added));
        return added;
    }

    /// <summary>The node for the elements of a list here, which is added if absent.</summary>
    public FieldNode<T> Element() => Each ??= new FieldNode<T>();

    /// <summary>The node at the end of a path (<see cref="FieldPath.Segments"/>), which is added if absent.</summary>
    public FieldNode<T> Reach(ImmutableArray<string> path)
    {
        var node = this;
        foreach (var segment in path) node = segment == FieldPath.Each ? node.Element() : node.Child(segment);
        return node;
    }
}
