using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// The columns of a table. Sites with different versions of a kind have different ones, so cells are matched by their names.
/// </summary>
internal sealed class TableColumns
{
    private readonly ListTable _table;
    private readonly List<string> _names = [];
    private readonly List<string> _descriptions = [];

    /// <summary>The columns that any of some tables has, in the order in which they first occur.</summary>
    /// <param name="frames">The tables, with or without their rows.</param>
    public TableColumns(ListTable table, params IEnumerable<byte[]> frames)
    {
        _table = table;
        foreach (var frame in frames)
        {
            var seen = new List<string>();
            foreach (var column in (JsonTree.TryParse(frame) as JsonObject)?[table.Columns] as JsonArray ?? [])
            {
                // One table may have a name twice.
                var name = ((column as JsonObject)?["name"] ?? column)?.ToJsonString() ?? "";
                while (seen.Contains(name)) name += "+";
                seen.Add(name);
                if (_names.Contains(name)) continue;
                _names.Add(name);
                _descriptions.Add(column?.ToJsonString() ?? "null");
            }
        }
    }

    /// <summary>The descriptions of the columns, as JSON.</summary>
    public IReadOnlyList<string> Descriptions => _descriptions;

    /// <summary>Whether a table with the columns <paramref name="other"/> has its cells where this one has.</summary>
    public bool Fits(TableColumns other) => other._names.Count == 0 || _names.Count == 0 || _names.SequenceEqual(other._names);

    /// <summary>A row with the columns <paramref name="own"/>, as a row with these columns. A cell that it lacks is null.</summary>
    public ReadOnlyMemory<byte> Fit(ReadOnlyMemory<byte> row, TableColumns own)
    {
        if (Fits(own) || JsonTree.TryParse(row.Span) is not JsonObject parsed) return row;
        Fit(parsed, own);
        return Encoding.UTF8.GetBytes(parsed.ToJsonString());
    }

    /// <summary>Gives the rows of a whole table these columns.</summary>
    public void FitRows(JsonNode other)
    {
        if (other is not JsonObject || other[_table.Rows] is not JsonArray rows) return;
        var own = new TableColumns(_table, Encoding.UTF8.GetBytes(other.ToJsonString()));
        if (Fits(own)) return;
        foreach (var row in rows.OfType<JsonObject>()) Fit(row, own);
    }

    private void Fit(JsonObject row, TableColumns own)
    {
        if (row[_table.Cells] is not JsonArray cells) return;
        row[_table.Cells] = new JsonArray(
            [.. _names.Select(name => own._names.IndexOf(name) is >= 0 and var at && at < cells.Count ? cells[at]?.DeepClone() : null)]);
    }
}
