using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A site still has the record of a deleted replicant when a PUT creates another under its name.</summary>
public sealed class LingeringRecordTests
{
    [Theory]
    [InlineData(Operation.Divided, 0)]
    [InlineData(0, Operation.Divided)]
    [InlineData(0, Operation.Strong)]
    public void The_record_takes_the_new_operator(byte former, byte next)
    {
        var groups = new FixedGroups("Site1", "Site2");
        var index = new ResourceIndex("Site2", ProfileLoader.Combine([], out _), new MemoryReplicantTable(), groups);
        var (first, second) = (CreateOf(1, former), CreateOf(2, next));
        var group = GroupId.Of(["Site1", "Site2"]);

        index.Create(group, first, "Site1", first.Key.MetaId);
        index.Create(group, second, "Site1", second.Key.MetaId);

        Assert.Equal(next, index.Find(group, second.Key)!.Operator);
    }

    private static OperationView CreateOf(uint number, byte symbol) =>
        new(MoveStateTests.Make(number, "Site1", OperationKind.Create) with { Operator = symbol }, number, "Site1", ["Site1", "Site2"]);
}
