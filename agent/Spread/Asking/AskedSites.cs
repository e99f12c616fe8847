using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Spread.Asking;

/// <summary>The observations of several sites, with their calls. Disposing releases every call that was not taken.</summary>
internal sealed class AskedSites(ImmutableArray<AskedSite> sites, ImmutableArray<SiteStatus> known)
    : SiteObservations(ImmutableArray<SiteObservation>.CastUp(sites), known), IDisposable
{
    /// <summary>The sites with their calls, in the order in which they were named.</summary>
    public ImmutableArray<AskedSite> Each { get; private set; } = sites;

    /// <summary>The site, with its call, of an observation that a choice has picked.</summary>
    public AskedSite this[SiteObservation chosen] => Each[All.IndexOf(chosen)];

    /// <summary>
    /// Asks all sites at once, and waits for the heads of their responses: for all, or for <c>Timeouts.ListHeadsTimeMaxMs</c> and
    /// the first. When none has responded by then, it is a long list, and not a site that is missing.
    /// </summary>
    /// <param name="decisive">A site whose response is awaited however long it takes; null when all are equal.</param>
    /// <param name="mayBeNone">Whether the first response is not awaited either, so that a service that hangs holds nobody up.</param>
    public static async ValueTask<AskedSites> AskAsync(
        SiteClient siteClient, PlannedRequest request, IEnumerable<string> sites, ImmutableArray<SiteStatus> known,
        Func<string, Question> questionFor, string? decisive = null, bool mayBeNone = false)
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

    /// <summary>Adds a site, where sites are asked one after the other.</summary>
    public AskedSite Add(AskedSite site)
    {
        Each = Each.Add(site);
        All = ImmutableArray<SiteObservation>.CastUp(Each);
        return site;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var site in Each) site.Dispose();
    }

    private sealed class AnyLine(Patience[] waits) : ILine
    {
        public bool NeedsTime(long boundMs, long waitedMs) => waits.Any(wait => wait.Line?.NeedsTime(boundMs, waitedMs) == true);
    }
}
