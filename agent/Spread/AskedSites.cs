using System.Collections.Immutable;
using System.Globalization;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Spread;

/// <summary>Sites that are asked the same at once. Whoever asked releases them.</summary>
internal sealed class AskedSites(ImmutableArray<AskedSite> sites, ImmutableArray<SiteStatus> known)
{
    private const int ToldMax = 8;

    private bool _isReleased;

    /// <summary>All of them, in the order in which they were named.</summary>
    public ImmutableArray<AskedSite> All => sites;

    /// <summary>Those of which nobody knows what they have.</summary>
    public IEnumerable<AskedSite> Missing => sites.Where(site => site.IsMissing);

    /// <summary>A site that asks the client to slow down; null for none. The client gets its response, and asks again.</summary>
    public AskedSite? Throttling => Nearest(static site => site.Status == 429);

    /// <summary>
    /// Asks all at once, and waits for the heads of their answers: for all, or for <see cref="Bounds.ListHeadsTimeMaxMs"/> and the first. When none has
    /// answered by then, it is a long list, and not a site that is missing.
    /// </summary>
    /// <param name="request">The client's request.</param>
    /// <param name="sites">The sites.</param>
    /// <param name="known">What is known of them.</param>
    /// <param name="questionFor">What each is asked.</param>
    /// <param name="decisive">One without whose answer there is none, however long it takes; null when all are equal.</param>
    /// <param name="mayBeNone">Whether it goes on without any of them, so that the first is not awaited either: one service that hangs holds nobody up.</param>
    public static async ValueTask<AskedSites> AskAsync(
        SiteClient siteClient, PlannedRequest request, IEnumerable<string> sites, ImmutableArray<SiteStatus> known, Func<string, Question> questionFor, string? decisive = null, bool mayBeNone = false)
    {
        var names = sites.ToArray();
        var waits = names.Select(_ => new Patience()).ToArray();
        var (isTime, isAnswered) = (0, mayBeNone ? 1 : 0);
        using var time = request.Exchange.Deadlines.Register(() =>
        {
            Volatile.Write(ref isTime, 1);
            if (Volatile.Read(ref isAnswered) != 0) EndOthers();
        });
        time.Line = new AnyLine(waits);
        time.Arm(Timeouts.ListHeadsMs + (int)known.ReachTime(names).TotalMilliseconds);
        return new AskedSites([.. await Task.WhenAll(names.Select(AskOneAsync))], known);

        async Task<AskedSite> AskOneAsync(string site, int index)
        {
            var call = await siteClient.AskAsync(request, site, questionFor(site) with { Patience = waits[index] });
            var isLate = !waits[index].TryKeep();
            if (!isLate && call.HasAnswer)
            {
                Volatile.Write(ref isAnswered, 1);
                if (Volatile.Read(ref isTime) != 0) EndOthers();
            }

            return new AskedSite(site, call, isLate);
        }

        void EndOthers()
        {
            for (var i = 0; i < waits.Length; i++)
            {
                if (names[i] != decisive) waits[i].End();
            }
        }
    }

    /// <summary>The site that answers where one is enough: the own one if it does, else the nearest.</summary>
    /// <param name="among">Those that would do.</param>
    public AskedSite? Nearest(Func<AskedSite, bool> among) => sites.Where(among)
        .OrderBy(site => StatusOf(site.Site) is { IsSelf: true } ? 0 : 1)
        .ThenBy(site => StatusOf(site.Site)?.RoundTrip ?? TimeSpan.MaxValue)
        .ThenBy(site => site.Site, StringComparer.Ordinal).FirstOrDefault();

    /// <summary>
    /// The site whose response says why none has what was asked for. One that refuses the user may have it, so that comes before a 404.
    /// </summary>
    public AskedSite WhyNone()
    {
        var nearest = Nearest(static site => site.Call.HasAnswer) ?? sites[0];
        return Throttling ?? (nearest is { IsMissing: true, Status: > 0 } ? nearest : null)
            ?? Nearest(static site => site.Status == 403) ?? Nearest(static site => site.HasNone) ?? nearest;
    }

    /// <summary>Answers the client as this site's own service does, where without a scope that decides and has no list.</summary>
    /// <param name="here">This site.</param>
    /// <param name="of">The sites that are asked.</param>
    /// <returns>False where it has one, or other sites may answer.</returns>
    public async Task<bool> TryRefuseAsync(string here, SitesAsked of)
    {
        if (of.Shown is null || sites.FirstOrDefault(site => site.Site == here) is not { IsMissing: true } own) return false;
        Release(but: own);
        await own.Call.AnswerClientAsync();
        return true;
    }

    /// <summary>Lets go of all answers but one, which is then the caller's. A second call does nothing.</summary>
    public void Release(AskedSite? but = null)
    {
        // A call must not be touched after its release: another request may have its connection by then.
        if (_isReleased) return;
        _isReleased = true;
        foreach (var site in sites.Where(site => site != but)) site.Call.Release();
    }

    /// <summary>Notes what each did.</summary>
    public void AddTo(PlanTrail trail)
    {
        foreach (var site in sites) trail.Add(new SitePlan(site.Site, IsLocal: false), site.Call.Outcome);
    }

    /// <summary>Who is missing and why, for a person.</summary>
    public string WhoIsMissing() => string.Join("; ", Missing.Select(site => $"{site.Site}: {WhyMissing(site)}"));

    /// <summary>The values of <c>Warning</c> fields that tell who is missing.</summary>
    /// <param name="here">Who says it.</param>
    /// <param name="from">From what.</param>
    public IEnumerable<string> Warnings(string here, string from)
    {
        foreach (var missing in Missing.Take(ToldMax)) yield return WarningHeader.Of(here, $"{missing.Site} is missing from this {from}: {WhyMissing(missing)}");
        if (Missing.Skip(ToldMax).Count() is > 0 and var more) yield return WarningHeader.Of(here, $"{more} more sites are missing from this {from}");
    }

    /// <summary>Whether a missing site is up and has been reached, and neither has responded nor refuses the user.</summary>
    public bool IsSilent(AskedSite site) => StatusOf(site.Site) is { IsSelf: true } or { State: SiteState.Up }
        && (site.IsLate || site.Status is 408 or 429 or >= 500 || (site.Status == 0 && site.Call.Outcome.Kind == AttemptKind.Lost));

    /// <summary>Why a site is missing, and since when, for a person.</summary>
    public string WhyMissing(AskedSite site)
    {
        var why = site.Call switch
        {
            _ when site.IsLate => $"it did not answer within {Timeouts.ListHeadsMs / 1000} s",
            { HasAnswer: true, Outcome.Kind: AttemptKind.Answered } answered => string.Create(CultureInfo.InvariantCulture, $"its service answers {answered.Outcome.Status}"),
            { HasAnswer: true, Answer.Status: 403 } => $"{Grant.Variable} there does not allow it",
            { HasAnswer: true } answered => string.Create(CultureInfo.InvariantCulture, $"its service was not reached there (its agent answers {answered.Answer.Status})"),
            { Problem: { Detail.Length: > 0 } problem } => problem.Detail,
            _ => "it did not answer",
        };
        return StatusOf(site.Site) is { State: SiteState.Down, HeardAt: { } heard }
            ? string.Create(CultureInfo.InvariantCulture, $"{why}; last heard from at {heard.UtcDateTime:yyyy-MM-dd HH:mm:ss} UTC")
            : why;
    }

    private SiteStatus? StatusOf(string name) => known.FirstOrDefault(site => site.Name == name);

    private sealed class AnyLine(Patience[] waits) : ILine
    {
        public bool NeedsTime(long boundMs, long waitedMs) => waits.Any(wait => wait.Line?.NeedsTime(boundMs, waitedMs) == true);
    }
}
