using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Interprets Kubernetes objects, and leaves other representations to <paramref name="others"/>.</summary>
internal sealed class KubernetesResources(IResourceRules others) : IResourceRules
{
    /// <inheritdoc/>
    public bool IsTerminating(JsonElement resource) =>
        JsonElements.At(resource, ObjectMeta.DeletionTimestamp).ValueKind == JsonValueKind.String || others.IsTerminating(resource);

    /// <summary>
    /// The API server responds with a <c>Status</c> when the object is gone, and with the object while it is terminating.
    /// </summary>
    public bool ConfirmsDeletion(JsonElement response) =>
        (JsonElements.MemberOf(response, "kind") is { ValueKind: JsonValueKind.String } kind && kind.ValueEquals("Status"u8))
        || others.ConfirmsDeletion(response);

    /// <inheritdoc/>
    public byte[]? WithWriters(ReadOnlyMemory<byte> copy, ReadOnlyMemory<byte> original) => ManagedFields.AddTo(copy, original);

    /// <inheritdoc/>
    public byte[]? PatchOfWriters(JsonNode? copy, ReadOnlyMemory<byte> replica) => ManagedFields.PatchFor(copy, replica);

    /// <inheritdoc/>
    public JsonNode? WritersSetBy(ReadOnlyMemory<byte> patch) => ManagedFields.SetBy(patch);

    /// <inheritdoc/>
    public string? AdviseOnConflict(string itemPath) => HelmReleases.AdviseOnConflict(itemPath);

    /// <inheritdoc/>
    public ReleaseRole RoleInRelease(string itemPath, JsonObject resource) => HelmReleases.RoleOf(itemPath, resource) with
    {
        SyncHook = SyncHooks.NameOf(resource),
        RunsFirst = SyncHooks.RunsFirst(resource),
    };

    /// <inheritdoc/>
    public string? ReleaseOfRecord(string itemPath) => HelmReleases.ReleaseAt(itemPath);

    /// <inheritdoc/>
    public string ChartOf(string itemPath, JsonObject resource) => HelmCharts.Of(itemPath, resource);

    /// <inheritdoc/>
    public bool RemoveToolState(JsonObject resource) => SyncHooks.RemoveFinalizer(resource);

    /// <inheritdoc/>
    public (string Encoded, string Text)? Base64MembersOf(string itemPath) =>
        itemPath.Split('/') is [.., "api", "v1", "namespaces", _, "secrets", _] ? ("data", "stringData") : null;

    /// <inheritdoc/>
    public bool HasWritersOf(JsonNode? copy, ReadOnlyMemory<byte> replica) => ManagedFields.HasWritersOf(copy, replica);

    /// <inheritdoc/>
    public bool IsOfControllers(ReadOnlyMemory<byte> resource) =>
        ManagedFields.AreOfControllers(resource) || others.IsOfControllers(resource);

    /// <summary>Storage and ingress classes say so by an annotation, and priority classes by a field.</summary>
    public bool IsDefault(ReadOnlyMemory<byte> resource) => JsonTree.TryParse(resource.Span) is JsonObject root
        && (root["globalDefault"]?.ToString() == "true" || ((root["metadata"] as JsonObject)?["annotations"] as JsonObject ?? []).Any(
            static one => one.Key.EndsWith("kubernetes.io/is-default-class", StringComparison.Ordinal) && $"{one.Value}" == "true"));

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> WithoutControllerFields(ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> replica) =>
        others.WithoutControllerFields(ManagedFields.Without(body, replica), replica);

    /// <inheritdoc/>
    public bool MayHaveControllerFields(JsonObject replica) =>
        (replica["metadata"] as JsonObject)?["managedFields"] is not null || others.MayHaveControllerFields(replica);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> WithoutSiteWritten(ReadOnlyMemory<byte> replica) => ManagedFields.WithoutSiteWritten(replica);

    /// <inheritdoc/>
    public Predicate<string>? FindWritten(JsonObject replica) => ManagedFields.FindWritten(replica);
}
