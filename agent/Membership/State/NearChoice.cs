namespace Cheops.Agent.Membership.State;

/// <summary>
/// Chooses the few sites that are much nearer than the rest, from one measurement of each. It holds no more than those few.
/// </summary>
/// <param name="before">What was chosen last (<see cref="SiteFacts.Near"/>).</param>
internal sealed class NearChoice(ReadOnlyMemory<byte> before)
{
    /// <summary>With how many near sites one asks for a lasting link.</summary>
    private const int NearSitesMax = 3;

    /// <summary>A site is near when twice the round trip to it, and this, is at most the average.</summary>
    private const int NearGainMinMs = 10;

    // Of thousands hardly two keys begin alike, and then there is one link too many.
    private const int MarkSize = 4;

    private readonly List<Measured> _nearest = [];
    private double _sumMs;
    private int _count;

    private sealed record Measured(string Mark, double Ms);

    /// <summary>What a site is called among near ones: the beginning of its key.</summary>
    public static string MarkOf(SiteEntry site) => site.Key[..(2 * MarkSize)];

    /// <summary>The sites that were chosen.</summary>
    public static IEnumerable<string> MarksIn(ReadOnlyMemory<byte> near)
    {
        for (var at = 0; at < Math.Min(near.Length / MarkSize, NearSitesMax); at++)
            yield return Convert.ToHexStringLower(near.Span.Slice(at * MarkSize, MarkSize));
    }

    /// <summary>The choice, for <see cref="SiteFacts.Near"/>.</summary>
    public ReadOnlyMemory<byte> Chosen => _count == 0 ? before : Convert.FromHexString(string.Concat(
        _nearest.Where(one => (2 * one.Ms) + NearGainMinMs <= _sumMs / _count).Select(one => one.Mark).Order(StringComparer.Ordinal)));

    /// <summary>Takes a measurement.</summary>
    /// <param name="site">The site.</param>
    /// <param name="roundTrip">Null when it did not answer.</param>
    public void Add(SiteEntry site, TimeSpan? roundTrip)
    {
        var (ms, wasChosen) = (roundTrip?.TotalMilliseconds ?? 0, MarksIn(before).Contains(MarkOf(site)));
        if (roundTrip is not null) (_sumMs, _count) = (_sumMs + ms, _count + 1);
        else if (!wasChosen) return;

        // Another link costs a restart of nats-server: who was chosen stays while it is away, and until another one is twice as near.
        var measured = new Measured(MarkOf(site), wasChosen ? ms / 2 : ms);
        _nearest.Insert(_nearest.Count(one => one.Ms <= measured.Ms), measured);
        if (_nearest.Count > NearSitesMax) _nearest.RemoveAt(NearSitesMax);
    }
}
