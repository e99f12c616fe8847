using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Spread;

/// <summary>
/// Adds to the elements of one list or watch what the other sites have of them. For several elements these are asked at once. Who does not answer is
/// missing, and not asked again for a while, so that it holds up one element and not each.
/// </summary>
internal sealed class WholeElements : IAsyncDisposable
{
    private readonly Places _places;
    private readonly PlannedRequest _request;
    private readonly ImmutableArray<SiteStatus> _known;
    private readonly IReplicantIndex _replicants;
    private readonly SharedElements _shared;
    private readonly Dictionary<string, long> _silentUntilMs = [];
    private readonly Dictionary<string, string> _missing = [];
    private readonly List<Task> _asking = [];

    private WholeElements(Places places, PlannedRequest request, ImmutableArray<SiteStatus> known, IReplicantIndex replicants, SharedElements shared) =>
        (_places, _request, _known, _replicants, _shared) = (places, request, known, replicants, shared);

    /// <summary>For a request; null where nothing of what it lists is divided.</summary>
    /// <param name="places">Where the sites are asked.</param>
    /// <param name="request">The request for the list or watch.</param>
    /// <param name="known">What is known of the sites.</param>
    /// <param name="replicants">Knows what is divided.</param>
    /// <param name="shared">Knows which elements are.</param>
    /// <param name="asked">Sites that were asked for the list: who is missing from it is not asked again at once, nor named again. Null for none.</param>
    public static WholeElements? For(Places places, PlannedRequest request, ImmutableArray<SiteStatus> known, IReplicantIndex replicants, SharedElements shared, AskedSites? asked = null)
    {
        if (!replicants.HasDivided(request.Service) || !MayBeDivided(request)) return null;
        var whole = new WholeElements(places, request, known, replicants, shared);
        foreach (var missing in asked?.Missing ?? []) whole._silentUntilMs[missing.Site] = whole.NowMs + Bounds.SilentShareTimeMs;
        return whole;
    }

    /// <summary>Whether a request is about something of a kind that can be divided.</summary>
    public static bool MayBeDivided(in PlannedRequest request)
    {
        var path = request.Exchange.Path;
        if (request.Profile.Paths.Match(path).Resource is not { } resource) return false;
        if (resource.ListsOf is null) return !resource.Divisible.IsEmpty;

        // A list of what is in all places has the last name of the lists of each.
        var kind = Encoding.ASCII.GetString(path[path.LastIndexOf((byte)'/')..]);
        return request.Profile.Resources.Values.Any(one => !one.Divisible.IsEmpty && one.Collection.Text.EndsWith(kind, StringComparison.Ordinal));
    }

    private long NowMs => _request.Exchange.Deadlines.NowMs;

    /// <summary>Asks the other sites for their shares of an element; null where it is not divided.</summary>
    public async ValueTask<Task<ReadOnlyMemory<byte>>?> AskAsync(IListed of, ReadOnlyMemory<byte> element)
    {
        if (await _shared.DividedAsync(of) is not var (path, division)) return null;
        var whole = SumAsync(path, division, of.Site, element.ToArray(), (of as SiteList)?.Columns);
        lock (_asking)
        {
            _asking.RemoveAll(static one => one.IsCompleted);
            _asking.Add(whole);
        }

        return whole;
    }

    /// <summary>An element with what the other sites have of it.</summary>
    public async ValueTask<ReadOnlyMemory<byte>> OfAsync(IListed of, ReadOnlyMemory<byte> element) => await AskAsync(of, element) is { } whole ? await whole : element;

    /// <summary>A site tells something: then it answers, too.</summary>
    public void Hears(string site)
    {
        lock (_asking) _silentUntilMs.Remove(site);
    }

    /// <summary>The values of <c>Warning</c> fields that tell who did not answer so far.</summary>
    /// <param name="here">Who says it.</param>
    public string[] Warnings(string here)
    {
        lock (_asking) return [.. _missing.Select(one => WarningHeader.Of(here, $"{one.Key} is missing from the sums of this list: {one.Value}"))];
    }

    /// <summary>Awaits whoever was asked in vain, since the client went away: until then the request is in use.</summary>
    public async ValueTask DisposeAsync() => await Task.WhenAll(_asking);

    private async Task<ReadOnlyMemory<byte>> SumAsync(byte[] path, Division division, string site, byte[] element, TableColumns? columns)
    {
        string[] others;
        lock (_asking) others = [.. division.Sites.Where(one => one != site && _silentUntilMs.GetValueOrDefault(one) <= NowMs)];
        var question = new Question(path) { Accept = AcceptedTypes.JsonOf(AcceptedTypes.Of(_request.Exchange.Request)) };
        var asked = await AskedSites.AskAsync(_places, _request, others, _known, _ => question, mayBeNone: true);
        try
        {
            lock (_asking)
            {
                foreach (var missing in asked.Missing)
                {
                    _silentUntilMs[missing.Site] = NowMs + Bounds.SilentShareTimeMs;
                    _missing.TryAdd(missing.Site, asked.WhyMissing(missing));
                }
            }

            return await DividedResources.SumAsync(_request, path, element, asked, site, division, _replicants, columns);
        }
        finally
        {
            asked.Release();
        }
    }
}
