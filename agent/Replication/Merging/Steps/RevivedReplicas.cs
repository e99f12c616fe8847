using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>Finds the deleted resources that a restored snapshot has brought back, or that a removed site has kept.</summary>
/// <remarks>
/// Only a site itself ends the fact of its replica, unless it is removed. So a transfer that ends one shows a deletion that this site has
/// executed and forgotten, or has missed.
/// </remarks>
internal sealed class RevivedReplicas(StepParts parts, bool wasRemoved)
{
    /// <summary>Applies a transfer, or a step of one, under the group's lock.</summary>
    public void Watch(Action apply)
    {
        Action<RecordSlot, Fact?, Fact?> note = (_, former, now) =>
        {
            if (now is null && former is Replica { Replicant.IsTerminating: false } own && own.Site == parts.Site
                && parts.Store.Remaining.Contains(parts.Site))
            {
                parts.Context.Events.Publish(new ReplicaLeftOver(own.Replicant, wasRemoved));
            }
        };
        parts.Store.FactChanged += note;
        try
        {
            apply();
        }
        finally
        {
            parts.Store.FactChanged -= note;
        }
    }
}
