using Cheops.Tests.Twins;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Groups;

/// <summary>Real hosts with the election's twin, in simulated time.</summary>
public sealed class SimulatedCluster : RaftCluster
{
    private readonly FakeTimeProvider _time;

    public SimulatedCluster(int seed)
        : this(seed, SimulatedTime.NewClock(), [])
    {
    }

    private SimulatedCluster(int seed, FakeTimeProvider time, Dictionary<string, Task> heldStarts)
        : base(seed, time, SeededElection.With(time, new Random(seed), heldStarts)) => (_time, HeldStarts) = (time, heldStarts);

    /// <summary>The start of an election at a site ends only when the site's task has.</summary>
    public Dictionary<string, Task> HeldStarts { get; }

    protected override TimeSpan Patience => TimeSpan.FromSeconds(30);

    protected override Task PauseAsync() => SimulatedTime.PassAsync(_time, 5, 5);
}
