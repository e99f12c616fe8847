using Cheops.Tests.Twins;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Groups;

/// <summary>Real hosts with the election's twin, in simulated time.</summary>
public sealed class SimulatedCluster : RaftCluster
{
    private readonly FakeTimeProvider _time;

    public SimulatedCluster(int seed)
        : this(seed, SimulatedTime.NewClock())
    {
    }

    private SimulatedCluster(int seed, FakeTimeProvider time)
        : base(seed, time, SeededElection.With(time, new Random(seed))) => _time = time;

    protected override Task PauseAsync() => SimulatedTime.PassAsync(_time, 5, 5);
}
