using System.Buffers;

namespace Cheops.Agent.Translation.Ids;

/// <summary>
/// Translates the ids in a URL, or in a path with a query, by which a response links to a resource. All else stays byte for byte.
/// </summary>
internal sealed class UrlTranslator(IdTranslator ids)
{
    private readonly PathTranslator _path = new(ids);
    private readonly QueryTranslator _query = new(ids);

    /// <summary>Translates a URL. The output is not touched when no id changes.</summary>
    public bool TryTranslate(ReadOnlySpan<byte> url, ArrayBufferWriter<byte> output)
    {
        var start = PathStart(url);
        if (start < 0) return false;
        var pathEnd = PathEnd(url, start);
        var path = url[start..pathEnd];
        var written = output.WrittenCount;
        output.Write(url[..start]);
        var changed = _path.TryTranslate(path, output);
        if (!changed) output.Write(path);
        if (pathEnd < url.Length) changed |= WriteRest(url[pathEnd..], path, output);
        if (!changed) Truncate(output, written);
        return changed;
    }

    private bool WriteRest(ReadOnlySpan<byte> rest, ReadOnlySpan<byte> path, ArrayBufferWriter<byte> output)
    {
        var changed = false;
        if (rest[0] == '?')
        {
            var end = IndexOrLength(rest.IndexOf((byte)'#'), rest.Length);
            output.Write("?"u8);
            changed = _query.TryTranslate(rest[1..end], _path.Normalize(path), output);
            if (!changed) output.Write(rest[1..end]);
            rest = rest[end..];
        }

        output.Write(rest);
        return changed;
    }

    /// <summary>The offset of the path, after scheme and authority if there are any; negative when there is no path.</summary>
    public static int PathStart(ReadOnlySpan<byte> url)
    {
        if (url.IsEmpty) return -1;
        var authority = url.StartsWith("//"u8) ? 2
            : url[0] == '/' ? 0
            : url.IndexOf("://"u8) is > 0 and < 16 and var colon ? colon + 3 : -1;
        if (authority <= 0) return authority;
        var slash = url[authority..].IndexOfAny((byte)'/', (byte)'?', (byte)'#');
        return slash < 0 || url[authority + slash] != '/' ? -1 : authority + slash;
    }

    /// <summary>The end of the path that begins at <paramref name="start"/>.</summary>
    public static int PathEnd(ReadOnlySpan<byte> url, int start) =>
        start + IndexOrLength(url[start..].IndexOfAny((byte)'?', (byte)'#'), url.Length - start);

    private static int IndexOrLength(int index, int length) => index < 0 ? length : index;

    /// <summary>Keeps the first bytes of a buffer. An ArrayBufferWriter can only be reset as a whole, so they are written again.</summary>
    public static void Truncate(ArrayBufferWriter<byte> output, int written)
    {
        if (written == 0)
        {
            output.ResetWrittenCount();
            return;
        }

        var kept = output.WrittenSpan[..written].ToArray();
        output.ResetWrittenCount();
        output.Write(kept);
    }
}
