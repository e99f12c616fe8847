using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>Reads a resource below an item from the list above it. Many services can delete it, but not show it alone.</summary>
internal static class ListedParts
{
    /// <summary>The element with the id of a request's replicant key, as the reply to a read of it.</summary>
    /// <returns>The list's own reply if the service is busy; null when no page shows the element.</returns>
    public static async Task<ServiceReply?> FindAsync(
        ReplicaReader reader, DecodedOperation user, ReadOptions options, CancellationToken cancellation)
    {
        var target = user.Replicant.Collection;
        for (var pages = 0; pages < Bounds.LookupPagesMax; pages++)
        {
            var reply = await reader.GetAsync(user, target, options, cancellation);
            if (reply.Kind == ReplyKind.Unreachable || reply.Response is { Status: 429 or > 501 }) return reply;
            if (reply.Response is not { Status: 200 } list) return null;
            if (ElementsOf(JsonTree.TryParse(list.Body.Span)).FirstOrDefault(HasId) is { } element)
                return reply with { Response = list with { Body = JsonTree.BytesOf(element) } };
            if (NextPage.Of(user.Rules.Fields, target, list.Header("Link"), list.Body).Target is not { } next || next == target) break;
            target = next;
        }

        return null;

        bool HasId(JsonObject element) => element.Any(member =>
            member.Key.Equals("id", StringComparison.OrdinalIgnoreCase) && JsonTree.TextOf(member.Value) == user.Replicant.MetaId);
    }

    private static IEnumerable<JsonObject> ElementsOf(JsonNode? page) => page switch
    {
        JsonArray elements => elements.OfType<JsonObject>(),
        JsonObject wrapper => wrapper.Select(static member => member.Value).OfType<JsonArray>().SelectMany(ElementsOf),
        _ => [],
    };
}
