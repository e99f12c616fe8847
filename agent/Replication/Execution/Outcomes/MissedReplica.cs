using System.Text;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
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
        var (write, key, response) = (job.Operation, job.View.Key, done.Response!);
        var found = await tenants.FindActingAsync(write, key, job.ItemPathAt(site));
        if (found.Tenant is Tenant.Default or Tenant.Unknown) found = await tenants.FindAsync(write, job.ItemPathAt(site));
        if (found.Tenant is Tenant.Default or Tenant.Unknown) return done;

        // A parameter may also be a filter, which the replica no longer passes after its change.
        if (found.Statuses.Replica != 200 || (found.Statuses.Other != 200 && write.Kind != OperationKind.Delete))
        {
            var doubt = $"no read shows whether {found.Marks} has made this a change of another tenant's {key.DisplayPath()}. "
                + "It is executed at all the replicant's sites";
            return done with { Response = WithWarning(response, doubt) };
        }

        var reason = $"executed at {site} alone: with {found.Marks}, {key.DisplayPath()} is another tenant's resource";
        return new(OutcomeKind.Refused, new(response.Status, "", Excerpts.Of(reason)))
        {
            Response = WithWarning(response, reason),
        };
    }

    private BufferedResponse WithWarning(BufferedResponse response, string text)
    {
        if (response.AsSent is { } sent) return response with { AsSent = WithWarning(sent, text) };
        var warning = Encoding.ASCII.GetBytes($"Warning: {WarningHeader.Of(site, text)}\r\n");
        return response with { Headers = (byte[])[.. response.Headers.Span, .. warning] };
    }
}
