using System.Text;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>Relates the meta-ids in operations to the ids at this site.</summary>
internal sealed class ReplicaIds(ReplicationContext context, IdTranslation translation, RandomBytes random)
{
    /// <summary>Most collections of which it is remembered that their items are at their ids.</summary>
    private const int ProvenMax = 1_024;

    private readonly ExpiringMap<ReplicantKey, bool> _proven = new(ProvenMax, TimeSpan.MaxValue, context.Time);

    /// <summary>Whether no other resource can ever have an id. A name that a client chooses may only look like such an id.</summary>
    public static bool IsUnique(ResourceProfile? resource, string id) =>
        (resource is not { IdChosenBy: IdChooser.Client } || resource.Id?.Segments[^1] is "id" or "uuid") && IdShape.IsUnique(id);

    /// <summary>The operation's target with this site's ids.</summary>
    public string LocalTarget(DecodedOperation operation) =>
        translation.Translate(operation.Target, operation.Profile, operation.Replicant.Service, Direction.ToLocal, operation.MatchedPath);

    public string LocalPath(DecodedOperation operation) =>
        LocalTarget(operation) is var target && target.IndexOf('?', StringComparison.Ordinal) is >= 0 and var end ? target[..end] : target;

    /// <summary>The path above the operation's item, with this site's ids.</summary>
    public string LocalCollection(DecodedOperation operation) => translation.Translate(
        operation.Replicant.Collection, operation.Profile, operation.Replicant.Service, Direction.ToLocal, operation.MatchedPath);

    /// <summary>A path of a replicant's service with this site's ids.</summary>
    public string LocalPathOf(ReplicantKey key, string path) =>
        translation.Translate(path, context.ProfileOf(key), key.Service, Direction.ToLocal);

    /// <summary>A path of a replicant's service with meta-ids.</summary>
    public string MetaPathOf(ReplicantKey key, string path) => translation.MetaPathOf(key.Service, path);

    /// <summary>Whether a path of a replicant's service names any replicant here.</summary>
    public bool IsReplicaAt(ReplicantKey key, string path) => translation.IsReplicaAt(key.Service, path);

    /// <inheritdoc cref="IReplicaIds.NoteCreated"/>
    public bool NoteCreated(ReplicantKey created, string localId, DecodedOperation create) =>
        translation.NoteCreated(created, localId, create.DecodedHeaders.Tenant);

    /// <summary>A body of an operation with this site's ids.</summary>
    public ReadOnlyMemory<byte> ToLocal(DecodedOperation operation, ReadOnlyMemory<byte> body)
    {
        if (!operation.IsJson()) return body;
        var service = operation.Replicant.Service;
        return translation.Translate(body, operation.Target, operation.Profile, service, Direction.ToLocal, operation.MatchedPath);
    }

    /// <summary>A translator that puts this site's ids into an operation's streamed body; null when none is needed.</summary>
    public JsonTranslator? LocalTranslator(DecodedOperation operation)
    {
        if (!operation.IsJson()) return null;
        var service = operation.Replicant.Service;
        return translation.TranslatorFor(operation.Target, operation.Profile, service, Direction.ToLocal, operation.MatchedPath);
    }

    /// <summary>A representation that was read at a path of this site, with meta-ids.</summary>
    public ReadOnlyMemory<byte> ToMeta(ReplicantKey key, string path, ReadOnlyMemory<byte> body) =>
        translation.Translate(body, path, context.ProfileOf(key), key.Service, Direction.ToMeta);

    /// <summary>Whether an id here belongs to the replica of another replicant than <paramref name="key"/>.</summary>
    public bool IsOfOtherReplicant(ReplicantKey key, string resource, string localId) =>
        translation.MetaIdOf(key, resource, localId) is { } metaId && metaId != key.MetaId;

    /// <summary>Whether a resource in a key's collection is the replica of any replicant.</summary>
    public bool IsReplica(ReplicantKey beside, string resource, string localId) =>
        translation.MetaIdOf(beside, resource, localId) is not null
        || translation.IsReplicaAt(beside.Service, LocalPathOf(beside, beside.ItemPath(localId)));

    /// <summary>The natural key of what a create makes, and the target that lists its candidates here; null when there is no key.</summary>
    public (NaturalKey Key, string Target)? NaturalKeyOf(DecodedOperation create)
    {
        var key = create.ResourceProfile is { } resource ? NaturalKey.Of(resource, ToLocal(create, create.Body).Span) : null;
        return key is null ? null : SearchFor(create, key);
    }

    /// <summary>A key, and the target that lists its candidates in the collection of a create.</summary>
    public (NaturalKey Key, string Target) SearchFor(DecodedOperation create, NaturalKey key)
    {
        var path = Encoding.ASCII.GetBytes(LocalPath(create));
        return (key, key.Target(create.MatchedPath.MatchOf(path), path));
    }

    /// <summary>Whether an operation is a change whose response has the id of the replica from then on.</summary>
    public static bool MayChangeId(DecodedOperation operation) =>
        operation is { Kind: OperationKind.Update, Method: "POST" } && operation.ResourceProfile is { ChangesId: true };

    /// <summary>The local id in the response to a create. It is a guess where neither the profile nor <c>Location</c> gives it.</summary>
    /// <returns>Empty when the operation is no POST that creates. Any other create has its id in its path.</returns>
    public string LocalIdIn(DecodedOperation operation, BufferedResponse response)
    {
        if (MayChangeId(operation) && response.Status < 400)
            return JsonFields.Read(operation.ResourceProfile!.NewId!, response.Body.Span) is { } made && IsId(made) ? made : "";
        if (operation is not { Kind: OperationKind.Create, Method: "POST" } || response.Status >= 400) return "";
        if (operation.ResourceProfile is not { } resource) return "";
        var reader = new BodyIdReader(resource);
        reader.Feed(response.Body.Span);
        var service = operation.Profile.Named(operation.Replicant.Service);
        var location = Encoding.Latin1.GetBytes(response.Header("Location"));
        var found = CreatedId.Find(service, Encoding.ASCII.GetBytes(LocalPath(operation)), location, reader);
        var (id, key) = (found?.Id ?? "", operation.Replicant);
        if (found is { Kind: AddressKind.ById } || (key.MetaId.Length > 0 && resource.IdChosenBy == IdChooser.Client)) return id;
        if (CouldBeTrusted(operation, response, id) && _proven.Find(KindOf(operation))) return id;
        var aboveItem = IdNames.WithoutSuffix(LocalCollection(operation));
        var others = PathCandidates.Of(resource, aboveItem, response.Header("Location"), response.Body);
        if (id.Length == 0)
        {
            var sent = response.Status == 201 ? operation.Body : default;
            var guesses = PathCandidates.WithoutId(resource, aboveItem, response.Header("Location"), response.Body, sent);
            others = [.. others.Union(guesses).Take(Bounds.PathCandidatesMax)];
        }

        // What '/users.json' creates is not below it.
        var byId = $"{aboveItem}/{Uri.EscapeDataString(id)}";
        others = id.Length > 0 && IdNames.SuffixOf(key.Collection).Length > 0 ? [.. others.Union([byId])] : [.. others.Except([byId])];
        return ReplicaAddress.Guess(id, others).ToString();
    }

    /// <summary>
    /// A meta-id for a resource that has an id at one site. A UUID or a name serves as it is. A number that a service has counted up
    /// would mean another resource at another site. An id that a change may replace would stay with what the change leaves behind.
    /// </summary>
    public string NewMetaId(ReplicantKey key, string resource, string localId)
    {
        localId = ReplicaAddress.Parse(localId).Id;
        var (kind, shape) = (context.ResourceOf(key, resource), IdShape.Of(localId));
        if (kind is not { ChangesId: true } && (kind?.IdChosenBy == IdChooser.Client || shape != IdKind.Number)) return localId;
        Span<byte> bytes = stackalloc byte[16];
        random(bytes);
        return IdShape.Make(shape == IdKind.Name ? IdKind.Uuid : shape, bytes);
    }

    /// <summary>Notes that the first read at the guessed path has shown what a create has made. Later guesses there are trusted.</summary>
    public void NoteProven(DecodedOperation create, BufferedResponse response, string id)
    {
        if (CouldBeTrusted(create, response, id)) _proven.Set(KindOf(create), true);
    }

    // A counter may lead to the right resource by chance, and a Location that differs from the guess says more than that.
    private static bool CouldBeTrusted(DecodedOperation create, BufferedResponse response, string id) =>
        response.Status == 201 && IsUnique(create.ResourceProfile, id) && response.Header("Location").Length == 0;

    private static ReplicantKey KindOf(DecodedOperation create) => create.Replicant with { MetaId = "" };

    private static bool IsId(string text) => Encoding.UTF8.GetByteCount(text) <= Bounds.LocalIdSizeMax && !text.Any(char.IsControl);
}
