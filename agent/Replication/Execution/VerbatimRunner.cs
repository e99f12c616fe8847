using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Outcomes;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Makes one attempt at a PUT or a DELETE of a resource that is stored byte for byte (<see cref="ResourceProfile.IsVerbatim"/>). Both are
/// idempotent, and the hash of the stored bytes shows whether a site has executed them, and whether a resource is the one that is meant.
/// </summary>
/// <remarks>
/// A site executes the verbatim operations of one parent in the group's order, because two names may mean one resource. Only uploads run
/// concurrently.
/// </remarks>
internal sealed class VerbatimRunner(ReplicationContext context, ReplicaReader reader, OperationSender sender, PutEvidence puts)
{
    // Stands for the refusal that a request would get which overtook an earlier one.
    private static readonly BufferedResponse Overtaking = new(409, default, default);

    /// <summary>What this site has under an operation's name.</summary>
    /// <param name="Reply">The reply to the read.</param>
    /// <param name="Hash">The hash of its bytes; empty when there are none, or its id names them.</param>
    private sealed record Stored(ServiceReply Reply, string Hash)
    {
        public bool Exists => Reply.Response is { Status: < 400 };

        public bool IsAbsent => Reply.Response is { Status: 404 or 410 };
    }

    public static bool Handles(DecodedOperation operation) =>
        operation.Method is "PUT" or "DELETE" && operation.ResourceProfile is { IsVerbatim: true };

    /// <inheritdoc cref="AttemptRunner.RunAsync"/>
    public async Task<AttemptResult> RunAsync(Attempt attempt)
    {
        var (job, execution, retry, cancellation) = attempt;
        var operation = job.Operation;
        var uploads = operation.Profile.UploadsOf(operation.ResourceProfile!);
        var (isDeletion, isUpload) = (operation.Method == "DELETE", uploads is not null && operation.Method == "PUT");

        // One resource may have several names, and may need others. Only uploads are independent of each other.
        if (!isUpload && !execution.ArePredecessorsDone && await execution.IsBlockedByPredecessorAsync(operation, Overtaking))
            return AttemptResult.RetryAfterPredecessor;

        // Only a client that waits for a site's first word gets its refusal as it is.
        var isFirstWord = job.Decides && !job.View.IsTakenOver;
        var isOnlyRecorded = isDeletion && OperationHeaders.ReplacedBy(operation) == OperationHeaders.Nothing;
        var mayBeOwn = !job.Decides && uploads is null && job.Replicant?.LocalIds.ContainsKey(context.Site) != true;
        var stored = isUpload || isOnlyRecorded || mayBeOwn ? await ReadAsync(job, withHash: uploads is null, cancellation) : null;
        if (stored is { Exists: false, IsAbsent: false }) return await FailedAsync(attempt, stored.Reply, isFirstWord);
        if (isDeletion && stored is { IsAbsent: true }) return Done(job, null);
        if (isOnlyRecorded) return new(ExecutionOutcome.Without(OutcomeKind.Absent, 409, $"{context.Site} still has the resource"));
        if (mayBeOwn && stored!.Exists && stored.Hash != OperationHeaders.ReplacedBy(operation) && stored.Hash != HashOf(operation))
        {
            var reason = $"{context.Site} has another resource of that name, which is left alone";
            context.Events.Publish(new OperationFailed(job.View, reason));
            return new(ExecutionOutcome.Without(OutcomeKind.Refused, 409, reason));
        }

        if (isUpload && stored!.Exists && !job.Decides) return Done(job, null);
        if (!isUpload && job.Replicant?.LocalIds.ContainsKey(context.Site) == true && await puts.FindWrittenAsync(attempt) is not null)
            return Done(job, null);
        var reply = isUpload
            ? await UploadAsync(attempt, uploads!, isStored: stored!.Exists)
            : await sender.SendAsync(job, execution, cancellation);
        if (reply.Response is { Status: < 300 } response) return Done(job, response);
        var isGoneAnyway = !isFirstWord || retry.MayBeExecuted || job.Replicant is not null;
        if (isDeletion && isGoneAnyway && reply.Response is { Status: 404 or 410 }) return Done(job, null);
        retry.MayBeExecuted |= reply.Kind == ReplyKind.Lost || reply.Response is { Status: >= 500 };
        return await FailedAsync(attempt, reply, isFirstWord);
    }

    // The deciding site has the bytes already. It begins an upload all the same, since its service must accept the user as one who writes.
    private async Task<ServiceReply> UploadAsync(Attempt attempt, ResourceProfile uploads, bool isStored)
    {
        var (job, key) = (attempt.Job, attempt.Job.View.Key);
        var collection = context.ProfileOf(key).CollectionBeside(uploads, key.ItemPath());
        var begun = await sender.SendStepAsync(attempt, "POST", uploads.Collection.Text.EndsWith('/') ? collection + "/" : collection);
        if (begun.Response is not { Status: < 300 } response) return begun;
        var location = response.Header("Location").Split('#')[0];
        if (UrlTranslator.PathStart(Encoding.Latin1.GetBytes(location)) is not (>= 0 and var start))
            return new(ReplyKind.Unreachable, null, $"{key.Service} at {context.Site} names no Location for an upload at {collection}");
        var target = location[start..];
        if (isStored)
        {
            await sender.SendStepAsync(attempt, "DELETE", target);
            return begun;
        }

        var separator = target.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        var last = $"{target}{separator}{uploads.Upload!.IdParameter}={Uri.EscapeDataString(job.View.Key.MetaId)}";
        return await sender.SendStepAsync(attempt, "PUT", last, withBody: true);
    }

    private async Task<AttemptResult> FailedAsync(Attempt attempt, ServiceReply reply, bool isFirstWord)
    {
        var (job, execution, retry, cancellation) = attempt;
        var response = reply.Response;
        var isFinal = isFirstWord || (response is not null && !ServiceStatus.IsTransient(response.Status));
        if (isFinal && retry.MayBeExecuted)
        {
            var isUploaded = context.ProfileOf(job.View.Key).UploadsOf(job.Operation.ResourceProfile!) is not null;
            var stored = await ReadAsync(job, withHash: !isUploaded, cancellation);
            var isPut = job.Operation.Method == "PUT";
            if (isPut ? stored.Exists && (isUploaded || stored.Hash == HashOf(job.Operation)) : stored.IsAbsent) return Done(job, null);
            isFinal = stored.Exists || stored.IsAbsent || (stored.Reply.Response is { } read && ServiceStatus.IsRefusal(read.Status));
            if (isFinal && response is null && stored is { Exists: false, IsAbsent: false })
                return new(ExecutionOutcome.InDoubt(
                    $"the service did not respond, and no read shows the operation's effect: {stored.Reply.Describe()}"));
        }

        if (!isFinal)
        {
            execution.ReportWaiting(reply.Describe());
            if (retry.ShouldReport()) context.Events.Publish(new OperationWaiting(job.View, reply.Describe()));
            return AttemptResult.RetryLater;
        }

        if (response is null) return new(ExecutionOutcome.Without(OutcomeKind.NotExecuted, 503, reply.Detail));
        if (!job.Decides) context.Events.Publish(new OperationRefused(job.View, response.Status, false));
        return new(ExecutionOutcome.Refused(response));
    }

    private async Task<Stored> ReadAsync(ExecutionJob job, bool withHash, CancellationToken cancellation)
    {
        var options = (job.Decides ? ReadOptions.None : ReadOptions.WithFallback) | (withHash ? ReadOptions.None : ReadOptions.HeadOnly);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var reply = await reader.GetAsync(job.Operation, job.View.Key.ItemPath(), options, cancellation, piece =>
        {
            hash.AppendData(piece.Span);
            return default;
        });
        return new(reply, withHash && reply.Response is { Status: 200 } ? Convert.ToHexString(hash.GetHashAndReset()) : "");
    }

    /// <summary>The hash of an operation's body, as <see cref="OperationHeaders.ReplacedBy"/> has that of a resource.</summary>
    public static string HashOf(DecodedOperation operation) =>
        Convert.ToHexString(operation.BodyHash.IsEmpty ? SHA256.HashData(operation.Body.Span) : operation.BodyHash.Span);

    private static AttemptResult Done(ExecutionJob job, BufferedResponse? response)
    {
        response ??= new BufferedResponse(job.Operation.Method == "PUT" ? 201 : 202, default, default);
        var result = job.Operation.Kind == OperationKind.Create
            ? new ServiceResult(response.Status, job.View.Key.MetaId, "") { Identity = ResourceIdentity.ByName }
            : new ServiceResult(response.Status, "", "");
        return new(new ExecutionOutcome(OutcomeKind.Done, result, "", response));
    }
}
