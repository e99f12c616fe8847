using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>Makes the executor's reads, with the same credential as the write: the resource may be hidden from another user.</summary>
/// <remarks>A large resource is read as an outline. That shows what the resource is, and not what it lacks.</remarks>
internal sealed class JobReader(ReplicationContext context, LocalInstance instance)
{
    /// <summary>A deletion's body says nothing of the resource, so only other bodies choose the encoding.</summary>
    public static ReadOptions OptionsFor(DecodedOperation operation) =>
        ReadOptions.WithFallback | ReadOptions.ForAgent | (operation.Method == "DELETE" ? ReadOptions.None : ReadOptions.InBodyEncoding);

    public Task<ServiceReply> ReadAsync(
        DecodedOperation operation, string target, CancellationToken cancellation, Func<ReadOnlyMemory<byte>, ValueTask>? receive = null) =>
        instance.Reader.GetAsync(operation, target, OptionsFor(operation) | ReadOptions.Outline, cancellation, receive);

    /// <summary>Reads the path that the operation writes to.</summary>
    public Task<ServiceReply> ReadTargetAsync(DecodedOperation operation, CancellationToken cancellation) =>
        ReadAsync(operation, instance.Ids.LocalPath(operation), cancellation);

    /// <summary>Reads the job's replica, or whatever has its name.</summary>
    public Task<ServiceReply> ReadItemAsync(ExecutionJob job, CancellationToken cancellation) =>
        job.View.IsInOtherTenant && TenantMarks.Of(job.Operation) is { } marks
            ? instance.Tenants.ReadAsync(job.Operation, marks, job.ItemPathAt(context.Site), cancellation, ReadOptions.WithFallback)
            : ReadAsync(job.Operation, job.ItemPathAt(context.Site), cancellation);

    /// <summary>Whether a signed-in user gets a 404 for a replica that exists. Only the site's own credential can show that.</summary>
    /// <returns>Null when it cannot be told.</returns>
    public async Task<bool?> IsHiddenAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var (operation, kind) = (job.Operation, job.Operation.ResourceProfile);
        if (operation.Kind == OperationKind.Create || operation.Credentials.IsEmpty || kind is { IsOfUser: true }) return false;
        if (job.Replicant is not { IsTerminating: false } record) return false;
        if (!instance.Client.HasSiteCredential(record.Key.Service)) return null;

        var site = instance.Operations.Read(Principal.Operator(record.Key.Service, context.ProfileOf(record.Key)), record);
        var item = (await ReadAsync(site, job.ItemPathAt(context.Site), cancellation)).Response;
        if (item is not { Status: 200 }) return item is { Status: 404 or 410 } ? false : null;
        return !record.IsOtherHere(context, ResourceIdentity.Of(kind, item.Body.Span))
            && (await ReadItemAsync(job, cancellation)).Response is { Status: 404 };
    }

    /// <summary>Whether the service serves the operation's kind of resource. A starting service may not know all kinds yet.</summary>
    public async Task<bool> IsKindServedAsync(DecodedOperation operation, CancellationToken cancellation)
    {
        if (operation.ResourceProfile is not { Traits.MayBeServedLate: true }) return true;
        var collection = operation.Replicant.ItemPath("x")[..^2];
        return operation.Rules.Discovery?.KindProbe(collection) is not { } probe
            || (await ReadAsync(operation, probe, cancellation)).Response is { Status: 200 or 403 };
    }

    /// <summary>Whether the service serves the collection in the operation's own path. Sites may serve different API versions.</summary>
    public async Task<bool> IsTargetServedAsync(DecodedOperation operation, CancellationToken cancellation)
    {
        var path = instance.Ids.LocalPath(operation).TrimEnd('/');
        return (await ReadAsync(operation, $"{path[..path.LastIndexOf('/')]}?limit=1", cancellation)).Response is not { Status: 404 };
    }
}
