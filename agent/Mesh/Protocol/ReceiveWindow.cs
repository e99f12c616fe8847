using Cheops.Proto;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>
/// How far the peer may send a stream. The window grows while the reader takes it within a few round trips, and shrinks when the reader is
/// slow or other streams need the site's budget. Guarded by the link's lock.
/// </summary>
internal struct ReceiveWindow(WindowBudget budget)
{
    private const long PromptUs = 20_000;

    // Beyond what every stream has: given with the opening, and earned by reading.
    private long _advance;
    private long _grown;
    private long _renewedAt;
    private long _renewedUs = -1;

    /// <summary>Where the window ends.</summary>
    public readonly long Limit => _renewedAt + Size;

    private readonly long Size => Bounds.StreamWindowStartSize + _advance + _grown;

    /// <summary>Widens the window before anything has come.</summary>
    public void Advance() => _advance = budget.TakeAdvance();

    /// <summary>Moves the window whenever a quarter of it is read.</summary>
    /// <returns>Whether the peer is to be told the new <see cref="Limit"/>.</returns>
    public bool Renew(long consumed, long roundTripUs, long now)
    {
        if (_renewedUs < 0) _renewedUs = now;
        var read = consumed - _renewedAt;
        if (read < Size / 4) return false;
        var (tookUs, promptUs) = (now - _renewedUs, PromptUs + (2 * roundTripUs));
        var size = tookUs <= promptUs ? Math.Min(4 * Size, Bounds.StreamWindowSizeMax) : tookUs <= 8 * promptUs ? Size : 0;

        // Credit cannot be taken back, so the window shrinks by less than what was read.
        _grown = budget.Resize(_grown, wanted: _grown + size - Size, least: Math.Max(0, _grown - (read / 2)));
        (_renewedAt, _renewedUs) = (consumed, now);
        return true;
    }

    /// <summary>Gives the budget back.</summary>
    public void Release()
    {
        budget.Return(_advance, _grown);
        _advance = _grown = 0;
    }
}
