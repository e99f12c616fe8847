using System.Text.Json;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Applications;

/// <summary>
/// Makes the status that people see of a resource whose state is at other sites. A representation in another form stays unchanged.
/// </summary>
public interface IStatusRules
{
    /// <summary>
    /// Merges the status of another site's share into <paramref name="whole"/>, which is then finished only if both are.
    /// <paramref name="share"/> is null when that site does not respond.
    /// </summary>
    void AddShare(JsonNode whole, JsonNode? share);

    /// <summary>Shows a resource as unfinished, because a site has yet to execute its latest change.</summary>
    void HoldUnfinished(JsonNode whole);

    /// <summary>
    /// The text for a table's cell of the whole, from two sites' cells; null keeps <paramref name="own"/>. <paramref name="other"/> is null
    /// when that site does not respond.
    /// </summary>
    string? CombineCells(JsonNode? own, JsonNode? other);

    /// <summary>
    /// The text for a table's cell of a resource whose site is unreachable. <paramref name="column"/> is the table's description of the
    /// column.
    /// </summary>
    string? PlaceholderCell(JsonElement column, string? id);
}
