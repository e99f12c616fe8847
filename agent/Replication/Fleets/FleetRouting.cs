using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Refuses a change of a fleet's resource without the fleet's scope, unless a controller of this site makes it.</summary>
internal sealed class FleetRouting(string site, FleetRecords records) : IWriteStep
{
    /// <summary>The fleet that a write's scope names; null for none.</summary>
    public static FleetLocation? NamedBy(WriteContext write) =>
        write.Request.Workflow?.Scope.LocationOf(write.Request.Service) as FleetLocation;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(Route(write));

    private WriteOutcome? Route(WriteContext write)
    {
        if (NamedBy(write) is not null) return null;
        var (request, record) = (write.Request, write.Replicant);
        var changesNothing = RequestShape.Of(request, write.Plan.Replicant).Shape is { Kind: null };
        return record is null || changesNothing || request.Profile.IsOfSite(request.User?.Name) || records.IsAbandoned(record)
            || records.IsBeingDeleted(record)
            ? new WriteOutcome.Forward(site)
            : FleetProblems.NotItsScope(record.Key.DisplayPath(), records.FleetOf(record)!);
    }

    /// <summary>A dry run is the author's alone, since no other site is needed.</summary>
    public sealed class DryRun(string site) : IWriteStep
    {
        public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(new WriteOutcome.Forward(site));
    }
}
