using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Refuses a change of a fleet's resource, or a create of its part, without the fleet's scope.</summary>
/// <remarks>It follows <see cref="Phase.Place"/>, since the path may be that of another tenant's or another user's resource.</remarks>
internal sealed class RequireFleetScope(FleetRecords records) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => FleetRouting.NamedBy(write) is null;

    // A create that replaces a resource may name it in its body alone.
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) =>
        (write.Replicant ?? write.Owner ?? records.At(write.Operation.Replicant)) is { } record && records.FleetOf(record) is { } fleet
            ? new(FleetProblems.NotItsScope(record.Key.DisplayPath(), fleet))
            : new(new WriteOutcome.RunLocally());
}
