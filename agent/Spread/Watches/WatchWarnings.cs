using Cheops.Agent.Calls;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Lists;
using Cheops.Agent.Spread.Pages;

namespace Cheops.Agent.Spread.Watches;

/// <summary>
/// Brings the warnings of aggregates to the client of a watch. A response has warnings only in its head. So the watch ends when one has
/// lasted for a while, the client goes on from its version, and the response to that has the warning.
/// </summary>
/// <param name="reads">Keeps warnings from one watch to the next.</param>
/// <param name="watch">Names what is watched, and by whom.</param>
internal sealed class WatchWarnings(AggregateReads reads, string watch)
{
    /// <summary>How long a warning lasts before a watch ends for it. Sites seldom finish at the same moment.</summary>
    private const int LastingMs = 3_000;

    private const int WarningsMax = 8;

    private readonly SortedDictionary<string, (string[] Texts, long SinceMs)> _lasting = new(StringComparer.Ordinal);

    /// <summary>The warnings for the head of this watch's response.</summary>
    public string[] Told { get; } = reads.TakeWarnings(watch);

    /// <summary>Null unless the client shows warnings, and goes on when a watch ends. Only such a client asks for bookmarks.</summary>
    public static WatchWarnings? For(in PlannedRequest request, WatchQuery query, AggregateReads? reads)
    {
        var head = request.Exchange.Request;
        return reads is not null && query.Options.WantsBookmarks && head.TryGet("user-agent"u8, out var line)
            && request.Profile.Rules.Status?.ShowsWarnings(head.Value(line)) == true
                ? new(reads, $"{AggregateElements.SelectionOf(request)}\n{request.User?.Name}")
                : null;
    }

    /// <summary>Notes the warnings that a resource has now.</summary>
    public void Note(string path, List<string> warnings, long nowMs)
    {
        lock (_lasting)
        {
            var sinceMs = _lasting.Remove(path, out var former) && !former.Texts.All(Told.Contains) ? former.SinceMs : nowMs;
            if (warnings.Count > 0 && _lasting.Count < WarningsMax) _lasting[path] = ([.. warnings], sinceMs);
        }
    }

    /// <summary>Whether the watch is to end now. The warnings are then kept for the next.</summary>
    public bool TryHandOver(long nowMs)
    {
        lock (_lasting)
        {
            string[] due = [.. _lasting.Values.Where(one => nowMs >= one.SinceMs + LastingMs).SelectMany(static one => one.Texts)];
            if (due.Take(WarningsMax).All(Told.Contains)) return false;
            reads.KeepWarnings(watch, due.Take(WarningsMax));
            return true;
        }
    }
}
