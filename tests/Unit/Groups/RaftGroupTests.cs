using Cheops.Raft;

namespace Cheops.Tests.Unit.Groups;

/// <summary>The real host keeps the contract, over in-memory logs.</summary>
[InRealTime]
public class RaftGroupTests : GroupContract
{
    public static GroupOptions Patient { get; } = new()
    {
        ElectionTimeMin = TimeSpan.FromSeconds(3),

        // A group that fell asleep while the lead of another one moves would be led in another term when it wakes.
        // No longer, since a host looks for a better leader once in a quarter of this time.
        IdleTime = TimeSpan.FromSeconds(16),
        LeadTimeMin = TimeSpan.FromMilliseconds(300),

        // On a busy machine the first election may fail, and the next comes only after such a time.
        ProposeTimeMax = TimeSpan.FromSeconds(30),
    };

    protected virtual TimeSpan? RoundTrip => null;

    protected override GroupCluster Make() => new RaftCluster(1) { Network = { RoundTrip = RoundTrip } };

    protected override GroupCluster MakePatient() => new RaftCluster(1) { Network = { RoundTrip = RoundTrip }, Options = Patient };
}

/// <summary>It keeps the contract also with the shortcuts that it takes for far sites.</summary>
[InRealTime]
public sealed class FarRaftGroupTests : RaftGroupTests
{
    protected override TimeSpan? RoundTrip => TimeSpan.FromMilliseconds(Proto.Bounds.FarRoundTripMs);
}
