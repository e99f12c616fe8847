using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Steps;

/// <summary>Keeps a write at this site whose body marks it as a dry run, or marks its resource as belonging to its site.</summary>
internal sealed class SiteLocalResource(string site) : IWriteStep
{
    /// <inheritdoc/>
    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        // A client that asked for several sites must learn that it gets one. A dry run makes nothing anywhere.
        var operation = write.Operation;
        if (write.IsPlanned && operation.Kind == OperationKind.Create && !RequestMarks.AnyIn(write.Shape.Resource, operation.Body))
            write.Warn(site, $"this is made at {site} alone: it belongs to its site, as what has a controlling owner does");
        return new(new WriteOutcome.RunLocally(write.Replicant));
    }
}
