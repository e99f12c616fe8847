using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Finds the fields of a follower's replica that were written with <c>only</c>, and the changes that they hide.</summary>
internal static class OwnPlaces
{
    /// <param name="replica">What a read shows.</param>
    /// <param name="before">The content that the replica had; null where no change is made.</param>
    /// <param name="after">The content that it is brought to.</param>
    public static ImmutableArray<OwnPlace> In(ResourceContent replica, FleetContent? before = null, FleetContent? after = null)
    {
        if (!replica.OwnPaths.Any()) return [];
        var (was, now, own) = (ItemOf(before), ItemOf(after), replica.AsItIs().Item);
        return
        [
            .. replica.OwnPaths.Select(path => new OwnPlace(
                Quotes.Cut(FieldPointer.Display(path), Holding.OwnNameLengthMax),
                HidesChange: was is not null && now is not null && !AreSame(was, now, path) && !AreSame(own, now, path))),
        ];
    }

    private static JsonObject? ItemOf(FleetContent? content) =>
        content is null ? null : ResourceContent.Decode(content.Repair.Body.Span)?.Item;

    private static bool AreSame(JsonObject one, JsonObject other, string path) =>
        JsonNode.DeepEquals(DocumentEditor.At(one, path), DocumentEditor.At(other, path));
}
