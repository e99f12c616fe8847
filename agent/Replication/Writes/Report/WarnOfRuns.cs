using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Runs;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Tells the client of an accepted write which sites wait for a run before they execute it.</summary>
internal sealed class WarnOfRuns(ReplicationContext context, RunTable table, ReplicaReader reader) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsAccepted && write.Progress.After.Length > 0;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var operation = write.Progress;
        foreach (var site in operation.Sites)
        {
            if (AwaitedRun.Of(operation, site) is not [.., var last] awaited) continue;
            var status = context.Mesh.Sites.Named(site);
            var isEarlier = status is { EntryVersion: > 0 } && !status.Has(PeerFeature.Waits);
            if (!isEarlier && !operation.IsLeftAt(site)) continue;

            // Only a user who may read a run is told its name.
            var isShown = table.Find(last.Key, last.Id)?.User == operation.User || (await reader.GetAsync(
                write.Operation, last.Key.ItemPath(), ReadOptions.Outline, context.Closing)).Response?.Status is 200 or 404;
            var isOutside = table.ContainerOf(operation.Key, write.Operation.Resource).Length == 0;
            var name = (!isShown ? "another resource" : isOutside ? last.Key.DisplayPath() : last.Name)
                + (awaited.Count > 1 ? $" (and {awaited.Count - 1} before it)" : "");
            write.Warn(isEarlier
                ? $"{site} does not wait until {name} has finished there, since its agent is too old. Upgrade {site}"
                : $"{ReplicaWarnings.NameOf(operation.Key)} at {site}: waits there until {name} has finished there too"
                    + (status?.State == SiteState.Up ? $"; {RunWaits.Advice(operation.Id, site)}" : ""));
        }

        return null;
    }
}
