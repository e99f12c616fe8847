using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>Finds out, by the journal or by a read, whether a request was executed whose response is lost or inconclusive.</summary>
/// <remarks>If a service stores other values than it was sent, a read does not show the change, and the operation is in doubt.</remarks>
internal sealed class OutcomeResolver(
    ReplicationContext context,
    ReplicaIds ids,
    RequestBuilder requests,
    JobReader replicas,
    CreateLookup creates,
    PutEvidence puts,
    OutcomeBuilder outcomes,
    Journal journal)
{
    // The reason outlasts a skip, after which nothing else shows that the site may have executed the operation.
    private static ExecutionOutcome Unanswered =>
        ExecutionOutcome.InDoubt("the service did not respond, and no read shows whether the operation was executed");

    /// <summary>Resolves an operation that may have been executed, before it is sent again.</summary>
    /// <returns>Its outcome; null when it is safe to send.</returns>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<ExecutionOutcome?> ResolveAsync(ExecutionJob job, CancellationToken cancellation)
    {
        switch (job.Operation.RetrySafety)
        {
            case RetrySafety.Idempotent:
                return null;
            case RetrySafety.VerifyByLookup:
                if (journal.Find(job.Operation.Id) is { Status: >= 200 and < 400, LocalId.Length: > 0 } accepted)
                    return outcomes.Done(job, accepted.Status, accepted.LocalId, null);
                var evidence = await creates.FindAsync(job, cancellation);
                return evidence.Executed switch
                {
                    true => await outcomes.DoneAsync(job, evidence),
                    false => null,
                    null => ExecutionOutcome.InDoubt(
                        "the operation may have been executed, and a search for its resource was inconclusive"),
                };
            default:
                return journal.Find(job.Operation.Id) is { } note && ServiceStatus.IsSuccess(note.Status)
                    ? await outcomes.RecalledAsync(job, note.Status, note.LocalId)
                    : WithoutSuccess(job);
        }
    }

    /// <summary>The outcome of a PUT that may have been executed, if a read shows all that it wrote; else null.</summary>
    public async Task<ExecutionOutcome?> FindWrittenAsync(Attempt attempt) =>
        await puts.FindWrittenAsync(attempt) is { } evidence ? await outcomes.DoneAsync(attempt.Job, evidence) : null;

    /// <summary>Resolves an operation that may have been executed and is not sent again, even if it is idempotent.</summary>
    public async Task<ExecutionOutcome?> FindAsync(ExecutionJob job, CancellationToken cancellation) =>
        job.Operation.RetrySafety != RetrySafety.Idempotent ? await ResolveAsync(job, cancellation)
        : await ObserveAsync(job, null, cancellation) is var evidence && evidence.Executed == true
            ? await outcomes.DoneAsync(job, evidence)
        : evidence.Executed is null ? ExecutionOutcome.InDoubt("no read shows whether the operation was executed")
        : null;

    private ExecutionOutcome? WithoutSuccess(ExecutionJob job) => journal.Find(job.Operation.Id) switch
    {
        null when job.IsForgotten =>
            ExecutionOutcome.InDoubt("this site has lost its data, and no read shows whether the operation was executed"),
        null => null,
        { } note when ServiceStatus.IsUnprocessed(note.Status) => null,
        { Status: 0 } => Unanswered,
        { } note => ExecutionOutcome.Without(
            ServiceStatus.IsRefusal(note.Status) ? OutcomeKind.Refused : OutcomeKind.InDoubt,
            note.Status,
            $"the service had responded with {note.Status}"),
    };

    /// <summary>Resolves an operation that another site has refused in the place of this one. Null when it was not executed here.</summary>
    public async Task<ExecutionOutcome?> ResolveRefusedAsync(ExecutionJob job, CancellationToken cancellation)
    {
        if (job.Operation.RetrySafety != RetrySafety.Idempotent) return await ResolveAsync(job, cancellation);

        // A deletion that found nothing at the deciding site leaves both sites equal, whatever it did here.
        var wasGone = job.Operation.Kind == OperationKind.Delete && job.View.ResultAt(job.View.Decider) is { Status: 404 or 410 };
        return wasGone || (await ObserveAsync(job, null, cancellation)).Executed == false ? null : ExecutionOutcome.InDoubt("");
    }

    /// <summary>The outcome of a request whose reply is neither a success nor a trustworthy refusal.</summary>
    public async Task<ExecutionOutcome> ResolveReplyAsync(
        ExecutionJob job, ServiceReply reply, bool isRepetition, CancellationToken cancellation)
    {
        var (evidence, response) = (await ObserveAsync(job, isRepetition ? reply : null, cancellation), reply.Response);
        return evidence.Executed switch
        {
            true => await outcomes.DoneAsync(job, evidence),
            false when response is not null => ExecutionOutcome.Refused(response),
            false => ExecutionOutcome.Without(OutcomeKind.NotExecuted, 502, reply.Detail),
            null when response is null => Unanswered,
            null => new(OutcomeKind.InDoubt, new ServiceResult(response.Status, "", Excerpts.Of(response)), "", response),
        };
    }

    /// <summary>A repeated create may conflict with its own first request, executed after the lookup. Null otherwise.</summary>
    public async Task<ExecutionOutcome?> ResolveConflictAsync(
        ExecutionJob job, BufferedResponse refusal, bool wasSentBefore, CancellationToken cancellation) =>
        wasSentBefore && job.Operation.RetrySafety == RetrySafety.VerifyByLookup && refusal.Status == 409
        && await creates.FindAsync(job, cancellation) is { Executed: true } evidence
            ? await outcomes.DoneAsync(job, evidence)
            : null;

    /// <summary>Reads whether the effect of an operation is there.</summary>
    /// <param name="job">The job.</param>
    /// <param name="repeated">The reply to a repetition; null for none. A service may refuse just what it has executed before.</param>
    /// <param name="cancellation">Aborts the reads.</param>
    public async Task<OutcomeEvidence> ObserveAsync(ExecutionJob job, ServiceReply? repeated, CancellationToken cancellation)
    {
        var operation = job.Operation;
        if (operation.RetrySafety == RetrySafety.VerifyByLookup) return await creates.FindAsync(job, cancellation);

        // No read looks like an instruction.
        if (operation is not { RetrySafety: RetrySafety.Idempotent, Instruction: null }) return default;

        if (!PutEvidence.Handles(operation)) return await ObserveOtherAsync(job, cancellation);
        var (read, evidence) = await puts.ReadAsync(job, cancellation);
        if (read is { Status: not 200 }) return await UnreadableAsync(job, ids.LocalPath(operation), read, cancellation);
        return !evidence.IsPartial || (repeated is { Response: not null } reply && !reply.IsAbandoned()) ? evidence : default;
    }

    // A deletion, or a change that the profile marks as idempotent.
    private async Task<OutcomeEvidence> ObserveOtherAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var (operation, path) = (job.Operation, ids.LocalPath(job.Operation));
        if ((await replicas.ReadAsync(operation, path, cancellation)).Response is not { } read) return default;
        if (operation.Method == "DELETE")
            return new(read.Status switch { 404 or 410 => true, < 400 => context.IsTerminating(operation, read), _ => null });
        if (read.Status != 200) return await UnreadableAsync(job, path, read, cancellation);

        // The desired body lacks the resource's version, which every write changes. With it, no executed change would match.
        var desired = requests.Desired(operation);
        desired = operation.ResourceProfile?.View?.WithoutOptions(desired) ?? desired;
        if (desired.IsEmpty) return default;
        if (read.IsOutline) return default;
        return operation.IsCoveredBy(read.Body, desired) is { } covers ? new(covers, covers ? read : null) : default;
    }

    // Not every path that can be written can be read. Only the absence of the item itself is evidence.
    private async Task<OutcomeEvidence> UnreadableAsync(
        ExecutionJob job, string path, BufferedResponse response, CancellationToken cancellation)
    {
        var item = job.ItemPathAt(context.Site) == path ? response : (await replicas.ReadItemAsync(job, cancellation)).Response;
        return item?.Status is 404 or 410 ? new(false) : default;
    }
}
