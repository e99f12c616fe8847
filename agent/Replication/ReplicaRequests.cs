using System.Buffers;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.State;
using Cheops.Agent.Translation;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Contents;

namespace Cheops.Agent.Replication;

/// <summary>Turns a recorded operation into the request that this site's service gets, and its answer into ids.</summary>
/// <param name="site">This site.</param>
/// <param name="profiles">What is known of the services.</param>
/// <param name="contents">Large bodies.</param>
/// <param name="ids">Translates ids that differ here.</param>
/// <param name="chance">Where meta-ids come from.</param>
internal sealed partial class ReplicaRequests(string site, ProfileSet profiles, Contents contents, IdTranslation ids, Chance chance)
{
    /// <summary>Translates owners; null where nothing is known of replicants.</summary>
    public Owners? Owners { get; init; }

    private static readonly string[] Conditions = ["if-match:", "if-none-match:", "if-modified-since:", "if-unmodified-since:", "if-range:"];

    // What says by which address the operation's client asked: a service that sends all others to https would tell nothing.
    private static readonly string[] Address = ["Host", "X-Forwarded-Proto", "X-Forwarded-Host", "X-Forwarded-Port"];

    private static readonly byte[] AcceptJson = "Accept: application/json\r\n"u8.ToArray();
    private static readonly byte[] AcceptProtobuf = "Accept: application/vnd.kubernetes.protobuf, application/json\r\n"u8.ToArray();

    /// <summary>What is known of the operation's kind of resource; null when the profile knows it no more.</summary>
    public ResourceProfile? ResourceOf(Operation operation) => ResourceOf(operation.Replicant.Service, operation.Resource);

    /// <summary>What is known of a kind of resource; null when the profile knows it no more.</summary>
    public ResourceProfile? ResourceOf(string service, string resource) => profiles.For(service).Resources.GetValueOrDefault(resource);

    /// <summary>Whether the service's refusal of an operation may pass by itself, as its profile says.</summary>
    public bool MayPass(Operation operation, KeptAnswer refusal) => profiles.For(operation.Replicant.Service).Trial?.MayPass(refusal.Body.Span) == true;

    /// <summary>What an operation has to do with others.</summary>
    public Relation RelationOf(Operation operation) => new(profiles.For(operation.Replicant.Service), operation);

    // ---- the request ----------------------------------------------------------------------------------------------

    /// <summary>Builds the request; its body is to be disposed of.</summary>
    /// <param name="task">The operation.</param>
    /// <param name="caller">As whom.</param>
    /// <param name="replica">The replica here, where <see cref="Replaces"/> is true; else empty.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <exception cref="ContentLostException">No site that is left has the body.</exception>
    /// <exception cref="IOException">The body is not here and cannot be had now.</exception>
    public async Task<(ServiceSend Send, IAsyncDisposable? Body)> BuildAsync(ExecutionTask task, Caller caller, ReadOnlyMemory<byte> replica, CancellationToken cancellation)
    {
        if (!task.Decides && await WithOwnBodyAsync(task, cancellation) is { } whole) task = whole;
        var operation = task.Operation;
        var fields = new ArrayBufferWriter<byte>(operation.Fields.Length + caller.Fields.Length + 1);
        fields.Write(WhenTakenField.Without(FieldsFor(operation.Fields.Span, task.Decides)));
        fields.Write(caller.Fields.Span);
        var send = new ServiceSend(operation.Replicant.Service, operation.Method, Encoding.ASCII.GetBytes(QueryCredentials.Put(TargetFor(operation, task.Decides), caller.Query)), fields.WrittenMemory)
        {
            AsFrontProxy = caller.AsFrontProxy,
        };
        if (!operation.BodyHash.IsEmpty) return await WithContentAsync(send, task, cancellation);
        var body = !operation.HasBody ? default
            : task.Decides ? ToLocal(operation, operation.Body)
            : Fitted(operation, replica) is { } fitted ? ToLocal(operation, fitted)
            : WithHandedOn(task, WithOwners(operation, ForFollower(operation, withPreferred: !task.IsLeftToSite), replica));
        if (Guarded(task, body) is { } guarded) (body, send) = (guarded, send with { Fields = WithMediaType(operation, send.Fields) });
        else if (!operation.HasBody) return (send, null);
        return (send with { Body = new MemoryBody(body), BodySize = body.Length }, null);
    }

    // A large object that may name owners is changed as a whole, as a small one is: those of another site would be its end here.
    private async Task<ExecutionTask?> WithOwnBodyAsync(ExecutionTask task, CancellationToken cancellation)
    {
        var operation = task.Operation;
        if (operation.BodyHash.IsEmpty || operation.BodySize > Bounds.OwnedObjectSizeMax || ResourceOf(operation)?.Owners is null) return null;
        var body = new ArrayBufferWriter<byte>((int)operation.BodySize);
        await using var kept = await OpenAsync(task, cancellation);
        for (ReadOnlyMemory<byte> piece; !(piece = await kept.ReadAsync()).IsEmpty;) body.Write(piece.Span);
        return task with { Operation = operation with { Body = body.WrittenMemory, BodyHash = default } };
    }

    private async Task<ContentBody> OpenAsync(ExecutionTask task, CancellationToken cancellation) =>
        new(await contents.OpenAsync(ContentHash.Read(task.Operation.BodyHash.Span), task.Operation.BodySize, task.Holders, cancellation));

    /// <summary>Whether the request replaces at another site what it must fit to the replica there.</summary>
    public bool Replaces(Operation operation) =>
        (operation is { Method: "PUT", Body.IsEmpty: false } && (IsJson(operation) || IsProtobuf(operation)) && ResourceOf(operation) is { SiteSpecific.IsEmpty: false } or { Fixed.IsEmpty: false })
        || Owners?.ArePatched(operation) == true;

    private ReadOnlyMemory<byte>? Fitted(Operation operation, ReadOnlyMemory<byte> replica) =>
        replica.IsEmpty || operation.Method != "PUT" ? null : SiteFields.Fit(RequestBodies.AsReplaced(ResourceOf(operation)!), operation.Body, replica);

    // What is taken out of a body that is kept is known only when it was read once. How long ids make it is not known before it is
    // sent: another replicant may become known meanwhile.
    private async Task<(ServiceSend Send, IAsyncDisposable? Body)> WithContentAsync(ServiceSend send, ExecutionTask task, CancellationToken cancellation)
    {
        var operation = task.Operation;
        if (Translator() is { } translator)
        {
            var kept = await OpenAsync(task, cancellation);
            BodySource edited = task.Decides || Edit() is not { } edit ? kept : new EditedBody(kept, edit);
            return (send with { Body = new TranslatedBody(edited, translator) }, kept);
        }

        if (task.Decides || Edit() is not { } measuring)
        {
            var whole = await OpenAsync(task, cancellation);
            return (send with { Body = whole, BodySize = operation.BodySize }, whole);
        }

        var size = 0L;
        await using (var measured = new EditedBody(await OpenAsync(task, cancellation), measuring))
        {
            for (ReadOnlyMemory<byte> piece; !(piece = await measured.ReadAsync()).IsEmpty;) size += piece.Length;
        }

        var body = new EditedBody(await OpenAsync(task, cancellation), Edit()!);
        return (send with { Body = body, BodySize = size }, body);

        JsonTranslator? Translator() => IsJson(operation)
            ? ids.TranslatorFor(operation.Target, profiles.For(operation.Replicant.Service), operation.Replicant.Service, Direction.ToLocal)
            : null;

        BodyEdit? Edit() => ForOthers(operation, withPreferred: !task.IsLeftToSite) is { } resource ? RequestBodies.SiteSpecificEdit(resource, MediaTypeOf(operation)) : null;
    }

    /// <summary>A request that reads what stands at a target here, in JSON.</summary>
    /// <param name="operation">For which operation.</param>
    /// <param name="target">What is read.</param>
    /// <param name="caller">As whom.</param>
    /// <param name="asSent">Whether it is to be held against the operation's body: one in Kubernetes' protobuf is read in that, where the service has it.</param>
    public static ServiceSend Reading(Operation operation, string target, Caller caller, bool asSent = false)
    {
        var address = string.Concat(Address.Select(name => FieldText.ValueOf(operation.Fields.Span, name) is { Length: > 0 } value ? $"{name}: {value}\r\n" : ""));
        return new ServiceSend(
            operation.Replicant.Service, "GET", Encoding.ASCII.GetBytes(QueryCredentials.Add(target, caller.Query)),
            (byte[])[.. Encoding.Latin1.GetBytes(address), .. asSent && IsProtobuf(operation) ? AcceptProtobuf : AcceptJson, .. caller.Fields.Span])
        {
            AsFrontProxy = caller.AsFrontProxy,
        };
    }

    // What a client made depend on the state at one site says nothing of another: the deciding site has judged it. What tells of the
    // user comes with the caller.
    private static ReadOnlySpan<byte> FieldsFor(ReadOnlySpan<byte> fields, bool decides)
    {
        var lines = Encoding.Latin1.GetString(fields).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
        var kept = lines.Where(line => !UserCalls.IsOfUser(line) && (decides || !Conditions.Any(condition => line.StartsWith(condition, StringComparison.OrdinalIgnoreCase))));
        return Encoding.Latin1.GetBytes(string.Concat(kept.Select(line => line + "\r\n")));
    }

    // Of a parameter that is given twice, the first counts.
    private string TargetFor(Operation operation, bool decides)
    {
        var target = LocalTarget(operation);
        if (decides || ResourceOf(operation)?.Operations.FirstOrDefault(one => one.Elsewhere.Length > 0 && one.Method == operation.Method && one.ContentTypes.Contains(MediaTypeOf(operation))) is not { } known) return target;
        var query = target.IndexOf('?', StringComparison.Ordinal);
        return query < 0 ? $"{target}?{known.Elsewhere}" : $"{target[..query]}?{known.Elsewhere}&{target[(query + 1)..]}";
    }

    /// <summary>The target of the operation's request at this site.</summary>
    public string LocalTarget(Operation operation) =>
        ids.Translate(operation.Target, profiles.For(operation.Replicant.Service), operation.Replicant.Service, Direction.ToLocal);

    /// <summary>The path of the operation's request at this site.</summary>
    public string LocalPath(Operation operation) => LocalTarget(operation).Split('?')[0];

    /// <summary>The path of the operation's item at this site.</summary>
    public string ItemPath(ExecutionTask task) => ItemPath(task.State.Key, task.Replicant?.LocalIds.GetValueOrDefault(site) ?? task.State.Key.MetaId);

    /// <summary>The path of an item here.</summary>
    public static string ItemPath(ReplicantKey key, string id) => Encoding.ASCII.GetString(IndexKeys.ItemPath(key, id));

    /// <summary>The request's body as another site than the deciding one gets it: without what belongs to a site, with the ids of this one.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="withPreferred">Whether with what the site may not be able to give.</param>
    public ReadOnlyMemory<byte> ForFollower(Operation operation, bool withPreferred = false) =>
        ToLocal(operation, ForOthers(operation, withPreferred) is { } resource ? RequestBodies.WithoutSiteSpecific(resource, MediaTypeOf(operation), operation.Body) : operation.Body);

    /// <summary>The request's body without what belongs to a site, with the ids that all sites know.</summary>
    public ReadOnlyMemory<byte> ForAll(Operation operation) => ResourceOf(operation) is { } resource ? RequestBodies.WithoutSiteSpecific(resource, MediaTypeOf(operation), operation.Body) : operation.Body;

    private ResourceProfile? ForOthers(Operation operation, bool withPreferred) =>
        ResourceOf(operation) is { } resource ? operation.Method == "PUT" ? resource : RequestBodies.AsChosen(resource, withPreferred) : null;

    private ReadOnlyMemory<byte> WithOwners(Operation operation, ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> replica) => Owners?.Put(operation, body, replica) ?? body;

    /// <summary>Whether the operation wishes for something that a site may not be able to give.</summary>
    public bool Prefers(Operation operation) =>
        operation.Method != "PUT" && ResourceOf(operation) is { Preferred.IsEmpty: false } && !ForFollower(operation, withPreferred: true).Span.SequenceEqual(ForFollower(operation).Span);

    /// <summary>Whether the request's body is an object in Kubernetes' protobuf.</summary>
    public static bool IsProtobuf(Operation operation) => operation.Body.Span.StartsWith(KubernetesObject.Magic);

    private ReadOnlyMemory<byte> ToLocal(Operation operation, ReadOnlyMemory<byte> body)
    {
        var service = operation.Replicant.Service;
        return IsJson(operation) ? ids.Translate(body, operation.Target, profiles.For(service), service, Direction.ToLocal) : body;
    }

    /// <summary>How the service merges the request's body with what is there.</summary>
    public static Merging MergingOf(Operation operation) =>
        MediaTypeOf(operation) is var type && (type.Contains("strategic-merge", StringComparison.Ordinal) || type.Contains("apply-patch", StringComparison.Ordinal)) ? Merging.ByKey : Merging.Replacing;

    /// <summary>Whether the request's body is JSON that stands for what it changes: a representation, or what is merged with it.</summary>
    public static bool IsMerged(Operation operation) => IsJson(operation) && !IsProtobuf(operation) && !IsPatch(operation);

    /// <summary>Whether the request's body is a JSON Patch (RFC 6902).</summary>
    public static bool IsPatch(Operation operation) => MediaTypeOf(operation).Contains("json-patch", StringComparison.Ordinal);

    /// <summary>Whether the request's body is JSON.</summary>
    public static bool IsJson(Operation operation) => RequestBodies.IsJson(MediaTypeOf(operation));

    private static string MediaTypeOf(Operation operation) => FieldText.MediaType(FieldText.ValueOf(operation.Fields.Span, "Content-Type"));

    // ---- ids ----------------------------------------------------------------------------------------------------------

    /// <summary>The natural key of what a create makes, and the target here that lists what may have it; null when nothing tells.</summary>
    public (NaturalKey Key, string Target)? KeyOf(Operation operation)
    {
        if (ResourceOf(operation) is not { } resource || NaturalKey.Of(resource, ToLocal(operation, operation.Body).Span) is not { } key) return null;
        var path = Encoding.ASCII.GetBytes(LocalPath(operation));
        return (key, key.Target(profiles.For(operation.Replicant.Service).Paths.Match(path), path));
    }

    /// <summary>The local id of what a create has made, and the meta-id for a replicant that has none yet.</summary>
    /// <param name="task">The operation.</param>
    /// <param name="local">The local id as the service told it; empty when it did not.</param>
    public (string LocalId, string MetaId) IdsOf(ExecutionTask task, string local)
    {
        if (task.Operation.Kind != OperationKind.Create) return ("", "");
        if (task.State.Key.MetaId.Length > 0) return (local.Length > 0 ? local : task.State.Key.MetaId, "");
        return local.Length == 0 ? ("", task.State.Id.ToString()) : (local, MetaIdFor(local, ResourceOf(task.Operation)));
    }

    /// <summary>Whether what has an id here is the replica of another replicant.</summary>
    public bool IsAnothers(ExecutionTask task, string localId) =>
        ids.MetaIdOf(task.State.Key, task.Operation.Resource, localId) is { } metaId && metaId != task.State.Key.MetaId;

    /// <summary>Whether the replica here is what another create has made. That of a later one is not made here before this one is done.</summary>
    public bool IsOfAnotherCreate(ExecutionTask task) =>
        task.Replicant is { } known && known.CreatedBy != task.State.Makes && known.LocalIds.ContainsKey(site);

    /// <summary>A meta-id for a replicant that has none yet, and this id at a site.</summary>
    public string MetaIdFor(OperationState create, string localId) =>
        MetaIdFor(localId, profiles.For(create.Key.Service).Resources.GetValueOrDefault(create.Resource));

    /// <summary>The id that the answer to a create tells; empty when it tells none, or is none to a create.</summary>
    public string LocalIdIn(Operation operation, KeptAnswer answer)
    {
        if (operation.Kind != OperationKind.Create || answer.Status >= 400 || ResourceOf(operation) is not { } resource) return "";
        var reader = new BodyIdReader(resource);
        reader.Feed(answer.Body.Span);
        var service = profiles.For(operation.Replicant.Service).Named(operation.Replicant.Service);
        return AnswerId.Find(service, Encoding.ASCII.GetBytes(LocalPath(operation)), Encoding.Latin1.GetBytes(answer.Field("Location")), reader) ?? "";
    }

    // Unique by themselves, UUIDs and names stand for the replicant as they are; a number would be some other resource's elsewhere.
    private string MetaIdFor(string local, ResourceProfile? resource)
    {
        if (resource?.IdChosenBy == IdChooser.Client || IdShape.Of(local) != IdKind.Number) return local;
        Span<byte> random = stackalloc byte[16];
        chance(random);
        return IdShape.Make(IdKind.Number, random);
    }
}
