using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Shares;

/// <summary>Lets a site's own controller, such as an autoscaler, change the site's share at once, also while it is cut off.</summary>
internal sealed class ControllerShareRouting(string site, LocalShareReporter reporter) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Request.Workflow is null && write.Request.Profile.IsOfSite(write.Request.User?.Name);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var forward = new WriteOutcome.Forward(site);
        if (write.Replicant is not { Shares.Length: > 0 } record) return new(forward);
        var isChange = RequestShape.Of(write.Request, write.Plan.Replicant).Shape is { Kind: OperationKind.Update };
        return new(isChange ? forward with { Then = () => reporter.Note(record) } : forward);
    }
}
