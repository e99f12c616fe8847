using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Refuses a deletion, or warns of it, if its options would matter. An edition says only that a resource is deleted.</summary>
internal sealed class DeletionOptions : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Operation.Kind == OperationKind.Delete && FleetRouting.NamedBy(write) is not null;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (deletion, hasDependents) = (write.Operation, write.Shape.Resource.Owners is not null);
        if (hasDependents && deletion.Rules.Writes.KeepsDependents(deletion.Query, deletion.Body.Span))
        {
            return new(FleetProblems.Refused(
                422, "the other sites would delete the resource's dependents too, such as its pods. "
                    + "Delete the resource with its dependents, or use another name"));
        }

        var hasOptions = deletion.Query.TrimStart('?').Length > 0 || !deletion.Body.IsEmpty;
        if (hasOptions && !hasDependents)
            write.Warn("the other sites of the fleet delete the resource without this request's query and body");
        return default;
    }
}
