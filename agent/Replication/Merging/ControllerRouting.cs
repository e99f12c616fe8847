using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging;

/// <summary>Keeps what a site's controllers write at their site.</summary>
internal sealed class ControllerRouting(string site, MergeProtocol protocol) : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write is { Request.Workflow: null, Replicant: not null } && write.Request.Profile.IsOfSite(write.Request.User?.Name);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (request, record) = (write.Request, write.Replicant!);
        var isDeletion = RequestShape.Of(request, write.Plan.Replicant).Shape is { Kind: OperationKind.Delete };
        return new(new WriteOutcome.Forward(site)
        {
            Then = () =>
            {
                if (isDeletion && request.Exchange.Status < 300) protocol.FindGroup(record.Group)?.Deletions.NoteDeleted(record);
            },
        });
    }
}
