using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Traces;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using Cheops.Store.Contents;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Writes.Capture;

/// <summary>
/// Reads a request's body and makes the operation. The operation has meta-ids, no credential in clear, and every value that each site's
/// service would otherwise choose differently.
/// </summary>
/// <remarks>
/// Credentials are taken out of the known headers, out of other headers whose names say that they hold one, and out of the query. A body
/// past <see cref="Bounds.BodyMemorySizeMax"/> is stored once as a blob, and each site puts its own ids in as it sends it.
/// </remarks>
internal sealed class OperationCapture(ReplicationContext context, SealedCredentials credentials, LocalInstance instance) : IWriteStep
{
    private const string NameNotGenerated =
        "the request leaves the name to the service, so each site would generate a different one. Give the resource a name";

    private const string NoCollection =
        "a path of one segment has no collection, and a replicant must be in one. Send the request to each site, "
        + "with that site as its scope";

    private static readonly ulong NotRecorded = new[]
    {
        KnownField.Host, KnownField.ContentLength, KnownField.TransferEncoding, KnownField.Connection, KnownField.KeepAlive,
        KnownField.ProxyConnection, KnownField.ProxyAuthorization, KnownField.TE, KnownField.Trailer, KnownField.Upgrade,
        KnownField.Http2Settings, KnownField.Expect, KnownField.Scope, KnownField.Via, KnownField.Forwarded, KnownField.XForwardedFor,
        KnownField.XForwardedProto, KnownField.XForwardedHost, KnownField.XForwardedPort, KnownField.XForwardedPrefix,
        KnownField.TraceParent, KnownField.TraceState, KnownField.Baggage, KnownField.Date, KnownField.Cheops,
    }.Aggregate(KnownFields.Credentials | KnownFields.RequestIds | KnownFields.AssertedUser, static (bits, header) => bits | header.Bit());

    /// <inheritdoc/>
    /// <exception cref="ContentException">The body cannot be stored.</exception>
    /// <exception cref="IOException">The client was lost, or its body is no valid HTTP.</exception>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (request, shape, exchange) = (write.Request, write.Shape, write.Request.Exchange);
        if (shape.Collection.Length == 0) return ReplicationProblems.NotReplicable(NoCollection);
        var id = instance.Operations.NewId();
        var sealedCredentials = await SealAsync(write, write.Sites, id);
        var headers = HeadersOf(request);
        var (method, sentTarget) = (MethodOf(request), Encoding.ASCII.GetString(exchange.Target));
        var isJson = RequestBodies.IsJson(HeaderLines.MediaType(HeaderLines.ValueOf(headers.Span, "Content-Type")));
        var (hasBody, name) = (exchange.Body.Framing != BodyFraming.None, new BodyIdReader(shape.Resource));
        var (body, hash, size) = await ExamineBodyAsync(write, name, hasBody, isJson);

        var key = new ReplicantKey(request.Service, shape.Collection, shape.MetaId);
        if (shape is { Kind: OperationKind.Create, MetaId: "", Resource.IdChosenBy: IdChooser.Client })
        {
            var (metaId, named) = ChooseId(shape.Resource, name, body, isStored: !hash.IsEmpty);
            if (metaId is not null) (key, body) = (key with { MetaId = metaId }, named);
            else if (name.NamePrefix.Length > 0 && !write.IsSiteLocal) return ReplicationProblems.NotReplicable(NameNotGenerated);
        }

        // Services generate a password only for what a POST creates.
        if (!body.IsEmpty && method == "POST" && isJson) body = GeneratedPasswords.Put(shape.Resource, body, instance.Operations.Random);

        var target = instance.Translation.Translate(sentTarget, request.Profile, request.Service, Direction.ToMeta);
        var operation = context.Decode(new Operation
        {
            Id = id,
            Kind = shape.Kind!.Value,
            Operator = (byte)write.Plan.Operator,
            RetrySafety = RetrySafetyOf(shape, key, method, body),
            Origin = context.Site,
            IsOriginProven = true,
            Replicant = key,
            Resource = shape.Resource.RecordedName,
            Method = method,
            Target = QueryCredentials.Redact(target).Target,
            Headers = headers,
            HasBody = hasBody,
            Body = body,
            BodyHash = hash,
            BodySize = hash.IsEmpty ? body.Length : size,
            User = request.User?.Name ?? "",
            UserGroups = request.User?.Groups ?? [],
            Credentials = sealedCredentials,
            AtUnixMs = instance.Operations.NowUnixMs,
        });
        if (request.Workflow?.Scope is { } scope && OtherBindings.MayMatter(scope, request.Service))
            operation = operation.Within(scope.ToString());
        operation = Named(operation, request);
        if (operation.ExceededLimit() is { } limit) return ReplicationProblems.NotReplicable($"{method} {shape.Collection}: {limit}");
        write.Operation = OperationTrace.Record(operation, exchange);
        return null;
    }

    /// <summary>Gives a write's operation a new id, and credentials for other sites than it was captured for.</summary>
    public async Task<DecodedOperation> ReissueAsync(WriteContext write, ImmutableArray<string> sites)
    {
        var id = instance.Operations.NewId();
        var reissued = write.Operation with { Id = id, Credentials = await SealAsync(write, sites, id) };
        return write.Operation = Named(reissued, write.Request) is var named && named.ExceededLimit() is null ? named : reissued;
    }

    private static DecodedOperation Named(DecodedOperation operation, in PlannedRequest request) =>
        Principal.NameOf(request, isChange: true) is { } user
            ? operation with { Headers = OperationHeaders.Naming(operation.Headers.Span, user) }
            : operation;

    private async Task<ImmutableArray<(string Site, ReadOnlyMemory<byte> Sealed)>> SealAsync(
        WriteContext write, ImmutableArray<string> sites, OperationId id)
    {
        await write.Policy.AwaitKeysAsync(context.Mesh, credentials, write.Request, sites);

        // RequireUserName refuses a write whose user has no name, once it is certain that other sites get it.
        await instance.Naming.NameAsync(write.Request, sites);
        return credentials.For(write.Request, sites, id);
    }

    // The id that a create's body names, or a generated one with the body that has it. A stored body cannot be given one.
    private (string? Id, ReadOnlyMemory<byte> Body) ChooseId(
        ResourceProfile resource, BodyIdReader name, ReadOnlyMemory<byte> body, bool isStored)
    {
        if (name.ByProfile is { } given) return (given, body);
        return GenerateId(resource, name) is { } generated && !isStored && RequestBodies.WithId(resource, body, generated) is { } withId
            ? (generated, withId)
            : (null, body);
    }

    // The agent generates an id that the client could have chosen and did not: a UUID, or a name after the client's prefix. All replicas
    // then have the same id, and a create whose response is lost can be looked up.
    private string? GenerateId(ResourceProfile resource, BodyIdReader name) =>
        name.NamePrefix.Length > 0 ? IdShape.MakeName(name.NamePrefix, instance.Operations.Random())
        : resource.Id?.Segments[^1] is "id" or "uuid" ? IdShape.Make(IdKind.Uuid, instance.Operations.Random())
        : null;

    private static string MethodOf(in PlannedRequest request) =>
        RequestShape.IsPutByPost(request) ? "PUT"
        : request.Exchange.Request.Method == HttpMethod.Post ? "POST"
        : Encoding.ASCII.GetString(request.Exchange.Request.MethodBytes);

    private static ReadOnlyMemory<byte> HeadersOf(PlannedRequest request)
    {
        var head = request.Exchange.Request;
        var forwarded = ForwardedFields.Kept(request.Exchange, request.Prefix);
        var proxy = request.Profile.Rules.FrontProxy;
        Principal.AddUser(forwarded, request);
        var own = HeaderLines.Where(
            BufferedResponse.HeadersOf(head, NotRecorded).Span, name => IsRecorded(name) && proxy?.IsUserHeader(name) != true);
        if (request.Exchange.AsksForJson) own = HeaderLines.With(own, "Accept", "application/json");
        return (byte[])[.. "Host: "u8, .. head.Authority, .. "\r\n"u8, .. own, .. forwarded.Written];
    }

    // The agent must read the response, so it asks for all of it, uncompressed.
    private static bool IsRecorded(string header) =>
        !header.Equals("Accept-Encoding", StringComparison.OrdinalIgnoreCase) && !header.Equals("Range", StringComparison.OrdinalIgnoreCase)
        && !SealedCredentials.IsCredential(header) && !ActingHeaders.Has(header);

    // One pass over the body finds the resource's name, and the marks that keep the write at this site.
    private async Task<(ReadOnlyMemory<byte> Body, ReadOnlyMemory<byte> Hash, long Size)> ExamineBodyAsync(
        WriteContext write, BodyIdReader name, bool hasBody, bool isJson)
    {
        var (request, shape) = (write.Request, write.Shape);
        var marks = shape.Kind == OperationKind.Create ? shape.Resource.Never.AddRange(shape.Resource.StaysHere) : shape.Resource.Never;
        var markReader = new MarkReader(shape.Resource.Rules, marks);
        var target = Encoding.ASCII.GetString(request.Exchange.Target);
        var translator = hasBody && isJson
            ? instance.Translation.TranslatorFor(target, request.Profile, request.Service, Direction.ToMeta)
            : null;
        var read = hasBody ? await ReadBodyAsync(write, shape.MetaId.Length == 0 ? name : null, markReader, translator) : default;
        write.IsSiteLocal = markReader.HasAny || RequestMarks.AnyIn(shape.Resource, marks, read.Body);
        return read;
    }

    // The body is stored and hashed with meta-ids, so it is the same for every site. A large one is searched for marks as it streams.
    private async Task<(ReadOnlyMemory<byte> Body, ReadOnlyMemory<byte> Hash, long Size)> ReadBodyAsync(
        WriteContext write, BodyIdReader? name, MarkReader marks, JsonTranslator? translator)
    {
        var (request, exchange) = (write.Request, write.Request.Exchange);
        await exchange.ContinueAsync();

        // A version in the body is judged by this site's service, so a joint version becomes this site's own.
        var source = (write.Examined?.Request ?? request).OpenBody();
        if (OwnVersionsBody.EditFor(context.Site, request.Profile) is { } edit) source = edit(source);
        if (translator is not null) source = new TranslatedBody(source, translator);

        var small = new ArrayBufferWriter<byte>();
        var smallMax = UserNames.BodySizeMax(Bounds.BodyMemorySizeMax, request.User?.Name ?? "", request.User?.Groups ?? []);
        ContentWriter? large = null;
        try
        {
            while (true)
            {
                exchange.ArmBody();
                var reading = source.ReadAsync();
                var piece = reading.IsCompleted ? await reading : await AwaitClientAsync(write, reading);
                if (piece.IsEmpty) break;
                name?.Feed(piece.Span);
                if (large is null && small.WrittenCount + piece.Length <= smallMax)
                {
                    small.Write(piece.Span);
                    continue;
                }

                if (large is null)
                {
                    large = write.Lease.Create();
                    marks.Feed(small.WrittenSpan);
                    await large.AppendAsync(small.WrittenMemory);
                }

                marks.Feed(piece.Span);
                await large.AppendAsync(piece);
            }

            exchange.Disarm();
            if (large is null) return (small.WrittenMemory, default, small.WrittenCount);
            var (hash, size) = await write.Lease.StoreAsync(large);
            return (default, hash, size);
        }
        finally
        {
            if (large is not null) await large.DisposeAsync();
        }
    }

    // A write that waits for its client is no load, and is judged again with its body. That body arrives on a socket thread.
    private static async ValueTask<ReadOnlyMemory<byte>> AwaitClientAsync(WriteContext write, ValueTask<ReadOnlyMemory<byte>> reading)
    {
        write.PlaceInLoad?.Dispose();
        write.PlaceInLoad = null;
        var piece = await reading;
        await Scheduling.Yield();
        return piece;
    }

    private static RetrySafety RetrySafetyOf(RequestShape shape, ReplicantKey key, string method, ReadOnlyMemory<byte> body)
    {
        if (shape.Kind != OperationKind.Create || method != "POST")
            return shape.IsIdempotent ? RetrySafety.Idempotent : RetrySafety.JournalFirst;
        var canBeLookedUp = key.MetaId.Length > 0 || NaturalKey.Of(shape.Resource, body.Span) is not null;
        return canBeLookedUp ? RetrySafety.VerifyByLookup : RetrySafety.JournalFirst;
    }
}
