using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// How long is waited before nats-server is started again: twice as long each time, and little again once it has run for long.
/// </summary>
internal sealed class RestartPause
{
    /// <summary>Longest pause before nats-server is started again.</summary>
    internal const int NatsRestartPauseMaxMs = 10_000;

    private static readonly Backoff Pauses = new(Bounds.NatsRestartPauseMinMs, NatsRestartPauseMaxMs);

    private int _lastMs;

    /// <summary>The pause in milliseconds.</summary>
    /// <param name="ran">How long the server has run, or was tried to be started.</param>
    public int AfterMs(TimeSpan ran)
    {
        if (ran > TimeSpan.FromMilliseconds(NatsRestartPauseMaxMs)) _lastMs = 0;
        return _lastMs = Pauses.After(_lastMs);
    }
}
