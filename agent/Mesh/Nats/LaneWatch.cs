namespace Cheops.Agent.Mesh.Nats;

/// <summary>
/// Finds a link whose connections are open but do not deliver. A nats-server before 2.9.22 may never tell a leaf connection of a
/// subscription if the subscription or a reload comes just as that connection is made. A new connection mends that for both lanes and all
/// releases of the agent. So after a message has reached nobody, the lanes are probed when the other site is next heard on this link. A
/// link that keeps delivering costs no further probes.
/// </summary>
/// <param name="probe">Whether the other site subscribes to all lanes; null when that cannot be told now.</param>
/// <param name="dead">Called when the link has to be made anew.</param>
/// <param name="time">The clock.</param>
/// <remarks>
/// The other site finds such a link after about 20 s and restarts its server, then once an hour if that does not help. With
/// <c>CHEOPS_NATS_URL</c> the log asks for the restart. A site that hears nothing subscribes again (<see cref="SilenceWatch"/>).
/// </remarks>
internal sealed class LaneWatch(Func<Task<bool?>> probe, Action dead, TimeProvider time)
{
    /// <summary>The least time between two probes.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    /// <summary>How long a link that stays dead is not reported again: each restart interrupts all links.</summary>
    public static readonly TimeSpan Pause = TimeSpan.FromHours(1);

    // They span more than the longest TLS handshake, by which one lane may come later than the other.
    private const int LostMax = 3;

    private volatile bool _isInDoubt = true;
    private Task _probing = Task.CompletedTask;
    private long? _probedAt;
    private long? _reportedAt;
    private int _lost;
    private bool _wasUp;

    /// <summary>How much longer than on a fast line it may take to connect a lane.</summary>
    public TimeSpan SetupTime { get; set; }

    /// <summary>Nobody has got something that was sent over the link.</summary>
    public void Missed() => _isInDoubt = true;

    /// <summary>Whether the link is up. After each cut one lane may come later than the other, so those losses do not add up.</summary>
    public void Note(bool isUp)
    {
        if (_wasUp && !isUp) _lost = 0;
        _wasUp = isUp;
    }

    /// <summary>The other site was heard on this link. One call at a time.</summary>
    public void Heard()
    {
        if (!_isInDoubt || !_probing.IsCompleted || IsWithin(_probedAt, Interval + SetupTime)) return;
        (_isInDoubt, _probedAt) = (false, time.GetTimestamp());
        _probing = ProbeAsync();
    }

    private bool IsWithin(long? since, TimeSpan span) => since is { } then && time.GetElapsedTime(then) < span;

    private async Task ProbeAsync()
    {
        var delivers = await probe();
        if (delivers is true)
        {
            (_lost, _reportedAt) = (0, null);
            return;
        }

        _isInDoubt = true;
        if (delivers is null || ++_lost < LostMax || IsWithin(_reportedAt, Pause)) return;
        _reportedAt = time.GetTimestamp();
        dead();
    }
}
