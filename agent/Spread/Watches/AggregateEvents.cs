using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Lists;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Watches;

/// <summary>
/// Tells in watches the aggregate of a replicant, whichever of its sites tells a change. The first site that has it shows it, so that it
/// stays the same object, and it is deleted when none has it. What is held is looked at again when its sites have come further, or have
/// gone away, since no event may follow.
/// </summary>
/// <remarks>
/// A watch begins with what lists and watches of the same path and selectors have held at this agent in the last 15 minutes. Another
/// replica's event is dropped while the showing site's own is still to come, so that no version of an object follows a later one.
/// No warning tells of a site that goes down, or refuses <c>get</c>, after the watch began. A site without a replica does not show a
/// resource that has no status as unfinished.
/// </remarks>
/// <param name="replicants">Knows what is divided.</param>
/// <param name="shared">Knows which elements are.</param>
/// <param name="questions">What sites are asked.</param>
/// <param name="writer">Knows what is a table.</param>
/// <param name="merger">Knows what the client has seen.</param>
/// <param name="showing">Gives the sites that may show an aggregate, in the order in which they do.</param>
internal sealed class AggregateEvents(
    SiteClient siteClient, PlannedRequest request, IMesh mesh, IReplicantIndex replicants, SharedElements shared, WatchQuestions questions,
    IEventWriter writer, WatchMerger merger, Func<IEnumerable<string>> showing)
{
    /// <summary>The pause before a watch looks again at what it holds for a reason of whose end nobody tells it.</summary>
    private const int HeldLookPauseMs = 2_000;

    private readonly Dictionary<string, SentAggregate> _sent = [];
    private readonly Dictionary<string, SentAggregate> _held = [];
    private AggregateElements? _elements;
    private TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Whether members of groups are asked for what is theirs, where this site is none.</summary>
    public bool AsksMembers { get; init; }

    /// <summary>Null where replicas are shown as they are.</summary>
    public AggregateReads? Reads { get; init; }

    /// <summary>Gets the warnings of each aggregate; null where the client shows none.</summary>
    public WatchWarnings? Warnings { get; init; }

    private long NowMs => request.Exchange.Deadlines.NowMs;

    /// <summary>A change as an element of the list that is watched.</summary>
    public ListedEvent Listed(string site, WatchEvent change) =>
        new(site, change, writer.IsTable(change), questions.Resource, request.Profile.Lists);

    /// <summary>How a client sees news of an aggregate; null for other news.</summary>
    public async ValueTask<SeenNews?> SeeAsync(SiteNews news)
    {
        if (news.Again is null && news.Event is not { Kind: not WatchEventKind.Bookmark }) return null;
        if (!Refresh(news)) return null;
        var listed = news.Event is { } change ? Listed(news.Site, change) : null;
        if ((news.Again ?? shared.PathOf(listed!)) is not { } path) return null;
        var known = listed is null ? await shared.FindAsync(path) : await shared.FindAsync(listed);
        var key = Encoding.ASCII.GetString(path);
        if (await ReviewAsync(news, path, known, _sent.GetValueOrDefault(key)) is not { IsOfNamesake: false } review)
            return Forget(key, news);
        string[] sites = [.. review.Aggregate.Sites];
        var sent = new SentAggregate(StampOf(path, known, sites), sites);
        string[] candidates = [.. showing().Where(review.MayShow)];
        if (candidates.Length == 0) return Forget(key, news);
        return await FetchAsync(review, candidates, sent) is { } shown
            ? await SeePresentAsync(key, review, shown, sent)
            : SeeAbsent(key, review, candidates, sent);
    }

    /// <summary>Has what is held looked at again when its reason may have ended; ends with the stream.</summary>
    /// <param name="goesOn">Whether the client has seen a list or events before, in which something may have been held.</param>
    public async Task FinishAsync(WatchStream stream, bool goesOn)
    {
        try
        {
            foreach (var path in goesOn && Reads is not null ? Reads.HeldIn(AggregateElements.SelectionOf(request)) : [])
                await AgainAsync(path);
            while (true)
            {
                await Begun().OrCancelled(stream.Ending);
                await stream.PauseAsync(Bounds.WatchPauseMinMs);
                foreach (var path in HeldPaths())
                {
                    var bytes = Encoding.ASCII.GetBytes(path);
                    if (IsDue(path, bytes, await shared.FindAsync(bytes))) await AgainAsync(path);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The watch is over.
        }

        ValueTask AgainAsync(string path) =>
            stream.TellAsync(new SiteNews(siteClient.Site, NewsKind.Share) { Again = Encoding.ASCII.GetBytes(path) });
    }

    // The first replicant may be made while the watch lasts. False while no element can be an aggregate.
    private bool Refresh(SiteNews news)
    {
        _elements ??= AggregateElements.For(siteClient, request, mesh.Sites, replicants, shared, reads: Reads);
        _elements?.Known = mesh.Sites;
        if (news.Event is not null) _elements?.Hears(news.Site);
        return _elements is not null || AsksMembers;
    }

    // Null where the path is no replicant's.
    private async ValueTask<AggregateEvent?> ReviewAsync(SiteNews news, byte[] path, Replicant? known, SentAggregate? last)
    {
        var isDeletion = news.Event?.Kind == WatchEventKind.Deleted;
        var aggregate = AggregateReads.Find(request, path, known, replicants, Reads, isDeletion || news.Event is null ? last?.Sites : null);
        if (aggregate is null && known is null && !isDeletion) aggregate = await OfMembersAsync(news.Site, path, news.Event);
        return aggregate is null ? null : new AggregateEvent(news, aggregate, last, siteClient.Site)
        {
            NeedsMember = known is null && !aggregate.IsDeletedHere && questions.Resource is { Divisible.IsEmpty: false },
        };
    }

    // The representation of the first candidate that has one, which becomes the showing site.
    private async ValueTask<WatchEvent?> FetchAsync(AggregateEvent review, string[] candidates, SentAggregate sent)
    {
        foreach (var site in candidates)
        {
            if (review.Aggregate.IsDeletedHere && site == siteClient.Site) continue;
            var inEvent = review.HasStateOf(site) ? review.News.Event : null;
            var shown = inEvent is not null && !review.NeedsMember
                ? inEvent
                : await AskAsync(request with { Replicate = review.NeedsMember }, site, review.Aggregate) ?? inEvent;
            sent.By = site;
            if (shown is not null) return shown;
        }

        return null;
    }

    private SeenNews? SeeAbsent(string key, AggregateEvent review, string[] candidates, SentAggregate sent)
    {
        var (news, last, absence) = (review.News, review.Last, review.WhereNoneShows(candidates));
        if (absence == Absence.Forget) return Forget(key, news);
        if (absence == Absence.LookAgain) last?.IsUnsure = true;
        if (absence != Absence.Delete) return new SeenNews(news, null);
        (sent.IsGone, sent.By) = (true, news.Event is null ? last!.By : news.Site);
        Note(key, sent);
        if (news.Event is not { } change) return After(news, sent.By, questions.Format.OfDeleted(last!.Event!.Resource), review.SiteNames);
        var deletion = change with { Resource = review.Aggregate.Identified(change.Resource, news.Site, siteClient.Site) };
        return new SeenNews(news with { Event = deletion }, review.SiteNames);
    }

    private async ValueTask<SeenNews> SeePresentAsync(string key, AggregateEvent review, WatchEvent shown, SentAggregate sent)
    {
        var (news, aggregate, by) = (review.News, review.Aggregate, sent.By);

        // A resource that its site has deleted and still has is no longer selected, or was made anew.
        if (review.IsDeletion && by == news.Site)
        {
            sent.IsGone = true;
            Note(key, sent);
            return new SeenNews(news, review.SiteNames);
        }

        if (review.IsPremature(by, shown, merger.Version.Of(by)))
        {
            if (review.Last is { IsGone: false } last) last.By = by;
            return new SeenNews(news, null);
        }

        var needsParts = aggregate.NeedsParts(shown.Resource);
        if (review.IsUpdate && by != news.Site && needsParts) aggregate.Fallback(news.Site, news.Event!.Resource);
        if (_elements is not null)
            shown = shown with { Resource = await _elements.OfAsync(aggregate, by, shown.Resource, needsParts ? aggregate.Sites : []) };
        NoteShown(key, sent, aggregate, shown);
        if (review.HasStateOf(by) && !review.NeedsMember) return new SeenNews(news with { Event = shown }, review.SiteNames);
        return review.Repeats(sent, needsParts) ? new SeenNews(news, null) : After(news, by, shown, review.SiteNames);
    }

    private void NoteShown(string key, SentAggregate sent, Aggregate aggregate, WatchEvent shown)
    {
        var hash = default(HashCode);
        hash.AddBytes(aggregate.IsHeld ? shown.Resource.Span.TrimEnd((byte)'\n') : default);
        (sent.Version, sent.Hash, sent.IsHeld, sent.IsUnsure) = (shown.Version, hash.ToHashCode(), aggregate.IsHeld, aggregate.IsUnsure);
        (sent.Event, sent.AtMs) = (aggregate.IsDeletedHere ? shown : null, NowMs);
        Note(key, sent, aggregate.Warnings);
    }

    // News of one site, shown as an event of another.
    private static SeenNews After(SiteNews news, string by, WatchEvent sent, string sites) =>
        new(news, null) { Then = new SeenNews(new SiteNews(by, NewsKind.Share) { Event = sent }, sites) };

    // The states and reachable sites on which an aggregate depends, beside the sites' representations.
    private string StampOf(byte[] path, Replicant? known, string[] sites)
    {
        var states = mesh.Sites;
        var progress = known is null ? "" : Reads?.Describe(known) ?? (replicants.IsUnderWay(request.Service, path) ? "under way" : "");
        return $"{progress} {string.Join(' ', sites.Where(site => states.Named(site) is { State: SiteState.Up }))}";
    }

    private bool IsDue(string key, byte[] path, Replicant? known)
    {
        SentAggregate? sent;
        lock (_held) sent = _held.GetValueOrDefault(key);
        if (sent is null) return false;
        var stamp = StampOf(path, known, sent.Sites);
        if (stamp == sent.Stamp && !(sent.IsUnsure && NowMs >= sent.AtMs + HeldLookPauseMs)) return false;
        (sent.Stamp, sent.AtMs) = (stamp, NowMs);
        return true;
    }

    private void Note(string key, SentAggregate sent, List<string>? warnings = null)
    {
        Warnings?.Note(key, warnings ?? [], NowMs);
        if (_sent.Count >= Bounds.ListIdsKeptMax) _sent.Clear();
        _sent[key] = sent;
        lock (_held)
        {
            _held.Remove(key);
            if (sent.IsHeld && _held.Count < Bounds.HeldAggregatesMax && _held.TryAdd(key, sent)) _begun.TrySetResult();
        }
    }

    private SeenNews? Forget(string key, SiteNews news)
    {
        _sent.Remove(key);
        Warnings?.Note(key, [], NowMs);
        lock (_held) _held.Remove(key);
        return news.Again is null ? null : new SeenNews(news, null);
    }

    private string[] HeldPaths()
    {
        lock (_held) return [.. _held.Keys];
    }

    private Task Begun()
    {
        lock (_held)
        {
            if (_held.Count == 0 && _begun.Task.IsCompleted) _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);
            return _begun.Task;
        }
    }

    // Where this site is none of a replicant's, a site that has it tells who is. That costs a question for each event, so it is left out
    // for what cannot be a replicant, and for what shows no progress in a scope that names this site.
    private async Task<Aggregate?> OfMembersAsync(string sender, byte[] path, WatchEvent? change)
    {
        if (!AsksMembers || request.Profile.Paths.Match(path).Resource is not { Visibility: Visibility.Global } kind) return null;
        var isWorth = !kind.Divisible.IsEmpty || (Reads is not null
            && (change is null || !Reads.NamesHere || Aggregate.HasProgress(request.Profile, kind, path, change.Resource)));
        if (!isWorth || (change is not null && RequestMarks.AnyIn(kind, kind.StaysHere, ResourceIn(change)))) return null;
        foreach (var site in change is null ? showing().ToArray() : [sender])
        {
            if (mesh.Sites.Named(site) is not { IsSelf: false, HoldsReplicants: true }) continue;
            var question = new Question(path) { TimeMaxMs = Timeouts.ListHeadsMs };
            using var asked = new AskedSite(site, await siteClient.AskAsync(request, site, question));
            if (asked is not { Has: true, Replicas.Sites: { Length: > 1 } members }) continue;
            var aggregate = Reads is null
                ? new Aggregate(request.Profile, path, members)
                : AggregateReads.Find(request, path, null, replicants, Reads, members);
            aggregate?.Note(asked.Replicas);
            return aggregate;
        }

        return null;
    }

    private ReadOnlyMemory<byte> ResourceIn(WatchEvent change) =>
        writer.IsTable(change) && JsonTree.TryParse(change.Resource.Span)?[questions.Table!.Rows] is JsonArray { Count: 1 } rows
        && (rows[0] as JsonObject)?[questions.Table.Resource] is { } resource
            ? Encoding.UTF8.GetBytes(resource.ToJsonString())
            : change.Resource;

    // A representation that cannot be had now comes with the next event.
    private async Task<WatchEvent?> AskAsync(PlannedRequest asking, string at, Aggregate aggregate)
    {
        var accept = AcceptedTypes.JsonOf(request.Exchange.Request);
        var question = new Question(aggregate.Path) { Accept = accept, TimeMaxMs = Timeouts.ListHeadsMs };
        using var asked = new AskedSite(at, await siteClient.AskAsync(asking, at, question));
        if (!asked.Has || (aggregate.IsDeletedHere && !asked.HasReplica)) return null;
        try
        {
            return questions.Format.OfResource((await AggregateResponses.KeepAsync(asked)).Body);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
