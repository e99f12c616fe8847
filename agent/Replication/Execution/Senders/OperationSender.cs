using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Senders;

/// <summary>Sends a job's request once. A request that no read alone can verify is journalled first, and its response after.</summary>
internal sealed class OperationSender(LocalInstance instance, RequestBuilder requests, JobReader replicas, Journal journal)
{
    /// <exception cref="IOException">The journal cannot be written, or the body cannot be had now. Nothing was sent.</exception>
    /// <exception cref="OperationCanceledException">The operation is not due any more. Nothing was sent.</exception>
    public async Task<ServiceReply> SendAsync(ExecutionJob job, IExecutionContext execution, CancellationToken cancellation)
    {
        if (!job.Decides && await FindOtherRevisionAsync(job, cancellation) is { } other) return other;
        return await SendFittedAsync(job, execution, cancellation);
    }

    // Null unless the request names revisions by numbers that this site's replica counts otherwise.
    private async ValueTask<ServiceReply?> FindOtherRevisionAsync(ExecutionJob job, CancellationToken cancellation)
    {
        if (job.Operation.ResourceProfile?.Revision is not { } profile || OperationHeaders.RevisionOf(job.Operation) is not [_, ..] meant)
            return null;
        var read = await replicas.ReadItemAsync(job, cancellation);
        if (read.Response is not { } item || ServiceStatus.IsTransient(item.Status))
            return new(ReplyKind.Unreachable, null, $"the replica's revision cannot be read: {read.Describe()}");
        if (item.Status != 200) return read;
        if (OwnRevision.Of(profile, item)?.Text is var own && own == meant) return null;
        var reason =
            $"the replica has revision {own}, but the one at {job.Operation.Origin} had {meant}, so the numbers in the request mean "
            + "other contents here. Send the request to this site's service with its own numbers, and skip the operation";
        return new(ReplyKind.Responded, new BufferedResponse(422, default, Encoding.UTF8.GetBytes(reason)), "");
    }

    // A path without a GET has nothing to keep. Any other refusal counts as the operation's: waiting for it to pass would hold up every
    // later change for ever.
    private static ServiceReply? WhyNotReplaced(ServiceReply read) => read.Response?.Status switch
    {
        200 or 404 or 405 or 501 => null,
        { } status when ServiceStatus.IsRefusal(status) => read,
        _ => new ServiceReply(ReplyKind.Unreachable, null, $"the resource to replace cannot be read: {read.Describe()}"),
    };

    private async Task<ServiceReply> SendFittedAsync(ExecutionJob job, IExecutionContext execution, CancellationToken cancellation)
    {
        var operation = job.Operation;
        ReadOnlyMemory<byte> replica = default;
        if (!job.Decides && RequestBuilder.NeedsReplica(operation))
        {
            var read = TargetAsFitted(job) ?? await replicas.ReadTargetAsync(operation, cancellation);
            if (WhyNotReplaced(read) is { } obstacle) return obstacle;
            if (read.Response!.Status == 200) replica = read.Response.Body;
            job = WithRevisions(job, read.Response);
        }
        else if (job.IsTagDemanded || (!job.Decides && operation.NamedRevision() is not null))
        {
            var read = await ReadRevisionAsync(job, cancellation);
            if (read.Response is null || ServiceStatus.IsTransient(read.Response.Status))
                return new ServiceReply(ReplyKind.Unreachable, null, $"the replica's revision cannot be read: {read.Describe()}");
            job = WithRevisions(job, read.Response);
        }

        var isJournalled = IsJournalled(job);
        var isRepetition = job.IsFoundByKey && journal.MayBeExecuted(operation.Id);
        if (isJournalled) await journal.NoteSendingAsync(job.Group, job.View.Position, operation.Id);

        // A client that waits gets its own 401. Only work that goes on without the client may fall back to another credential.
        var mayFallBack = !job.Decides || job.View.IsTakenOver || job.MayUseSiteCredential || operation.IsSiteOperation;
        var reply = await instance.Client.SendAsync(operation, mayFallBack, BuildAsync, cancellation);
        reply = ReportedFailures.Judge(job, reply);
        await (isJournalled ? NoteReplyAsync(job, reply, isRepetition) : NoteIfHeldUpAsync(job, reply));
        return reply;

        async Task<(InstanceRequest, IAsyncDisposable?)> BuildAsync(Caller caller)
        {
            try
            {
                var built = await requests.BuildAsync(job, caller, replica, cancellation);

                // Building may have fetched a body for long, and the group may have recorded a result meanwhile.
                if (execution.IsDue) return built;
                if (built.Body is not null) await built.Body.DisposeAsync();
                throw new OperationCanceledException();
            }
            catch (Exception)
            {
                // Nothing was sent.
                journal.Forget(operation.Id);
                throw;
            }
        }
    }

    // Null unless that read is the one that would be made now: of the request's own path, and in its encoding.
    private ServiceReply? TargetAsFitted(ExecutionJob job) =>
        job is { FittedTo: { } read, Operation: { BinaryFormat: null } operation }
        && instance.Ids.LocalPath(operation) == read.Key.ItemPath()
            ? read.Reply
            : null;

    private bool IsJournalled(ExecutionJob job) => job.IsFoundByKey
        ? journal.Find(job.Operation.Id) is not null
        : job.Operation.RetrySafety == RetrySafety.JournalFirst && !job.IsVerifiedByRead;

    // A create that goes through at once costs no sync. While one is held up, the site's users may make a resource with its key.
    private Task NoteIfHeldUpAsync(ExecutionJob job, ServiceReply reply) =>
        job is { IsFoundByKey: true, Decides: false }
        && (reply.Kind == ReplyKind.Unreachable || ServiceStatus.IsUnprocessed(reply.Response?.Status ?? 0))
            ? journal.NoteUnprocessedAsync(job.Group, job.View.Position, job.Operation.Id)
            : Task.CompletedTask;

    // The note of the request is in the log, so the next start must find there too that the request has reached no service.
    private async Task NoteReplyAsync(ExecutionJob job, ServiceReply reply, bool isRepetition)
    {
        // The refusal of a repetition says nothing of the first request.
        if (isRepetition && reply.Response is not { Status: < 300 }) return;
        var operation = job.Operation;
        if (reply.Kind == ReplyKind.Unreachable)
        {
            await journal.NoteResponseAsync(operation.Id, 503, "");
            if (!job.IsFoundByKey) journal.Forget(operation.Id);
        }
        else if (reply.Response is { } response)
        {
            // The id in a response may be a guess, and a search by the key finds the right one.
            var localId = job.IsFoundByKey ? "" : instance.Ids.LocalIdIn(operation, response);
            await journal.NoteResponseAsync(operation.Id, response.Status, localId);
        }
    }

    // A part below the item may have an entity tag of its own. A field of the profile is the item's.
    private async Task<ServiceReply> ReadRevisionAsync(ExecutionJob job, CancellationToken cancellation) =>
        job.Operation is { Method: not "POST", Instruction: null } && job.Operation.NamedRevision() is null or { Fields.IsEmpty: true }
        && await replicas.ReadTargetAsync(job.Operation, cancellation) is { Response.Status: not (404 or 405) } ofTarget
            ? ofTarget
            : await replicas.ReadItemAsync(job, cancellation);

    private static ExecutionJob WithRevisions(ExecutionJob job, BufferedResponse replica) => replica.Status != 200 ? job : job with
    {
        Revision = !job.Decides && job.Operation.NamedRevision() is { } profile ? OwnRevision.Of(profile, replica) : null,
        Tag = job.IsTagDemanded ? OwnRevision.Of(OwnRevision.ByTag, replica) : null,
    };

    /// <summary>Sends one request of an upload, with the operation's headers and credential.</summary>
    /// <param name="attempt">The attempt.</param>
    /// <param name="method">The request's method.</param>
    /// <param name="target">Its target, which this site's service may have issued. It is sent as it is.</param>
    /// <param name="withBody">Whether it carries the operation's body.</param>
    public Task<ServiceReply> SendStepAsync(Attempt attempt, string method, string target, bool withBody = false)
    {
        var (job, execution, _, cancellation) = attempt;
        if (!withBody) job = job with { Operation = job.Operation.WithBody(ReadOnlyMemory<byte>.Empty) };
        return instance.Client.SendAsync(job.Operation, mayFallBack: !job.Decides || job.View.IsTakenOver, BuildAsync, cancellation);

        async Task<(InstanceRequest, IAsyncDisposable?)> BuildAsync(Caller caller)
        {
            var (request, body) = await requests.BuildAsync(job, caller, default, cancellation);
            var sent = Encoding.Latin1.GetBytes(QueryCredentials.Add(target, caller.Query));
            if (execution.IsDue) return (request with { Method = method, Target = sent }, body);
            if (body is not null) await body.DisposeAsync();
            throw new OperationCanceledException();
        }
    }

    /// <summary>Writes a create's body to an existing resource, by PUT or PATCH. That is idempotent, so it needs no note.</summary>
    public Task<ServiceReply> ReplaceAsync(
        ExecutionJob create, ReadOnlyMemory<byte> existing, string method, CancellationToken cancellation) =>
        instance.Client.SendAsync(
            create.Operation,
            mayFallBack: true,
            caller => Task.FromResult(
                (requests.BuildReplacement(create, existing, caller) with { Method = method }, (IAsyncDisposable?)null)),
            cancellation);

    /// <summary>Sends a create whose name is in use, or another form of it. It is idempotent, or a look-up verifies it.</summary>
    public Task<ServiceReply> ResendAsync(ExecutionJob create, CancellationToken cancellation) => instance.Client.SendAsync(
        create.Operation, mayFallBack: true, caller => requests.BuildAsync(create, caller, default, cancellation), cancellation);
}
