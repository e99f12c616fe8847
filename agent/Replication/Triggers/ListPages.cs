using System.Globalization;
using System.Text.Json;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Links;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>One list, read page by page as it streams. It holds one element.</summary>
/// <param name="context">The surroundings.</param>
/// <param name="service">Sends the requests.</param>
/// <param name="reader">As whom.</param>
/// <param name="take">Gets each element, which is valid until it returns.</param>
internal sealed class ListPages(
    ReplicationContext context, ReplicaReader service, DecodedOperation reader, Func<ReadOnlyMemory<byte>, ValueTask> take)
{
    private const int PageTimeMaxMs = 30_000;
    private const int PagesMax = 4_096;

    private readonly HashSet<long> _firstElements = [];
    private long _elements;
    private int _pages;
    private bool _isCut;

    public required string MediaType { get; init; }

    /// <summary>After so many elements the list counts as ended.</summary>
    public required long ElementsMax { get; init; }

    /// <summary>The target of the next page; null after the last.</summary>
    public required string? Next { get; set; }

    /// <summary>The last page without its elements.</summary>
    public byte[] Frame { get; private set; } = [];

    /// <summary>The reply for the last page.</summary>
    public ServiceReply Reply { get; private set; }

    /// <summary>Whether an exception comes from malformed JSON, or from the agent's end.</summary>
    public static bool EndsStream(Exception error) => error is JsonException or InvalidOperationException or OperationCanceledException;

    /// <summary>Reads the next page; false when that fails, or is no list.</summary>
    public async Task<bool> ReadAsync(CancellationToken cancellation)
    {
        var target = Next!;
        var page = new AnswerReader(reader.Profile.Lists.Elements);
        var before = _elements;
        using var deadline = context.DeadlineIn(PageTimeMaxMs, cancellation);
        Reply = await service.StreamAsync(reader, target, MediaType, isWatch: false, ReceiveAsync, deadline.Token);
        Next = null;
        if (_isCut) return true;
        if (Reply.Response is not { Status: 200 } response || page is not { IsList: true, IsComplete: true }) return false;
        Frame = page.Frame;
        if (++_pages < PagesMax) Next = TargetAfter(target, response, hasElements: _elements > before);
        return true;

        // Only an I/O error closes the connection.
        async ValueTask ReceiveAsync(ReadOnlyMemory<byte> piece)
        {
            try
            {
                for (var at = 0; !_isCut && page.TryNext(piece.Span, ref at); _elements++)
                {
                    // A service that ignores the parameter of a page shows the same one again.
                    _isCut = _elements >= ElementsMax || (_elements == before && !_firstElements.Add(Digests.Of(page.Element.Span)));
                    if (!_isCut) await take(page.Element);
                }
            }
            catch (Exception e) when (EndsStream(e))
            {
                throw new IOException("an element of the list cannot be read", e);
            }

            if (_isCut || page.Mistake is not null) throw new IOException("the rest of the list is not read");
        }
    }

    // A link is followed only within the collection.
    private string? TargetAfter(string target, BufferedResponse response, bool hasElements)
    {
        var path = target.Split('?')[0];
        NextPage next;
        try
        {
            next = NextPage.Of(reader.Rules.Fields, target, response.Header("Link"), Frame);
        }
        catch (InvalidOperationException)
        {
            // A link has half of a surrogate pair.
            return null;
        }

        if (next.Target is { } link) return link != target && link.StartsWith($"{path}?", StringComparison.Ordinal) ? link : null;
        var lists = reader.Profile.Lists;
        var total = next.Total ?? lists.Counts.Select(field => ElementFields.NumberAt(Frame, field.Segments.AsSpan())).Max();
        var mayHaveMore = hasElements && (total is null ? lists.NamesPosition : total > _elements);
        return mayHaveMore && PositionIn(lists) is { } position ? $"{path}?{position}" : null;
    }

    // Where no profile says how a list continues, a page that states its offset does.
    private string? PositionIn(ListProfile lists)
    {
        var offset = lists.Offset.FirstOrDefault(name => lists.NamesPosition || ElementFields.NumberAt(Frame, [name]) is not null);
        return offset is not null ? string.Create(CultureInfo.InvariantCulture, $"{offset}={_elements}")
            : lists.Page is [var name, ..] ? string.Create(CultureInfo.InvariantCulture, $"{name}={(lists.FirstPage ?? 1) + _pages}")
            : null;
    }
}
