using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>Reads whether a PUT was executed.</summary>
/// <remarks>
/// That a read has the PUT's values is not enough: the PUT may only remove a field, set a header, or add a version of the same value. So
/// the replica must also be seen to have changed, or have nothing that the PUT does not say. Otherwise the evidence is partial.
/// </remarks>
internal sealed class PutEvidence(
    ReplicationContext context, ReplicaIds ids, RequestBuilder requests, JobReader replicas, IEffectCheck? effects)
{
    /// <summary>Whether a PUT that may have been executed need not be sent again. The caller has checked the replica's identity.</summary>
    /// <returns>What the read has shown; null when the PUT is to be sent.</returns>
    public async Task<OutcomeEvidence?> FindWrittenAsync(Attempt attempt)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        if (!attempt.Retry.MayBeExecuted || !Handles(operation) || operation.BodySize == 0 || IsMarkedIdempotent(operation)) return null;

        // Only the request itself shows that its user may write to a resource that this site had before.
        var mayAdopt = attempt.Retry.HasFoundOwn || operation.TiesAt(context.Site) || (job.IsForgotten && IsNew(job));
        if (mayAdopt || await ReadAsync(job, attempt.Cancellation) is not ({ } read, { Executed: true } found)) return null;

        // The service was to check the identity with the request.
        if (ResourceIdentity.AreSame(job.Precondition, ResourceIdentity.Of(operation.ResourceProfile, read.Body.Span)) == false)
            return null;
        if (!found.IsPartial) return found;
        ReportIfVersionMayDouble(job, read);
        return null;
    }

    // A crash has taken the read before the request along, and no comparison looks at revisions. A condition would refuse a repetition.
    private void ReportIfVersionMayDouble(ExecutionJob job, BufferedResponse read)
    {
        var put = job.Operation;
        if (job is not { Decides: true, MayBeExecuted: true } || put.NamedRevision() is not null) return;
        if (put.Header(OwnRevision.IfMatch).Length > 0 || OwnRevision.NumberIn(put.ResourceProfile, read) is null) return;
        context.Events.Publish(new DataDamaged(
            $"{job.View.Key} may have one more version at {context.Site} than at its other sites: the agent stopped during operation "
            + $"{put.Id}, and repeats it since no read shows whether it was executed. Compare the versions before you use their numbers"));
    }

    public static bool Handles(DecodedOperation operation) =>
        operation is { Method: "PUT", RetrySafety: RetrySafety.Idempotent, Instruction: null };

    /// <returns>The response to the read, which is null for none, and what it shows if it is a 200.</returns>
    public async Task<(BufferedResponse? Read, OutcomeEvidence Evidence)> ReadAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var operation = job.Operation;
        if (operation is not { BodyHash.IsEmpty: false, BodySize: <= Bounds.OperationResponseSizeMax } || !operation.IsJson())
            return await CompareAsync(job, cancellation);

        // A service may keep the bulk of a large body where no read shows it. So a read can prove such a PUT, and never rules it out.
        var loaded = operation.WithBody(await requests.LoadBodyAsync(job, cancellation));
        var (read, evidence) = await CompareAsync(job with { Operation = loaded }, cancellation);
        return (read, evidence.Executed == false ? default : evidence);
    }

    private async Task<(BufferedResponse? Read, OutcomeEvidence Evidence)> CompareAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var operation = job.Operation;

        // Clients such as curl name another media type for their JSON.
        var isDocument = operation.ResourceProfile is not { IsVerbatim: true } && operation.BodyHash.IsEmpty
            && (operation.IsJson() || operation.Body.Span.StartsWith("{"u8));
        if (!isDocument && operation.BodySize > 0) return await CompareBytesAsync(job, cancellation);

        var read = (await replicas.ReadTargetAsync(operation, cancellation)).Response;
        return (read, read is { Status: 200, IsOutline: false } && operation.BodySize > 0 ? CompareDocument(job, read) : default);
    }

    // Data such as an image's prove the request only byte for byte. Other bytes prove nothing: an upload may be half done.
    private async Task<(BufferedResponse?, OutcomeEvidence)> CompareBytesAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var operation = job.Operation;
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var reply = await replicas.ReadAsync(operation, ids.LocalPath(operation), cancellation, piece =>
        {
            hash.AppendData(piece.Span);
            return default;
        });
        var sent = operation.BodyHash.IsEmpty ? SHA256.HashData(operation.Body.Span) : operation.BodyHash.Span;
        return (reply.Response, reply.Response is { Status: 200 } read && sent.SequenceEqual(hash.GetHashAndReset())
            ? JudgeBytes(job, read)
            : default);
    }

    private OutcomeEvidence JudgeBytes(ExecutionJob job, BufferedResponse read)
    {
        var before = job.Operation.BodyHash.IsEmpty ? BeforeOf(job) : null;
        var hasChanged = IsNew(job) || before?.Body.Span.SequenceEqual(job.Operation.Body.Span) == false;
        var isProven = hasChanged || (HasAddedRevision(job, before, read) ?? UnshownOptions.AreNone(job.Operation, read, isData: true));
        return new(true) { IsPartial = !isProven };
    }

    private OutcomeEvidence CompareDocument(ExecutionJob job, BufferedResponse read)
    {
        // The desired body lacks the resource's version, which every write changes. With it, no executed change would match.
        var operation = job.Operation;
        var desired = requests.Desired(operation);
        desired = operation.ResourceProfile?.View?.WithoutOptions(desired) ?? desired;
        if (Find(read) is not { } stored)
        {
            if (read.Body.Span.SequenceEqual(operation.Body.Span)) return JudgeBytes(job, read);
            return operation.IsJson() && IsRuledOut(job, read, desired) ? new(false) : default;
        }

        var before = BeforeOf(job);
        var earlier = before is null ? null : Find(before);
        var hasChanged = IsNew(job) ? true
            : before is not null ? earlier is null || stored.LacksFieldOf(earlier)
            : IsOfItem(job) ? effects?.ShowsChange(job, read)
            : null;
        return hasChanged == true ? new(true, read) : JudgeUnchanged(job, read, stored, earlier, isLacking: hasChanged == false);

        StoredPut? Find(BufferedResponse item) => StoredPut.In(
            operation.ResourceProfile, job.View.Key.MetaId, item.Body, desired, shown => operation.IsCoveredBy(shown, desired) == true);
    }

    // A missing field counts only where a read shows every field, or where the revision has not moved.
    private bool IsRuledOut(ExecutionJob job, BufferedResponse read, ReadOnlyMemory<byte> desired) =>
        job.Operation.IsCoveredBy(read.Body, desired) == false
        && (job.Operation.ResourceProfile is { Traits.RecordsWriters: true } || HasAddedRevision(job, BeforeOf(job), read) == false
            || StoredPut.Contradicts(read.Body, desired, (shown, sent) => job.Operation.IsCoveredBy(shown, sent) != false));

    private OutcomeEvidence JudgeUnchanged(ExecutionJob job, BufferedResponse read, StoredPut stored, StoredPut? earlier, bool isLacking)
    {
        if (isLacking && earlier is null) return default;

        // Whatever has changed another field has added a revision too.
        var isStill = earlier is null || earlier.Further.SequenceEqual(stored.Further);
        var isProven = (isStill ? HasAddedRevision(job, BeforeOf(job), read) : null) ?? (stored.Further.Count == 0 && SaysAll(job, read));
        return !isProven && isLacking && stored.Further.Count > 0 ? new(false) : new(true, read) { IsPartial = !isProven };
    }

    // Nothing but its revision shows a PUT of the values that were there. Null where no such PUT is known, or no revision.
    private bool? HasAddedRevision(ExecutionJob job, BufferedResponse? before, BufferedResponse read)
    {
        var kind = job.Operation.ResourceProfile;
        if (before is not null) return OwnRevision.NumberIn(kind, before) is { } old ? OwnRevision.NumberIn(kind, read) > old : null;
        return IsOfItem(job) && !job.Decides && OperationEffect.Decode(job.Effect) is { RepeatsValues: true } effect
            ? OwnRevision.NumberIn(kind, read) is { } own && own == effect.RevisionBefore + 1
            : null;
    }

    // The comparison leaves out a body's site-specific values. An empty object says nothing, and may ask for an action.
    private bool SaysAll(ExecutionJob job, BufferedResponse read) => job.Operation is var put
        && put.Body.Span.Trim(" \t\r\n{}"u8).Length > 0 && UnshownOptions.AreNone(put, read, isData: false)
        && put.IsCoveredBy(requests.Desired(put), ids.ToLocal(put, put.Body)) == true;

    // The name was free before a create.
    private bool IsNew(ExecutionJob job) =>
        job.Operation.Kind == OperationKind.Create && job.Replicant?.LocalIds.ContainsKey(context.Site) != true;

    private bool IsOfItem(ExecutionJob job) => job.Operation.Kind == OperationKind.Update
        && job.Operation.Path.TrimEnd('/') == job.View.Key.ItemPath() && job.Replicant?.LocalIds.ContainsKey(context.Site) == true;

    private BufferedResponse? BeforeOf(ExecutionJob job) =>
        IsOfItem(job) && (job.Unchanged ?? job.Before?.Reply.Response) is { Status: 200, IsOutline: false } before ? before : null;

    private static bool IsMarkedIdempotent(DecodedOperation put) => put.ResourceProfile?.Operations.Any(rule =>
        rule is { Idempotent: true, Method: "PUT" or "POST" } && (rule.Method == "PUT" || rule.Creates)
        && (rule.ContentTypes.IsEmpty || rule.ContentTypes.Contains(put.MediaType()))
        && Ascii.Equals(put.Match.Action.TrimEnd((byte)'/'), rule.Action)) == true;
}
