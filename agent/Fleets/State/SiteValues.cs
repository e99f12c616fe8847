using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>One field as a site is to have it. Null removes the field.</summary>
internal sealed record SiteValue(OverridePath Path, JsonNode? Value);

/// <summary>What the overrides of one resource come to at one site. Its texts have no values, since they go into reports.</summary>
internal sealed record SiteValues
{
    /// <summary>In the order in which they are made: the one that counts most comes last.</summary>
    public List<SiteValue> Edits { get; init; } = [];

    /// <summary>Why the site applies nothing of the resource; null when it does.</summary>
    public string? Refusal { get; init; }

    /// <summary>The fields of the overrides that have no place in the resource.</summary>
    public List<string> Lost { get; init; } = [];

    private sealed record Located(Override Override, OverridePath Path, string Place)
    {
        public OverrideKey Key => Override.Key;
    }

    /// <summary>What a resource has for an override.</summary>
    /// <param name="one">The override.</param>
    /// <param name="common">The resource's document in the edition; null for one that is no JSON object.</param>
    public static TargetState StateOf(Override one, JsonObject? common) => Locate(one, common).State;

    /// <param name="overrides">Those of the resource that are for the site.</param>
    /// <param name="common">The resource's document in the edition; null for one that is no JSON object.</param>
    /// <param name="site">The site.</param>
    /// <param name="labels">Its labels.</param>
    public static SiteValues Of(IEnumerable<Override> overrides, JsonObject? common, string site, Labels labels)
    {
        var all = overrides.Select(one => Locate(one, common)).ToList();
        var placed = all.Where(static one => one.State != TargetState.Lost).Select(static one => one.Located).ToList();
        var counting = placed
            .Where(one => !placed.Exists(other => other.Key.Rank > one.Key.Rank && FieldPointer.IsWithin(one.Place, other.Place)))
            .OrderBy(static one => one.Key.Rank).ThenBy(static one => one.Path.Depth).ToList();

        var edits = new List<SiteValue>();
        foreach (var one in counting)
        {
            var placeholders = new Placeholders(site, labels);
            var value = placeholders.Fill(Field.Parse(one.Override.Value));
            if (placeholders.Lacking is { } key)
                return new() { Refusal = $"the override of {one.Key.Field} needs the label {key}, which {site} lacks" };
            if (placeholders.Unknown is not null)
                return new() { Refusal = $"the override of {one.Key.Field} comes from a newer version of Cheops: upgrade {site}" };
            if (one.Override.IsEncoded && value is not null) value = Convert.ToBase64String(Encoding.UTF8.GetBytes(JsonTree.TextOf(value)));
            if (counting.Zip(edits).FirstOrDefault(earlier => AreTied(earlier.First, earlier.Second.Value, one, value)).First is { } rival)
            {
                return new()
                {
                    Refusal = $"the overrides for {rival.Key.Sites} and for {one.Key.Sites} disagree on {one.Key.Field}. "
                        + "Remove one, or set the field for this site or for more labels",
                };
            }

            edits.Add(new(one.Path, value));
        }

        var lost = all.Where(static one => one.State == TargetState.Lost).Select(static one => one.Located.Key.Field);
        return new() { Edits = edits, Lost = [.. lost.Concat(common is null ? [] : Apply(edits, common.DeepClone().AsObject()))] };
    }

    /// <summary>Makes edits in a document, and returns the fields for which it has no place.</summary>
    public static List<string> Apply(List<SiteValue> edits, JsonObject document)
    {
        // Elements leave their lists last, so that the positions of other edits hold.
        var (unplaced, removed) = (new List<string>(), new List<JsonNode>());
        foreach (var (path, value) in edits)
        {
            if (value is not null && !path.TrySet(document, value.DeepClone())) unplaced.Add(path.ToString());
            if (value is not null || path.Find(document, out var present, out _) != TargetState.Present) continue;
            if (present!.Parent is JsonObject members) members.Remove(present.GetPropertyName());
            else removed.Add(present);
        }

        foreach (var element in removed) element.Parent?.AsArray().Remove(element);
        return unplaced;
    }

    // One person's overrides for the same sites may refine each other.
    private static bool AreTied(Located one, JsonNode? value, Located other, JsonNode? otherValue) =>
        one.Key.Rank == other.Key.Rank && (one.Place == other.Place
            ? !JsonNode.DeepEquals(value, otherValue)
            : FieldPointer.Overlap(one.Place, other.Place) && one.Key.Sites != other.Key.Sites);

    private static (TargetState State, Located Located) Locate(Override one, JsonObject? common)
    {
        if (OverridePath.Parse(one.Key.Field) is not { } path || common is null) return (TargetState.Lost, new(one, OverridePath.Of(), ""));
        var state = path.Find(common, out var value, out var place);
        var isMoved = one.Replaces.Length > 0 && !JsonNode.DeepEquals(value, Field.Parse(one.Replaces));
        return (isMoved ? TargetState.Lost : state, new(one, path, place));
    }
}
