using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Translation;

/// <summary>Adds up what several sites answer of a resource of which each has a share: numbers of the resource, and cells of tables.</summary>
public static class Sums
{
    /// <summary>Adds what another site has.</summary>
    /// <param name="sum">A representation, a table of one row, or a row: it gets the sum.</param>
    /// <param name="other">The same of the other site, where a row may stand in its table.</param>
    /// <param name="resource">The kind of resource.</param>
    /// <param name="table">How a table looks; null when there is none.</param>
    public static void Add(JsonNode sum, JsonNode other, ResourceProfile resource, ListTable? table)
    {
        if (CellsIn(sum, table) is { } cells)
        {
            if (CellsIn(other, table) is not { } others) return;
            for (var i = 0; i < cells.Count && i < others.Count; i++)
            {
                if ((Added(cells[i], others[i]) ?? Completion.Word(cells[i], others[i])) is { } added) cells[i] = added;
            }

            return;
        }

        foreach (var field in resource.Divisible.Concat(resource.Summed))
        {
            if (field.Segments.Aggregate<string, JsonNode?>(other, MemberOf) is not { } value || NumberIn(value) is not { } number) continue;
            if (field.Segments[..^1].Aggregate<string, JsonNode?>(sum, static (node, name) => node is JsonObject holder ? holder[name] ??= new JsonObject() : null) is JsonObject at)
                at[field.Segments[^1]] = (NumberIn(at[field.Segments[^1]]) ?? 0) + number;
        }
    }

    /// <summary>Adds the share of a site that does not answer: what it was asked for, of which nobody knows how much is done.</summary>
    public static void AddMissing(JsonNode sum, Division division, string site, ResourceProfile resource, ListTable? table)
    {
        var first = division.Totals.IsEmpty ? 0 : division.ShareOf(site, division.Totals[0].Name);
        if (CellsIn(sum, table) is { } cells)
        {
            for (var i = 0; i < cells.Count; i++)
            {
                if (Added(cells[i], $"0/{first.ToString(CultureInfo.InvariantCulture)}") is { } added) cells[i] = added;
                else if (first > 0 && Completion.Word(cells[i], null) is { } word) cells[i] = word;
            }

            return;
        }

        foreach (var field in resource.Divisible)
        {
            if (field.Segments[..^1].Aggregate<string, JsonNode?>(sum, MemberOf) is JsonObject holder && NumberIn(holder[field.Segments[^1]]) is { } number)
                holder[field.Segments[^1]] = number + division.ShareOf(site, field.Text);
        }
    }

    /// <summary>The whole number that a value is; null for none.</summary>
    public static long? NumberIn(JsonNode? value) =>
        value?.GetValueKind() == JsonValueKind.Number && long.TryParse(value.ToJsonString(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static JsonNode? MemberOf(JsonNode? node, string name) => (node as JsonObject)?[name];

    private static JsonArray? CellsIn(JsonNode node, ListTable? table) => table is null || node is not JsonObject
        ? null
        : ((node[table.Rows] is JsonArray { Count: 1 } rows ? rows[0] : node) as JsonObject)?[table.Cells] as JsonArray;

    // Numbers, and how many are done of how many: 0/3 and 1/3 are 1/6.
    private static JsonNode? Added(JsonNode? one, JsonNode? other)
    {
        if (NumberIn(one) is { } number) return NumberIn(other) is { } another ? number + another : null;
        return PairIn(one) is var (done, all) && PairIn(other) is var (otherDone, otherAll)
            ? string.Create(CultureInfo.InvariantCulture, $"{done + otherDone}/{all + otherAll}") : null;
    }

    private static (long Done, long All)? PairIn(JsonNode? value)
    {
        if (value?.GetValueKind() != JsonValueKind.String || value.ToString().Split('/') is not [var done, var all]) return null;
        return long.TryParse(done, NumberStyles.None, CultureInfo.InvariantCulture, out var first) && long.TryParse(all, NumberStyles.None, CultureInfo.InvariantCulture, out var second) ? (first, second) : null;
    }
}
