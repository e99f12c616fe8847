using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Rest;

/// <summary>Interprets the representations of a conventional REST service.</summary>
internal sealed class RestResources : IResourceRules
{
    /// <summary>Guesses it from a <c>status</c> such as <c>deleting</c> or <c>DELETED</c>.</summary>
    public bool IsTerminating(JsonElement resource) =>
        JsonElements.TextOf(JsonElements.MemberOf(resource, "status"))?.StartsWith("delet", StringComparison.OrdinalIgnoreCase) == true;

    /// <inheritdoc/>
    public bool ConfirmsDeletion(JsonElement response) => false;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> WithoutControllerFields(ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> replica) => body;

    /// <inheritdoc/>
    public bool MayHaveControllerFields(JsonObject replica) => false;

    /// <inheritdoc/>
    public bool IsOfControllers(ReadOnlyMemory<byte> resource) => false;

    /// <inheritdoc/>
    public bool IsDefault(ReadOnlyMemory<byte> resource) => false;

    /// <inheritdoc/>
    public ReadOnlyMemory<byte> WithoutSiteWritten(ReadOnlyMemory<byte> replica) => replica;

    /// <inheritdoc/>
    public byte[]? WithWriters(ReadOnlyMemory<byte> copy, ReadOnlyMemory<byte> original) => null;

    /// <inheritdoc/>
    public Predicate<string>? FindWritten(JsonObject replica) => null;

    /// <inheritdoc/>
    public JsonNode? WritersSetBy(ReadOnlyMemory<byte> patch) => null;

    /// <inheritdoc/>
    public string? AdviseOnConflict(string itemPath) => null;

    /// <inheritdoc/>
    public bool HasWritersOf(JsonNode? copy, ReadOnlyMemory<byte> replica) => true;

    /// <inheritdoc/>
    public ReleaseRole RoleInRelease(string itemPath, JsonObject resource) => default;

    /// <inheritdoc/>
    public string? ReleaseOfRecord(string itemPath) => null;

    /// <inheritdoc/>
    public string ChartOf(string itemPath, JsonObject resource) => "";

    /// <inheritdoc/>
    public bool RemoveToolState(JsonObject resource) => false;

    /// <inheritdoc/>
    public (string Encoded, string Text)? Base64MembersOf(string itemPath) => null;

    /// <inheritdoc/>
    public byte[]? PatchOfWriters(JsonNode? copy, ReadOnlyMemory<byte> replica) => null;
}
