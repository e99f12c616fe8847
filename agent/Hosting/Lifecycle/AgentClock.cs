using Cheops.Proto;

namespace Cheops.Agent.Hosting.Lifecycle;

/// <summary>The system's clock, on which an agent at rest seldom wakes: whatever repeats does so at the beat of a metronome.</summary>
/// <remarks>The links' ticks have a thread of their own, since housekeeping may wait for a disk, and heartbeats must not.</remarks>
internal sealed class AgentClock : TimeProvider
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly Metronome _links = new(TimeSpan.FromMilliseconds(Bounds.LinkTickMs), "link ticks");

    /// <summary>The clock of work that may be half a second early or late.</summary>
    public TimeProvider Coarse { get; } = new Metronome(Second, "housekeeping");

    /// <inheritdoc/>
    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
        (period >= Second ? Coarse : period.TotalMilliseconds == Bounds.LinkTickMs ? _links : System)
            .CreateTimer(callback, state, dueTime, period);
}
