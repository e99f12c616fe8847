using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Keeps a write without the fleet's scope at this site, if a controller makes it or the fleet has let its resource go.</summary>
internal sealed class FleetRouting(string site, FleetRecords records) : IWriteStep
{
    /// <summary>The fleet that a write's scope names; null for none.</summary>
    public static FleetLocation? NamedBy(WriteContext write) =>
        write.Request.Workflow?.Scope.LocationOf(write.Request.Service) as FleetLocation;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write) => new(Route(write));

    private WriteOutcome.Forward? Route(WriteContext write)
    {
        if (NamedBy(write) is not null) return null;
        var (request, record) = (write.Request, write.Replicant);
        return record is null || request.Profile.IsOfSite(request.User?.Name) || records.IsAbandoned(record)
            || records.IsBeingDeleted(record)
            ? new WriteOutcome.Forward(site)
            : null;
    }
}
