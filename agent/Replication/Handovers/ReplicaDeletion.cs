using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Handovers;

/// <summary>Deletes the replica of a site that leaves. The other sites wait for it, so it is not retried for long.</summary>
internal sealed class ReplicaDeletion(ExecutionJob job, CancellationToken patience) : IExecutionContext
{
    private string _reason = "the service does not respond";

    public OperationView Operation => job.View;

    public bool Decides => false;

    public bool MayBeExecuted => false;

    public bool IsDue => !patience.IsCancellationRequested;

    public bool ArePredecessorsDone => true;

    public bool IsDeletionQueued => false;

    public bool IsSupersededByDeletion => false;

    /// <summary>Deletes it as the operator of the site that has asked, who may have fewer rights here than this site's own.</summary>
    /// <returns>Why the replica may be left, for a person; empty when it is deleted.</returns>
    public static async Task<string> RunAsync(ProtocolParts parts, ReplicantRecord record, string askedBy)
    {
        var (context, site) = (parts.Context, parts.Context.Site);
        var read = parts.Instance.Operations.Read(Principal.OperatorOf(record, context.ProfileOf(record.Key)), record);
        if (askedBy != site && read.User.Length > 0) read = read.Through(askedBy);
        var job = ExecutionJob.Direct(read.AsDeletion(), site, record, asSent: false);
        using var deadline = context.DeadlineIn(Timeouts.HandoverDeletionMs, context.Closing);
        var deletion = new ReplicaDeletion(job, deadline.Token);
        try
        {
            var running = parts.Executor.RunAsync(deletion);
            await running.OrCancelled(deadline.Token);
            var outcome = await running;
            if (outcome.Kind is OutcomeKind.Done or OutcomeKind.Absent) return "";
            deletion._reason = $"the service responded with {outcome.Result.Status}: {ResponseText.MessageIn(outcome.Result.Excerpt)}";
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && !context.Closing.IsCancellationRequested)
        {
            // The last reason for waiting stands.
        }

        return $"{site} has left {record.Key}, but has not deleted its replica: {deletion._reason}. Delete {job.ItemPathAt(site)} there";
    }

    public Task<ExecutionJob> NextAttemptAsync() => Task.FromResult(job);

    public Task<bool> IsBlockedByPredecessorAsync(DecodedOperation operation, BufferedResponse refusal) => Task.FromResult(false);

    public bool IsBehindNestedOperation() => false;

    public Task WaitForPredecessorAsync() => Task.CompletedTask;

    public Task<IReadOnlyList<Operation>> ReadSuccessorsAsync() => Task.FromResult<IReadOnlyList<Operation>>([]);

    public void ReportWaiting(string reason) => _reason = reason;

    public void OnRetry()
    {
    }

    public void RememberIdentity(ReplicantRecord replicant, string identity)
    {
    }
}
