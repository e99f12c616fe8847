using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Documents;

/// <summary>What a read of a replica has shown.</summary>
/// <param name="Reply">The service's reply.</param>
/// <param name="Document">The replica; null when it is gone, is no JSON object, or cannot be read.</param>
internal sealed record ReplicaRead(ServiceReply Reply, Document? Document = null)
{
    public ResourceContent? Content { get; init; }

    /// <summary>The read that has given <see cref="Content"/>.</summary>
    public ContentRead? Source { get; init; }

    /// <summary>Whether another resource has the replica's name.</summary>
    public bool IsAnother { get; init; }

    public bool IsGone => IsAnother || Reply.Response is { Status: 404 or 410 };

    /// <summary>Whether the replica is lost or the credential refused. The change then gets the same, and has rules for it.</summary>
    public bool IsGoneOrUnauthorized => IsGone || Reply.Response is { Status: 401 };

    /// <summary>Whether a later read may show more.</summary>
    public bool IsTransient => Reply.Response is not { } response || (ServiceStatus.IsTransient(response.Status) && response.Status != 501);

    /// <exception cref="IOException">The read has shown nothing yet.</exception>
    public ReplicaRead Final() => IsTransient ? throw new IOException($"the replica cannot be read: {Reply.Describe()}") : this;
}

/// <summary>Reads replicas and requests as documents. What it reads is shown to no client.</summary>
/// <remarks>A replica has the common values in the place of its site's own, unless <c>isActual</c> asks for those.</remarks>
internal sealed class ReplicaDocuments(ReplicationContext context, LocalInstance instance, RequestBuilder requests, bool isActual = false)
{
    private static readonly ServiceReply Echoed = new(ReplyKind.Responded, new BufferedResponse(200, default, default), "");
    private static readonly ReplicaRead Unreadable = new(new(ReplyKind.Responded, new BufferedResponse(405, default, default), ""));

    /// <exception cref="IOException">The profile here lacks the kind.</exception>
    public DocumentShape ShapeOf(ReplicantKey key, string resource) => DocumentShape.Of(
        context.ResourceOf(key, resource) ?? context.ProfileOf(key).Paths.Match(Encoding.ASCII.GetBytes(key.ItemPath())).Resource
        ?? throw new IOException($"the profile at {context.Site} does not name the kind of {key}"));

    /// <summary>The site's own read of a replicant, for work that no user's request stands behind.</summary>
    public DecodedOperation AsOperator(ReplicantRecord replicant) =>
        instance.Operations.Read(Principal.OperatorOf(replicant, context.ProfileOf(replicant.Key)), replicant) with
        {
            Operator = Operation.Mergeable,
        };

    /// <summary>A recorded request, as the template of what this site sends for its user.</summary>
    public DecodedOperation Admit(Operation request, ReplicantKey key) =>
        context.Decode(instance.Origins.Admit(request) with { Replicant = key });

    /// <summary>A request whose large document is in the record, and so is sealed with it. Data stay among the large bodies.</summary>
    public async Task<DecodedOperation> WithBodyInMemoryAsync(DecodedOperation request) =>
        request is { BodyHash.IsEmpty: false, BodySize: <= Bounds.OperationResponseSizeMax } && request.MediaType() is { Length: > 0 } type
        && (request.IsJson() || type == context.RulesOf(request).BinaryFormat?.MediaType)
            ? request.WithBody(await requests.LoadBodyAsync(ExecutionJob.Direct(request, context.Site, null), context.Closing))
            : request;

    /// <exception cref="IOException">A large body cannot be had now.</exception>
    public async Task<RequestForm> FormOfAsync(DecodedOperation request, ImmutableArray<string> holders)
    {
        var job = request is { BodyHash.IsEmpty: false, BodySize: <= Bounds.OperationResponseSizeMax } && request.IsJson()
            ? ExecutionJob.Direct(request, context.Site, null) with { BodyHolders = holders }
            : null;
        var body = job is null ? request.Body : await requests.LoadBodyAsync(job, context.Closing);
        await DocumentShare.CoverAsync(body);
        return new(context.ProfileOf(request.Replicant), ShapeOf(request.Replicant, request.Resource), request, body);
    }

    /// <summary>Reads a replica: as the agent where the profile allows that, else as a request's user.</summary>
    /// <param name="replicant">The replicant, with this site's id.</param>
    /// <param name="request">The request. A kind with several paths is read at this one's, so that both have one shape.</param>
    /// <param name="options">Whether another credential may stand in.</param>
    public async Task<ReplicaRead> ReadAsync(
        ReplicantRecord replicant, DecodedOperation request, ReadOptions options = ReadOptions.WithFallback)
    {
        var (key, localId) = (KeyReadFor(replicant, request), replicant.LocalIds[context.Site]);
        if (ReplicaContents.WhyNoPath(localId) is not null) return Unreadable;

        var reader = Principal.HasOperators(context.ProfileOf(key))
            ? AsOperator(replicant)
            : request with { Resource = replicant.Resource };
        var query = new ContentQuery(reader with { Replicant = key }, localId, options | ReadOptions.Outline);
        return Interpret(replicant, await instance.Contents.ReadAsync(query, context.Closing));
    }

    /// <summary>The replica as a write has left it; null where what was observed cannot stand for a read of its own.</summary>
    /// <remarks>
    /// No earlier read vouches for the fields in the response to a create. The caller then reads by itself, when the create no longer
    /// counts among the operations in flight.
    /// </remarks>
    public ReplicaRead? After(ReplicantRecord replicant, ObservedWrite? write)
    {
        if (write is null || write.Replicant.Key != replicant.Key) return null;
        if (write.After.Echo is not { } echo) return Reuse(replicant, write.After.Read, write.Request);

        var shape = ShapeOf(replicant.Key, replicant.Resource);
        return write.Request.Kind == OperationKind.Create && !shape.Traits.EchoesWrites
            ? null
            : new(Echoed, shape.Read(echo)) { Content = echo };
    }

    /// <summary>A read that was made for another purpose; null unless <see cref="ReadAsync"/> would make the same for a request.</summary>
    public ReplicaRead? Reuse(ReplicantRecord replicant, ContentRead? read, DecodedOperation request) =>
        read is { Content: not null } && read.Key == KeyReadFor(replicant, request) ? Interpret(replicant, read) : null;

    private ReplicantKey KeyReadFor(ReplicantRecord replicant, DecodedOperation request)
    {
        var (key, path) = (replicant.Key, request.Path);
        return !ShapeOf(key, replicant.Resource).Kind.Interchangeable.IsEmpty && request.Method is "PUT" or "PATCH"
            && FieldPointer.LastName(path) == key.MetaId && RequestForm.BelowOf(context.ProfileOf(key), request).Length == 0
                ? key with { Collection = FieldPointer.Parent(path) }
                : key;
    }

    private ReplicaRead Interpret(ReplicantRecord replicant, ContentRead read)
    {
        if (read.Content is null || read.Reply.Response!.IsOutline) return new(read.Reply);
        if (replicant.HasLostIdentity(context))
            return new(new ServiceReply(ReplyKind.Unreachable, null, replicant.DescribeLostIdentity(context.Site)));
        var shape = ShapeOf(replicant.Key, replicant.Resource);
        return read.IsOtherThan(replicant.TiedAt(context.Site), context)
            ? new(read.Reply) { IsAnother = true }
            : new(read.Reply, shape.Read(isActual ? read.Content.AsItIs() : read.Content)) { Content = read.Content, Source = read };
    }

    /// <summary>The same, but the site itself reads where the user's credential has expired.</summary>
    public async Task<ReplicaRead> ReadAnyhowAsync(ReplicantRecord replicant, DecodedOperation? request) =>
        request is not null && await ReadAsync(replicant, request) is { Reply.Response: null or { Status: not 401 } } read
            ? read
            : await ReadAsync(replicant, AsOperator(replicant));

    /// <summary>The replica in the response to a request that the agent has made up; null unless that looks just like a read.</summary>
    public Document? DocumentIn(BufferedResponse? response, RequestForm form, Document before)
    {
        var (shape, key) = (form.Shape, form.Request.Replicant);
        if (response is not { Status: 200 or 201, IsOutline: false } || shape.NeedsOwnReads || form.Below.Length > 0) return null;
        if (instance.Contents.OwnFields?.HasAny(key) == true) return null;
        if (!shape.Traits.EchoesWrites && !form.EditsItem) return null;
        if (response.Body.Span.TrimStart(" \t\r\n"u8) is not [(byte)'{', ..]) return null;

        var body = instance.Ids.ToMeta(key, instance.Ids.LocalPath(form.Request), response.Body);
        if (shape.Read(ResourceContent.Of(body.Span)) is not { } after) return null;

        // A client may ask for a table, or for the metadata alone.
        if (shape.Traits.EchoesWrites) return form.Request.Header("Accept").Contains("as=", StringComparison.Ordinal) ? null : after;

        var isAlike = before.Fields.All.Count == after.Fields.All.Count && after.Fields.All.All(field => before.Fields.Has(field.Path));
        return isAlike ? after : null;
    }
}
