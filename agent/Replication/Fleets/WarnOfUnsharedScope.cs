using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Warns that a scope's sites for other services hold at the author alone. An edition has no scope.</summary>
internal sealed class WarnOfUnsharedScope : IWriteStep
{
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        foreach (var (service, location, _) in write.Request.Workflow!.Scope.Bindings)
        {
            if (location is FleetLocation || service == write.Request.Service) continue;
            write.Warn($"the scope has {service} at {location}, but the other sites of the fleet each use their own");
        }

        return default;
    }
}
