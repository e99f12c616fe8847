using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// Takes out of a representation what a conventional service adds for its own site: ids, revisions, times of events, counters, and the
/// hosts and ids in links. A name alone is no evidence, so the value must have the shape too.
/// </summary>
/// <remarks>Only the resource's own members count, and those of the resources that it embeds. Any other object is the user's.</remarks>
internal static class OwnValues
{
    private const FieldOwner InAnyResource = FieldOwner.RevisionTag | FieldOwner.EventTime;
    private const FieldOwner InServiceResource = InAnyResource | FieldOwner.GeneratedId | FieldOwner.Counter | FieldOwner.LinkList;

    /// <param name="resource">The resource's members.</param>
    /// <param name="isOfService">Whether the service makes and numbers the resource, rather than storing a client's document.</param>
    public static void Remove(JsonObject resource, bool isOfService)
    {
        for (var at = resource.Count - 1; at >= 0; at--)
        {
            var (name, value) = resource.GetAt(at);
            var owner = OwnerOf(name, value);
            if (owner.IsAny(FieldOwner.LinkText)) resource[name] = WithoutSite(JsonTree.TextOf(value));
            else if (owner.IsAny(isOfService ? InServiceResource : InAnyResource)) resource.Remove(name);
            else if (isOfService) RemoveInEmbedded(value);
        }
    }

    /// <summary>Takes out the revision alone. A service takes it for a precondition, which no new resource meets.</summary>
    public static void RemoveRevisions(JsonObject resource, string but = "")
    {
        foreach (var (name, value) in resource.ToList())
        {
            if (name != but && OwnerOf(name, value).IsAny(FieldOwner.RevisionTag)) resource.Remove(name);
        }
    }

    private static void RemoveInEmbedded(JsonNode? value)
    {
        if (value is JsonObject embedded && OwnerOf("id", embedded["id"]).IsAny(FieldOwner.GeneratedId))
            Remove(embedded, isOfService: true);
        if (value is not JsonArray list) return;
        foreach (var element in list) RemoveInEmbedded(element);
    }

    private static FieldOwner OwnerOf(string name, JsonNode? value) => FieldOwnership.Of(name, FieldContent.Of(value));

    // The rest of a link still counts, since it may be the user's.
    private static string WithoutSite(string link)
    {
        var start = link.IndexOf("://", StringComparison.Ordinal) is >= 0 and var scheme ? link.IndexOf('/', scheme + 3)
            : link.Contains('@', StringComparison.Ordinal) ? Math.Max(0, link.IndexOf(':', StringComparison.Ordinal))
            : 0;
        if (start < 0) return "/";
        return string.Join('/', link[start..].Split('/').Select(segment => IdShape.Of(segment) == IdKind.Name ? segment : "*"));
    }
}
