using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications;

/// <summary>Predicts how an application treats a change, and interprets the errors with which it refuses one.</summary>
public interface IWriteRules
{
    /// <summary>
    /// Whether a resource already has all that a body of this media type sets. The media type is in lower case without parameters.
    /// </summary>
    bool Covers(string mediaType, JsonElement resource, JsonElement sent);

    /// <summary>Whether a PATCH with this <c>Content-Type</c> may reset a field that it omits.</summary>
    bool ResetsOmittedFields(string contentType);

    /// <summary>Whether a PATCH of this media type merges a list element by element. Its members with a <c>$</c> are directives.</summary>
    bool MergesElements(string mediaType) => false;

    /// <summary>Whether an element in such a PATCH removes its counterpart.</summary>
    bool RemovesElement(JsonObject element) => false;

    /// <summary>Whether an object or a list in such a PATCH takes the place of its counterpart, and is not merged with it.</summary>
    bool ReplacesCounterpart(JsonNode? value) => false;

    /// <summary>
    /// The JSON body that gives a DELETE without a body a precondition on <paramref name="guard"/>; null when there is no such body.
    /// </summary>
    byte[]? DeleteBody(FieldPath guard, string target, string identity);

    /// <summary>
    /// The name of the dry-run option that the service ignores in the query of a DELETE with options in its body; null for none.
    /// </summary>
    string? DryRunOptionIgnoredInQuery { get; }

    /// <summary>The JSON by which the service confirms the deletion of a kind that it deletes with bodies; null where a 204 does.</summary>
    byte[]? DeletionConfirmed() => null;

    /// <summary>
    /// The JSON body of a deletion that takes along what controllers have made of the resource; null where none is needed.
    /// </summary>
    byte[]? DeletionWithDependents() => null;

    /// <summary>Whether a deletion asks to leave what controllers have made of the resource.</summary>
    bool KeepsDependents(string query, ReadOnlySpan<byte> body) => false;

    /// <summary>The version that a resource has, or that a change demands of it, where no profile names one; empty for none.</summary>
    string VersionIn(ReadOnlySpan<byte> body) => "";

    /// <summary>Whether an error's body says that the resource to be created exists already.</summary>
    bool IsAlreadyExists(string errorBody);

    /// <summary>
    /// Whether an error's body may mean that a quota or a shared value is used up, which an earlier deletion or update may free.
    /// </summary>
    bool MayLackCapacity(string errorBody, bool isNamedByClient);

    /// <summary>Whether the body of a 403 says that the user lacks a role, whatever the resource is like.</summary>
    bool LacksRole(string errorBody);

    /// <summary>The parameter that overrules a 409 which protects only what the agent itself has written; null for any other.</summary>
    string? OverruleOwnWrites(ReadOnlySpan<byte> errorBody) => null;

    /// <summary>The target whose 200 shows that the service has loaded all roles; null where no read shows that.</summary>
    string? RolesProbe { get; }
}
