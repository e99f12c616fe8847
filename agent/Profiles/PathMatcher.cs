using System.Text;
using Cheops.Proto;

namespace Cheops.Agent.Profiles;

/// <summary>
/// Finds the resource that a request's path names. A tree by segments; of several templates that fit, the one with a
/// literal where the others have a variable wins, from left to right. A path that continues below an item is an action
/// of the item that reaches deepest. Where no template fits, the service may be mounted below a prefix, such as <c>/compute</c>: a few
/// segments are passed over before one that begins with a literal. Allocates nothing; immutable once built; safe from any thread.
/// </summary>
/// <remarks>
/// The path is compared byte for byte as it came; one trailing slash is disregarded. Who must not be evaded by
/// percent-encoded spellings of the same path normalizes it first.
/// </remarks>
public sealed class PathMatcher
{
    private const int PrefixSegmentsMax = 3;

    private readonly Node _root = new();
    private ResourceProfile? _convention;
    private PathFeatures _features;
    private int _itemDepthMin = int.MaxValue;
    private int _matchCount;

    /// <summary>A matcher that knows no path.</summary>
    public static PathMatcher Empty { get; } = new();

    /// <summary>Counts the calls of <see cref="Match"/> while <see cref="Invariants.AreChecked"/>, so that tests can bound them.</summary>
    internal int MatchCount => Volatile.Read(ref _matchCount);

    /// <summary>Adds a resource's paths.</summary>
    /// <returns>The resource that has one of these paths already; null when there is none.</returns>
    internal ResourceProfile? Add(ResourceProfile resource)
    {
        _features |= FeaturesOf(resource);
        _itemDepthMin = resource.AlsoAt.Select(static other => other.Segments.Length + 1)
            .Append(resource.Item.Segments.Length).Append(_itemDepthMin).Min();
        if (resource.Collection.IsConvention)
        {
            var before = _convention;
            _convention = resource;
            return before;
        }

        foreach (var other in resource.AlsoAt)
        {
            if (!resource.IsItemBeside && resource.Variables.Count == 0)
            {
                var ending = resource.Item.Text.EndsWith('/') ? "/" : resource.Item.Suffix;
                var item = PathTemplate.Parse($"{other.Text.TrimEnd('/')}/{{id}}{ending}", out _)!;
                if (Add(resource, other, item) is { } taken) return taken;
                continue;
            }

            // Resources are made there too, and are at the one item path all the same.
            var collection = Reach(other.Segments.AsSpan());
            if (collection.Terminal is { } before) return before.Resource;
            collection.Terminal = new Terminal(PathKind.Collection, resource, other);
        }

        return Add(resource, resource.Collection, resource.Item);
    }

    private ResourceProfile? Add(ResourceProfile resource, PathTemplate collectionPath, PathTemplate itemPath)
    {
        var collection = Reach(collectionPath);
        var item = resource.HasNoItems ? new Node() : Reach(itemPath);
        if ((collection.Terminal ?? item.Terminal) is { } taken)
            return taken.Resource;
        collection.Terminal = new Terminal(PathKind.Collection, resource, collectionPath);
        item.Terminal = new Terminal(PathKind.Item, resource, itemPath);
        foreach (var action in resource.Actions.Keys)
        {
            var below = Reach(action[1..].Split('/'), item);
            below.Terminal ??= new Terminal(PathKind.Action, resource, itemPath);
        }

        return null;
    }

    /// <summary>Whether some kind has a feature.</summary>
    internal bool Has(PathFeatures feature) => (_features & feature) != 0;

    /// <summary>Whether a path has enough segments to name an item in a collection, or something below one; false is certain.</summary>
    internal bool IsDeepEnoughForItem(ReadOnlySpan<byte> path) => path.Count((byte)'/') >= _itemDepthMin;

    /// <summary>The kind of which a path may name an item; null for none. Most paths above a request's need no match for that.</summary>
    internal ResourceProfile? KindOfItemAt(ReadOnlySpan<byte> path)
    {
        if (!Has(PathFeatures.Templates)) return path is [(byte)'/', _, ..] && !path.SequenceEqual("//"u8) ? _convention : null;
        if (!Has(PathFeatures.Convention) && !IsDeepEnoughForItem(path)) return null;

        return Match(path) is { Kind: PathKind.Item or PathKind.Convention } match ? match.Resource : null;
    }

    /// <summary>Finds what a path names.</summary>
    /// <param name="path">The path as it came, without query, starting with a slash.</param>
    public PathMatch Match(ReadOnlySpan<byte> path)
    {
        if (Invariants.AreChecked) Interlocked.Increment(ref _matchCount);
        if (path.Length > 1 && path[^1] == '/')
            path = path[..^1];
        if (path.Length < 2 || path[0] != '/')
            return default;
        var search = new Search(path, 0);
        if (search.Descend(_root, 0, 0))
            return search.Found();
        if (search.HasItem)
            return search.FoundBelow();
        return _convention is null ? MatchBelowPrefix(path) : MatchConvention(path);
    }

    private static PathFeatures FeaturesOf(ResourceProfile resource)
    {
        var endsInSlash = resource.AlsoAt.Add(resource.Collection).Add(resource.Item).Any(static path => path.Text.EndsWith('/'));
        return (resource.Collection.IsConvention ? PathFeatures.Convention : PathFeatures.Templates)
            | (resource.HasSeveralPaths ? PathFeatures.SeveralPaths : PathFeatures.None)
            | (endsInSlash ? PathFeatures.TrailingSlash : PathFeatures.None)
            | (resource.ReadAt is not null ? PathFeatures.ReadAt : PathFeatures.None)
            | (resource.HasSlashes || resource.Collection.EndsInMany || !resource.ListsIf.IsEmpty || resource.IsCreatedByPut
                ? PathFeatures.Aliases
                : PathFeatures.None)
            | (resource.Item.Suffix.Length > 0 ? PathFeatures.Suffix : PathFeatures.None)
            | (resource.View is not null ? PathFeatures.Views : PathFeatures.None)
            | (resource.RecordedAs.Length > 0 ? PathFeatures.RecordedAs : PathFeatures.None);
    }

    private PathMatch MatchBelowPrefix(ReadOnlySpan<byte> path)
    {
        var start = 0;
        for (var passed = 0; passed < PrefixSegmentsMax; passed++)
        {
            if (path[(start + 1)..].IndexOf((byte)'/') is not (>= 0 and var length))
                break;
            start += 1 + length;
            var rest = path[(start + 1)..];
            var first = rest.IndexOf((byte)'/') is >= 0 and var slash ? slash : rest.Length;
            if (_root.Find(rest[..first]) is not { } literal)
                continue;
            var search = new Search(path, start);
            if (search.Descend(literal, start + 1 + first, 0))
                return search.Found();
            if (search.HasItem)
                return search.FoundBelow();
        }

        return default;
    }

    private PathMatch MatchConvention(ReadOnlySpan<byte> path)
    {
        var last = path.LastIndexOf((byte)'/');
        var variables = default(PathMatch.Ranges);
        variables[0] = (1, Math.Max(0, last - 1));
        variables[1] = (last + 1, path.Length - last - 1);
        return new PathMatch(path, PathKind.Convention, _convention!, _convention!.Item, variables, path.Length);
    }

    private Node Reach(PathTemplate path) => path.EndsInMany
        ? Reach(path.Segments.AsSpan()[..^1], manyAt: path.ManyAt).Rest ??= new Node()
        : Reach(path.Segments.AsSpan(), manyAt: path.ManyAt);

    private Node Reach(ReadOnlySpan<string> segments, Node? from = null, int manyAt = -1)
    {
        var node = from ?? _root;
        for (var at = 0; at < segments.Length; at++)
        {
            node = at == manyAt ? node.Many ??= new Node()
                : segments[at] == PathTemplate.VariableSegment ? node.Variable ??= new Node()
                : node.Child(segments[at]);
        }

        return node;
    }

    private sealed record Terminal(PathKind Kind, ResourceProfile Resource, PathTemplate Template);

    private sealed class Node
    {
        private readonly List<(byte[] Segment, Node Node)> _children = [];

        public Node? Variable { get; set; }

        /// <summary>What follows a variable of one or more segments.</summary>
        public Node? Many { get; set; }

        /// <summary>The end of a template whose last variable takes all further segments.</summary>
        public Node? Rest { get; set; }

        public Terminal? Terminal { get; set; }

        public Node Child(string segment)
        {
            var bytes = Encoding.UTF8.GetBytes(segment);
            if (Find(bytes) is { } child)
                return child;
            var added = new Node();
            _children.Add((bytes, added));
            return added;
        }

        // A few dozen children at most; comparing lengths first makes this faster than hashing.
        public Node? Find(ReadOnlySpan<byte> segment)
        {
            foreach (var (bytes, node) in _children)
            {
                if (bytes.Length == segment.Length && segment.SequenceEqual(bytes))
                    return node;
            }

            return null;
        }
    }

    // Depth-first, literals before variables. Backtracking is bounded by two branches a segment and the templates' depth.
    private ref struct Search(ReadOnlySpan<byte> path, int from)
    {
        private readonly ReadOnlySpan<byte> _path = path;
        private PathMatch.Ranges _variables;
        private Terminal? _found;
        private int _foundEnd;
        private Terminal? _item;
        private PathMatch.Ranges _itemVariables;
        private int _itemEnd;

        public readonly bool HasItem => _item is not null;

        public readonly PathMatch Found()
        {
            var (variables, (kind, resource, template)) = (_variables, _found!);
            if (kind == PathKind.Item && PathMatch.EndsInSuffix(_path, template))
                variables[template.Variables.Length - 1].Length -= template.Suffix.Length;
            return new(_path, kind, resource, template, variables, kind == PathKind.Action ? _foundEnd : _path.Length, from);
        }

        public readonly PathMatch FoundBelow() =>
            new(_path, PathKind.Action, _item!.Resource, _item.Template, _itemVariables, _itemEnd, from);

        // 'start' is at the slash before the next segment, or at the end; 'itemEnd' is kept for actions, whose item ended higher up.
        public bool Descend(Node node, int start, int variableCount, int itemEnd = 0)
        {
            if (node.Terminal?.Kind == PathKind.Item)
                itemEnd = start;
            if (start == _path.Length)
            {
                (_found, _foundEnd) = (node.Terminal, itemEnd);
                return node.Terminal is not null;
            }

            if (node.Terminal?.Kind == PathKind.Item && start > _itemEnd)
                (_item, _itemVariables, _itemEnd) = (node.Terminal, _variables, start);
            var rest = _path[(start + 1)..];
            var length = rest.IndexOf((byte)'/') is >= 0 and var slash ? slash : rest.Length;
            var next = start + 1 + length;
            if (node.Find(rest[..length]) is { } child && Descend(child, next, variableCount, itemEnd))
                return true;
            if (length == 0)
                return false;
            if (node.Variable is { } variable)
            {
                _variables[variableCount] = (start + 1, length);
                if (Descend(variable, next, variableCount + 1, itemEnd))
                    return true;
            }

            return DescendByMany(node, start, next, variableCount, itemEnd);
        }

        // The shortest value that fits counts, so that an id may be a word which the templates have too.
        private bool DescendByMany(Node node, int start, int next, int variableCount, int itemEnd)
        {
            while (node.Many is { } many && next < _path.Length)
            {
                _variables[variableCount] = (start + 1, next - start - 1);
                if (Descend(many, next, variableCount + 1, itemEnd))
                    return true;
                next = _path[(next + 1)..].IndexOf((byte)'/') is >= 0 and var further ? next + 1 + further : _path.Length;
            }

            if (node.Rest is not { } rest) return false;
            _variables[variableCount] = (start + 1, _path.Length - start - 1);
            return Descend(rest, _path.Length, variableCount + 1, itemEnd);
        }
    }
}
