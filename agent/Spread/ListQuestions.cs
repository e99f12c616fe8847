using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;

namespace Cheops.Agent.Spread;

/// <summary>What sites are asked for one page of a joined list, and for what comes after it while nothing was shown.</summary>
/// <param name="places">Where they are asked.</param>
/// <param name="request">The client's request.</param>
/// <param name="query">What it asks for.</param>
/// <param name="count">How many sites are asked.</param>
/// <param name="sharing">The other sites that say that they hold replicas.</param>
internal sealed class ListQuestions(Places places, PlannedRequest request, ListQuery query, int count, ImmutableArray<string> sharing)
{
    private readonly string _accept = AcceptedTypes.JsonOf(AcceptedTypes.Of(request.Exchange.Request));
    private readonly Dictionary<string, Call> _followed = [];

    /// <summary>What a site is asked for the page after its place.</summary>
    public Question For(ListPlace place) => new(Encoding.ASCII.GetBytes(query.TargetFor(place.From, LimitFor(place), place.Version))) { Accept = _accept, Shared = request.Profile.SiteField is not null && sharing.Contains(place.Site) };

    /// <summary>Asks a site that has answered for its next page.</summary>
    public async ValueTask<BodySource> FollowAsync(ListPlace place)
    {
        if (_followed.Remove(place.Site, out var before)) before.Release();
        var call = await places.AskAsync(request, place.Site, For(place));
        _followed[place.Site] = call;
        if (!new AskedSite(place.Site, call).Has) throw new IOException($"{place.Site} does not go on with its list: {call.Problem?.Detail ?? $"its service answers {call.Outcome.Status}"}");
        return new TimedBody(call);
    }

    /// <summary>Lets go of the answers that were asked for later.</summary>
    public void Release()
    {
        foreach (var call in _followed.Values) call.Release();
    }

    // Where links tell how the list goes on, nothing of a page can be left for the next one: each site has its share of it.
    private int? LimitFor(ListPlace place) => query.Limit is not { } limit ? null : request.Profile.Lists.Next is null ? Math.Max(1, limit / count) : limit + place.Skipped;
}
