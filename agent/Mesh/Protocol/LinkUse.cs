namespace Cheops.Agent.Mesh.Protocol;

/// <summary>Whether what is under way on a link needs a heartbeat every second.</summary>
/// <remarks>
/// Links through other sites rest only when they are metered. Group messages and calls between agents leave a metered link with the asking
/// heartbeat (<c>IMesh.WakeAsync</c>).
/// </remarks>
internal sealed class LinkUse
{
    private const int Second = BeatSchedule.Least;

    private ulong _traffic;

    // A bit for each of the last ticks in which frames went or came, the latest one lowest.
    private int _busy;

    /// <summary>Streams that carry links through other sites. These links have heartbeats of their own, and may rest too.</summary>
    public int Carriers { get; set; }

    /// <summary>Counts a tick, and returns whether the link is in use.</summary>
    public bool Tick(ulong traffic, int streams, bool isMetered)
    {
        _busy = (_busy << 1) | (traffic == _traffic ? 0 : 1);
        _traffic = traffic;

        // One short question does not count: messages that go on and on do.
        if (!isMetered) return streams > 0 || (_busy & 3) == 3;
        if (streams > Carriers) return true;

        // Groups do not keep a metered link awake. So it stays awake after each frame, until a cut would have been noticed.
        return Carriers == 0 ? WasBusy(0) || WasBusy(1) || WasBusy(2) : WasBusy(0) && WasBusy(1) && WasBusy(2);
    }

    private bool WasBusy(int secondsAgo) => ((_busy >> (secondsAgo * Second)) & ((1 << Second) - 1)) != 0;
}
