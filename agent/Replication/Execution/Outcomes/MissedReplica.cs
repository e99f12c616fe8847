using System.Text;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>
/// Finds a write that has changed another tenant's resource instead of the replica. No read tells the two apart while they are equal, so
/// the deciding site reads again after the write. The other sites then execute nothing.
/// </summary>
internal sealed class MissedReplica(string site, TenantLook tenants)
{
    /// <summary>The outcome of an operation. A miss counts as a refusal. Its client gets the service's response and a warning.</summary>
    public ValueTask<ExecutionOutcome?> JudgeAsync(ExecutionJob job, ExecutionOutcome? outcome) =>
        outcome is { Kind: OutcomeKind.Done, Response: not null } && ChangesReplica(job) ? LookAsync(job, outcome) : new(outcome);

    private bool ChangesReplica(ExecutionJob job) =>
        job is { Decides: true, View.IsTakenOver: false, Replicant: { IsTerminating: false } record } && record.LocalIds.ContainsKey(site)
        && job.Operation is { ResourceProfile.HasNoItems: false } write and not { Kind: OperationKind.Create, Method: "POST" }
        && !write.IsRepair() && !write.TiesAt(site);

    private async ValueTask<ExecutionOutcome?> LookAsync(ExecutionJob job, ExecutionOutcome done)
    {
        if (await FindOtherAsync(job) is not { } marks) return done;

        var reason = $"executed at {site} alone: with {marks}, {job.View.Key.DisplayPath()} is another tenant's resource";
        var response = done.Response!.AsSent ?? done.Response;
        var warning = Encoding.ASCII.GetBytes($"Warning: {WarningHeader.Of(site, reason)}\r\n");
        return new(OutcomeKind.Refused, new(response.Status, "", Excerpts.Of(reason)))
        {
            Response = response with { Headers = (byte[])[.. response.Headers.Span, .. warning] },
        };
    }

    private async ValueTask<TenantMarks?> FindOtherAsync(ExecutionJob job)
    {
        var (write, path) = (job.Operation, job.ItemPathAt(site));
        var found = await tenants.FindActingAsync(write, job.View.Key, path);
        if (found.Tenant != Tenant.Other) found = await tenants.FindAsync(write, path);

        // A parameter may also be a filter, which the replica no longer passes after its change.
        var isMissed = found is { Tenant: Tenant.Other, Statuses.Replica: 200 }
            && (found.Statuses.Other == 200 || write.Kind == OperationKind.Delete);
        return isMissed ? found.Marks : null;
    }
}
