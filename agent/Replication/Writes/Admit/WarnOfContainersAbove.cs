using System.Text;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>Warns of each unconfirmed container that the write's resource is in.</summary>
internal sealed class WarnOfContainersAbove(ResourceIndex index) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => index.Store.MayHaveUnconfirmed && !write.WasObjected && !write.IsDeletion;

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (key, profile) = (write.Operation.Replicant, write.Request.Profile);
        foreach (var kind in profile.Resources.Values)
        {
            // What else a collection's path has as variables is interchangeable, so the template itself is one of its paths.
            if (kind.IsContainer() && profile.NameOfContainer(kind, key) is { Length: > 0 } name
                && index.Store.AtItemByMetaId(key.Service, Encoding.UTF8.GetBytes($"{kind.Collection.Text}/{name}")) is { } container)
            {
                foreach (var site in write.Group.Sites.Where(container.IsUnconfirmedAt))
                    write.Warn(Containers.Describe(container.Key, site));
            }
        }

        return default;
    }
}
