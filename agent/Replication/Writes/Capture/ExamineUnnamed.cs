using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Replication.Writes.Context;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>Has a deletion, or a POST to an item, searched for the ids of replicas if its path names no replicant.</summary>
internal sealed class ExamineUnnamed(IPassingRequests passing) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write is { IsPlanned: true, Replicant: null }
        && write.Request.Exchange.Request.Method is var method
        && (method == HttpMethod.Delete || (method == HttpMethod.Post && write.NamesItem)) && passing.MayTouch(write.Request);

    public ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        write.Examined = passing.Examine(write.Request);
        return default;
    }
}
