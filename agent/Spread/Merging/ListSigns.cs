using System.Text;
using System.Text.Json;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Fetching;

namespace Cheops.Agent.Spread.Merging;

/// <summary>What a site's response is.</summary>
internal enum ListVerdict
{
    /// <summary>A list whose elements can be read.</summary>
    List,
    /// <summary>Nothing, as some services write a list without elements.</summary>
    Empty,
    /// <summary>One resource, whatever arrays it has.</summary>
    One,
    /// <summary>It may be a list, and cannot be joined.</summary>
    Unclear,
}

/// <summary>Tells a list from one resource by a response's path, headers and members.</summary>
internal sealed class ListSigns
{
    private static readonly string[] Plurals = ["all", "list", "search", "query", "detail", "data"];
    private static readonly string[] Identities = ["id", "_id", "uuid"];
    private static readonly string[] OfPages =
        ["next", "prev", "page", "perpage", "limit", "offset", "skip", "hasmore", "hasnext", "pagin"];
    private static readonly string[] OfEnvelopes =
    [
        "status", "ok", "success", "code", "message", "msg", "error", "errors", "warnings", "kind", "apiversion", "object", "meta",
        "metadata", "schema", "url", "href", "self", "first", "last", "took", "requestid", "etag", "size", "start", "truncated", "cursor",
    ];

    private readonly string[] _common;
    private readonly string[] _profiles;
    private readonly string _last;
    private readonly string _beforeLast;
    private readonly bool _endsInSlash;

    /// <summary>For the responses to one path.</summary>
    public ListSigns(ServiceProfile service, ReadOnlySpan<byte> path)
    {
        var segments = Uri.UnescapeDataString(Encoding.ASCII.GetString(path)).Split('/', StringSplitOptions.RemoveEmptyEntries);
        (_last, _beforeLast) = (segments.Length > 0 ? segments[^1] : "", segments.Length > 1 ? segments[^2] : "");
        (_common, _profiles) = ([.. service.Rules.Fields.Lists], [.. service.Lists.Elements]);
        _endsInSlash = path.EndsWith("/"u8);
        IsCollection = service.KindOf(path) == ReadKind.List;
        Likely = _profiles.Length > 0 ? _profiles : [.. _common, _last, _last.Replace('-', '_'), _beforeLast];
    }

    /// <summary>Whether the profile says that the path is a collection's.</summary>
    public bool IsCollection { get; }

    /// <summary>The members that most likely have the elements.</summary>
    public string[] Likely { get; }

    /// <summary>Whether any other member may have them.</summary>
    public bool MayBeAnyMember => _profiles.Length == 0;

    private bool EndsInId => !IsCollection && IsId(_last);

    private bool EndsInPlural => _last.EndsWith('s') || _last.StartsWith('_') || Plurals.Contains(_last);

    /// <summary>Whether a segment of a path is a number, a UUID or a hash.</summary>
    public static bool IsId(string segment) => segment.Length > 0 && (segment.All(char.IsAsciiDigit)
        || segment[(segment.LastIndexOf(':') + 1)..] is { Length: >= 24 } hash
        && hash.All(static c => char.IsAsciiHexDigit(c) || c == '-'));

    /// <summary>A name in lower case and without its separators, so that <c>total_count</c> and <c>Total-Count</c> are the same.</summary>
    public static string Plain(string name) => string.Concat(name.Where(char.IsAsciiLetterOrDigit)).ToLowerInvariant();

    /// <summary>Whether the headers are those of a stored file, which is one resource even if it is an array.</summary>
    public bool IsFile(HeldBody body) => !IsCollection && body.Header("Accept-Ranges") == "bytes" && HasValidator(body);

    /// <summary>Whether the headers are those of a document of a type of its own, such as a manifest.</summary>
    public bool IsDocument(HeldBody body) =>
        !EndsInPlural && body.Header("Content-Type").StartsWith("application/vnd.", StringComparison.Ordinal) && HasValidator(body);

    /// <summary>Judges a response that is not JSON.</summary>
    public ListVerdict OfOtherFormat(HeldBody body)
    {
        var type = HeaderLines.MediaType(body.Header("Content-Type"));
        var mayList = type is "text/xml" or "text/csv" or "text/calendar" or "text/vcard" or "text/yaml"
            || (type.StartsWith("application/", StringComparison.Ordinal) && type != "application/xhtml+xml"
                && (type.Contains("xml", StringComparison.Ordinal) || type.Contains("json", StringComparison.Ordinal)
                    || type.EndsWith("yaml", StringComparison.Ordinal)));
        if (IsCollection) return type == "text/html" ? ListVerdict.One : ListVerdict.Unclear;
        return mayList && (_endsInSlash || !(EndsInId || HasValidator(body))) ? ListVerdict.Unclear : ListVerdict.One;
    }

    /// <summary>Judges an object with an array in the member <paramref name="name"/>.</summary>
    public ListVerdict OfObjectWith(string name, JsonElement frame)
    {
        if (IsCollection) return ListVerdict.List;
        if (NamesItself(frame)) return ListVerdict.One;
        var others = frame.EnumerateObject().Select(static member => member.Name).Where(other => other != name).Select(Plain).ToArray();
        if (others.Any(IsOfPages) && (!EndsInId || others.All(IsOfEnvelope))) return ListVerdict.List;
        if (others.All(IsOfEnvelope)) return EndsInId ? ListVerdict.Unclear : ListVerdict.List;
        if (EndsInId) return ListVerdict.One;
        var isNamed = _profiles.Contains(name) || IsNamedAfter(_last, name) || (EndsInPlural && IsNamedAfter(_beforeLast, name));
        return isNamed || (_common.Contains(name) && (EndsInPlural || others.Any(IsCount))) ? ListVerdict.List : ListVerdict.Unclear;
    }

    /// <summary>Judges an object in which no elements were found.</summary>
    public ListVerdict OfObject(JsonElement frame)
    {
        if (NamesItself(frame) || EndsInId) return ListVerdict.One;
        if (frame.EnumerateObject().Select(static member => member.Value).Prepend(frame).Any(HasList)) return ListVerdict.Unclear;
        var isBare = frame.EnumerateObject().All(static member => Plain(member.Name) is var name && (IsOfPages(name) || IsCount(name)));
        return isBare ? ListVerdict.Empty : ListVerdict.One;

        bool HasList(JsonElement inner) => inner.ValueKind == JsonValueKind.Object && !NamesItself(inner) && inner.EnumerateObject().Any(
            member => member.Value.ValueKind == JsonValueKind.Array && (_common.Contains(member.Name) || IsNamedAfter(_last, member.Name)));
    }

    private static bool HasValidator(HeldBody body) => body.Header("Last-Modified").Length > 0 || body.Header("ETag").StartsWith('"');

    private static bool IsNamedAfter(string segment, string name) =>
        Plain(name) is { Length: > 0 } plain && Plain(segment).EndsWith(plain, StringComparison.Ordinal);

    private static bool IsOfPages(string plain) => OfPages.Any(word => plain.StartsWith(word, StringComparison.Ordinal));

    private static bool IsCount(string plain) =>
        plain.StartsWith("total", StringComparison.Ordinal) || plain.EndsWith("count", StringComparison.Ordinal);

    private static bool IsOfEnvelope(string plain) =>
        IsOfPages(plain) || IsCount(plain) || plain.EndsWith("links", StringComparison.Ordinal) || OfEnvelopes.Contains(plain);

    // It has an id, or the name that its path ends in.
    private bool NamesItself(JsonElement frame) => frame.EnumerateObject().Any(member =>
        (member.Value.ValueKind is JsonValueKind.String or JsonValueKind.Number && Identities.Contains(member.Name))
        || (member.Value.ValueKind == JsonValueKind.String && member.Value.ValueEquals(_last) && !EndsInPlural
            && !IsOfEnvelope(Plain(member.Name))));
}
