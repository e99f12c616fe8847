namespace Cheops.Agent.Membership.State;

/// <summary>
/// One start of this site's agent among others that have the site's key: those before it, and one that runs at the same time with a copy of
/// its data. Each tells its number in the site's entry, and goes on above what it finds. Who finds a start again above its own entry knows
/// that it lives. Each goes above another one twice, so that both know, and then leaves it: the one that was there first stays known.
/// </summary>
/// <remarks>
/// A start tells its number only after it has heard the site's entry from others. Until others know a start, it tells no new addresses: a
/// copy would lead the links to itself.
/// </remarks>
/// <param name="number">Its number, by chance.</param>
internal sealed class OwnStart(string number)
{
    private readonly Dictionary<string, long> _met = [];
    private SiteEntry? _newest;

    /// <summary>Its number.</summary>
    public string Number => number;

    /// <summary>What the other machine tells that runs with a copy of this site's data; null for none.</summary>
    public SiteEntry? Twin { get; private set; }

    /// <summary>Whether this start tells of the site above what is known of it.</summary>
    /// <param name="newest">The newest entry of the site.</param>
    public bool GoesAbove(SiteEntry newest)
    {
        var start = newest.Facts.Start;
        if (start == number) return true;

        // What could not be kept is tried again.
        var times = _met.GetValueOrDefault(start) + (ReferenceEquals(newest, _newest) ? 0 : 1);
        (_met[start], _newest) = (times, newest);
        if (times > 1) Twin = newest;
        return times <= 2;
    }
}
