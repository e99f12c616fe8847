using System.Buffers;
using System.Text;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Transport.Compression;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Contents;

namespace Cheops.Agent.Replication.Execution.Senders;

/// <summary>Turns a recorded operation into the request that this site's service gets.</summary>
internal sealed class RequestBuilder(ReplicationContext context, BlobStore blobs, ReplicaIds ids, OwnerTranslator owners)
{
    private static readonly string[] Conditionals = ["If-Match", "If-None-Match", "If-Modified-Since", "If-Unmodified-Since", "If-Range"];

    private readonly GeneratedValues _generated = new(context);

    /// <summary>Builds the request. The caller disposes of its body.</summary>
    /// <param name="job">The job.</param>
    /// <param name="caller">The credential.</param>
    /// <param name="replica">This site's replica, where <see cref="NeedsReplica"/> is true; else empty.</param>
    /// <param name="cancellation">Aborts the fetching of a large body.</param>
    /// <exception cref="BlobLostException">No remaining site has the body.</exception>
    /// <exception cref="IOException">The body is not here, and cannot be fetched now.</exception>
    public async Task<(InstanceRequest Request, IAsyncDisposable? Body)> BuildAsync(
        ExecutionJob job, Caller caller, ReadOnlyMemory<byte> replica, CancellationToken cancellation)
    {
        if (!job.Decides) job = await LoadIfEditedAsync(job, cancellation);
        var operation = job.Operation;
        var fitted = TargetOf(operation, job.Decides);
        var target = Encoding.ASCII.GetBytes(QueryCredentials.Restore(job.Revision?.InTarget(fitted) ?? fitted, caller.Query));
        var request = new InstanceRequest(operation.Replicant.Service, operation.Method, target, HeadersOf(operation, caller, job.Decides))
        {
            AsFrontProxy = caller.AsFrontProxy,
        };
        if (job.Revision is not null || job.IsTagDemanded) request = request with { Headers = WithOwnConditions(request.Headers, job) };
        if (!operation.BodyHash.IsEmpty) return await WithBlobAsync(request, job, cancellation);

        var body = !operation.HasBody ? default : job.Decides ? ids.ToLocal(operation, operation.Body) : FollowerBody(job, replica);
        if (job.Revision is { } revision && operation.HasRevisionFields()) body = revision.InBody(operation, body);
        if (WithPrecondition(job, body) is { } guarded)
        {
            // A deletion without a body gets one in JSON, whatever media type its client named.
            if (operation.Body.IsEmpty || operation.MediaType().Length == 0)
                request = request with { Headers = HeaderLines.With(request.Headers.Span, "Content-Type", "application/json") };
            return (WithBody(request, guarded), null);
        }

        return (operation.HasBody ? WithBody(request, body) : request, null);
    }

    private ReadOnlyMemory<byte> FollowerBody(ExecutionJob job, ReadOnlyMemory<byte> replica)
    {
        var operation = job.Operation;

        // A PUT replaces everything, so the replica's own values take the place of the deciding site's.
        var source = new ValueSource(IsClients: true, operation.ListValues());
        if (!replica.IsEmpty && operation.Method == "PUT" && operation.KindOfBody is { } resource
            && SiteFields.Fit(RequestBodies.AsReplaced(resource), operation.Body, replica, source) is { } fitted)
        {
            return ids.ToLocal(operation, fitted);
        }

        // So does a list in a patch.
        var body = source.Shown is not null && FollowerRules(operation, !job.DropsPreferences) is { } rules
            && SiteFields.FitLists(rules, operation.Body, replica, source) is { } patch
                ? ids.ToLocal(operation, patch)
                : Desired(operation, withPreferences: !job.DropsPreferences);
        body = owners.Translate(operation, body, replica);
        return GeneratedValues.Put(job, body);
    }

    /// <summary>The state that an operation asks for here: its body without any site's own values, and with this site's ids.</summary>
    /// <param name="operation">The operation, after its variants.</param>
    /// <param name="withPreferences">Whether to keep preferred values, which a site may be unable to give.</param>
    public ReadOnlyMemory<byte> Desired(DecodedOperation operation, bool withPreferences = false) => ids.ToLocal(
        operation,
        FollowerRules(operation, withPreferences) is { } rules
            ? RequestBodies.WithoutSiteSpecific(rules, operation.MediaType(), operation.Body)
            : operation.Body);

    /// <summary>A PUT that overwrites an existing resource with a create's body, and keeps the resource's site-specific values.</summary>
    public InstanceRequest BuildReplacement(ExecutionJob create, ReadOnlyMemory<byte> existing, Caller caller)
    {
        var operation = create.Operation;
        var body = operation.ResourceProfile is { } resource
            ? SiteFields.Fit(resource, operation.Body, existing, ValueSource.Client) ?? operation.Body
            : operation.Body;
        var target = Encoding.ASCII.GetBytes(QueryCredentials.Add(create.ItemPathAt(context.Site), caller.Query));
        var request = new InstanceRequest(operation.Replicant.Service, "PUT", target, HeadersOf(operation, caller, decides: false));
        return WithBody(request with { AsFrontProxy = caller.AsFrontProxy }, ids.ToLocal(operation, body));
    }

    /// <summary>Whether a following site must read its replica to build the request.</summary>
    public static bool NeedsReplica(DecodedOperation operation) =>
        (operation is { Method: "PUT", Body.IsEmpty: false } && (operation.IsJson() || operation.BinaryFormat is not null)
            && operation.KindOfBody is { SiteSpecific.IsEmpty: false } or { Fixed.IsEmpty: false })
        || OwnerTranslator.PatchesOwners(operation) || operation.ListValues() is not null;

    /// <summary>Whether the operation has preferred values, which a site may be unable to give.</summary>
    public bool HasPreferences(DecodedOperation operation) =>
        operation.Method != "PUT" && operation.ResourceProfile is { Preferred.IsEmpty: false }
        && !Desired(operation, withPreferences: true).Span.SequenceEqual(Desired(operation).Span);

    /// <summary>Whether the request can carry an identity as a precondition.</summary>
    public static bool CanCarryPrecondition(ExecutionJob job, string identity) =>
        job.Operation.BodyHash.IsEmpty && (job.Operation.BodySize == 0 || !job.Operation.Body.IsEmpty)
        && !IdentityDigests.AreIn(identity) && WithPrecondition(job with { Precondition = identity }, job.Operation.Body) is not null;

    /// <inheritdoc cref="OwnerTranslator.WhyAwaited"/>
    public string? WhyOwnerIsAwaited(DecodedOperation operation) => owners.WhyAwaited(operation);

    /// <inheritdoc cref="GeneratedValues.WhyNotReproducible"/>
    public string? WhyNotReproducible(ExecutionJob job) => _generated.WhyNotReproducible(job);

    /// <summary>A deletion that came by another path of its replicant, rewritten to the create's path; null for other jobs.</summary>
    public static ExecutionJob? ByRecordedPath(ExecutionJob job)
    {
        var operation = job.Operation;
        if (operation.Kind != OperationKind.Delete) return null;
        if (operation.ResourceProfile is not { HasSeveralPaths: true, IsItemBeside: false }) return null;
        var (recorded, path) = (job.View.Key.ItemPath(), operation.Path);
        if (path.TrimEnd('/') == recorded) return null;
        return job with { Operation = operation with { Target = recorded + operation.Query } };
    }

    private static InstanceRequest WithBody(InstanceRequest request, ReadOnlyMemory<byte> body) =>
        request with { Body = new MemoryBody(body), BodySize = body.Length };

    private static ReadOnlyMemory<byte>? WithPrecondition(ExecutionJob job, ReadOnlyMemory<byte> body) =>
        job is { Precondition.Length: > 0, Operation: var operation } && operation.ResourceProfile is { } resource
            ? Preconditions.Put(resource, operation.Method, operation.MediaType(), operation.Target, body, job.Precondition, job.Decides)
            : Absent.Bytes;

    // A client's conditional headers refer to the state at the deciding site, which has judged them.
    // The headers that assert a user, and those by which the user acts as another, come with the caller.
    private static byte[] HeadersOf(DecodedOperation operation, Caller caller, bool decides)
    {
        var proxy = operation.Rules.FrontProxy;
        var settled = ExpectedVersion.Of(operation) is { ReplacesTag: true } ? OwnRevision.IfMatch : null;
        var recorded = HeaderLines.Where(operation.Headers.Span, name =>
            !OperationHeaders.IsForAgents(name) && proxy?.IsUserHeader(name) != true && !ActingHeaders.Has(name)
            && (decides || operation.ResourceProfile?.Places.Contains($"{name}:", StringComparer.OrdinalIgnoreCase) != true)
            && !name.Equals(settled, StringComparison.OrdinalIgnoreCase)
            && (decides || !Conditionals.Contains(name, StringComparer.OrdinalIgnoreCase)));
        return caller.Headers.IsEmpty ? recorded : [.. recorded, .. caller.Headers.Span];
    }

    // A star is no tag of any site.
    private static byte[] WithOwnConditions(ReadOnlyMemory<byte> headers, ExecutionJob job)
    {
        var (lines, operation) = (headers.ToArray(), job.Operation);
        foreach (var name in job.IsTagDemanded ? Conditionals : [])
        {
            if (operation.Header(name) == "*") lines = HeaderLines.With(lines, name, "*");
        }

        lines = job.Tag?.InHeaders(lines, operation) ?? lines;
        return job.Revision?.InHeaders(lines, operation) ?? lines;
    }

    // The profile's parameters for following sites go first: of a parameter that is given twice, the first counts.
    private string TargetOf(DecodedOperation operation, bool decides)
    {
        var target = ids.LocalTarget(operation);
        var rule = decides ? null : operation.ResourceProfile?.Operations.FirstOrDefault(declared =>
            declared.Elsewhere.Length > 0 && declared.Method == operation.Method && declared.ContentTypes.Contains(operation.MediaType()));
        if (rule is null) return target;
        var query = target.IndexOf('?', StringComparison.Ordinal);
        return query < 0 ? $"{target}?{rule.Elsewhere}" : $"{target[..query]}?{rule.Elsewhere}&{target[(query + 1)..]}";
    }

    /// <summary>The kind whose site-specific fields a following site does not get from an operation's body.</summary>
    public static ResourceProfile? FollowerRules(DecodedOperation operation, bool withPreferences) =>
        operation.KindOfBody is not { } resource ? null
        : operation.Method == "PUT" ? resource
        : RequestBodies.AsChosen(resource, withPreferences);

    // ---- large bodies ----

    // A large object that may name owners is edited in memory like a small one: another site's owners would get it garbage-collected.
    // So is one whose lists may need their site-specific values.
    private async Task<ExecutionJob> LoadIfEditedAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var operation = job.Operation;
        if (operation.BodyHash.IsEmpty || operation.BodySize > Bounds.OwnedObjectSizeMax) return job;
        var hasLists = operation.IsJson() && operation.ResourceProfile?.SiteSpecific.Any(SiteFields.IsInElements) == true;
        if (operation.ResourceProfile?.Owners is null && !hasLists) return job;
        return job with { Operation = operation.WithBody(await LoadBodyAsync(job, cancellation)) };
    }

    /// <summary>An operation's body in memory, with meta-ids. The caller has bounded its size.</summary>
    public async Task<ReadOnlyMemory<byte>> LoadBodyAsync(ExecutionJob job, CancellationToken cancellation)
    {
        if (job.Operation.BodyHash.IsEmpty) return job.Operation.Body;
        await using var blob = await OpenAsync(job, cancellation);
        await DocumentShare.CoverAsync(DocumentShare.CostOf(job.Operation.BodySize));
        var body = new ArrayBufferWriter<byte>((int)job.Operation.BodySize);
        for (ReadOnlyMemory<byte> piece; !(piece = await blob.ReadAsync()).IsEmpty;) body.Write(piece.Span);
        await DocumentShare.CoverAsync(body.WrittenMemory);
        return body.WrittenMemory;
    }

    // A blob is stored once, with meta-ids, and each site puts its own ids in as it sends it.
    // Site-specific values are only taken out of a blob. Of the replica it gets nothing but the revision.
    private async Task<(InstanceRequest Request, IAsyncDisposable? Body)> WithBlobAsync(
        InstanceRequest request, ExecutionJob job, CancellationToken cancellation)
    {
        // A translated body goes out chunked. Its length cannot be known before, since another replicant may become known meanwhile.
        if (ids.LocalTranslator(job.Operation) is { } translator)
        {
            var blob = await OpenAsync(job, cancellation);
            BodySource edited = NewEdit() is { } edit ? new EditedBody(blob, edit) : blob;
            return (request with { Body = new TranslatedBody(edited, translator) }, blob);
        }

        if (NewEdit() is not { } measuring)
        {
            var whole = await OpenAsync(job, cancellation);
            return (request with { Body = whole, BodySize = job.Operation.BodySize }, whole);
        }

        // An edited body is read once for its length.
        var size = 0L;
        await using (var measured = new EditedBody(await OpenAsync(job, cancellation), measuring))
        {
            for (ReadOnlyMemory<byte> piece; !(piece = await measured.ReadAsync()).IsEmpty;) size += piece.Length;
        }

        var body = new EditedBody(await OpenAsync(job, cancellation), NewEdit()!);
        return (request with { Body = body, BodySize = size }, body);

        BodyEdit? NewEdit() => job.Decides || FollowerRules(job.Operation, !job.DropsPreferences) is not { } rules ? null
            : job.Operation.IsJson() && job.Revision?.NewEdit(rules) is { } withRevision ? withRevision
            : RequestBodies.SiteSpecificEdit(rules, job.Operation.MediaType());
    }

    private async Task<ContentBody> OpenAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var (operation, hash) = (job.Operation, ContentHash.Read(job.Operation.BodyHash.Span));
        var mayCompress = !BodyFinder.IsPlainType(operation.MediaType())
            && !operation.Profile.MayHoldCredentials(Encoding.UTF8.GetBytes(operation.Target));
        return new(await blobs.OpenAsync(hash, operation.BodySize, job.BodyHolders, cancellation, mayCompress));
    }
}
