using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// Tells when to renew a connection or a subscription on which the other site is not heard. The pauses grow. It counts ticks, so the time
/// in which this process stood still does not count.
/// </summary>
internal sealed class SilenceWatch
{
    private static readonly Backoff Pauses = new(2_000, 300_000);

    private int _silentMs;
    private int _pauseMs = Pauses.MinMs;

    /// <summary>Begins the present pause again.</summary>
    public void Begin() => _silentMs = 0;

    /// <summary>Counts a tick of <see cref="Bounds.LinkTickMs"/>; whether a renewal is due.</summary>
    /// <param name="isHeard">Whether the other site is heard.</param>
    /// <param name="slackMs">What is added to each pause.</param>
    public bool IsDue(bool isHeard, int slackMs = 0)
    {
        _silentMs = isHeard ? 0 : _silentMs + Bounds.LinkTickMs;
        if (isHeard) _pauseMs = Pauses.MinMs;
        if (_silentMs <= _pauseMs + slackMs) return false;
        _silentMs = 0;
        _pauseMs = Pauses.After(_pauseMs);
        return true;
    }
}
