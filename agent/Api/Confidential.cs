using System.Text.Json;

namespace Cheops.Agent.Api;

/// <summary>
/// Writes what the API tells only to those who may change something: values of resources and requests, and any text that may quote a
/// service. The API itself is open to every local user, and to a web page that has its own name resolve to this machine.
/// </summary>
/// <remarks>States, statuses, ids, names and the agent's own words need none of this.</remarks>
internal static class Confidential
{
    /// <summary>What all others get in the place of such a text.</summary>
    public const string Hidden = "shown only to root and CHEOPS_API_GROUP, at the agent's machine";

    /// <summary>Writes a member, unless its text is empty.</summary>
    public static void WriteConfidential(this Utf8JsonWriter json, ApiRequest reader, string name, string? text)
    {
        if (!string.IsNullOrEmpty(text)) json.WriteString(name, reader.MayChange ? text : Hidden);
    }

    /// <summary>A request's target as a reader may see it: a query has values.</summary>
    public static string TargetFor(ApiRequest reader, string target) => reader.MayChange ? target : target.Split('?')[0];
}
