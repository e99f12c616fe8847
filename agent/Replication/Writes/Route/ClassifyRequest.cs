using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Route;

/// <summary>Finds out from a request's head what it does. A request that is never replicated goes to this site's service.</summary>
internal sealed class ClassifyRequest(string site) : IWriteStep
{
    /// <inheritdoc/>
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (shape, problem) = RequestShape.Of(write.Request, write.Plan.Replicant);
        if (shape is null) return new(problem);
        write.Shape = shape;
        return new(shape.Kind is null ? new WriteOutcome.Forward(site) : null);
    }
}
