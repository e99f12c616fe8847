using System.Text.Json;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// What the beginning of a site's response shows, before anything of it goes to the client. The response is then read again.
/// </summary>
/// <param name="place">What the site was asked for.</param>
internal sealed class ListSurvey(ListPlace place, HeldBody body)
{
    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = Bounds.JsonDepthMax };

    /// <summary>What the site was asked for.</summary>
    public ListPlace Place => place;

    /// <summary>The response, from its first byte.</summary>
    public HeldBody Body => body;

    /// <summary>What the response is.</summary>
    public ListVerdict Verdict { get; private set; } = ListVerdict.One;

    /// <summary>For <see cref="ListVerdict.Unclear"/>: why it is not joined, for a person.</summary>
    public string Why { get; private set; } = "";

    /// <summary>The member with the elements; empty when the response is the array itself.</summary>
    public string Name { get; private set; } = "";

    /// <summary>The member that a profile would name for the elements, where the response is no clear list; else empty.</summary>
    public string Candidate { get; private set; } = "";

    /// <summary>The response's further arrays as JSON, by their names. A join shows them of one site alone.</summary>
    public Dictionary<string, string> OtherArrays { get; private set; } = [];

    /// <summary>The response without its elements, as far as it was read.</summary>
    public byte[] Frame { get; private set; } = "[]"u8.ToArray();

    /// <summary>Whether all elements were seen.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The number of elements that were seen.</summary>
    public int Count { get; private set; }

    /// <summary>What identifies the first element; null for none.</summary>
    public string? First { get; private set; }

    /// <summary>What identifies the second element; null for none.</summary>
    public string? Second { get; private set; }

    /// <summary>The first element, if it has no id; else empty.</summary>
    public byte[] FirstElement { get; private set; } = [];

    /// <summary>The first element's id; null when it has none.</summary>
    public string? FirstId { get; private set; }

    /// <summary>Whether the first element is a row of cells, which mean something only by their places.</summary>
    public bool HasCells { get; private set; }

    /// <summary>Whether all elements are strings.</summary>
    public bool HasOnlyNames { get; private set; } = true;

    /// <summary>Whether the first element's id is a number.</summary>
    public bool HasNumbers => FirstId?.All(char.IsAsciiDigit) == true;

    /// <summary>Whether the element is in it after which the site was asked to continue: the service ignores markers.</summary>
    public bool HasMarker { get; private set; }

    /// <summary>Looks at a response, for up to about <paramref name="sizeMax"/> bytes.</summary>
    /// <exception cref="IOException">The response broke off, or is a list that cannot be read.</exception>
    public static async Task<ListSurvey> OfAsync(
        ListPlace place, HeldBody body, ListProfile lists, ResourceProfile? resource, ListSigns signs, int sizeMax)
    {
        var survey = new ListSurvey(place, body);
        if (!signs.IsFile(body)) await survey.LookAsync(lists, resource, signs, sizeMax);
        if (survey.Verdict == ListVerdict.Unclear) await body.FillAsync(sizeMax);
        body.Rewind(holds: false);
        return survey;
    }

    /// <summary>The profile by which the elements of this response are read.</summary>
    public ListProfile Fit(ListProfile lists) => Name.Length == 0 ? lists : lists with { Elements = [Name] };

    /// <summary>Whether two responses that are no lists are the same, as far as that was seen.</summary>
    public bool IsSameAs(ListSurvey other) => body.HasEnded && other.Body.HasEnded
        ? body.Held.Span.SequenceEqual(other.Body.Held.Span)
        : body.Header("ETag") is ['"', ..] tag && tag == other.Body.Header("ETag");

    private async Task LookAsync(ListProfile lists, ResourceProfile? resource, ListSigns signs, int sizeMax)
    {
        var type = HeaderLines.MediaType(body.Header("Content-Type"));
        var isJson = type.EndsWith("json", StringComparison.Ordinal) && !type.EndsWith("ndjson", StringComparison.Ordinal);
        await body.FillAsync(1);
        while (isJson && !body.HasEnded && body.Held.Length < sizeMax && Text() is [] or [(byte)'n', ..])
            await body.FillAsync(body.Held.Length + 1);
        if (body.HasEnded && (Text().IsEmpty || Text().SequenceEqual("null"u8)))
        {
            Verdict = ListVerdict.Empty;
            return;
        }

        if (Text() is [] or [(byte)'[' or (byte)'{', ..])
        {
            var reader = await ReadAsync(lists with { Elements = [.. signs.Likely] }, resource, sizeMax);
            if (!reader.IsList && signs.MayBeAnyMember) reader = await ReadAsync(lists, resource, sizeMax);
            if (isJson || reader.Mistake is null)
            {
                Judge(reader, signs);
                return;
            }
        }

        var coding = body.Header("Content-Encoding");
        Verdict = isJson && Text() is [(byte)'"' or (byte)'t' or (byte)'f' or (>= (byte)'0' and <= (byte)'9'), ..] && coding.Length == 0
            ? ListVerdict.One : signs.OfOtherFormat(body);
        Why = coding.Length > 0 ? $"it is compressed with {coding}, and only gzip is read" : $"it is {type}, and only JSON is joined";
    }

    private static bool IsRow(ReadOnlySpan<byte> element) => element[0] == '[' || element.IndexOf("\"cells\""u8) >= 0;

    private ReadOnlySpan<byte> Text() => body.Held.Span.Trim(" \t\r\n"u8);

    private void Judge(AnswerReader reader, ListSigns signs)
    {
        if (reader.IsResource || (reader.Mistake is not null && !reader.IsList)) return;
        if (reader.Mistake is { } mistake)
        {
            (Verdict, Why) = (signs.OfOtherFormat(body), $"it {mistake}");
            return;
        }

        (Frame, Name) = (reader.Frame, reader.IsList ? reader.Name : "");
        if (reader.IsBare)
        {
            (Verdict, Why) = (signs.OfArray(Count, FirstId is not null), "it may be either a list or the content of one document");
            return;
        }

        try
        {
            using var frame = JsonDocument.Parse(Frame, Deep);
            if (Count == 0 && signs.BesideNotes(Name, frame.RootElement) is { Length: > 0 } other)
            {
                (Verdict, Candidate, Why) = (ListVerdict.Unclear, other, $"its elements may be in '{other}' and not in '{Name}'");
                return;
            }

            Verdict = reader.IsList ? signs.OfObjectWith(Name, frame.RootElement, FirstId is not null) : signs.OfObject(frame.RootElement);
            OtherArrays = ListSigns.ArraysBeside(Name, frame.RootElement);
            if (Verdict == ListVerdict.Unclear) Candidate = reader.IsList ? Name : signs.NestedIn(frame.RootElement);
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new IOException($"the response from {place.Site} is not JSON in UTF-8", e);
        }

        if (Verdict == ListVerdict.Unclear && signs.IsDocument(body)) Verdict = ListVerdict.One;
        Why = reader.IsList
            ? $"'{Name}' may be either the elements of a list or a part of one resource"
            : "its elements are not in the expected member";
    }

    private void Note(SiteList list)
    {
        HasOnlyNames &= list.Element.Span[0] == '"';
        if (++Count == 2) Second = list.Identity();
        if (Count > 1) return;
        (First, FirstId, HasCells) = (list.Identity(), list.Id(), IsRow(list.Element.Span));
        if (FirstId is null) FirstElement = list.Element.ToArray();
    }

    private async Task<AnswerReader> ReadAsync(ListProfile lists, ResourceProfile? resource, int sizeMax)
    {
        body.Rewind(holds: true);
        var list = new SiteList(new ListPlace(place.Site), body, lists with { Next = null, Events = null }, resource, mayBeCut: false);
        var marker = lists.Next is { IsMarker: true } ? place.From : "";
        try
        {
            await list.PeekAsync();
            while (list.HasElement)
            {
                Note(list);
                HasMarker |= marker.Length > 0 && (list.Id() == marker || (Count == 1 && First == place.After));
                if (!body.HasEnded && body.Held.Length > sizeMax) return list.Reader;
                list.Shown();
                await list.PeekAsync();
            }

            IsComplete = true;
        }
        catch (IOException e) when (e is NoListException || list.Reader.Mistake is not null)
        {
            // The reader says which it is.
        }

        return list.Reader;
    }
}
