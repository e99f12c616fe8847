using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Tells the client that its new resource is in another tenant, which no read could show before it existed.</summary>
internal sealed class WarnOfOtherTenant(string site, TenantLook tenants) : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write is { IsAccepted: true, Operation.Kind: OperationKind.Create, Progress.Key.MetaId.Length: > 0 };

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var key = write.Progress.Key;
        var localId = write.Progress.ResultAt(site)?.LocalId is { Length: > 0 } made ? made : key.MetaId;
        if (await tenants.FindAsync(write.Operation, key.ItemPath(localId)) is (Tenant.Other, var marks, _))
        {
            write.Warn(
                $"{ReplicaWarnings.NameOf(key)}: created, but later changes are not replicated: "
                + $"with {marks} it is not in the default tenant");
        }

        return null;
    }
}
