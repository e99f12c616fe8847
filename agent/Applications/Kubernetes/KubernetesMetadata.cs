using System.Globalization;
using System.Runtime.InteropServices;
using System.Text.Json;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Lists and watches of <c>PartialObjectMetadata</c> (Kubernetes' API concepts, "Metadata-only fetches").</summary>
/// <remarks>
/// The media types have no fallback, so a server that lacks them responds with 406 and sends no whole objects. Where a kind has no
/// <c>generation</c>, a manager's entry shows its write only by a time in seconds. Its second write within that second is then not seen.
/// </remarks>
internal sealed class KubernetesMetadata : IMetadataWatch
{
    private const string Namespaces = "namespaces";
    private const int ProtobufVersion = 6;

    private static readonly JsonDocumentOptions Deep = new() { MaxDepth = Bounds.JsonDepthMax };

    // A generation counts the changes of everything but the metadata and the status.
    private static readonly string[] Digested = ["uid", "generation", "labels", "annotations", "finalizers", "deletionTimestamp"];

    /// <inheritdoc/>
    public string ListMediaType => "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1";

    /// <inheritdoc/>
    public string WatchMediaType => "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1";

    /// <inheritdoc/>
    public string FirstPageOf(string collection) => $"{collection}?limit=500";

    /// <inheritdoc/>
    public string ChangesOf(string collection, long version, int seconds) => string.Create(
        CultureInfo.InvariantCulture,
        $"{collection}?watch=true&allowWatchBookmarks=true&resourceVersion={version}&timeoutSeconds={seconds}");

    /// <inheritdoc/>
    public string AcrossContainers(string collection) =>
        collection.Split('/') is [.. var group, Namespaces, _, var kind] ? $"{string.Join('/', group)}/{kind}" : collection;

    /// <inheritdoc/>
    public ResourceStamp? StampOf(string collection, ReadOnlyMemory<byte> resource)
    {
        try
        {
            using var document = JsonDocument.Parse(resource, Deep);
            var metadata = JsonElements.MemberOf(document.RootElement, "metadata");
            if (TextOf(metadata, "name") is not { Length: > 0 } name) return null;
            if (!long.TryParse(TextOf(metadata, "resourceVersion"), NumberStyles.None, CultureInfo.InvariantCulture, out var version))
                return null;
            if (TextOf(metadata, "namespace") is { Length: > 0 } container)
            {
                var across = AcrossContainers(collection);
                collection = across.Insert(across.LastIndexOf('/'), $"/{Namespaces}/{container}");
            }

            return new(collection, name, version, DigestOf(metadata, version));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            // It is not JSON, or a name has half of a surrogate pair.
            return null;
        }
    }

    /// <inheritdoc/>
    public long? VersionIn(ReadOnlySpan<byte> body)
    {
        if (body.StartsWith(KubernetesObject.Magic))
        {
            var digits = ProtobufEdit.Content(ProtobufOwners.MetadataOf(body), ProtobufVersion);
            return long.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var version) ? version : null;
        }

        try
        {
            return ElementFields.NumberAt(body, ObjectMeta.ResourceVersion.Segments.AsSpan());
        }
        catch (JsonException)
        {
            return null;
        }
    }

    private static long DigestOf(JsonElement metadata, long version)
    {
        var digest = Digested.Aggregate(0L, (sum, name) => Add(sum, JsonElements.MemberOf(metadata, name)));
        if (JsonElements.MemberOf(metadata, "generation").ValueKind == JsonValueKind.Number) return digest;

        // Without a status that has writers of its own, each new version is somebody's change.
        var managers = JsonElements.MemberOf(metadata, "managedFields");
        List<JsonElement> entries = managers.ValueKind == JsonValueKind.Array ? [.. managers.EnumerateArray()] : [];
        var hasStatus = entries.RemoveAll(static entry => TextOf(entry, "subresource") == "status") > 0;
        return hasStatus && entries.Count > 0 ? entries.Aggregate(digest, Add) : digest ^ version;
    }

    private static long Add(long digest, JsonElement value) => unchecked(
        (digest * 31) + (value.ValueKind == JsonValueKind.Undefined ? 0 : Digests.Of(JsonMarshal.GetRawUtf8Value(value))));

    private static string? TextOf(JsonElement owner, string name) => JsonElements.TextOf(JsonElements.MemberOf(owner, name));
}
