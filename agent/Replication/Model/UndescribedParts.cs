using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Replication.Model;

/// <summary>
/// Tells the actions that are creates of a kind which the profile lacks. Each site gives such a resource an id of its own, and no later
/// request has that translated.
/// </summary>
internal static class UndescribedParts
{
    private static readonly FieldPath Id = FieldPath.Parse("id")!;

    /// <summary>The id of what a POST below an item has made; null for any other request, and for a path that the profile names.</summary>
    /// <param name="operation">The request.</param>
    /// <param name="response">Its response at this site.</param>
    /// <param name="itemId">The item's local id. Some actions respond with their item.</param>
    public static string? IdOf(DecodedOperation operation, BufferedResponse? response, string? itemId)
    {
        if (operation is not { Method: "POST", Match: { Kind: PathKind.Action, Resource: { } kind } } || response is not { Status: 201 })
            return null;
        var action = Encoding.UTF8.GetString(operation.Match.Action).TrimEnd('/');
        if (kind.Actions.ContainsKey(action) || kind.Operations.Any(named => named.Action == action)) return null;

        // An id that the client has sent is the same at all sites.
        var id = JsonFields.Read(Id, response.Body.Span);
        return id is null or "" or "null" || id == itemId || id == JsonFields.Read(Id, operation.Body.Span) ? null : id;
    }

    /// <summary>The id by which a PUT or a PATCH below an item has changed such a resource; null for any other request.</summary>
    public static string? ChangedIdOf(DecodedOperation operation, BufferedResponse? response) =>
        operation.Method is "PUT" or "PATCH" && response is { Status: 200 } && NumberIn(operation) is { } id
        && id == JsonFields.Read(Id, response.Body.Span)
            ? id
            : null;

    /// <summary>The number by which a DELETE below an item names such a resource; null for any other request.</summary>
    public static string? DeletedIdOf(DecodedOperation operation) => operation.Method == "DELETE" ? NumberIn(operation) : null;

    private static string? NumberIn(DecodedOperation operation)
    {
        if (operation.Match is not { Kind: PathKind.Action, Resource: { } kind }) return null;
        var action = Encoding.UTF8.GetString(operation.Match.Action).TrimEnd('/');
        var last = action.LastIndexOf('/');
        if (last <= 0 || kind.IdsBelow.Any(below => below.Path == action[..last])) return null;
        var id = action[(last + 1)..];
        return IdShape.IsCounted(id) ? id : null;
    }
}
