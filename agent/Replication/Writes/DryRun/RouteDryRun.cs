using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.DryRun;

/// <summary>Takes a dry run whose scope names several sites to one of them, and classifies it as the write that it tries.</summary>
internal sealed class RouteDryRun(string site, ForwardToMember forward) : IWriteStep
{
    /// <summary>Whether a write is such a dry run. That of a deletion stays at one site: with a body, a service may execute it.</summary>
    public static bool IsForAllSites(WriteContext write) => write.Request.Profile.Trial is not null
        && RequestShape.IsDryRun(write.Request, write.Request.Exchange.ResourceMatchIn(write.Request.Profile))
        && write is { NamesSites: true, IsShared: true }
        && ShapeOf(write) is { Kind: OperationKind.Create or OperationKind.Update };

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        if (!write.Sites.Contains(site)) return forward.RunAsync(write);
        write.Shape = ShapeOf(write)!;
        return default;
    }

    private static RequestShape? ShapeOf(WriteContext write) =>
        RequestShape.Of(write.Request, write.Plan.Replicant, asExecuted: true).Shape;
}
