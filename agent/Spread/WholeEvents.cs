using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Spread.Watching;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;

namespace Cheops.Agent.Spread;

/// <summary>
/// Tells in watches the whole of a replicant, whichever of its sites tells a change. The first site that has it shows it, so that it stays
/// the same object, and it is deleted when none has it. What is held is looked at again when its sites have come further, or have gone
/// away, since no event may follow.
/// </summary>
/// <param name="request">The request for the watch.</param>
/// <param name="mesh">The sites.</param>
/// <param name="replicants">Knows what is divided.</param>
/// <param name="shared">Knows which elements are.</param>
/// <param name="questions">What sites are asked.</param>
/// <param name="writer">Knows what is a table.</param>
/// <param name="merger">Knows what the client has seen.</param>
/// <param name="showing">Gives the sites that may show a whole, in the order in which they do.</param>
internal sealed class WholeEvents(
    SiteClient siteClient, PlannedRequest request, IMesh mesh, IReplicantIndex replicants, SharedElements shared, WatchQuestions questions,
    IEventWriter writer, WatchMerger merger, Func<IEnumerable<string>> showing)
{
    private readonly Dictionary<string, Told> _told = [];
    private readonly Dictionary<string, Told> _held = [];
    private WholeElements? _whole;
    private TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Whether members of groups are asked for what is theirs, where this site is none.</summary>
    public bool AsksMembers { get; init; }

    /// <summary>Null where replicas are shown as they are.</summary>
    public WholeReads? Reads { get; init; }

    private long NowMs => request.Exchange.Deadlines.NowMs;

    /// <summary>A change as an element of the list that is watched.</summary>
    public ListedEvent Listed(string site, WatchEvent change) =>
        new(site, change, writer.IsTable(change), questions.Resource, request.Profile.Lists);

    /// <summary>How a client sees news of a whole; null for other news.</summary>
    public async ValueTask<SeenNews?> SeeAsync(SiteNews news)
    {
        var change = news.Event;
        if (news.Again is null && change is not { Kind: not WatchEventKind.Bookmark }) return null;

        // The first one may be made while the watch lasts.
        _whole ??= WholeElements.For(siteClient, request, mesh.Sites, replicants, shared, reads: Reads);
        _whole?.Known = mesh.Sites;
        if (change is not null) _whole?.Hears(news.Site);
        var listed = change is null ? null : Listed(news.Site, change);
        if ((_whole is null && !AsksMembers) || (news.Again ?? shared.PathOf(listed!)) is not { } path) return null;
        var known = listed is null ? await shared.FindAsync(path) : await shared.FindAsync(listed);
        var (key, isDeletion) = (Encoding.ASCII.GetString(path), change?.Kind == WatchEventKind.Deleted);
        var last = _told.GetValueOrDefault(key);
        var whole = WholeReads.Find(request, path, known, replicants, Reads, isDeletion || change is null ? last?.Sites : null);
        if (whole is null && known is null && !isDeletion) whole = await OfMembersAsync(news.Site, path, change);

        // After its deletion here, and at a site that has no replica, the name may be that of the site's own resource.
        var isOwn = change is not null && !isDeletion && whole is { Division: null }
            && (whole.Says(news.Site, "missing") || (whole.IsDeletedHere && news.Site == siteClient.Site));
        if (whole is null || isOwn || (change is not null && !whole.Sites.Contains(news.Site))) return Forget(key, news);
        var told = new Told(StampOf(path, known, [.. whole.Sites]), [.. whole.Sites]);
        string[] candidates =
            [.. showing().Where(site => whole.Sites.Contains(site) && (whole.Division is not null || !whole.Says(site, "missing")))];
        if (candidates.Length == 0) return Forget(key, news);

        // Of what is divided between other sites, only a member knows the sum.
        var isForMember = known is null && !whole.IsDeletedHere && questions.Resource is { Divisible.IsEmpty: false };
        WatchEvent? shown = null;
        foreach (var site in candidates)
        {
            var isTelling = site == news.Site && change is not null && !isDeletion && !whole.IsDeletedHere;
            if (whole.IsDeletedHere && site == siteClient.Site) continue;
            shown = isTelling && !isForMember ? change : await AskAsync(request with { Replicate = isForMember }, site, whole);
            if (shown is null && isTelling) shown = change;
            told.By = site;
            if (shown is not null) break;
        }

        var names = string.Join(',', whole.Sites.Order(StringComparer.Ordinal));
        var hidden = new SeenNews(news, null);
        if (shown is null)
        {
            if (change is not null && !isDeletion) return whole.IsDeletedHere ? Forget(key, news) : hidden;

            // The site that shows it tells of the deletion too, after what it has still to tell.
            var isLeftToOther = last is { IsGone: false } && candidates.Contains(last.By) && last.By != news.Site && !last.IsUnsure;
            if (last is { IsGone: true } || (isDeletion && isLeftToOther)) return hidden;
            if (change is null && last?.Event is null)
            {
                // Either its deletion is still to be told, or no site has responded.
                last?.IsUnsure = true;
                return hidden;
            }

            (told.IsGone, told.By) = (true, change is null ? last!.By : news.Site);
            Note(key, told);
            if (change is null) return After(news, told.By, questions.Format.OfDeleted(last!.Event!.Resource), names);
            var deletion = change with { Resource = whole.Identified(change.Resource, news.Site, siteClient.Site) };
            return new SeenNews(news with { Event = deletion }, names);
        }

        // What its site has deleted and still has is no longer selected, or was made anew.
        var by = told.By;
        if (isDeletion && by == news.Site)
        {
            told.IsGone = true;
            Note(key, told);
            return new SeenNews(news, names);
        }

        // The showing site's own event is still to come, or the client has let go of the resource. A sum is told with each share.
        var isTold = by == news.Site && change is not null;
        var seen = merger.Version.Of(by);
        var isSum = whole.Division is not null || isForMember;
        var isComing = !isSum && (seen is not { Shown: Shown.All } || shown.Version > seen.Value.Number);
        if (!isTold && (isComing || (last is { IsGone: true } && last.By == by)))
        {
            if (last is { IsGone: false }) last.By = by;
            return hidden;
        }

        var needsParts = whole.NeedsParts(shown.Resource);
        if (change is not null && !isDeletion && !isTold && needsParts) whole.Fallback(news.Site, change.Resource);
        if (_whole is not null)
            shown = shown with { Resource = await _whole.OfAsync(whole, by, shown.Resource, needsParts ? whole.Sites : []) };
        var hash = default(HashCode);
        hash.AddBytes(whole.IsHeld ? shown.Resource.Span.TrimEnd((byte)'\n') : default);
        (told.Version, told.Hash, told.IsHeld, told.IsUnsure) = (shown.Version, hash.ToHashCode(), whole.IsHeld, whole.IsUnsure);
        (told.Event, told.AtMs) = (whole.IsDeletedHere ? shown : null, NowMs);
        Note(key, told);
        if (isTold && !isForMember && !whole.IsDeletedHere) return new SeenNews(news with { Event = shown }, names);
        var isPlain = change is not null && !isTold && !isDeletion && !needsParts && !whole.IsHeld;
        var isSame = !isSum && (last is null ? isPlain
            : !last.IsGone && last.By == by && last.Hash == told.Hash && (isPlain || last.Version == told.Version));
        return isSame ? hidden : After(news, by, shown, names);
    }

    /// <summary>Has what is held looked at again when its reason may have ended; ends with the stream.</summary>
    /// <param name="stream">The stream.</param>
    /// <param name="goesOn">Whether the client has seen a list or events before, in which something may have been held.</param>
    public async Task FinishAsync(WatchStream stream, bool goesOn)
    {
        try
        {
            foreach (var path in goesOn && Reads is not null ? Reads.HeldIn(WholeElements.SelectionOf(request)) : [])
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

    // What is new at one site, shown by another.
    private static SeenNews After(SiteNews news, string by, WatchEvent told, string sites) =>
        new(news, null) { Then = new SeenNews(new SiteNews(by, NewsKind.Share) { Event = told }, sites) };

    // Whatever a look depends on, beside what the sites have.
    private string StampOf(byte[] path, Replicant? known, string[] sites)
    {
        var states = mesh.Sites;
        var progress = known is null ? "" : Reads?.Describe(known) ?? (replicants.IsUnderWay(request.Service, path) ? "under way" : "");
        return $"{progress} {string.Join(' ', sites.Where(site => states.Named(site) is { State: SiteState.Up }))}";
    }

    private bool IsDue(string key, byte[] path, Replicant? known)
    {
        Told? told;
        lock (_held) told = _held.GetValueOrDefault(key);
        if (told is null) return false;
        var stamp = StampOf(path, known, told.Sites);
        if (stamp == told.Stamp && !(told.IsUnsure && NowMs >= told.AtMs + Bounds.HeldLookPauseMs)) return false;
        (told.Stamp, told.AtMs) = (stamp, NowMs);
        return true;
    }

    private void Note(string key, Told told)
    {
        if (_told.Count >= Bounds.ListIdsKeptMax) _told.Clear();
        _told[key] = told;
        lock (_held)
        {
            _held.Remove(key);
            if (told.IsHeld && _held.Count < Bounds.HeldWholesMax && _held.TryAdd(key, told)) _begun.TrySetResult();
        }
    }

    private SeenNews? Forget(string key, SiteNews news)
    {
        _told.Remove(key);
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
    private async Task<Whole?> OfMembersAsync(string teller, byte[] path, WatchEvent? change)
    {
        if (!AsksMembers || request.Profile.Paths.Match(path).Resource is not { Visibility: Visibility.Global } kind) return null;
        var isWorth = !kind.Divisible.IsEmpty || (Reads is not null
            && (change is null || !Reads.NamesHere || Whole.HasProgress(request.Profile, kind, change.Resource)));
        if (!isWorth || (change is not null && RequestMarks.AnyIn(kind, kind.StaysHere, ResourceIn(change)))) return null;
        foreach (var site in change is null ? showing().ToArray() : [teller])
        {
            if (mesh.Sites.Named(site) is not { IsSelf: false, HoldsReplicants: true }) continue;
            var question = new Question(path) { TimeMaxMs = Timeouts.ListHeadsMs };
            var asked = new AskedSite(site, await siteClient.AskAsync(request, site, question));
            var (states, members) = (WholeResources.StatesIn(asked), asked.Has ? ResourceOfSites.MembersIn(asked.Call.Answer) : []);
            asked.Call.Release();
            if (members.Length < 2) continue;
            var whole = Reads is null
                ? new Whole(request.Profile, path, [.. members])
                : WholeReads.Find(request, path, null, replicants, Reads, members);
            whole?.Note(states);
            return whole;
        }

        return null;
    }

    private ReadOnlyMemory<byte> ResourceIn(WatchEvent change) =>
        writer.IsTable(change) && JsonTree.TryParse(change.Resource.Span)?[questions.Table!.Rows] is JsonArray { Count: 1 } rows
        && (rows[0] as JsonObject)?[questions.Table.Resource] is { } resource
            ? Encoding.UTF8.GetBytes(resource.ToJsonString())
            : change.Resource;

    // What changes next is told with it, if it cannot be had now.
    private async Task<WatchEvent?> AskAsync(PlannedRequest asking, string at, Whole whole)
    {
        var accept = AcceptedTypes.JsonOf(AcceptedTypes.Of(request.Exchange.Request));
        var question = new Question(whole.Path) { Accept = accept, TimeMaxMs = Timeouts.ListHeadsMs };
        var asked = new AskedSite(at, await siteClient.AskAsync(asking, at, question));
        if (!asked.Has || (whole.IsDeletedHere && WholeResources.StatesIn(asked).Length == 0))
        {
            asked.Call.Release();
            return null;
        }

        try
        {
            return questions.Format.OfResource((await WholeResources.KeepAsync(asked.Call)).Body);
        }
        catch (IOException)
        {
            return null;
        }
    }

    // What the client was told last of one replicant.
    private sealed class Told(string stamp, string[] sites)
    {
        public string Stamp { get; set; } = stamp;

        public string[] Sites => sites;

        public string By { get; set; } = "";

        public long? Version { get; set; }

        public int Hash { get; set; }

        public long AtMs { get; set; }

        public bool IsGone { get; set; }

        public bool IsHeld { get; set; }

        public bool IsUnsure { get; set; }

        // Kept while only other sites have it, since these may go away without an event.
        public WatchEvent? Event { get; set; }
    }
}
