using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance;

/// <summary>The operations that create a replica at another site, or why there are none.</summary>
/// <param name="Copies">The create, followed by the PUTs of its parts.</param>
/// <param name="Refusal">Why this site's service does not give the representation, for good; empty when it does.</param>
internal readonly record struct CopyResult(ImmutableArray<Operation> Copies, string Refusal)
{
    /// <summary>Whether the reason for the refusal is that the service has no such resource.</summary>
    public bool IsGone { get; init; }

    /// <summary>The <see cref="ResourceIdentity"/> of the replica here; empty when it is not known.</summary>
    public string Identity { get; init; } = "";

    /// <summary>The collection in which the replica was read (<see cref="ServedVersions"/>).</summary>
    public string Collection { get; init; } = "";

    /// <summary>The replica's representation, with meta-ids.</summary>
    public ReadOnlyMemory<byte> Representation { get; init; }
}

/// <summary>
/// Turns this site's replica into operations that create it elsewhere. The representation becomes a create, by the method that made the
/// replicant. Each part that the profile names below the item, such as an image's data, becomes a PUT.
/// </summary>
/// <remarks>The current state is copied, because replaying the history would need every patch for ever.</remarks>
internal sealed class ReplicaCopier(ReplicationContext context, ReplicaReader reader, ServedVersions versions, IdTranslation translation)
{
    private static readonly string[] IdNames = ["id", "uuid"];

    /// <summary>Reads a replica and makes its copies.</summary>
    /// <param name="template">The operation that the copies are derived from. Their ids follow its id.</param>
    /// <param name="record">The replicant. The copies are made as its creator, so that the replica keeps its owner.</param>
    /// <param name="lease">Holds large bodies until the copies are proposed.</param>
    /// <param name="cancellation">Aborts the reads.</param>
    /// <param name="withParts">Whether the parts are copied too.</param>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<CopyResult> CopyAsync(
        Operation template, ReplicantRecord record, BlobLease lease, CancellationToken cancellation, bool withParts = true)
    {
        var (site, key, resource) = (context.Site, record.Key, context.ResourceOf(record));
        if (!record.LocalIds.TryGetValue(site, out var localId))
            return new([], $"{site} has no replica of {key}: what has that name there is the site's own");

        template = template with { User = record.User, UserGroups = record.UserGroups };
        var (reply, served) = await versions.ReadAsync(template, key, localId, cancellation);
        var response = FinalResponse(reply, key);
        if (response.Status != 200)
        {
            var refusal = $"{key.Service} at {site} answered {response.Status} when it was asked for {key}";
            return new([], refusal) { IsGone = response.Status is 404 or 410 };
        }

        var (localPath, metaPath) = (served.ItemPath(localId), served.ItemPath());
        var representation = translation.Translate(response.Body, localPath, context.ProfileOf(key), key.Service, Direction.ToMeta);
        if (WithoutId(representation, resource) is not { } whole) return new([], $"{key} is not represented in JSON at {site}");

        var body = resource is null ? whole : RequestBodies.WithoutSiteSpecific(resource, "application/json", whole).ToArray();
        var byPut = record.Method == "PUT";
        var isFindable = resource is { IdChosenBy: IdChooser.Client } or { NaturalKey.IsEmpty: false };
        var create = Derive(template, 0, "application/json") with
        {
            Kind = OperationKind.Create,
            RetrySafety = byPut ? RetrySafety.Idempotent : isFindable ? RetrySafety.VerifyByLookup : RetrySafety.JournalFirst,
            Method = byPut ? "PUT" : "POST",
            Target = byPut ? metaPath : served.Collection,
        };

        var copies = ImmutableArray.CreateBuilder<Operation>();
        copies.Add(await WithBodyAsync(create, body, lease));
        foreach (var part in withParts && resource is not null ? resource.Operations : [])
        {
            if (part is not { Method: "PUT", Action.Length: > 0 } || copies.Count == Bounds.MoveCopiesMax) continue;
            if (await ReadPartAsync(template, localPath + part.Action, lease, cancellation) is not var (mediaType, hash, size)) continue;
            copies.Add(Derive(template, copies.Count, mediaType) with
            {
                Kind = OperationKind.Update,
                RetrySafety = part.Idempotent ? RetrySafety.Idempotent : RetrySafety.JournalFirst,
                Method = part.Method,
                Target = metaPath + part.Action,
                BodyHash = hash,
                BodySize = size,
            });
        }

        var identity = resource is null ? "" : ResourceIdentity.Of(resource, response.Body.Span);
        return new(copies.ToImmutable(), "") { Collection = served.Collection, Representation = representation, Identity = identity };
    }

    private static Operation Derive(Operation template, int number, string mediaType)
    {
        var added = Encoding.ASCII.GetBytes($"Accept: application/json\r\nContent-Type: {mediaType}\r\n");
        byte[] headers = [.. template.Headers.Span, .. added];
        return template with { Id = new OperationId(template.Id.Value + (UInt128)(number + 1)), Headers = headers, HasBody = true };
    }

    private BufferedResponse FinalResponse(ServiceReply reply, ReplicantKey key) =>
        reply.Response is not { } response ? throw new IOException(reply.Detail)
        : ServiceStatus.IsTransient(response.Status) ? throw new IOException($"{key.Service} at {context.Site} answered {response.Status}")
        : response;

    // A service that chooses its ids must not get another site's. Null when the representation is no JSON object.
    private static byte[]? WithoutId(ReadOnlyMemory<byte> representation, ResourceProfile? resource)
    {
        JsonObject? root;
        try
        {
            root = JsonTree.Parse(representation.Span) as JsonObject;
        }
        catch (JsonException)
        {
            return null;
        }

        if (root is null) return null;
        if (resource?.IdChosenBy != IdChooser.Client)
        {
            var holder = resource?.Id is { Segments.Length: 2 } path && root[path.Segments[0]] is JsonObject inner ? inner : root;
            foreach (var name in resource?.Id is { } declared ? [declared.Segments[^1]] : IdNames) holder.Remove(name);
        }

        return Encoding.UTF8.GetBytes(root.ToJsonString());
    }

    private async Task<(string MediaType, ReadOnlyMemory<byte> Hash, long Size)?> ReadPartAsync(
        Operation onBehalfOf, string path, BlobLease lease, CancellationToken cancellation)
    {
        var key = onBehalfOf.Replicant;
        await using var writer = lease.Create();
        var reply = await reader.GetAsync(
            onBehalfOf, path, ReadOptions.WithFallback, cancellation, piece => writer.AppendAsync(piece, cancellation));
        if (FinalResponse(reply, key) is not { Status: 200 } response) return null;

        var type = response.Header("Content-Type") is { Length: > 0 } declared ? declared : "application/octet-stream";
        var (hash, size) = await lease.StoreAsync(writer, cancellation);

        // The media type is known only with the response, so ids are translated in a second pass.
        if (RequestBodies.IsJson(HeaderLines.MediaType(type))
            && translation.TranslatorFor(path, context.ProfileOf(key), key.Service, Direction.ToMeta) is { } translator)
        {
            (hash, size) = await TranslateAsync(hash, size, translator, lease, cancellation);
        }

        return (type, hash, size);
    }

    private static async Task<Operation> WithBodyAsync(Operation copy, byte[] body, BlobLease lease)
    {
        if (body.Length <= Bounds.MoveCopyBodySizeMax) return copy.WithBody(body);
        await using var writer = lease.Create();
        await writer.AppendAsync(body);
        var (hash, size) = await lease.StoreAsync(writer);
        return copy with { BodyHash = hash, BodySize = size };
    }

    private static async Task<(ReadOnlyMemory<byte> Hash, long Size)> TranslateAsync(
        ReadOnlyMemory<byte> hash, long size, JsonTranslator translator, BlobLease lease, CancellationToken cancellation)
    {
        await using var stored = new ContentBody(await lease.OpenAsync(hash, size, cancellation));
        var translated = new TranslatedBody(stored, translator);
        await using var writer = lease.Create();
        for (ReadOnlyMemory<byte> piece; !(piece = await translated.ReadAsync()).IsEmpty;) await writer.AppendAsync(piece, cancellation);
        return await lease.StoreAsync(writer, cancellation);
    }
}
