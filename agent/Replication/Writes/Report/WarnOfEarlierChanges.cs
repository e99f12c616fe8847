using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Tells the client of an accepted deletion for which earlier changes it waits at other sites.</summary>
internal sealed class WarnOfEarlierChanges(ReplicationContext context, GroupRegistry groups, ResourceIndex index, ReplicaReader reader)
    : IWriteStep
{
    /// <summary>Most earlier changes that the warning of a deletion names.</summary>
    private const int DeletionNamesMax = 3;

    public bool AppliesTo(WriteContext write) => write.IsAccepted && write.IsDeletion && write.Source != SiteSource.CollectionMember;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        // A site that is away has a warning of its own.
        var deletion = write.Progress;
        var sites = deletion.Sites.RemoveAll(site => !deletion.IsLeftAt(site) || context.Mesh.Sites.Named(site)?.State != SiteState.Up);
        if (sites.IsEmpty || write.Group.OpenCount > Bounds.NestedEarlierMax) return null;

        var (order, awaited) = (new DeletionOrder(write.Operation), new List<OperationView>());
        foreach (var earlier in write.Group.Open(open => open.Position < deletion.Position && sites.Any(site => HoldsUp(open, site))))
        {
            if (order.Follows(earlier, await ReadAsync(write.Group, earlier))) awaited.Add(earlier);
        }

        foreach (var (group, earlier) in write.EarlierElsewhere)
        {
            if (groups.Find(group)?.Find(earlier) is { } now && sites.Any(site => HoldsUp(now, site))) awaited.Add(now);
        }

        if (awaited.Count == 0) return null;

        var names = new List<string>();
        foreach (var earlier in awaited.Take(DeletionNamesMax)) names.Add(await NameAsync(write.Operation, earlier));
        var more = awaited.Count > names.Count ? $" and {awaited.Count - names.Count} more" : "";
        var lagging = string.Join(" and ", sites.Where(site => awaited.Exists(earlier => HoldsUp(earlier, site))));
        write.Warn(
            $"{ReplicaWarnings.NameOf(deletion.Key)} at {lagging}: the deletion waits there for earlier changes: "
            + $"{string.Join(", ", names)}{more}. Run 'cheops operations' there to see why");
        return null;

        // Where nobody has waited for the site, only a change that it has had for a while tells of trouble.
        bool HoldsUp(OperationView earlier, string site) => earlier.IsLeftAt(site)
            && (write.Policy.ReplicaWaitMs is not null || deletion.AtUnixMs - earlier.AtUnixMs > Bounds.ReplicaWaitMaxMs);
    }

    private static async Task<Operation?> ReadAsync(ISiteGroup group, OperationView operation)
    {
        try
        {
            return await group.ReadRequestAsync(operation.Id);
        }
        catch (IOException)
        {
            // The deletion is accepted, and its client must hear that.
            return null;
        }
    }

    // Only a user who may read a resource is told its name.
    private async Task<string> NameAsync(DecodedOperation deletion, OperationView earlier)
    {
        var (key, plain) = (earlier.Key, $"operation {earlier.Id}");
        var named = $"{ReplicaWarnings.NameOf(key)} ({plain})";
        if (deletion.User.Length > 0 && deletion.User == earlier.User) return named;
        if (index.Find(key)?.LocalIds.GetValueOrDefault(context.Site) is not { } id) return plain;

        using var deadline = context.DeadlineIn(Timeouts.ReplicaWaitMs, context.Closing);
        try
        {
            var reply = await reader.GetAsync(deletion, key.ItemPath(id), ReadOptions.Outline, deadline.Token);
            return reply.Response is { Status: 200 } ? named : plain;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return plain;
        }
    }
}
