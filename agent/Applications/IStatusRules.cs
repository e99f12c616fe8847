using System.Text.Json;
using System.Text.Json.Nodes;

namespace Cheops.Agent.Applications;

/// <summary>What one site says of its share or replica.</summary>
/// <param name="Site">The site.</param>
/// <param name="Resource">Its representation, or the cells of its row; null when it has none that counts for the latest change.</param>
/// <param name="IsPending">Whether it has yet to execute a change.</param>
public sealed record StatusAtSite(string Site, JsonNode? Resource, bool IsPending = false);

/// <summary>
/// Makes the status that people see of a resource whose state is at several sites. A representation in another form stays unchanged.
/// Sites that have failed are added first, because nothing holds a failure back.
/// </summary>
public interface IStatusRules
{
    /// <summary>The rules for the resource at a path.</summary>
    IStatusRules At(ReadOnlySpan<byte> path) => this;

    /// <summary>Whether a representation, or the cells of a table's row, show how far their site has come.</summary>
    bool HasProgress(JsonNode resource);

    /// <summary>Whether a site has given up on the latest change that it has.</summary>
    bool HasFailed(JsonNode resource);

    /// <summary>Whether a resource's service may still have work with it after it has accepted it.</summary>
    bool MayRollOut(JsonObject resource) => false;

    /// <summary>What a resource's service has left to do at this site, or why it has given up; null when it is rolled out.</summary>
    (string Why, bool HasFailed)? LagOf(JsonObject resource) => null;

    /// <summary>
    /// How many instances of a workload are available, and why those are too few. Null for a resource that is no workload.
    /// </summary>
    (long Instances, string? Shortfall)? AvailabilityOf(JsonObject resource) => null;

    /// <summary>
    /// Merges the status of another site's share into <paramref name="whole"/>, before their numbers are summed. The whole is then
    /// finished only if both are. <paramref name="share"/> is null when that site does not respond.
    /// </summary>
    void AddShare(JsonNode whole, JsonNode? share);

    /// <summary>Counts a share of which nothing is known as rolled out.</summary>
    void AddAsDone(JsonNode whole, long share)
    {
    }

    /// <summary>Sets <paramref name="whole"/> back to where a site's replica is. Both may be the cells of a row.</summary>
    void AddReplica(JsonNode whole, JsonNode replica, string site);

    /// <summary>Takes the values out of <paramref name="whole"/> that no rule combines, and on which the sites disagree.</summary>
    /// <param name="whole">The resource, or the cells of its row.</param>
    /// <param name="sites">The replicas as they are, the shown one first.</param>
    /// <returns>What the sites say, for a person; null when they agree.</returns>
    string? LeaveOutDisputed(JsonNode whole, IReadOnlyList<StatusAtSite> sites) => null;

    /// <summary>The sites that keep a resource from being finished while others do not, each with its reason for a person.</summary>
    IEnumerable<(string Site, string Why)> FindHolding(IReadOnlyList<StatusAtSite> sites) => [];

    /// <summary>Whether a client shows the warnings of a watch's response to a person.</summary>
    bool ShowsWarnings(ReadOnlySpan<byte> userAgent) => false;

    /// <summary>Whether a client compares the total of something divided with what one site's share has made.</summary>
    bool JudgesByOwned(ReadOnlySpan<byte> userAgent) => false;

    /// <summary>The path of the owner that such a client judges by a list's element; null for none.</summary>
    string? OwnerJudgedBy(ReadOnlySpan<byte> element) => null;

    /// <summary>Adds to that element what the other sites' shares of the owner have finished.</summary>
    /// <param name="owned">The element.</param>
    /// <param name="own">The size of its own site's share.</param>
    /// <param name="absent">The size of the shares that are taken for finished.</param>
    /// <param name="shares">The other shares.</param>
    void AddOwnersShares(JsonNode owned, long own, long absent, List<JsonNode> shares)
    {
    }

    /// <summary>Whether each site's service deletes the resource by itself when it has finished.</summary>
    bool Expires(JsonNode resource);

    /// <summary>Shows a resource as unfinished, for a reason that its own site does not know.</summary>
    /// <param name="whole">The resource.</param>
    /// <param name="why">The reason, for a person.</param>
    /// <param name="evenIfFailed">Whether a resource that has failed is held too, as far as that leaves its failure visible.</param>
    void HoldUnfinished(JsonNode whole, string why = "", bool evenIfFailed = false);

    /// <summary>Shows a resource as failed, for a reason that its own site does not know.</summary>
    void Fail(JsonNode whole, string why);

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
