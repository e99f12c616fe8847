using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Mesh.Nats;

/// <summary>What is to be done with a connection that the agent has dialed.</summary>
internal enum DialStep
{
    /// <summary>Nothing.</summary>
    Wait,
    /// <summary>The server is asked whether it is there.</summary>
    Ping,
    /// <summary>The connection is closed, and dialed anew.</summary>
    Renew,
}

/// <summary>What a link knows at a tick.</summary>
/// <param name="IsUp">Whether the other site is up.</param>
/// <param name="Delay">How long a round trip may take.</param>
/// <param name="IdleS">After how many seconds of silence a connection is pinged.</param>
internal readonly record struct LinkView(bool IsUp, TimeSpan Delay, int IdleS);

/// <summary>
/// Tells when one lane's connection has to be dialed anew. After its link went down it has to prove itself at once, since TCP may wait
/// long before it repeats what a cut has swallowed. It counts ticks, so the time in which this process stood still is not held against it.
/// </summary>
internal sealed class DialWatch
{
    /// <summary>How long a ping may take on a fast line: after a loss of the link, and on a connection that was only idle.</summary>
    private const int LostPatienceMs = 2_000, IdlePatienceMs = 5_000;

    // The other server may have missed its agent's subscription, or have this connection in an account that nobody uses any more.
    private readonly SilenceWatch _agent = new();

    private int _reads;
    private int _silentMs;
    private int? _pingLeftMs;
    private bool _wasUp;

    /// <summary>Another connection is watched from now on.</summary>
    public void Begin()
    {
        (_reads, _silentMs, _pingLeftMs) = (0, 0, null);
        _agent.Begin();
    }

    /// <summary>Counts a tick of <see cref="Bounds.LinkTickMs"/>.</summary>
    /// <param name="link">The link.</param>
    /// <param name="reads">Changes whenever bytes arrive.</param>
    /// <param name="isHeard">Whether the other site's agent listens there.</param>
    public DialStep Next(LinkView link, int reads, bool isHeard)
    {
        var slackMs = Timeouts.LinkSlackMs + (int)(2 * Bounds.LinkSilenceRoundTrips * link.Delay.TotalMilliseconds);
        var isLost = _wasUp && !link.IsUp;
        _wasUp = link.IsUp;
        if (reads != _reads) (_reads, _silentMs, _pingLeftMs) = (reads, 0, null);
        if (_agent.IsDue(isHeard, slackMs)) return DialStep.Renew;
        _silentMs += Bounds.LinkTickMs;
        _pingLeftMs -= Bounds.LinkTickMs;
        if (_pingLeftMs < 0) return DialStep.Renew;
        if (!isLost && (_pingLeftMs is not null || _silentMs < link.IdleS * 1000)) return DialStep.Wait;
        _pingLeftMs = (isLost ? LostPatienceMs : IdlePatienceMs) + slackMs;
        return DialStep.Ping;
    }
}
