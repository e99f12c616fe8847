using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// How lists go on of which no profile says it, where the answer itself tells: by the URL of the next page, in one of the places that are
/// common.
/// </summary>
public static class NextUrl
{
    // Of several members that announce the next page, one with a URL counts.
    private static readonly string[] OfUrls = ["next", "nexturl", "nextlink", "odatanextlink", "nextpageurl"];

    private static readonly string[] OfWords =
        ["nextpage", "nextpagetoken", "nexttoken", "nextcursor", "nextmarker", "nextoffset", "nextcontinuationtoken"];

    // What stands beside it leads to pages of one site alone.
    private static readonly ImmutableArray<string> Beside = ["previous", "prev", "first", "last", "self"];

    /// <summary>Whether a member of an answer may be changed when all are known.</summary>
    public static bool MayBeIn(string member) =>
        OfUrls.Concat(OfWords).Contains(ListSigns.Plain(member)) || Beside.Contains(member);

    /// <summary>Where answers tell it, or would if there were a next page; null where they do not.</summary>
    /// <param name="frames">The answers without their elements.</param>
    public static ImmutableArray<string>? PlaceIn(byte[][] frames)
    {
        var places = new List<ImmutableArray<string>>();
        foreach (var frame in frames)
        {
            foreach (var path in PageNumbers.MembersOf(frame))
            {
                if (!OfUrls.Concat(OfWords).Contains(ListSigns.Plain(path[^1]))) continue;
                var place = TryFind(frame, path.Add("href"), out _) ? path.Add("href") : path;
                places.Insert(IsForWords(place) ? places.Count : 0, place);
            }
        }

        foreach (var place in places)
        {
            if (frames.Any(frame => ValueAt(frame, place) is not null)) return place;
        }

        return places.Count > 0 ? places[0] : null;
    }

    /// <summary>What a response says of its next page.</summary>
    internal static NextOfPage Of(byte[] frame, HeldBody? body)
    {
        var links = body is null ? "" : string.Join(',', body.AllOf("Link"));
        var link = LinkField.NextUrl(links);
        var place = PlaceIn([frame]) ?? [];
        var value = place.IsEmpty ? null : ValueAt(frame, place);
        var flag = PageNumbers.MembersOf(frame).Find(static path => PageNumbers.Of(path[^1]) == PageNumber.HasMore);
        var more = flag.IsDefault ? null : ElementFields.Read(frame, flag.AsSpan(), out _);
        var header = ListHeaders.TokenHeaderOf(body);
        if ((LinkField.QueryOf(value) ?? LinkField.NextQuery(links)) is { } query)
        {
            if (LinkField.QueryOf(value) is null) place = [];
            return new NextOfPage { Query = query, Place = place, HasLinks = true, IsPath = link is ['/', ..], TokenHeader = header };
        }

        return new NextOfPage
        {
            Word = more == "false" ? "" : value is not null ? string.Join('.', place)
                : link is not null ? "Link" : more == "true" ? flag[^1] : "",
            TokenHeader = header,
            IsLast = !place.IsEmpty || more == "false",
            HasLinks = value is null && !place.IsEmpty && !IsForWords(place),
        };
    }

    /// <summary>Whether a place commonly has a token or a number, and not a URL.</summary>
    public static bool IsForWords(ImmutableArray<string> place) => OfWords.Contains(ListSigns.Plain(place[^1]));

    /// <summary>The refusal of a list that continues by <paramref name="word"/>, which is no URL with a query.</summary>
    internal static NotJoinedException Unknown(string site, string word) => new(
        $"{site}'s list continues by '{word}', which is not a URL with a query. Name one site in the scope, or set "
        + "'next', 'page' or 'offset' in the profile's 'lists'");

    /// <summary>The refusal of a marker that a site does not continue after, where no profile has <c>next</c>.</summary>
    internal static NotJoinedException UnknownMarker(string site) => new(
        $"{site}'s list does not continue after the given marker. Follow the list's links, name one site in the scope, or set "
        + "'next' in the profile's 'lists'");

    /// <summary>The fields of an answer that lead to other pages of one site, where the next one stands at a place.</summary>
    public static IEnumerable<ImmutableArray<string>> OfOneSite(ImmutableArray<string> place) =>
        Beside.Select(name => place[..^1].Add(name));

    /// <summary>Whether a value says that there is no next page.</summary>
    public static bool IsNone(string? value) => value is "" or "false" or "0";

    // An object says in its own way where the list continues.
    private static string? ValueAt(byte[] frame, ImmutableArray<string> place) =>
        ElementFields.Read(frame, place.AsSpan(), out _) is { } value ? IsNone(value) ? null : value
        : TryFind(frame, place, out var reader) && reader.TokenType == JsonTokenType.StartObject && reader.Read()
            && reader.TokenType == JsonTokenType.PropertyName ? "{}" : null;

    private static bool TryFind(byte[] frame, ImmutableArray<string> place, out Utf8JsonReader reader)
    {
        reader = new Utf8JsonReader(frame, new JsonReaderOptions { MaxDepth = Proto.Bounds.JsonDepthMax });
        if (!reader.Read()) return false;
        foreach (var name in place)
        {
            if (!ElementFields.TryMember(ref reader, name)) return false;
        }

        return true;
    }
}

/// <summary>What a response says of its next page.</summary>
internal sealed record NextOfPage
{
    /// <summary>The query of the next page's URL; null for none.</summary>
    public string? Query { get; init; }

    /// <summary>The member with that URL; empty for a <c>Link</c> header.</summary>
    public ImmutableArray<string> Place { get; init; } = [];

    /// <summary>Whether the URL in the <c>Link</c> header is a path alone.</summary>
    public bool IsPath { get; init; }

    /// <summary>The member that announces a next page in another way than by a URL with a query; empty for none.</summary>
    public string Word { get; init; } = "";

    /// <summary>The header with a token for the next page; null for none.</summary>
    public string? TokenHeader { get; init; }

    /// <summary>Whether it has a member that would announce a next page.</summary>
    public bool IsLast { get; init; }

    /// <summary>Whether the service gives a URL whenever there is a next page.</summary>
    public bool HasLinks { get; init; }

    /// <summary>Whether it announces a next page.</summary>
    public bool HasMore => Query is not null || Word.Length > 0;
}
