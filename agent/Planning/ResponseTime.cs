using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Agent.Planning;

/// <summary>How quickly one site's service has responded of late, at one moment. Times are in milliseconds.</summary>
internal sealed class SiteSpeed(string site)
{
    /// <summary>How many of a site's last responses <c>fastest</c> goes by.</summary>
    internal const int FastestSampleCountMax = 7;

    /// <summary>The least difference that changes the order of <c>fastest</c>.</summary>
    private const int FastestMarginMs = 5;

    /// <summary>What each recent failure adds to a site's time.</summary>
    private const int FastestFailureMs = 5_000;

    /// <summary>The shortest wait without a response that counts against a site; also the guess for one at an unknown distance.</summary>
    internal const int FastestStallMinMs = 1_000;

    public string Site => site;

    /// <summary>How many recent requests it rests on.</summary>
    public int Count { get; init; }

    /// <summary>How many of them have failed.</summary>
    public int Failures { get; init; }

    /// <summary>The median of the others; NaN for none.</summary>
    public double MedianMs { get; init; }

    /// <summary>The last request's time; infinite for a failure.</summary>
    public double LastMs { get; init; }

    /// <summary>How long ago that ended.</summary>
    public double AgeMs { get; init; }

    /// <summary>For how long requests have been without any response, if that is unusually long; else 0.</summary>
    public double StalledMs { get; init; }

    /// <summary>The link's round-trip time; NaN when it is not known.</summary>
    public double RoundTripMs { get; init; }

    /// <summary>Whether the site or its service is known to take no requests.</summary>
    public bool IsAway { get; init; }

    /// <summary>What sites are ordered by. One that was not asked yet is taken to be as fast as its link.</summary>
    public double CountedMs => IsAway ? double.PositiveInfinity : StalledMs + (Failures * FastestFailureMs)
        + (Count > Failures ? MedianMs : double.IsNaN(RoundTripMs) ? FastestStallMinMs : RoundTripMs);

    /// <summary>Whether a time is less than this site's by a third, and by more than noise.</summary>
    public bool IsBeatenBy(double ms) => ms * 3 < CountedMs * 2 && ms + FastestMarginMs < CountedMs;

    /// <summary>Whether a later site goes before this one. Between two that work, one or two responses are not enough to tell.</summary>
    public bool YieldsTo(SiteSpeed other) => IsBeatenBy(other.CountedMs)
        && (other.Count >= Bounds.FastestSampleCountMin || Count is 0 or FastestSampleCountMax
            || Failures > 0 || StalledMs > 0 || IsAway);
}

/// <summary>The last times that one site's service took until a response's head, as seen from here. Safe from any thread.</summary>
internal sealed class ResponseTime(TimeProvider time)
{
    /// <summary>After how long without a request a site's times are forgotten.</summary>
    private const int FastestMemoryMs = 600_000;

    private readonly Lock _gate = new();

    // The newest first. A failure is infinite.
    private readonly double[] _samples = new double[SiteSpeed.FastestSampleCountMax];
    private int _count;
    private long _sampledAt;
    private long? _awaitedSince;

    /// <summary>Whether a probe is under way. <see cref="FastestOrders"/> guards it.</summary>
    public bool IsProbed { get; set; }

    /// <summary>The number of its last probe among all; 0 for none.</summary>
    public long LastProbe { get; set; }

    /// <summary>A request is sent.</summary>
    /// <returns>What <see cref="End"/> takes.</returns>
    public long Begin()
    {
        var now = time.GetTimestamp();
        lock (_gate) _awaitedSince ??= now;
        return now;
    }

    /// <summary>Counts a request.</summary>
    /// <param name="begun">When it was sent.</param>
    /// <param name="outcome">What came of it; null when it was given up here, which tells of the site only after a long wait.</param>
    public void End(long begun, AttemptOutcome? outcome)
    {
        var ms = MsSince(begun);
        lock (_gate)
        {
            _awaitedSince = null;
            var median = Median(out _);
            if (outcome is null && !IsStall(ms, median)) return;
            Array.Copy(_samples, 0, _samples, 1, _samples.Length - 1);
            _samples[0] = outcome is { Kind: AttemptKind.Answered, Status: < 500 and not (408 or 429) } ? ms : double.PositiveInfinity;
            _count = Math.Min(_count + 1, _samples.Length);
            _sampledAt = time.GetTimestamp();
        }
    }

    /// <summary>The figures now, with what the link tells of the site.</summary>
    public SiteSpeed SpeedOf(string service, string site, SiteTable table)
    {
        var (status, isHere) = (table.Find(site), site == table.Here);
        lock (_gate)
        {
            var median = Median(out var failures);
            var awaited = _awaitedSince is { } since ? MsSince(since) : 0;
            return new SiteSpeed(site)
            {
                Count = _count,
                Failures = failures,
                MedianMs = median,
                LastMs = _samples[0],
                AgeMs = MsSince(_sampledAt),
                StalledMs = IsStall(awaited, median) ? awaited : 0,
                RoundTripMs = isHere ? 0 : status?.RoundTrip?.TotalMilliseconds ?? double.NaN,
                IsAway = (!isHere && status?.State != SiteState.Up) || status?.Troubles.ContainsKey(service) == true,
            };
        }
    }

    private static bool IsStall(double ms, double median) => ms > SiteSpeed.FastestStallMinMs && (double.IsNaN(median) || ms > 3 * median);

    private double MsSince(long timestamp) => time.GetElapsedTime(timestamp).TotalMilliseconds;

    // Drops outdated samples first. Of two in the middle it takes the lesser, since a first request also pays for its connection.
    private double Median(out int failures)
    {
        if (MsSince(_sampledAt) > FastestMemoryMs) _count = 0;
        Span<double> sorted = stackalloc double[SiteSpeed.FastestSampleCountMax];
        var count = 0;
        foreach (var sample in _samples.AsSpan(0, _count))
        {
            if (double.IsInfinity(sample)) continue;
            var at = count++;
            for (; at > 0 && sorted[at - 1] > sample; at--) sorted[at] = sorted[at - 1];
            sorted[at] = sample;
        }

        failures = _count - count;
        return count == 0 ? double.NaN : sorted[(count - 1) / 2];
    }
}
