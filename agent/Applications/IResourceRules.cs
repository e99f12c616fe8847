using System.Text.Json;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Applications;

/// <summary>Interprets an application's representations of resources.</summary>
public interface IResourceRules
{
    /// <summary>Whether a JSON object shows a resource that was deleted but is not gone yet.</summary>
    bool IsTerminating(JsonElement resource);

    /// <summary>Whether the JSON object in the response to a DELETE states that the resource is gone.</summary>
    bool ConfirmsDeletion(JsonElement response);

    /// <summary>Whether controllers have written all of a resource, so that each site's controllers make their own.</summary>
    bool IsOfControllers(ReadOnlyMemory<byte> resource);

    /// <summary>Whether a resource is what its site gives to all that name none of its kind, so that a copy would affect others.</summary>
    bool IsDefault(ReadOnlyMemory<byte> resource);

    /// <summary>
    /// The body without the fields that controllers own in <paramref name="replica"/>, because those are no difference between sites. The
    /// body is that replica itself, or the same resource at another site.
    /// </summary>
    ReadOnlyMemory<byte> WithoutControllerFields(ReadOnlyMemory<byte> body, ReadOnlyMemory<byte> replica);

    /// <summary>Whether <see cref="WithoutControllerFields"/> may take anything out for a replica.</summary>
    bool MayHaveControllerFields(JsonObject replica);

    /// <summary>A replica without the fields that its site's controllers have written. They stay that site's own.</summary>
    ReadOnlyMemory<byte> WithoutSiteWritten(ReadOnlyMemory<byte> replica);

    /// <summary>Tells by a field's pointer whether anybody may have written it; null where a resource does not record that.</summary>
    Predicate<string>? FindWritten(JsonObject replica);

    /// <summary>The body of a copy with the original's record of who has written each field; null where there is no such record.</summary>
    byte[]? WithWriters(ReadOnlyMemory<byte> copy, ReadOnlyMemory<byte> original);

    /// <summary>The merge patch that gives a new replica the writers of <see cref="WithWriters"/>; null when none is needed.</summary>
    byte[]? PatchOfWriters(JsonNode? copy, ReadOnlyMemory<byte> replica);

    /// <summary>The record of writers that a JSON Patch sets as a whole, in the form of a copy; null for any other patch.</summary>
    JsonNode? WritersSetBy(ReadOnlyMemory<byte> patch);

    /// <summary>
    /// What a person does about a conflict in a resource that is a tool's own record, whose content tells people nothing. Null for others.
    /// </summary>
    string? AdviseOnConflict(string itemPath);

    /// <summary>Whether a replica has the writers of <see cref="WithWriters"/>, whenever they have written.</summary>
    bool HasWritersOf(JsonNode? copy, ReadOnlyMemory<byte> replica);

    /// <summary>What a resource is to a tool that installs releases.</summary>
    ReleaseRole RoleInRelease(string itemPath, JsonObject resource);

    /// <summary>The release whose record has a path; null for any other path.</summary>
    string? ReleaseOfRecord(string itemPath);

    /// <summary>The name and the version of the chart that a resource comes from, with a space between them; empty for none.</summary>
    string ChartOf(string itemPath, JsonObject resource);

    /// <summary>Removes what a deployment tool has put into a resource for its own site, and will take out only there.</summary>
    /// <returns>Whether there was any.</returns>
    bool RemoveToolState(JsonObject resource);

    /// <summary>The member whose values are in Base64, and the one by which users write them as text; null for none.</summary>
    (string Encoded, string Text)? Base64MembersOf(string itemPath);
}
