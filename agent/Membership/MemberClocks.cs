using System.Collections.Concurrent;
using System.Globalization;

namespace Cheops.Agent.Membership;

/// <summary>How far the clocks of members are from the one here, as their news tell. Certificates are dated by them.</summary>
/// <remarks>Clocks are compared once with each member, after a clock was set, and daily.</remarks>
/// <param name="warn">Told once of a clock that is far off.</param>
internal sealed class MemberClocks(Action<string> warn)
{
    /// <summary>The step of the time of day after which a member compares its clock with the others.</summary>
    private const int ClockJumpMinMs = 20_000;

    /// <summary>How often it does so anyway.</summary>
    private const int ClocksComparedMs = 86_400_000;

    private readonly ConcurrentDictionary<string, string> _wrong = new();
    private readonly ConcurrentDictionary<string, bool> _compared = new();
    private long _sinceMs;
    private TimeSpan _since;

    /// <summary>Whether a member's clock was compared with the one here, lately and since that was set.</summary>
    public bool IsCompared(string site) => _compared.ContainsKey(site);

    /// <summary>Notices when the clock here was set.</summary>
    /// <param name="here">The time here, in milliseconds since 1970.</param>
    /// <param name="steady">The time by a clock that nobody sets.</param>
    public void Tick(long here, TimeSpan steady)
    {
        var passedMs = (long)(steady - _since).TotalMilliseconds;
        if (passedMs < ClocksComparedMs && Math.Abs(here - _sinceMs - passedMs) < ClockJumpMinMs) return;
        (_sinceMs, _since) = (here, steady);
        _compared.Clear();
    }

    /// <summary>Compares the clocks.</summary>
    /// <param name="site">The member.</param>
    /// <param name="there">The time there, in milliseconds since 1970; 0 when it was not told.</param>
    /// <param name="here">The time here.</param>
    public void Note(string site, long there, long here)
    {
        if (there == 0) return;
        _compared[site] = true;
        var minutes = (there - here) / 60_000;
        if (minutes == 0)
        {
            _wrong.TryRemove(site, out _);
            return;
        }

        var isNew = !_wrong.ContainsKey(site);
        _wrong[site] = $"its clock is {Difference(minutes)} the clock here. Fix the wrong clock";
        if (isNew) warn($"{site}: {_wrong[site]}: the links' certificates depend on both");
    }

    /// <summary>Such as "1 minute ahead of" and "5 minutes behind".</summary>
    public static string Difference(double minutesAhead)
    {
        var minutes = Math.Round(Math.Abs(minutesAhead), MidpointRounding.AwayFromZero);
        return string.Create(
            CultureInfo.InvariantCulture, $"{minutes} {(minutes > 1 ? "minutes" : "minute")} {(minutesAhead > 0 ? "ahead of" : "behind")}");
    }

    /// <summary>What is wrong with a member's clock, for a person; null for nothing.</summary>
    public string? Of(string site) => _wrong.GetValueOrDefault(site);
}
