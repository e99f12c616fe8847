using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Merging;

/// <summary>How lists go on of which no profile says it, where the answer itself tells: by the URL of the next page, in one of the places that are common.</summary>
public static class NextUrl
{
    private static readonly ImmutableArray<ImmutableArray<string>> Places =
    [
        ["next"], ["next", "href"], ["links", "next"], ["links", "next", "href"], ["_links", "next", "href"], ["paging", "next"], ["meta", "next"], ["next_page_url"],
        ["next_page"], ["nextPage"], ["nextPageToken"], ["next_page_token"], ["nextToken"], ["next_token"], ["nextCursor"], ["next_cursor"], ["next_marker"],
    ];

    // What stands beside it leads to pages of one site alone.
    private static readonly ImmutableArray<string> Beside = ["previous", "prev", "first", "last", "self"];

    /// <summary>Whether a member of an answer may be changed when all are known.</summary>
    public static bool MayBeIn(string member) => Places.Any(place => place[0] == member) || Beside.Contains(member);

    /// <summary>Where answers tell it, or would if there were a next page; null where they do not.</summary>
    /// <param name="frames">The answers without their elements.</param>
    public static ImmutableArray<string>? PlaceIn(byte[][] frames)
    {
        foreach (var isThere in (Func<byte[], ImmutableArray<string>, bool>[])[static (frame, place) => ValueAt(frame, place) is not null, Has])
        {
            foreach (var place in Places)
            {
                if (frames.Any(frame => isThere(frame, place))) return place;
            }
        }

        return null;
    }

    /// <summary>Where a site's list goes on after its answer, all of which is shown.</summary>
    /// <exception cref="IOException">It tells by something else than a URL with a query.</exception>
    public static ListPlace After(string site, byte[] frame, ImmutableArray<string> place)
    {
        if (ValueAt(frame, place) is not { } url) return new ListPlace(site) { IsDone = true };
        var question = url.IndexOf('?', StringComparison.Ordinal);
        return question >= 0
            ? new ListPlace(site) { From = url[(question + 1)..].Split('#')[0] }
            : throw new IOException($"{site} has more than this page, and tells by '{string.Join('.', place)}' how to go on, which is no URL: let a profile say how its lists go on ('lists')");
    }

    /// <summary>The fields of an answer that lead to other pages of one site, where the next one stands at a place.</summary>
    public static IEnumerable<ImmutableArray<string>> OfOneSite(ImmutableArray<string> place) => Beside.Select(name => place[..^1].Add(name));

    private static string? ValueAt(byte[] frame, ImmutableArray<string> place) =>
        ElementFields.Read(frame, place.AsSpan(), out _) is { Length: > 0 } value && value != "false" ? value : null;

    private static bool Has(byte[] frame, ImmutableArray<string> place)
    {
        var reader = new Utf8JsonReader(frame, new JsonReaderOptions { MaxDepth = Proto.Bounds.JsonDepthMax });
        if (!reader.Read()) return false;
        foreach (var name in place)
        {
            if (!ElementFields.TryMember(ref reader, name)) return false;
        }

        return true;
    }
}
