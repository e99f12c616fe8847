using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Translation;

/// <summary>Finds the numbers that are divided between sites in a body: a representation, a merge patch, a JSON Patch or YAML.</summary>
internal static class DividedNumbers
{
    /// <summary>The body with other numbers wherever it sets one of some fields.</summary>
    /// <param name="text">The body.</param>
    /// <param name="fields">The fields.</param>
    /// <param name="change">Gets a field and its number, and says the new one.</param>
    public static ReadOnlyMemory<byte> Change(ReadOnlyMemory<byte> text, ImmutableArray<FieldPath> fields, Func<string, long, long> change)
    {
        if (JsonTree.TryParse(text.Span) is not { } body) return YamlNumbers.Change(text, fields, (field, total) => total <= Bounds.DividedTotalMax ? change(field.Text, total) : total);
        var isChanged = false;
        foreach (var field in fields)
        {
            foreach (var value in body is JsonArray steps ? steps.OfType<JsonObject>().Where(static step => !IsTest(step)).Select(step => ValueIn(step, field)) : [Below(body, field.Segments)])
            {
                if (Sums.NumberIn(value) is not (>= 0 and <= Bounds.DividedTotalMax and var total)) continue;
                var changed = change(field.Text, total);
                if (changed == total) continue;
                value!.Parent![value.GetPropertyName()] = changed;
                isChanged = true;
            }
        }

        return isChanged ? Encoding.UTF8.GetBytes(body.ToJsonString()) : text;
    }

    /// <summary>The numbers that a body says of some fields.</summary>
    public static ImmutableArray<Named> In(ReadOnlyMemory<byte> body, ImmutableArray<FieldPath> fields)
    {
        var totals = ImmutableArray.CreateBuilder<Named>();
        Change(body, fields, (field, total) =>
        {
            totals.RemoveAll(one => one.Name == field);
            totals.Add(new Named(field, total));
            return total;
        });
        return totals.ToImmutable();
    }

    /// <summary>
    /// A JSON Patch whose tests of some fields are judged, since they speak of the whole and a service knows only its share. One that holds
    /// is taken out. One that does not is made to fail there, so that the client gets the service's own refusal.
    /// </summary>
    /// <param name="text">The patch.</param>
    /// <param name="fields">The fields.</param>
    /// <param name="totalOf">Says a field's total before the patch; null when another site has found that the tests hold.</param>
    public static ReadOnlyMemory<byte> Tested(ReadOnlyMemory<byte> text, ImmutableArray<FieldPath> fields, Func<string, long>? totalOf)
    {
        if (JsonTree.TryParse(text.Span) is not JsonArray steps || !steps.OfType<JsonObject>().Any(IsTest)) return text;
        foreach (var field in fields)
        {
            var total = totalOf?.Invoke(field.Text);
            foreach (var step in steps.OfType<JsonObject>().ToArray())
            {
                if (ValueIn(step, field) is not { } value) continue;
                if (!IsTest(step)) total = Sums.NumberIn(value);
                else if (totalOf is null || (value.Parent == step && Sums.NumberIn(value) == total)) steps.Remove(step);
                else step["value"] = -1;
            }
        }

        return Encoding.UTF8.GetBytes(steps.ToJsonString());
    }

    private static bool IsTest(JsonObject step) => step["op"]?.ToString() == "test";

    // A step may name the field, or something that holds it, such as all of a spec.
    private static JsonNode? ValueIn(JsonObject step, FieldPath field) =>
        step["path"]?.ToString().Split('/') is ["", .. var names] && field.Segments.Take(names.Length).SequenceEqual(names) ? Below(step["value"], field.Segments.Skip(names.Length)) : null;

    private static JsonNode? Below(JsonNode? node, IEnumerable<string> names) => names.Aggregate(node, static (holder, name) => (holder as JsonObject)?[name]);
}
