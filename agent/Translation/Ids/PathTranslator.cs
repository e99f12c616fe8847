using System.Buffers;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;

namespace Cheops.Agent.Translation.Ids;

/// <summary>Translates the ids in a path: that of the resource it names, and those of its parents.</summary>
/// <remarks>
/// Each segment that ends an item's path is an id. A path may have a prefix that the profile does not know, such as a scope or a proxy's
/// mount point. A few leading segments are therefore skipped when the whole path has no id to translate.
/// </remarks>
internal sealed class PathTranslator(IdTranslator ids)
{
    private const int PrefixSegmentsMax = 3;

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
        path.StartsWith("/@"u8) || ids.Service.Paths.Match(path).Kind != PathKind.Convention;

    // 'start' is the offset in the raw path at which the normalized one begins. Both have the same segments.
    private bool TryWalk(ReadOnlySpan<byte> path, int start, ReadOnlySpan<byte> normalized, ArrayBufferWriter<byte> output)
    {
        var written = output.WrittenCount;
        var (raw, at, copied) = (start, 0, 0);
        for (var count = 0; at < normalized.Length && count < Bounds.TranslatedSegmentsMax; count++)
        {
            var (rawEnd, end) = (EndOf(path, raw), EndOf(normalized, at));
            if (end > at + 1 && TryItem(path, start, normalized[..end], output, (written, copied, raw), out var id))
            {
                output.Write(path[copied..(raw + 1)]);
                PercentEncoding.Write(id, output, inQuery: false);
                copied = rawEnd;
            }

            (raw, at) = (rawEnd, end);
        }

        if (copied == 0) return false;
        output.Write(path[copied..]);
        return true;
    }

    private bool TryItem(
        ReadOnlySpan<byte> path, int start, ReadOnlySpan<byte> normalized, ArrayBufferWriter<byte> output,
        (int Written, int Copied, int Raw) done, out string id)
    {
        id = "";
        var match = ids.Service.Paths.Match(normalized);
        switch (match.Kind)
        {
            case PathKind.Item:
                return ids.TryTranslateEncoded(match.Resource!.Name, match.Id, out id);
            case PathKind.Convention:
                var collection = ResourceNames.CollectionOf(normalized);
                if (collection.IsEmpty) return false;
                var name = ids.Direction == Direction.ToMeta && done.Copied > 0
                    ? Translated(path[done.Copied..done.Raw], output.WrittenSpan[(done.Written + start)..])
                    : Encoding.UTF8.GetString(collection);
                return ids.TryTranslateEncoded(name, match.Id, out id);
            case PathKind.Action when match.Action.LastIndexOf((byte)'/') is > 0 and var last:
                return match.Resource!.IdsBelow.TryGetValue(Encoding.UTF8.GetString(match.Action[..last]), out var other)
                    && ids.TryTranslateEncoded(other.Service, other.Resource, match.Action[(last + 1)..], out id, inQuery: false);
            default:
                return false;
        }
    }

    // The collection's path, with the meta-ids that were already written for its parents.
    private static string Translated(ReadOnlySpan<byte> rest, ReadOnlySpan<byte> written)
    {
        byte[] whole = [.. written, .. rest];
        return Encoding.UTF8.GetString(PathNormalizer.Normalize(whole, new byte[PathNormalizer.SizeMax(whole.Length)]));
    }

    private static int EndOf(ReadOnlySpan<byte> path, int slash) => NextSlash(path, slash) is >= 0 and var next ? next : path.Length;

    private static int NextSlash(ReadOnlySpan<byte> path, int slash) =>
        path[(slash + 1)..].IndexOf((byte)'/') is >= 0 and var next ? slash + 1 + next : -1;
}
