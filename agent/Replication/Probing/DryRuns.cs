using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Rights;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Probing;

/// <summary>
/// Has this site's service check a request without executing it. Only requests that the <see cref="DryRunCatalog"/> lists are sent.
/// </summary>
internal sealed class DryRuns(ReplicationContext context, LocalInstance instance, DirectSender sender)
{
    public async Task<bool> IsSupportedAsync(DecodedOperation operation, CancellationToken cancellation)
    {
        var support = instance.DryRunCatalog.SupportOfAsync(operation);
        await support.OrCancelled(cancellation);
        return (await support).Supports(operation.Method, instance.Ids.LocalPath(operation));
    }

    /// <summary>Whether the service has a dry run for a request; null when that is not known in time.</summary>
    public async Task<bool?> IsOfferedAsync(DecodedOperation operation)
    {
        using var deadline = context.DeadlineIn(Timeouts.PreflightMs, context.Closing);
        try
        {
            return context.ProfileOf(operation.Replicant).Trial is not null && await IsSupportedAsync(operation, deadline.Token);
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Dry-runs a request. The response is in JSON, with everything that the service would make of the request.</summary>
    /// <param name="operation">The request.</param>
    /// <param name="asSent">Whether the service gets it as the client sent it. Otherwise it gets what a following site would.</param>
    /// <param name="timeMaxMs">The time bound, if not the preflight's.</param>
    /// <returns>Null when the service has no dry run for the request, or does not respond in time and in bounds.</returns>
    public async Task<BufferedResponse?> RunAsync(DecodedOperation operation, bool asSent, int? timeMaxMs = null)
    {
        if (context.ProfileOf(operation.Replicant).Trial is not { } profile) return null;
        using var deadline = context.DeadlineIn(timeMaxMs ?? Timeouts.PreflightMs, context.Closing);
        try
        {
            if (!await IsSupportedAsync(operation, deadline.Token)) return null;
            var job = ExecutionJob.Direct(operation, context.Site, null, asSent);
            var response = (await sender.SendAsync(job, request => AsDryRun(request, profile), deadline.Token)).Response;
            return response is { IsOutline: true } ? null : response;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            return null;
        }
    }

    /// <summary>Dry-runs a create, and returns the response if it is a refusal that will not pass.</summary>
    public async Task<BufferedResponse?> FindRefusalAsync(DecodedOperation create, bool asSent) =>
        RefusalIn(create, await RunAsync(create, asSent));

    /// <summary>The response to a create's dry run, if it is a refusal that will not pass.</summary>
    public BufferedResponse? RefusalIn(DecodedOperation create, BufferedResponse? tried)
    {
        if (tried is not { } response || !ServiceStatus.IsRefusal(response.Status)) return null;

        // A PUT or PATCH may find nothing only because this site is still to get its copy.
        if (response.Status == 404 && create.Method != "POST") return null;
        return context.ProfileOf(create.Replicant).Trial!.MayPass(response.Body.Span) ? null : response;
    }

    private static InstanceRequest AsDryRun(InstanceRequest request, TrialProfile profile)
    {
        var separator = request.Target.Span.Contains((byte)'?') ? '&' : '?';
        return request with
        {
            Target = (byte[])[.. request.Target.Span, .. Encoding.ASCII.GetBytes($"{separator}{profile.Mark.Name}={profile.Mark.Value}")],
            Headers = HeaderLines.With(request.Headers.Span, "Accept", "application/json"),
            IsDryRun = true,
        };
    }
}
