using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Shares;

/// <summary>Refuses a write, before its body is read, whose numbers are to be divided and whose body does not fit in memory.</summary>
internal sealed class RefuseLargeDivided : IWriteStep
{
    // Where a body may mark its request as one for this site alone, only the body shows whether there is a limit.
    public bool AppliesTo(WriteContext write) => RefuseDeclaredSize.IsLarge(write) && write.Shape.Kind != OperationKind.Delete
        && write.Shape.Resource is { Divisible.IsEmpty: false, Never.IsEmpty: true, StaysHere.IsEmpty: true };

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(DivideTotals.TooLarge());
}
