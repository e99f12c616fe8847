using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.OpenStack;

/// <summary>Interprets nova's servers, and leaves other representations to <paramref name="others"/>.</summary>
internal sealed class OpenStackResources(IResourceRules others) : IResourceRules
{
    /// <summary>A server keeps its status while it is deleted, and shows the deletion as its task.</summary>
    public bool IsTerminating(JsonElement resource)
    {
        if (others.IsTerminating(resource)) return true;
        var task = JsonElements.TextOf(JsonElements.MemberOf(resource, "OS-EXT-STS:task_state"));
        return task?.StartsWith("delet", StringComparison.OrdinalIgnoreCase) == true;
    }

    /// <inheritdoc/>
    public bool ConfirmsDeletion(JsonElement response) => others.ConfirmsDeletion(response);

    /// <inheritdoc/>
    public bool IsOfControllers(ReadOnlyMemory<byte> resource) => others.IsOfControllers(resource);

    /// <inheritdoc/>
    public bool IsDefault(ReadOnlyMemory<byte> resource) => others.IsDefault(resource);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> WithoutControllerFields(ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> replica) =>
        others.WithoutControllerFields(body, replica);

    /// <inheritdoc/>
    public bool MayHaveControllerFields(JsonObject replica) => others.MayHaveControllerFields(replica);

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> WithoutSiteWritten(ReadOnlyMemory<byte> replica) => others.WithoutSiteWritten(replica);

    /// <inheritdoc/>
    public byte[]? WithWriters(ReadOnlyMemory<byte> copy, ReadOnlyMemory<byte> original) => others.WithWriters(copy, original);

    /// <inheritdoc/>
    public byte[]? PatchOfWriters(JsonNode? copy, ReadOnlyMemory<byte> replica) => others.PatchOfWriters(copy, replica);

    /// <inheritdoc/>
    public JsonNode? WritersSetBy(ReadOnlyMemory<byte> patch) => others.WritersSetBy(patch);

    /// <inheritdoc/>
    public Predicate<string>? FindWritten(JsonObject replica) => others.FindWritten(replica);

    /// <inheritdoc/>
    public bool HasWritersOf(JsonNode? copy, ReadOnlyMemory<byte> replica) => others.HasWritersOf(copy, replica);

    /// <inheritdoc/>
    public ReleaseRole RoleInRelease(string itemPath, JsonObject resource) => others.RoleInRelease(itemPath, resource);

    /// <inheritdoc/>
    public string? ReleaseOfRecord(string itemPath) => others.ReleaseOfRecord(itemPath);

    /// <inheritdoc/>
    public string ChartOf(string itemPath, JsonObject resource) => others.ChartOf(itemPath, resource);

    /// <inheritdoc/>
    public bool RemoveToolState(JsonObject resource) => others.RemoveToolState(resource);

    /// <inheritdoc/>
    public (string Encoded, string Text)? Base64MembersOf(string itemPath) => others.Base64MembersOf(itemPath);

    /// <inheritdoc/>
    public string? AdviseOnConflict(string itemPath) => others.AdviseOnConflict(itemPath);
}
