namespace Cheops.Proto.Http2;

/// <summary>
/// Bounds what a peer may send that costs the agent work and brings the peer nothing. Time and finished requests give the budget back, so a
/// connection that is merely busy, or old, never spends it.
/// </summary>
internal sealed class FloodBudget
{
    /// <summary>How many such frames may come at once.</summary>
    public const int BurstMax = 1_000;

    /// <summary>After how long one more may come.</summary>
    private const int RefillMs = 10;

    /// <summary>How many more may come for each finished request. Browsers send a priority or two with each.</summary>
    private const int RequestRefill = 2;

    private long _left = BurstMax;
    private long _refilledMs;

    /// <param name="what">What the peer has sent, in the plural.</param>
    /// <exception cref="ConnectionErrorException">The budget is spent.</exception>
    public void Spend(long nowMs, string what)
    {
        var refill = (nowMs - _refilledMs) / RefillMs;
        _refilledMs += refill * RefillMs;
        _left = Math.Min(BurstMax, _left + refill) - 1;
        if (_left < 0) throw new ConnectionErrorException(Http2Error.EnhanceYourCalm, $"too many {what}");
    }

    public void NoteFinishedRequest() => _left = Math.Min(BurstMax, _left + RequestRefill);
}
