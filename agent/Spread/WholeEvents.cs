using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Watching;
using Cheops.Proto;

namespace Cheops.Agent.Spread;

/// <summary>
/// Tells in watches the whole of what several sites have shares of, whichever of them tells a change: one of them shows it, so that it stays the same
/// object. What sites have still to learn is told again when they know it, since no change may follow.
/// </summary>
/// <param name="places">Where sites are asked.</param>
/// <param name="request">The request for the watch.</param>
/// <param name="mesh">The sites.</param>
/// <param name="replicants">Knows what is divided.</param>
/// <param name="shared">Knows which elements are.</param>
/// <param name="questions">What sites are asked.</param>
/// <param name="writer">Knows what is a table.</param>
/// <param name="showing">Says which of the sites that have shares shows the whole; null for none.</param>
internal sealed class WholeEvents(
    Places places, PlannedRequest request, IMesh mesh, IReplicantIndex replicants, SharedElements shared, WatchQuestions questions,
    IEventWriter writer, Func<IEnumerable<string>, string?> showing)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Bounds.ListHeadsTimeMaxMs);

    private WholeElements? _whole;
    private readonly Dictionary<string, string> _unfinished = [];
    private TaskCompletionSource _begun = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Whether members of groups are asked for what is theirs, where this site is none.</summary>
    public bool AsksMembers { get; init; }

    /// <summary>A change as an element of the list that is watched.</summary>
    public ListedEvent Listed(string site, WatchEvent change) =>
        new(site, change, writer.IsTable(change), questions.Resource, request.Profile.Lists);

    /// <summary>How a client sees news of something divided; null when it is not.</summary>
    public async ValueTask<SeenNews?> SeeAsync(SiteNews news)
    {
        if (news.Event is not { Kind: not WatchEventKind.Bookmark } change) return null;
        var listed = Listed(news.Site, change);

        // The first one may be made while the watch lasts.
        _whole ??= WholeElements.For(places, request, mesh.Sites, replicants, shared);
        _whole?.Hears(news.Site);
        if (_whole is not null && await shared.DividedAsync(listed) is var (path, division))
        {
            if (showing(division.Sites) is not { } by) return null;
            if (replicants.IsUnderWay(request.Service, path)) Remember(Encoding.ASCII.GetString(path), by);
            if ((by == news.Site ? change : await AskAsync(request, by, path)) is not { } own) return new SeenNews(news, null);
            var told = own with { Resource = await _whole.OfAsync(Listed(by, own), own.Resource) };
            return by == news.Site ? new SeenNews(news with { Event = told }, NamesOf(division.Sites)) : After(news, by, told, division.Sites);
        }

        if (!AsksMembers || change.Kind == WatchEventKind.Deleted) return null;
        if (await OfMembersAsync(listed) is not var (item, members) || showing(members) is not { } one) return null;
        return After(news, one, await AskAsync(request with { Replicate = true }, one, item), members);
    }

    // What is new at one site, shown by another.
    private static SeenNews After(SiteNews news, string by, WatchEvent? told, IEnumerable<string> sites) =>
        new(news, null) { Then = told is null ? null : new SeenNews(new SiteNews(by, NewsKind.Share) { Event = told }, NamesOf(sites)) };

    private static string NamesOf(IEnumerable<string> sites) => string.Join(',', sites.Order(StringComparer.Ordinal));

    /// <summary>Tells again what sites had still to learn, when they know it; ends with the stream.</summary>
    public async Task FinishAsync(WatchStream stream)
    {
        try
        {
            while (true)
            {
                await Begun().OrCancelled(stream.Ending);
                await stream.PauseAsync(Bounds.WatchPauseMinMs);
                foreach (var path in Unfinished())
                {
                    var bytes = Encoding.ASCII.GetBytes(path);
                    if (!replicants.IsUnderWay(request.Service, bytes) && Forget(path) is var by && await AskAsync(request, by, bytes) is { } now)
                        await stream.TellAsync(new SiteNews(by, NewsKind.Share) { Event = now });
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The watch is over.
        }
    }

    private void Remember(string path, string by)
    {
        lock (_unfinished)
        {
            _unfinished[path] = by;
            _begun.TrySetResult();
        }
    }

    private string Forget(string path)
    {
        lock (_unfinished)
        {
            _unfinished.Remove(path, out var by);
            if (_unfinished.Count == 0) _begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            return by!;
        }
    }

    private string[] Unfinished()
    {
        lock (_unfinished) return [.. _unfinished.Keys];
    }

    private Task Begun()
    {
        lock (_unfinished) return _begun.Task;
    }

    // Where this site is none of those that have shares, one of them tells who has.
    private async ValueTask<Tuple<byte[], string[]>?> OfMembersAsync(ListedEvent listed)
    {
        if (questions.Resource is not { Divisible.IsEmpty: false } || mesh.Sites.FirstOrDefault(one => one.Name == listed.Site) is not { IsSelf: false, HoldsReplicants: true }
            || shared.PathOf(listed) is not { } path || replicants.MayName(request.Service, path)) return null;
        var asked = new AskedSite(listed.Site, await places.AskAsync(request, listed.Site, new Question(path) { TimeMaxMs = Bounds.ListHeadsTimeMaxMs }));
        try
        {
            return asked.Has && ResourceOfSites.MembersIn(asked.Call.Answer) is { Length: > 1 } members ? Tuple.Create(path, members) : null;
        }
        finally
        {
            asked.Call.Release();
        }
    }

    // What changes next is told with it, if it cannot be had now.
    private async Task<WatchEvent?> AskAsync(PlannedRequest asking, string at, byte[] path)
    {
        var asked = new AskedSite(at, await places.AskAsync(asking, at, new Question(path) { Accept = AcceptedTypes.JsonOf(AcceptedTypes.Of(request.Exchange.Request)), TimeMaxMs = Bounds.ListHeadsTimeMaxMs }));
        try
        {
            return asked.Has ? questions.Format.OfResource((await asked.Call.KeepAnswerAsync(Limits)).Body) : null;
        }
        catch (IOException)
        {
            return null;
        }
        finally
        {
            asked.Call.Release();
        }
    }
}
