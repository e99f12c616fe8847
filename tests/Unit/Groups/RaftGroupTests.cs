namespace Cheops.Tests.Unit.Groups;

/// <summary>The real host keeps the contract with DotNext, over in-memory logs.</summary>
[InRealTime]
[Trait("Tier", "full")]
public sealed class RaftGroupTests : GroupContract
{
    // A busy machine would depose the leaders of any other, and let its groups fall asleep between two steps of a test.
    protected override GroupCluster Make() => MakePatient();

    protected override GroupCluster MakePatient() => new RaftCluster(1) { Options = Patient };
}
