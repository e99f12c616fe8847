using System.Text.Json.Nodes;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Finds the empty objects and lists that a write adds or removes, and that a follower's repair will leave as they are.</summary>
/// <remarks>Services differ in the empty values that they show, so a comparison takes one for none.</remarks>
internal sealed class EmptyValues(ReplicationContext context, ReplicaRepairer repairer)
{
    private const int NamedMax = 3;

    /// <summary>What the write's client is told; empty for nothing.</summary>
    /// <param name="record">The resource at the author.</param>
    /// <param name="named">The write's fields.</param>
    /// <param name="before">The resource before the write.</param>
    /// <param name="after">The resource after it.</param>
    public string WarningOf(
        ReplicantRecord record, NamedFields named, (FleetContent Copy, ContentFields Fields) before,
        (FleetContent Copy, ContentFields Fields) after)
    {
        var (was, now) = (before.Fields, after.Fields);
        var places = (
            from field in now.All.Since(was.All)
            where field.Kind is FieldKind.Empty or FieldKind.Leaf
            let place = field.Kind == FieldKind.Empty ? FieldPointer.Parent(field.Path) : field.Path
            where MayHaveEmpty(was.Compared.ContentAt(place)) || MayHaveEmpty(now.Compared.ContentAt(place))
            where !IsOfService(place)
            select place).Distinct().ToList();
        if (places is []) return "";

        var repaired = repairer.ResultOf(context.Decode(after.Copy.Repair), record, ContentOf(before.Copy));
        var wanted = ContentOf(after.Copy).Item;
        var left = places.Where(place => DifferInEmpties(DocumentEditor.At(repaired, place), DocumentEditor.At(wanted, place)))
            .Take(NamedMax).Select(FieldPointer.Display).ToList();
        return left is [] ? ""
            : $"existing replicas do not get the change of {string.Join(", ", left)}, since a fleet takes an empty object or list for "
                + "none. If it matters, delete the resource and create it again with the fleet's scope";

        // A follower's service adds the same by itself.
        bool IsOfService(string place) => now.All.Has(place) && named.IsPlain && !named.Mentions(place);
    }

    private static ResourceContent ContentOf(FleetContent copy) => ResourceContent.Decode(copy.Repair.Body.Span)!;

    private static bool MayHaveEmpty(string? content) => content is ['{' or '[', ..]
        && (content.Contains("{}", StringComparison.Ordinal) || content.Contains("[]", StringComparison.Ordinal));

    private static bool DifferInEmpties(JsonNode? one, JsonNode? other) => DocumentDiff.WithEmpties.Between(one, other).Any(static place =>
        (place.Before is null || place.After is null)
        && (place.Before ?? place.After) is JsonObject { Count: 0 } or JsonArray { Count: 0 });
}
