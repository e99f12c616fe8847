namespace Cheops.Tests.Unit.Groups;

/// <summary>The real host keeps the contract also with the shortcuts that it takes for far sites.</summary>
[InSimulatedTime]
public sealed class FarSimulatedGroupTests : GroupContract
{
    private static readonly TimeSpan Far = TimeSpan.FromMilliseconds(Proto.Bounds.FarRoundTripMs);

    protected override GroupCluster Make() => new SimulatedCluster(1) { Network = { RoundTrip = Far } };

    protected override GroupCluster MakePatient() => new SimulatedCluster(1) { Network = { RoundTrip = Far }, Options = Patient };
}
