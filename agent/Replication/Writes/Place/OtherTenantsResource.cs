using Cheops.Agent.Calls;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Place;

/// <summary>
/// Keeps a write from other sites when a parameter or a header makes its path that of another tenant's resource. Those sites may have their
/// own resource of that name in that tenant.
/// </summary>
/// <remarks>No read shows the tenant of what does not exist yet. So each site checks a create itself, before it sends it.</remarks>
internal sealed class OtherTenantsResource(string site, TenantLook tenants) : IWriteStep
{
    public bool AppliesTo(WriteContext write) =>
        write.Source != SiteSource.Collection && !write.Shape.Resource.HasNoItems
        && write.Operation.Replicant.MetaId.Length > 0 && (write.Replicant is not null || !write.IsDeletion);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var key = write.Replicant?.Key ?? write.Operation.Replicant;
        var path = key.ItemPath(write.Replicant?.LocalIds.GetValueOrDefault(site) ?? key.MetaId);
        return Judge(write, key, await tenants.FindActingAsync(write.Operation, key, path))
            ?? Judge(write, key, await tenants.FindAsync(write.Operation, path));
    }

    private WriteOutcome? Judge(WriteContext write, ReplicantKey key, TenantFinding found)
    {
        var (tenant, marks, _) = found;
        if (tenant == Tenant.Default) return null;
        if (tenant != Tenant.Other)
        {
            var doubt = found.DoubtAbout(key);
            if (tenant == Tenant.Unavailable) return CallProblems.NotConnected(site, write.Request.Service, new IOException(doubt));
            write.Warn($"{doubt}. The change is executed at all its sites, as a change of the replicant");
            return null;
        }

        var reason = marks!.AreActing
            ? $"{key.DisplayPath()} is another tenant's resource: the replicant of that path is on record with another {marks}, or none"
            : $"with {marks}, {key.DisplayPath()} is another tenant's resource, and only those of the default tenant are replicated";
        if (write.NamesSites || write.Request.Exchange.Origin.Link is not null)
            return ReplicationProblems.NotReplicable($"{reason}. Nothing was changed. Send the request at each site, without a scope");
        write.Warn($"executed at {site} alone: {reason}");
        return new WriteOutcome.RunLocally(write.Replicant);
    }
}
