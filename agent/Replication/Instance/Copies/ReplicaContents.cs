using System.Buffers;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Copies;

/// <summary>The result of reading a resource with its parts.</summary>
/// <param name="Reply">The reply for the item, or for the part that could not be read.</param>
/// <param name="Key">The replicant, with the collection in which it was read (<see cref="ServedVersions"/>).</param>
internal sealed record ContentRead(ServiceReply Reply, ReplicantKey Key)
{
    /// <summary>The content, with meta-ids; null unless everything was read.</summary>
    public ResourceContent? Content { get; init; }

    /// <summary>The item's <see cref="ResourceIdentity"/> as it is recorded; empty when it is not known.</summary>
    public string Identity { get; init; } = "";

    public bool IsGone => Reply.Response is { Status: 404 or 410 };

    /// <summary>Whether the resource only has the name of this site's replica.</summary>
    public bool IsOtherThan(ReplicantRecord record, ReplicationContext context) => record.IsOtherHere(context, Identity);
}

/// <summary>What <see cref="ReplicaContents"/> reads, and how.</summary>
/// <param name="OnBehalfOf">Supplies the replicant, its kind and the user.</param>
/// <param name="LocalId">The resource's id here.</param>
/// <param name="Options">How to read.</param>
internal sealed record ContentQuery(DecodedOperation OnBehalfOf, string LocalId, ReadOptions Options = ReadOptions.WithFallback)
{
    /// <summary>The query that names the resource's user, with its question mark; empty for none.</summary>
    public string OfUser { get; init; } = "";

    /// <summary>Whether the data below the item are hashed.</summary>
    public bool WithData { get; init; }
}

/// <summary>Reads all that this site's service shows of a resource, for a copy, a comparison or a repair.</summary>
internal sealed class ReplicaContents(ReplicationContext context, ReplicaReader reader, ServedVersions versions, ReplicaIds ids)
{
    /// <summary>Null where no replica has own fields. It is set later, since it needs these reads.</summary>
    public IOwnFields? OwnFields { get; set; }

    /// <summary>The paths below an item that hold data, such as an image's.</summary>
    public static IEnumerable<OperationProfile> DataOf(ResourceProfile? resource) =>
        (resource?.Operations ?? []).Where(operation => operation is { Method: "PUT", Action.Length: > 0 });

    /// <summary>The query by which an operator names a resource that belongs to a user; empty where none is needed or known.</summary>
    public string UserQuery(ResourceProfile? resource, ReplicantRecord? record, ResourceContent? wanted = null)
    {
        if (resource?.Copy.User is not { } field) return "";
        var identity = record?.Identities.GetValueOrDefault(context.Site, "").Split('\n') ?? [];
        var user = resource.Sameness.IndexOf(field) is >= 0 and var at && identity.Length > Math.Max(at, 1)
            && !IdentityDigests.AreIn(identity[at])
            ? identity[at]
            : JsonTree.TextOf(JsonTree.At(wanted?.Item, field.Segments));
        return user.Length == 0 ? "" : $"?{field.Segments[^1]}={Uri.EscapeDataString(user)}";
    }

    /// <summary>Reads a resource in any version of its API. A failure is reported in the result, not thrown.</summary>
    public async Task<ContentRead> ReadAsync(ContentQuery query, CancellationToken cancellation)
    {
        var key = query.OnBehalfOf.Replicant;
        var reply = await ReadItemAsync(query, key, cancellation);
        if (reply.Response?.Status == 404)
        {
            if (await versions.ServedCollectionAsync(query.OnBehalfOf, key, query.Options, cancellation) is not { } served)
                return new(new(ReplyKind.Unreachable, null, $"{key.Service} does not serve {key.Collection} any more"), key);
            if (served != key.Collection) reply = await ReadItemAsync(query, key = key with { Collection = served }, cancellation);
        }

        return await CompleteAsync(query, key, reply, cancellation);
    }

    /// <summary>Reads the item alone, in one collection.</summary>
    public Task<ServiceReply> ReadItemAsync(ContentQuery query, ReplicantKey key, CancellationToken cancellation) =>
        WhyNoPath(query.LocalId) is { } reason
            ? Task.FromResult(new ServiceReply(ReplyKind.Unreachable, null, reason))
            : GetAsync(query, key.ItemPath(query.LocalId) + query.OfUser, cancellation);

    /// <summary>Why a replica is not read; null when it is. A guessed path may be that of another resource.</summary>
    public static string? WhyNoPath(string localId) =>
        ReplicaAddress.Parse(localId).IsUncertain ? "its path is not known: name the kind's 'item' and 'id' in a profile" : null;

    /// <summary>Reads the parts of an item that has been read.</summary>
    public async Task<ContentRead> CompleteAsync(ContentQuery query, ReplicantKey key, ServiceReply reply, CancellationToken cancellation)
    {
        if (reply.Response is not { Status: 200 } item) return new(reply, key);
        var (resource, path) = (query.OnBehalfOf.ResourceProfile, key.ItemPath(query.LocalId));
        var content = resource is { IsVerbatim: true } or { View.IsBase64: true }
            ? OfBytes(resource, item)
            : ResourceContent.Of(ids.ToMeta(key, path, item.Body).Span);
        foreach (var part in resource?.Copy.Parts ?? [])
        {
            if (part.When is { } when && !content.Has(when)) continue;
            var requests = new RepairRequests(resource!, path, query.LocalId);
            if (part.Read is null) content.AddElements(part, content.Item);
            else if (await ReadPartAsync(query, requests, part, content, cancellation) is { } failed) return new(failed, key);
        }

        // Where the service derives a checksum, that stands for the data.
        foreach (var data in query.WithData && resource is { Copy.Compares.IsEmpty: true } ? DataOf(resource) : [])
        {
            if (await HashAsync(query, path, data.Action, content, cancellation) is { } failed) return new(failed, key);
        }

        OwnFields?.ToCommon(query.OnBehalfOf.Replicant, content);
        return new(reply, key) { Content = content, Identity = context.Digests.Of(resource, item.Body.Span) };
    }

    /// <summary>Compares this site's content of a replicant with another site's.</summary>
    /// <param name="resource">The kind.</param>
    /// <param name="key">The replicant.</param>
    /// <param name="record">Its record; null when this site has none.</param>
    /// <param name="ignored">Fields that differ on purpose.</param>
    /// <param name="own">This site's content.</param>
    /// <param name="wanted">The other site's.</param>
    public ContentComparison Compare(
        ResourceProfile resource,
        ReplicantKey key,
        ReplicantRecord? record,
        ImmutableArray<FieldPath> ignored,
        ResourceContent own,
        ResourceContent wanted)
    {
        if (record is not null && resource.Id is null) ignored = ignored.AddRange(FieldsInPaths(record, own, wanted));

        // Replicas that merge get different numbers of writes, so a service's count of them is no difference.
        if (record is { Operator: Operation.Mergeable }) ignored = ignored.AddRange(CountersIn(resource, own));

        if (record is { Operator: not Operation.Divided }) wanted = OwnFields?.Align(resource, own, wanted) ?? wanted;
        return new(resource, AdoptedRecord.IsNamedByClients(resource, key.MetaId), ignored, record is null ? own : own.AsItIs(), wanted);
    }

    /// <summary>The fields in which a service seems to count the writes of a resource.</summary>
    public static IEnumerable<FieldPath> CountersIn(ResourceProfile resource, ResourceContent content) =>
        from member in content.Item
        let owner = FieldOwnership.Of(resource, FieldPointer.Member("", member.Key), FieldContent.Of(member.Value))
        where owner.IsAny(FieldOwner.RevisionNumber)
        select new FieldPath(member.Key, [member.Key]);

    private static ResourceContent OfBytes(ResourceProfile resource, BufferedResponse item)
    {
        var content = ResourceContent.OfBytes(item.Body.Span);
        foreach (var (name, value) in resource.View?.ParametersIn((item.AsSent ?? item).Body) ?? []) content.Item[name] = value;
        return content;
    }

    // A field that ends the path at both sites is an id as well, although no profile names it. Where the id itself ends all paths,
    // an equal amount may be chance, so only a name for a running number counts.
    private IEnumerable<FieldPath> FieldsInPaths(ReplicantRecord record, ResourceContent own, ResourceContent wanted)
    {
        if (!record.LocalIds.TryGetValue(context.Site, out var localId)) yield break;
        var isElsewhere = record.LocalIds.Values.Any(id => ReplicaAddress.Parse(id).Kind == AddressKind.Elsewhere);
        foreach (var (name, value) in own.Item)
        {
            if (!isElsewhere && !FieldOwnership.Of(name, default).IsAny(FieldOwner.RunningNumber)) continue;
            if (Ends(localId, value) && record.LocalIds.Values.Any(other => Ends(other, wanted.Item[name])))
                yield return new FieldPath(name, [name]);
        }

        bool Ends(string id, JsonNode? value) =>
            value is JsonValue && record.Key.ItemPath(id).EndsWith($"/{JsonTree.TextOf(value)}", StringComparison.Ordinal);
    }

    // Null when the part is read. A part that the service does not know has no elements.
    private async Task<ServiceReply?> ReadPartAsync(
        ContentQuery query, RepairRequests requests, PartProfile part, ResourceContent content, CancellationToken cancellation)
    {
        var (key, target) = (query.OnBehalfOf.Replicant, requests.TargetOf(part.Read!, []));
        for (var pages = 0; pages < Bounds.LookupPagesMax; pages++)
        {
            var reply = await GetAsync(query, target, cancellation);
            if (reply.Response is { Status: 204 or 404 or 410 }) return null;
            if (reply.Response is not { Status: 200 } page)
                return reply with { Detail = $"its {part.Name} cannot be read. {reply.Detail}" };
            content.AddElements(part, JsonTree.TryParse(ids.ToMeta(key, target, page.Body).Span));
            var next = NextPage.Of(query.OnBehalfOf.Rules.Fields, target, page.Header("Link"), page.Body).Target;
            if (next is null || next == target) return null;
            target = next;
        }

        return new(ReplyKind.Lost, null, $"its {part.Name} have more than {Bounds.LookupPagesMax} pages");
    }

    // JSON has each site's own values, so only other data are compared byte for byte.
    private async Task<ServiceReply?> HashAsync(
        ContentQuery query, string path, string action, ResourceContent content, CancellationToken cancellation)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        using var transfer = context.Transfers.Begin(query.OnBehalfOf.Replicant.ToString());
        var reply = await reader.GetAsync(AsCopy(query.OnBehalfOf), path + action, query.Options, cancellation, Append, transfer);
        if (reply.Response is not { Status: 200 or 204 or 404 or 405 or 410 } response)
            return reply with { Detail = $"{action} cannot be read. {reply.Detail}" };
        if (response.Status != 200) content.SetHash(action, []);
        else if (IsBytes(response)) content.SetHash(action, hash.GetHashAndReset());
        return null;

        ValueTask Append(ReadOnlyMemory<byte> piece)
        {
            hash.AppendData(piece.Span);
            return default;
        }
    }

    /// <summary>Whether the data in a response are compared byte for byte.</summary>
    public static bool IsBytes(BufferedResponse response) => !response.Header("Content-Type").Contains("json", StringComparison.Ordinal);

    /// <summary>Marks an operation as one of the agent's own, if such requests need the profile's headers.</summary>
    public static DecodedOperation AsCopy(DecodedOperation operation) =>
        operation.ResourceProfile is { Copy.Headers.Length: > 0 } && !operation.IsCopy() ? operation.AsCopy(project: "") : operation;

    // A response that is too large to be buffered is lost, so it is read once more as a stream.
    private async Task<ServiceReply> GetAsync(ContentQuery query, string target, CancellationToken cancellation)
    {
        var onBehalfOf = AsCopy(query.OnBehalfOf);
        var reply = await reader.GetAsync(onBehalfOf, target, query.Options, cancellation);
        if (reply.Kind != ReplyKind.Lost) return reply;

        var (body, size) = (new ArrayBufferWriter<byte>(), 0L);
        reply = await reader.GetAsync(onBehalfOf, target, query.Options, cancellation, piece =>
        {
            if ((size += piece.Length) <= Bounds.ComparedSizeMax) body.Write(piece.Span);
            return default;
        });
        if (size <= Bounds.ComparedSizeMax) await DocumentShare.CoverAsync(body.WrittenMemory);
        return size > Bounds.ComparedSizeMax
            ? new(ReplyKind.Lost, null, $"{Quotes.InTarget(target)} has more than {Bounds.ComparedSizeMax} bytes") { IsTooLarge = true }
            : reply.Response is { Status: 200 } whole ? reply with { Response = whole with { Body = body.WrittenMemory } }
            : reply;
    }
}
