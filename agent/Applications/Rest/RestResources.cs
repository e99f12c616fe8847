using System.Text.Json;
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
}
