using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Report;

/// <summary>Warns of the sites at which the write's own container is unconfirmed, where no result of a site says so.</summary>
internal sealed class WarnOfContainer(ResourceIndex index) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.IsAccepted && write.Shape.Resource.IsContainer();

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var operation = write.Progress;
        var record = index.Find(write.Group.Id, operation.Key) ?? write.Replicant;
        foreach (var site in operation.Sites)
        {
            var result = operation.ResultAt(site);
            if (record?.IsUnconfirmedAt(site) == true && result is not { Excerpt.Length: > 0 })
            {
                write.Warn(Containers.Describe(operation.Key, site));
            }
            else if (operation.Kind == OperationKind.Create && site != operation.Decider && result is { Status: 200, Excerpt: "" }
                && operation.ResultAt(operation.Decider)?.Status == 201 && write.Group.MembersLacking(PeerFeature.Waits).Contains(site))
            {
                write.Warn(Containers.DescribeTakenOver(operation.Key, site));
            }
        }

        return default;
    }
}
