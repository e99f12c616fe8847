using System.Buffers;
using System.Text;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Calls.Rewrites;

/// <summary>The ids of this site's replicas, and what of their paths only replication knows.</summary>
internal interface IReplicaIds : IIdMap
{
    /// <summary>The name under which ids of a replicant's kind are known here: see <see cref="IIdMap"/>.</summary>
    string ResourceOf(ReplicantKey key, string resource, string id);

    /// <summary>The collection in the key of the replicant that a normalized path names here; null when it names none.</summary>
    string? CollectionOfReplicaAt(string service, string path);

    /// <summary>Whether a path is that of a collection that has replicants.</summary>
    bool IsCollection(string service, ReadOnlySpan<byte> path);

    /// <summary>
    /// Notes the id that the service has given to a new resource. A service that was put back to a backup, or counts from its highest
    /// number, may give a replica's again. That replica is then verified before any operation reaches it.
    /// </summary>
    /// <param name="created">The new resource, with its meta-id if it has one.</param>
    /// <param name="localId">Its id here.</param>
    /// <param name="headers">The create's headers. Another tenant may have the same id.</param>
    /// <returns>Whether another replicant's replica had the id.</returns>
    bool NoteCreated(ReplicantKey created, string localId, ReadOnlyMemory<byte> headers);
}

/// <summary>
/// Translates the ids of replicants whose replicas here have others: what goes to this site's service instance has local
/// ids, what comes from it has meta-ids. Services without such replicants pay one look-up in memory.
/// </summary>
internal sealed class IdTranslation(IReplicaIds ids)
{
    /// <summary>Whether anything that a service gets or answers may have to be translated; false is certain.</summary>
    public bool IsNeeded(ServiceProfile profile, string name) => ids.HasAnyFor(profile, name);

    /// <summary>
    /// The meta-id of what has an id here, beside a replicant of the same collection;
    /// null when it is none's that differs.
    /// </summary>
    public string? MetaIdOf(ReplicantKey beside, string resource, string localId) =>
        ids.TryToMeta(beside.Service, ids.ResourceOf(beside, resource, localId), Encoding.UTF8.GetBytes(localId), out var metaId)
            ? metaId
            : null;

    /// <inheritdoc cref="IIdMap.MetaPathOf"/>
    public string MetaPathOf(string service, string path) => ids.HasAny(service) ? ids.MetaPathOf(service, path) : path;

    /// <summary>Whether a normalized path names a replicant here.</summary>
    public bool IsReplicaAt(string service, string path) => ids.CollectionOfReplicaAt(service, path) is not null;

    /// <inheritdoc cref="IReplicaIds.NoteCreated"/>
    public bool NoteCreated(ReplicantKey created, string localId, ReadOnlyMemory<byte> headers) =>
        ids.NoteCreated(created, localId, headers);

    /// <summary>Translates a request for the instance here; and says how its answer is.</summary>
    /// <exception cref="IOException">The client was lost while a small body was read.</exception>
    public async ValueTask<Rewriting> PrepareAsync(PlannedRequest request)
    {
        var (exchange, head) = (request.Exchange, request.Exchange.Request);
        var service = request.Profile.Named(request.Service);
        var target = request.Question is { } question ? question.Target.ToArray() : exchange.Target.ToArray();
        var resource = ResourceOf(service, target, out var resourceName);
        var (local, isPost) = (ToLocal(target, service), head.Method == HttpMethod.Post);

        // A service here was given local ids, and goes on with them: whoever asks by these is answered in the same.
        var isOfService = exchange.Origin.Link is null && ReferenceEquals(local, target)
            && new HeadFields(head).HasAny(service.Correlation.Match);
        var rewriting = new Rewriting(local, request.OpenBody, head.ContentLength, isOfService ? static (_, _, _) => null : ToMeta);
        if (!SendsJson(request) || !New(Direction.ToLocal).IsNeeded) return rewriting;

        // A small one keeps a length, which not every service can do without.
        if (head.Framing != BodyFraming.Length || head.ContentLength > Bounds.BodyMemorySizeMax)
            return rewriting with { Body = () => new TranslatedBody(request.OpenBody(), New(Direction.ToLocal)) };
        await exchange.ContinueAsync();
        var translated = Translate(await ReadAsync(exchange, request.OpenBody()), New(Direction.ToLocal));
        return rewriting with { Body = () => new MemoryBody(translated), BodyLength = translated.Length };

        JsonTranslator New(Direction direction) => new(service, resource, direction, ids, resourceName, TargetParts.PathOf(target));

        BodySource? ToMeta(ResponseHead answered, BodySource answer, HeadEdits edits)
        {
            var collection = isPost && answered.Status == 201 ? CollectionOf(local) : "";
            var created = collection.Length == 0 ? null : service.Paths.Match(Encoding.ASCII.GetBytes(collection)).Resource;
            if (created is not null && answered.TryGet(KnownField.Location, out var location)
                && IsReused(CreatedId.InLocation(service, TargetParts.PathOf(local), answered.Value(location))))
            {
                return null;
            }

            TranslateLinks(answered, edits, service);
            if (!IsJson(answered) || New(Direction.ToMeta) is not { IsNeeded: true } translator) return null;
            edits.Removed |= KnownField.ContentLength.Bit();
            return created is null ? new TranslatedBody(answer, translator) : new CreatedBody(answer, translator, new(created), IsReused);

            bool IsReused(string? id) => id is not null
                && ids.NoteCreated(new(service.Name, collection, ""), id, BufferedResponse.HeadersOf(head, KnownFields.AssertedUser));
        }
    }

    /// <summary>Translates the answer to an operation.</summary>
    public BufferedResponse ToMeta(BufferedResponse answer, Operation operation, ServiceProfile profile)
    {
        if (TranslatorFor(operation, profile) is not { } translator) return answer;
        var headers = TranslateFields(answer.Headers, profile.Named(operation.Replicant.Service));
        return answer with { Body = Translate(answer.Body, translator), Headers = headers };
    }

    /// <summary>A translator of the JSON response to an operation; null when the service has no ids to translate.</summary>
    public JsonTranslator? TranslatorFor(Operation operation, ServiceProfile profile)
    {
        var replicant = operation.Replicant;
        if (!IsNeeded(profile, replicant.Service)) return null;
        var service = profile.Named(replicant.Service);
        var resource = service.Resources.GetValueOrDefault(operation.Resource);
        var name = resource is { Collection.IsConvention: true } ? replicant.Collection : operation.Resource;

        // The path of a create need not name the parents of what it makes.
        var path = Encoding.UTF8.GetBytes(operation.Kind == OperationKind.Create ? $"{replicant.Collection}/-" : operation.Target);
        return new JsonTranslator(service, resource, Direction.ToMeta, ids, name, TargetParts.PathOf(path));
    }

    /// <summary>A translator of the JSON body that belongs to a target; null when nothing of it is to be translated.</summary>
    public JsonTranslator? TranslatorFor(string target, ServiceProfile profile, string name, Direction direction, MatchedPath? known = null)
    {
        if (!IsNeeded(profile, name)) return null;
        var service = profile.Named(name);
        var bytes = Encoding.ASCII.GetBytes(target);
        var path = TargetParts.PathOf(bytes);
        if (known is null || !path.SequenceEqual(known.Bytes)) known = new(service.Paths, path.ToArray());
        var resource = ResourceOf(service, bytes, out var resourceName, known);
        var translator = new JsonTranslator(service, resource, direction, ids, resourceName, path, known);
        return translator.IsNeeded ? translator : null;
    }

    /// <summary>Translates a body that is in memory.</summary>
    public ReadOnlyMemory<byte> Translate(
        ReadOnlyMemory<byte> body, string target, ServiceProfile profile, string name, Direction direction, MatchedPath? known = null) =>
        !body.IsEmpty && TranslatorFor(target, profile, name, direction, known) is { } translator ? Translate(body, translator) : body;

    /// <summary>Translates a target.</summary>
    public string Translate(string target, ServiceProfile profile, string name, Direction direction, MatchedPath? known = null)
    {
        if (!IsNeeded(profile, name)) return target;
        var output = new ArrayBufferWriter<byte>(target.Length + 64);
        return new TargetTranslator(profile.Named(name), direction, ids, known).TryTranslate(Encoding.ASCII.GetBytes(target), output)
            ? Encoding.ASCII.GetString(output.WrittenSpan)
            : target;
    }

    private static ReadOnlyMemory<byte> Translate(ReadOnlyMemory<byte> body, JsonTranslator translator)
    {
        var output = new ArrayBufferWriter<byte>(body.Length + 64);
        translator.Feed(body.Span, output);
        translator.Complete(output);
        return output.WrittenMemory;
    }

    // By convention a path does not tell whether it is a collection; that of a replicant is one.
    private ResourceProfile? ResourceOf(
        ServiceProfile service, ReadOnlySpan<byte> target, out string resourceName, MatchedPath? known = null)
    {
        var path = TargetParts.PathOf(target);
        var match = known is null ? service.Paths.Match(path) : known.MatchOf(path);
        resourceName = ResourceNames.Of(match, path);
        if (match.Kind != PathKind.Convention) return match.Resource;
        var whole = Encoding.ASCII.GetString(path).TrimEnd('/');
        if (IsCollection(whole) || IsCollection(ids.MetaPathOf(service.Name, whole))) resourceName = whole;
        else if (ids.CollectionOfReplicaAt(service.Name, whole) is { } collection) resourceName = collection;
        return match.Resource;

        bool IsCollection(string candidate) => ids.IsCollection(service.Name, Encoding.ASCII.GetBytes(candidate));
    }

    // The path of a create, without a format suffix.
    private static string CollectionOf(byte[] target)
    {
        var path = Encoding.ASCII.GetString(TargetParts.PathOf(target)).TrimEnd('/');
        return path.EndsWith(".json", StringComparison.Ordinal) ? path[..^".json".Length] : path;
    }

    private byte[] ToLocal(byte[] target, ServiceProfile service)
    {
        var output = new ArrayBufferWriter<byte>(target.Length + 64);
        return new TargetTranslator(service, Direction.ToLocal, ids).TryTranslate(target, output) ? output.WrittenSpan.ToArray() : target;
    }

    private static async ValueTask<ReadOnlyMemory<byte>> ReadAsync(Exchange exchange, BodySource source)
    {
        var body = new ArrayBufferWriter<byte>((int)exchange.Request.ContentLength + 1);
        exchange.ArmBody();
        for (ReadOnlyMemory<byte> piece; !(piece = await source.ReadAsync()).IsEmpty; exchange.ArmBody()) body.Write(piece.Span);
        exchange.Disarm();
        return body.WrittenMemory;
    }

    private void TranslateLinks(ResponseHead head, HeadEdits edits, ServiceProfile service)
    {
        if (!head.TryGet(KnownField.Location, out var line)) return;
        var output = new ArrayBufferWriter<byte>(256);
        if (!new TargetTranslator(service, Direction.ToMeta, ids).TryTranslate(head.Value(line), output)) return;
        edits.Removed |= KnownField.Location.Bit();
        edits.Added.Add("Location"u8, output.WrittenSpan);
    }

    private ReadOnlyMemory<byte> TranslateFields(ReadOnlyMemory<byte> fields, ServiceProfile service)
    {
        const string Name = "Location: ";
        var lines = Encoding.Latin1.GetString(fields.Span).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
        for (var i = 0; i < lines.Length; i++)
        {
            if (!lines[i].StartsWith(Name, StringComparison.OrdinalIgnoreCase)) continue;
            var output = new ArrayBufferWriter<byte>(256);
            if (new TargetTranslator(service, Direction.ToMeta, ids)
                .TryTranslate(Encoding.Latin1.GetBytes(lines[i][Name.Length..]), output))
                lines[i] = Name + Encoding.Latin1.GetString(output.WrittenSpan);
        }

        return Encoding.Latin1.GetBytes(string.Concat(lines.Select(line => line + "\r\n")));
    }

    // A question that is asked for a client's request does not have that request's body.
    private static bool SendsJson(in PlannedRequest request) =>
        request.Question is null && IsJson(request.Exchange.Request) && request.Exchange.Request.Framing != BodyFraming.None;

    private static bool IsJson(MessageHead head) =>
        head.TryGet(KnownField.ContentType, out var type) && head.Value(type).IndexOf("json"u8) >= 0
        && !head.TryGet("content-encoding"u8, out _);
}
