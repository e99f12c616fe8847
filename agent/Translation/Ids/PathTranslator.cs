using System.Buffers;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Ids;

/// <summary>Translates the ids in a path: that of the resource it names, and those of its parents.</summary>
/// <remarks>
/// Each segment that ends an item's path is an id. A path may have a prefix that the profile does not know, such as a scope or a proxy's
/// mount point. A few leading segments are therefore skipped when the whole path has no id to translate.
/// </remarks>
internal sealed class PathTranslator(IdTranslator ids, int depth = 0)
{
    /// <summary>Segments of a path, from its start, in which ids are translated.</summary>
    private const int TranslatedSegmentsMax = 64;

    private const int PrefixSegmentsMax = 3;
    private const int DepthMax = 3;

    private byte[] _normalized = [];

    /// <summary>Translates a path with a leading slash and without query. The output is not touched when no id changes.</summary>
    public bool TryTranslate(ReadOnlySpan<byte> path, ArrayBufferWriter<byte> output)
    {
        var normalized = Normalize(path);
        var (raw, from) = (0, 0);
        for (var skipped = 0; skipped <= PrefixSegmentsMax && from >= 0; skipped++)
        {
            if (TryWalk(path, raw, normalized[from..], output)) return true;
            if (!MaySkip(normalized[from..])) return false;
            (raw, from) = (NextSlash(path, raw), NextSlash(normalized, from));
        }

        return false;
    }

    /// <summary>Normalizes a path for lookups. The result is valid until the next call.</summary>
    public ReadOnlySpan<byte> Normalize(ReadOnlySpan<byte> path)
    {
        if (PathNormalizer.IsPlain(path)) return path;
        var size = PathNormalizer.SizeMax(path.Length);
        if (_normalized.Length < size) _normalized = new byte[size];
        return PathNormalizer.Normalize(path, _normalized);
    }

    // The REST convention matches every path, so there only a scope is known to be a prefix.
    private bool MaySkip(ReadOnlySpan<byte> path) =>
        path.StartsWith("/@"u8) || !ids.Service.Paths.Has(PathFeatures.Convention) || ids.Match(path).Kind != PathKind.Convention;

    // 'start' is the offset in the raw path at which the normalized one begins. Both have the same segments.
    private bool TryWalk(ReadOnlySpan<byte> path, int start, ReadOnlySpan<byte> normalized, ArrayBufferWriter<byte> output)
    {
        var written = output.WrittenCount;
        var (raw, at, copied) = (start, 0, 0);
        for (var count = 0; at < normalized.Length && count < TranslatedSegmentsMax; count++)
        {
            var (rawEnd, end) = (EndOf(path, raw), EndOf(normalized, at));
            var suffix = SuffixOf(path[raw..rawEnd], normalized[..end]);
            if (end > at + 1 && TryItem(normalized[..(end - suffix)], normalized[(end - suffix)..end], out var address))
            {
                if (address.Kind == AddressKind.Elsewhere)
                {
                    UrlTranslator.Truncate(output, written);
                    output.Write(path[..start]);
                    WriteElsewhere(Encoding.UTF8.GetBytes(address.Detail), output);
                    if (output.WrittenSpan.EndsWith(path[(rawEnd - suffix)..rawEnd])) suffix = 0;
                }
                else
                {
                    output.Write(path[copied..(raw + 1)]);
                    PercentEncoding.Write(address.Id, output, inQuery: false);
                }

                copied = rawEnd - suffix;
            }

            (raw, at) = (rawEnd, end);
        }

        if (copied == 0) return false;
        output.Write(path[copied..]);
        return true;
    }

    // The length of a format suffix, as in '/ID.json'. Unless a profile names it, only a generated number shows it to be no part of a name.
    private int SuffixOf(ReadOnlySpan<byte> segment, ReadOnlySpan<byte> normalized) =>
        ids.Service.Paths.Has(PathFeatures.Suffix) && ids.Match(normalized).Suffix is [_, ..] named
        && segment.EndsWith(normalized[^named.Length..]) ? named.Length
        : ids.Direction == Direction.ToLocal && segment.IndexOf((byte)'.') is > 1 and var dot && char.IsAsciiDigit((char)segment[1])
        && PathNormalizer.IsPlain(segment) && IdShape.IsMadeNumber(Encoding.ASCII.GetString(segment[1..dot]))
            ? segment.Length - dot
            : 0;

    private bool TryItem(ReadOnlySpan<byte> normalized, ReadOnlySpan<byte> suffix, out ReplicaAddress address)
    {
        address = default;
        if (!ids.Service.Paths.IsDeepEnoughForItem(normalized)) return false;

        var service = ids.Service.Name;
        var match = ids.Match(normalized);
        switch (match.Kind)
        {
            case PathKind.Item:
                return ids.TryTranslateSegment(service, match.Resource!.Name, match.Id, normalized, out address);
            case PathKind.Convention:
                return TryByConvention(match.Id, normalized, suffix, out address);
            case PathKind.Collection when ItemAtFurtherPath(match, normalized) is { } item:
                return ids.Match(item).Kind == PathKind.Item && TryItem(item, default, out address)
                    && address.Kind != AddressKind.Elsewhere;
            case PathKind.Action when match.Action.LastIndexOf((byte)'/') is > 0 and var last:
                var below = Encoding.UTF8.GetString(match.Action[..last]);
                foreach (var other in match.Resource!.IdsBelow)
                {
                    if (other.Path == below
                        && ids.TryTranslateSegment(other.Service, other.Resource, match.Action[(last + 1)..], normalized, out address))
                    {
                        return address.Kind != AddressKind.Elsewhere;
                    }
                }

                return false;
            default:
                return false;
        }
    }

    // What '/issues.json' creates is at '/issues/ID.json'.
    private bool TryByConvention(ReadOnlySpan<byte> id, ReadOnlySpan<byte> item, ReadOnlySpan<byte> suffix, out ReplicaAddress address)
    {
        address = default;
        var (service, collection) = (ids.Service.Name, Encoding.UTF8.GetString(ResourceNames.CollectionOf(item)));
        return collection.Length > 0 && (ids.TryTranslateSegment(service, collection, id, item, out address)
            || (!suffix.IsEmpty && ids.TryTranslateSegment(service, collection + Encoding.UTF8.GetString(suffix), id, item, out address)));
    }

    // The item of which a path is a further one, if both end in its id; else null.
    private static byte[]? ItemAtFurtherPath(in PathMatch match, ReadOnlySpan<byte> path) =>
        match.Resource!.About is { } about && match.Template!.Segments[^1] == PathTemplate.VariableSegment && !about.NeedsBody(match)
        && about.ItemOf(match, default) is { } item && item.AsSpan().EndsWith(path[path.LastIndexOf((byte)'/')..])
            ? item
            : null;

    // The recorded path has meta-ids for its parents, which may be at other paths themselves.
    private void WriteElsewhere(ReadOnlySpan<byte> path, ArrayBufferWriter<byte> output)
    {
        var above = ResourceNames.CollectionOf(path);
        if (above.IsEmpty || depth == DepthMax || !new PathTranslator(ids, depth + 1).TryTranslate(above, output)) output.Write(above);
        output.Write(path[above.Length..]);
    }

    private static int EndOf(ReadOnlySpan<byte> path, int slash) => NextSlash(path, slash) is >= 0 and var next ? next : path.Length;

    private static int NextSlash(ReadOnlySpan<byte> path, int slash) =>
        path[(slash + 1)..].IndexOf((byte)'/') is >= 0 and var next ? slash + 1 + next : -1;
}
