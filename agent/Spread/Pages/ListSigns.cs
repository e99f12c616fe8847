using System.Text;
using System.Text.Json;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;

namespace Cheops.Agent.Spread.Pages;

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
/// <remarks>
/// A document with only an array and members such as <c>total</c> passes for a list, unless its path ends in an id or is a profile's item.
/// </remarks>
internal sealed class ListSigns
{
    private static readonly string[] Plurals = ["all", "list", "search", "query", "detail", "data"];
    private static readonly string[] Identities = ["id", "_id", "uuid"];
    private static readonly string[] OfNotes = ["errors", "warnings", "messages"];
    private static readonly string[] Names = ["name", "slug", "key"];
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

    private bool EndsInFileName => _last.LastIndexOf('.') is > 0 and var dot && _last[dot - 1] != 's';

    private bool IsBelowPlural => _beforeLast.EndsWith('s');

    // As in /products, and not in /recipes/pancakes or /calendar.ics.
    private bool LooksLikeCollection => EndsInPlural && !IsBelowPlural && !_last.Contains('.', StringComparison.Ordinal);

    // As in /orders/A-17, but also in /orders/open.
    private bool MayEndInName => IsBelowPlural && !EndsInPlural;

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
        return mayList && (_endsInSlash || LooksLikeCollection || !(EndsInId || HasValidator(body)))
            ? ListVerdict.Unclear : ListVerdict.One;
    }

    /// <summary>Judges a response that is an array. One without ids may be the content of a document.</summary>
    public ListVerdict OfArray(int count, bool hasIds) =>
        IsCollection || hasIds || !(EndsInId || EndsInFileName) ? ListVerdict.List : count == 0 ? ListVerdict.Empty : ListVerdict.Unclear;

    /// <summary>Judges an object with an array.</summary>
    /// <param name="name">The array's member.</param>
    /// <param name="hasIds">Whether the array's first element has an id.</param>
    public ListVerdict OfObjectWith(string name, JsonElement frame, bool hasIds)
    {
        if (IsCollection) return ListVerdict.List;
        if (NamesItself(frame)) return ListVerdict.One;
        var others = frame.EnumerateObject().Select(static member => member.Name).Where(other => other != name).Select(Plain).ToArray();
        var isEnvelope = others.All(IsOfEnvelope);
        var isPage = DescribePage(others, isEnvelope);
        if (EndsInId) return !isEnvelope ? ListVerdict.One : isPage ? ListVerdict.List : ListVerdict.Unclear;
        var isList = isPage || IsNamedAsElements(name, isEnvelope) || HasShapeOfList(name, others, isEnvelope, hasIds);
        return isList ? ListVerdict.List : ListVerdict.Unclear;
    }

    /// <summary>Judges an object in which no elements were found.</summary>
    public ListVerdict OfObject(JsonElement frame)
    {
        if (NamesItself(frame) || EndsInId) return ListVerdict.One;
        var members = frame.EnumerateObject().ToArray();
        if (HasList(frame) || NestedIn(frame).Length > 0) return ListVerdict.Unclear;
        if (members.All(static member => Plain(member.Name) is var name && (IsOfPages(name) || IsCount(name)))) return ListVerdict.Empty;

        // Some services list resources as an object, by their ids.
        return LooksLikeCollection && members.All(static member => HasId(member.Value)) ? ListVerdict.Unclear : ListVerdict.One;
    }

    /// <summary>The nested member that looks like the elements of a list, as a profile names it; empty for none.</summary>
    public string NestedIn(JsonElement frame) => frame.EnumerateObject()
        .Select(outer => ListIn(outer.Value) is { } inner ? $"{outer.Name}.{inner}" : "")
        .FirstOrDefault(static name => name.Length > 0, "");

    /// <summary>The member that looks like the elements where the first array only has an envelope's notes; empty for none.</summary>
    public string BesideNotes(string first, JsonElement frame)
    {
        if (!OfNotes.Contains(first) || _profiles.Contains(first) || IsNamedAfter(_last, first)) return "";
        return frame.EnumerateObject().Where(static member => member.Value.ValueKind == JsonValueKind.Array)
            .Select(static member => member.Name)
            .FirstOrDefault(static name => !OfNotes.Contains(name) && !IsOfEnvelope(Plain(name)), NestedIn(frame));
    }

    /// <summary>An object's other arrays than one member, apart from those of an envelope, as JSON by their names.</summary>
    public static Dictionary<string, string> ArraysBeside(string name, JsonElement frame) => frame.EnumerateObject()
        .Where(member => member.Value.ValueKind == JsonValueKind.Array && member.Name != name && !IsOfEnvelope(Plain(member.Name)))
        .DistinctBy(static member => member.Name)
        .ToDictionary(static member => member.Name, static member => member.Value.GetRawText());

    private bool HasList(JsonElement frame) => ListIn(frame) is not null;

    private string? ListIn(JsonElement holder) => holder.ValueKind != JsonValueKind.Object || NamesItself(holder) ? null : holder
        .EnumerateObject()
        .Where(member => member.Value.ValueKind == JsonValueKind.Array
            && (_common.Contains(member.Name) || member.Name == "keys" || IsNamedAfter(_last, member.Name)
                || (LooksLikeCollection && member.Value.GetArrayLength() > 0 && HasId(member.Value[0]))))
        .Select(static member => member.Name).FirstOrDefault();

    // One such member alone may be a book's 'pages' or a plan's 'limit'.
    private bool DescribePage(string[] members, bool isEnvelope) => members.Any(IsOfPages)
        && (isEnvelope || LooksLikeCollection || members.Count(static member => IsOfPages(member) || IsCount(member)) > 1);

    private bool IsNamedAsElements(string array, bool isEnvelope) =>
        _profiles.Contains(array) || IsNamedAfter(_last, array) || (IsNamedAfter(_beforeLast, array) && (EndsInPlural || isEnvelope));

    // An order has 'items' and a 'total' too.
    private bool HasShapeOfList(string array, string[] others, bool isEnvelope, bool hasIds)
    {
        var isCommon = _common.Contains(array);
        if (MayEndInName) return isEnvelope && (isCommon || hasIds) && !_last.Any(char.IsAsciiDigit);
        return isEnvelope || (isCommon && (EndsInPlural || hasIds || others.Any(IsCount))) || (hasIds && LooksLikeCollection);
    }

    private static bool HasValidator(HeldBody body) => body.Header("Last-Modified").Length > 0 || body.Header("ETag").StartsWith('"');

    private static bool IsNamedAfter(string segment, string name) =>
        Plain(name) is { Length: > 0 } plain && Plain(segment).EndsWith(plain, StringComparison.Ordinal);

    private static bool IsOfPages(string plain) => OfPages.Any(word => plain.StartsWith(word, StringComparison.Ordinal));

    private static bool IsCount(string plain) =>
        plain.StartsWith("total", StringComparison.Ordinal) || plain.EndsWith("count", StringComparison.Ordinal);

    private static bool IsOfEnvelope(string plain) =>
        IsOfPages(plain) || IsCount(plain) || plain.EndsWith("links", StringComparison.Ordinal) || OfEnvelopes.Contains(plain);

    private static bool HasId(JsonElement value) => value.ValueKind == JsonValueKind.Object && value.EnumerateObject().Any(
        static member => member.Value.ValueKind is JsonValueKind.String or JsonValueKind.Number && Identities.Contains(member.Name));

    // It has an id, or the name that its path ends in. A list may have its own kind's name, as in "type": "products".
    private bool NamesItself(JsonElement frame) => HasId(frame) || frame.EnumerateObject().Any(member => member.Value.ValueKind switch
    {
        JsonValueKind.String => member.Value.ValueEquals(_last)
            && (EndsInPlural ? IsBelowPlural && Names.Contains(member.Name) : !IsOfEnvelope(Plain(member.Name))),
        JsonValueKind.Object => member.Name == "metadata" && member.Value.TryGetProperty("name", out var name)
            && name.ValueKind == JsonValueKind.String && name.ValueEquals(_last),
        _ => false,
    });
}
