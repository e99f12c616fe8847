using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Senders;

/// <summary>Sends an operation's request to this site's service outside any group: once, and as its user.</summary>
internal sealed class DirectSender(ReplicationContext context, InstanceClient client, RequestBuilder requests, Journal journal)
{
    private readonly UnorderedChanges _unordered = new(context, journal, client.InFlight);

    /// <summary>Sends a client's change of a replica, which the replicant's later operations must not overtake.</summary>
    public Task<ServiceReply> ChangeReplicaAsync(DecodedOperation change, ReplicantRecord replicant, ResponseSpools? spools) =>
        _unordered.SendAsync(change, () => SendAsync(change, replicant, spools));

    /// <summary>Sends the request as the client sent it.</summary>
    public Task<ServiceReply> SendAsync(DecodedOperation operation, ReplicantRecord? replicant, ResponseSpools? spools) => SendAsync(
        ExecutionJob.Direct(operation, context.Site, replicant), request => request with { Spools = spools }, context.Closing);

    /// <summary>Sends a request that the agent has fitted to the replica. No client waits, so another credential may stand in.</summary>
    public Task<ServiceReply> SendUnattendedAsync(DecodedOperation operation, ReplicantRecord replicant) => client.SendAsync(
        operation,
        mayFallBack: true,
        caller => requests.BuildAsync(ExecutionJob.Direct(operation, context.Site, replicant), caller, default, context.Closing),
        context.Closing);

    /// <summary>Sends a merge patch as it is, with the fields that belong to a site, as an operation's user.</summary>
    public Task<ServiceReply> PatchAsync(DecodedOperation onBehalfOf, string path, byte[] patch, CancellationToken cancellation)
    {
        return client.SendAsync(onBehalfOf, mayFallBack: false, Build, cancellation);

        Task<(InstanceRequest, IAsyncDisposable?)> Build(Caller caller)
        {
            var headers = "Accept: application/json\r\nContent-Type: application/merge-patch+json\r\n"u8;
            var request = InstanceRequest.For(onBehalfOf, caller, "PATCH", path, headers);
            request = request with { Body = new MemoryBody(patch), BodySize = patch.Length };
            return Task.FromResult<(InstanceRequest, IAsyncDisposable?)>((request, null));
        }
    }

    /// <summary>Sends a job's request after a last edit.</summary>
    public Task<ServiceReply> SendAsync(ExecutionJob job, Func<InstanceRequest, InstanceRequest> edit, CancellationToken cancellation)
    {
        return client.SendAsync(job.Operation, mayFallBack: false, BuildAsync, cancellation);

        async Task<(InstanceRequest, IAsyncDisposable?)> BuildAsync(Caller caller)
        {
            var (request, body) = await requests.BuildAsync(job, caller, default, cancellation);
            return (edit(request), body);
        }
    }
}
