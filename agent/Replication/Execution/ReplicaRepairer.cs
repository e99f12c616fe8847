using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>
/// Executes a repair: an operation whose body is the content that the replicas are to have. A following site sends the requests that its
/// own replica needs, and has applied the repair only when a read shows that content. The deciding site changes nothing: it vouches that
/// the content is still its own at the repair's place in the order, so that no change is reverted.
/// </summary>
/// <remarks>
/// Each attempt begins with a read, so a repair is safe to repeat whatever requests it has sent.
/// The repair of a file carries its bytes, which a following site puts as they are.
/// </remarks>
internal sealed class ReplicaRepairer(ReplicationContext context, LocalInstance instance, RequestBuilder requests, IReplicaVariant variants)
{
    private static readonly AttemptResult Done = new(new ExecutionOutcome(OutcomeKind.Done, new ServiceResult(200, "", "")));

    private readonly string _site = context.Site;

    private sealed class Repair(Attempt attempt, ResourceProfile resource, ContentQuery query, ResourceContent wanted)
    {
        public Attempt Attempt => attempt;

        public ResourceProfile Resource => resource;

        public ContentQuery Query => query;

        public ResourceContent Wanted => wanted;

        /// <summary>The last read of the replica.</summary>
        public ContentRead Own { get; set; } = null!;

        /// <summary>The most informative response by which the service has refused a request; null for none.</summary>
        public BufferedResponse? Refusal { get; set; }

        public string Path => Own.Key.ItemPath(query.LocalId);

        public RepairRequests Requests => new(resource, Path, query.LocalId);

        public void NoteRefusal(ServiceReply reply)
        {
            if (reply.Response is { Status: >= 300 } refusal) Refusal = ReplicaWriter.MoreInformative(Refusal, refusal);
        }
    }

    private sealed class RepairedItem(ReplicaRepairer repairer, Repair repair) : IWrittenReplica
    {
        /// <summary>How the attempt ends, once a request or a read has failed; null until then.</summary>
        public AttemptResult? Interruption { get; private set; }

        public MadeRequest? RequestIn(int form, bool isAccepted) => repairer.Compare(repair) is { ItemDiffers: true } comparison
            ? repair.Requests.ForItem(repair.Own.Content!, comparison).ElementAtOrDefault(form)
            : null;

        public async Task<BufferedResponse?> SendAsync(MadeRequest request)
        {
            var reply = await repairer.SendAsync(repair, request with { Target = request.Target + repair.Query.OfUser });
            if (!IsInconclusive(reply)) return reply.Response;
            Interruption = repairer.Wait(repair.Attempt, reply);
            return null;
        }

        public async Task<bool> ReadAsync(BufferedResponse response) => (Interruption = await repairer.ReadAsync(repair)) is null;
    }

    /// <exception cref="IOException">The body cannot be had now.</exception>
    public async Task<AttemptResult> RunAsync(Attempt attempt)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        if (job is { Decides: true, View.IsTakenOver: true })
            return NotExecuted("the site that the repair copies from is down");
        if (!job.Decides && !operation.RepairsAt(_site)) return Done;
        if (job.Replicant is not { } record || !record.LocalIds.TryGetValue(_site, out var localId))
            return new(ExecutionOutcome.NoReplica($"{_site} has no replica"));
        if (ReplicaContents.WhyNoPath(localId) is { } noPath) return Failed(attempt, noPath);
        if (context.ResourceOf(operation) is not { } resource
            || ResourceContent.Decode((await requests.LoadBodyAsync(job, attempt.Cancellation)).Span) is not { } wanted)
        {
            return Failed(attempt, $"the profile at {_site} does not name the resource's kind");
        }

        var query = new ContentQuery(operation, localId)
        {
            OfUser = instance.Contents.UserQuery(resource, record, wanted),
            WithData = wanted.HasData,
        };
        var repair = new Repair(attempt, resource, query, wanted);
        if (await ReadAsync(repair) is { } unread) return unread;
        if (Compare(repair).Differences() is not { IsEmpty: false } found) return Done;
        if (job.Decides) return NotExecuted($"the replica has changed at {_site} since it was read ({string.Join(", ", found)})");

        if (await instance.References.CompareAsync(operation, isQuiet: false, ReadOptions.WithFallback, attempt.Cancellation) is { } other)
            return Failed(attempt, other.Reason);
        if ((await RepairItemAsync(repair) ?? await RepairPartsAsync(repair)) is { } interrupted) return interrupted;
        if (Compare(repair).Differences() is not { IsEmpty: false } left) return Done;
        if (OperationHeaders.NameConflictPolicyOf(operation) == NameConflictPolicy.Replace && repair.Refusal is not { Status: >= 500 })
            return await DeleteAsync(repair);
        return Failed(attempt, $"the replica differs in {string.Join(", ", left)}{WayOut(repair)}{Explain(repair, repair.Refusal)}");
    }

    /// <summary>The fields in which a replica differs from what a repair wants, whose body is in memory. It sends nothing.</summary>
    /// <exception cref="IOException">The repair cannot be read.</exception>
    public ImmutableArray<string> DifferencesOf(DecodedOperation repair, ReplicantRecord record, ResourceContent own) =>
        Compare(repair, record, own, WantedBy(repair)).Differences();

    /// <summary>A replica's representation as such a repair would leave it. It sends nothing.</summary>
    /// <exception cref="IOException">The repair cannot be read.</exception>
    public JsonObject ResultOf(DecodedOperation repair, ReplicantRecord record, ResourceContent own) =>
        Compare(repair, record, own, WantedBy(repair)).Edit().Whole;

    private static ResourceContent WantedBy(DecodedOperation repair) =>
        ResourceContent.Decode(repair.Body.Span) ?? throw new IOException("the repair is malformed");

    private ContentComparison Compare(Repair repair) =>
        Compare(repair.Attempt.Operation, repair.Attempt.Job.Replicant!, repair.Own.Content!, repair.Wanted);

    private ContentComparison Compare(DecodedOperation repair, ReplicantRecord record, ResourceContent own, ResourceContent wanted)
    {
        var kind = context.ResourceOf(repair)!;
        ImmutableArray<FieldPath> ignored = [.. variants.VaryingFields(record), .. kind.Fixed];
        return instance.Contents.Compare(kind, record.Key, record, ignored, own, WantedOf(repair, kind, own, wanted));
    }

    // A repair that names its fields wants the others as this site has them.
    private static ResourceContent WantedOf(DecodedOperation repair, ResourceProfile kind, ResourceContent own, ResourceContent wanted)
    {
        if (repair.RepairedFields() is not { } named || !own.IsJson || !wanted.IsJson) return wanted;

        var present = new FieldSet(own.Item, kind.Keys);
        var values = new FieldSet(wanted.Item, kind.Keys).Since(present).Where(field =>
            FieldNames.Covering(field.Path + (field.Kind == FieldKind.Element ? FieldPointer.Empty : ""), named.Contains) is not null
            || SaysWhoseValuesAre(field) || IsEmptied(field));
        return wanted.With(DocumentEditor.With(own.Item, values));

        // An object that loses its last member stays.
        bool IsEmptied(Field field) => field is { Kind: FieldKind.Empty, Content: not null }
            && FieldPointer.Parent(field.Path) is var place && present.Has(place) && present.ContentAt(place) is null;

        // A site's own fields are never written. But by this site's record of writers, a wanted value could pass for a controller's.
        bool SaysWhoseValuesAre(Field field) => kind.Traits.RecordsWriters && !FieldPointer.IsInElement(field.Path)
            && FieldPointer.IsAmong(field.Path, kind.SiteSpecific);
    }

    private async Task<AttemptResult?> RepairItemAsync(Repair repair)
    {
        if (repair.Resource.IsReadOnlyForm) return Failed(repair.Attempt, repair.Resource.WhyNeverCopied);
        if (repair.Wanted.File is var (mediaType, bytes))
        {
            var put = await SendAsync(repair, new MadeRequest("PUT", repair.Path + repair.Wanted.FileQuery, bytes, mediaType));
            repair.NoteRefusal(put);
            return IsInconclusive(put) ? Wait(repair.Attempt, put) : await ReadAsync(repair);
        }

        var item = new RepairedItem(this, repair);
        var writer = new ReplicaWriter(item, WritePolicy.Repair);
        if (!await writer.WriteAsync()) return item.Interruption;
        repair.Refusal = writer.Refusal;
        return null;
    }

    // A part may exist only once the item has changed, and a state only once its parts are there.
    private async Task<AttemptResult?> RepairPartsAsync(Repair repair)
    {
        var needed = repair.Requests.ForParts(repair.Own.Content!, repair.Wanted);
        foreach (var request in needed)
        {
            var reply = await SendAsync(repair, request);
            if (IsInconclusive(reply)) return Wait(repair.Attempt, reply);
            repair.NoteRefusal(reply);
        }

        return needed.Count == 0 ? null : await ReadAsync(repair);
    }

    // The operator has allowed this, and the command then sends a copy.
    private async Task<AttemptResult> DeleteAsync(Repair repair)
    {
        var ending = ItemEndings.Of(repair.Attempt.Operation.Profile, repair.Path);
        var reply = await SendAsync(repair, ending with { Target = ending.Target + repair.Query.OfUser });
        if (reply.Response is { Status: >= 300 } refusal && !IsInconclusive(reply))
            return Failed(repair.Attempt, $"the replica was not deleted{Explain(repair, refusal)}");
        repair.Attempt.Retry.MayBeExecuted = true;
        if (await ReadAsync(repair) is { } ended) return ended;

        // Some services go on showing what they have deleted. The copy then gets another id.
        if (!IsInconclusive(reply) && !AdoptedRecord.IsNamedByClients(repair.Resource, repair.Own.Key.MetaId))
            return new(ExecutionOutcome.NoReplica($"the replica at {_site} is deleted"));
        return HasWaitedEnough(repair.Attempt) ? Failed(repair.Attempt, "the deleted replica still exists") : AttemptResult.RetryLater;
    }

    // Null when the replica is read. A service that has just started may not know the user or the kind yet.
    private async Task<AttemptResult?> ReadAsync(Repair repair)
    {
        var (attempt, job) = (repair.Attempt, repair.Attempt.Job);
        var own = repair.Own = await instance.Contents.ReadAsync(repair.Query, attempt.Cancellation);
        if (own.Content is not null)
        {
            if (own.IsOtherThan(job.Replicant!, context))
                return new(ExecutionOutcome.NoReplica($"another resource has its name at {_site}"));
            if (!context.IsTerminating(job.Operation, own.Reply.Response!)) return null;
            return attempt.Retry.MayBeExecuted && !HasWaitedEnough(attempt)
                ? AttemptResult.RetryLater
                : Failed(attempt, "the replica is being deleted");
        }

        if (job.Decides) return NotExecuted($"the replica cannot be read at {_site}: {own.Reply.Describe()}");
        var isLasting = (own.IsGone && attempt.Retry.MayBeExecuted) || HasWaitedEnough(attempt);
        if (own.Reply.Response is not { } response || ServiceStatus.IsTransient(response.Status) || !isLasting)
            return Wait(attempt, own.Reply);
        return own.IsGone
            ? new(ExecutionOutcome.NoReplica($"the replica at {_site} is missing"))
            : Failed(attempt, $"the replica cannot be read: {own.Reply.Describe()}");
    }

    // A service that wants a precondition (428) gets the replica's own entity tag.
    private async Task<ServiceReply> SendAsync(Repair repair, MadeRequest request, string precondition = "")
    {
        var operation = ReplicaContents.AsCopy(repair.Attempt.Operation) with { Target = request.Target };
        var target = instance.Ids.LocalTarget(operation);
        var body = repair.Wanted.IsJson ? instance.Ids.ToLocal(operation, request.Body) : request.Body;
        var revision = repair.Resource.Revision is { } profile && request.Target.Split('?')[0] == repair.Path
            ? OwnRevision.Of(profile, repair.Own.Reply.Response!)
            : null;
        var type = body.IsEmpty ? "" : $"Content-Type: {request.MediaType}\r\n";
        var added = Encoding.Latin1.GetBytes($"Accept: application/json\r\n{type}{precondition}");
        var reply = await instance.Client.SendAsync(operation, mayFallBack: true, Build, repair.Attempt.Cancellation);
        if (reply.Response?.Status == 428 && precondition.Length == 0 && repair.Own.Reply.Response!.Header("ETag") is { Length: > 0 } tag)
            return await SendAsync(repair, request, $"If-Match: {tag}\r\n");
        return reply;

        Task<(InstanceRequest, IAsyncDisposable?)> Build(Caller caller)
        {
            var built = InstanceRequest.For(operation, caller, request.Method, target, added) with
            {
                Body = body.IsEmpty && request.Method == "DELETE" ? null : new MemoryBody(body),
                BodySize = body.Length,
            };
            if (revision is not null)
            {
                (built, var revised) = revision.AddTo(built, body);
                if (!revised.IsEmpty) built = built with { Body = new MemoryBody(revised), BodySize = revised.Length };
            }

            return Task.FromResult((built, (IAsyncDisposable?)null));
        }
    }

    // Any other response is the service's verdict on a request that the agent has made up. The next read shows what it has done.
    private static bool IsInconclusive(ServiceReply reply) =>
        reply.Response is not { } response || ServiceStatus.IsUnprocessed(response.Status);

    private bool HasWaitedEnough(Attempt attempt) =>
        context.Time.GetElapsedTime(attempt.Retry.StartedAt) > TimeSpan.FromMilliseconds(Bounds.FollowRefusedMs);

    // No command recreates a fleet's replica. The advice comes before the service's text, since a site's report is cut short.
    private static string WayOut(Repair repair) =>
        repair.Attempt.Operation.Operator == Operation.OfFleet && repair.Refusal is { Status: 400 or 409 or 422 }
            ? ". If the resource is immutable, delete it and create it again with the fleet's scope"
            : "";

    private static string Explain(Repair repair, BufferedResponse? refusal)
    {
        if (refusal is null) return ", which the agent cannot write";
        var operation = repair.Attempt.Operation;
        var signs = operation.Operator == Operation.OfFleet ? RefusalSigns.Of(refusal.Body.Span, operation.Body.Span) : "";
        return $". The service responded with {refusal.Status}{signs}: {ResponseText.MessageIn(Excerpts.Of(refusal))}";
    }

    // No user's later request brings a credential for an operator's repair, and the users' changes would wait behind it.
    private AttemptResult Wait(Attempt attempt, ServiceReply reply)
    {
        if (reply.Response is { Status: 401 } && attempt.Operation.IsSiteOperation
            && (!instance.Client.HasSiteCredential(attempt.Operation.Replicant.Service) || HasWaitedEnough(attempt)))
        {
            return Failed(attempt, $"the service responded with 401; {reply.Detail}", 401);
        }

        attempt.Context.ReportWaiting(reply.Describe());
        return AttemptResult.RetryLater;
    }

    private static AttemptResult NotExecuted(string reason) => new(ExecutionOutcome.Without(OutcomeKind.NotExecuted, 409, reason));

    private AttemptResult Failed(Attempt attempt, string reason, int status = 409)
    {
        if (attempt.Job.Decides) return NotExecuted(reason);
        context.Events.Publish(new OperationFailed(attempt.Job.View, $"the replica was not repaired ({status})"));
        return new(ExecutionOutcome.Without(OutcomeKind.Refused, status, reason));
    }
}
