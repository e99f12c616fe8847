using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Applications.Kubernetes;

/// <summary>Reads and writes the owners in a JSON Patch (RFC 6902).</summary>
/// <remarks>
/// An owner's position, and whether there is a list at all, may differ between sites. So the patch's steps are applied to the replica's own
/// list, and the site gets the whole resulting list.
/// </remarks>
internal static class OwnerPatch
{
    /// <summary>Whether a patch changes owners.</summary>
    public static bool Changes(FieldPath field, ReadOnlySpan<byte> patch) => StepsOn(field, patch).Count > 0;

    /// <summary>The owners that a patch adds.</summary>
    public static ImmutableArray<OwnerReference> In(FieldPath field, ReadOnlySpan<byte> patch) =>
        [.. StepsOn(field, patch).SelectMany(step => step.Given).Select(JsonOwners.Read)];

    /// <summary>
    /// Adds to a patch without owners a step that sets the replica's owners to the result of <paramref name="original"/>.
    /// </summary>
    public static ReadOnlyMemory<byte> Put(
        FieldPath field, ReadOnlyMemory<byte> patch, ReadOnlySpan<byte> original, ReadOnlySpan<byte> replica,
        Func<OwnerReference, string?> uidOf)
    {
        var steps = StepsOn(field, original);
        if (steps.Count == 0 || JsonTree.TryParse(patch.Span) is not JsonArray changed) return patch;
        var owners = JsonOwners.ListIn(field, replica)?.OfType<JsonObject>().ToList() ?? [];
        foreach (var step in steps) step.Do(owners, uidOf);
        var list = new JsonArray([.. owners.Select(owner => owner.DeepClone())]);
        changed.Add(JsonPatch.Step(DifferenceKind.Added, FieldPointer.Of(field), list));
        return Encoding.UTF8.GetBytes(changed.ToJsonString());
    }

    // Tests are left out, because they describe the deciding site's replica.
    private static List<Step> StepsOn(FieldPath field, ReadOnlySpan<byte> patch)
    {
        var pointer = FieldPointer.Of(field);
        if (patch.IndexOf(Encoding.UTF8.GetBytes(field.Segments[^1])) < 0 || JsonTree.TryParse(patch) is not JsonArray steps) return [];
        return [.. from step in steps.OfType<JsonObject>()
                   let path = JsonOwners.TextOf(step, "path")
                   let does = JsonOwners.TextOf(step, "op")
                   where does is "add" or "replace" or "remove"
                       && (path == pointer || path.StartsWith(pointer + "/", StringComparison.Ordinal))
                   select new Step(does, path[pointer.Length..].Split('/')[1..], step["value"])];
    }

    // At is empty for the whole list. Otherwise it has an owner's index, and perhaps one of that owner's fields.
    private sealed record Step(string Does, string[] At, JsonNode? Value)
    {
        public IEnumerable<JsonObject> Given =>
            (At.Length == 0 ? Value as JsonArray ?? [] : At.Length == 1 ? [Value?.DeepClone()] : new JsonArray()).OfType<JsonObject>();

        public void Do(List<JsonObject> owners, Func<OwnerReference, string?> uidOf)
        {
            var given = Given.Where(owner => JsonOwners.Translate(owner, uidOf)).ToList();
            if (At.Length == 0)
            {
                owners.Clear();
                owners.AddRange(given);
                return;
            }

            var isIndex = int.TryParse(At[0], NumberStyles.None, CultureInfo.InvariantCulture, out var number);
            var index = isIndex && number < owners.Count ? number : owners.Count;
            if (At.Length == 1)
            {
                if (Does != "add" && index < owners.Count) owners.RemoveAt(index);
                owners.InsertRange(index, given);
            }
            else if (index < owners.Count && At[1] != "uid")
            {
                owners[index].Remove(At[1]);
                if (Does != "remove") owners[index][At[1]] = Value?.DeepClone();
            }
        }
    }
}
