using Cheops.Proto;

namespace Cheops.Agent.Cli.Core;

/// <summary>
/// A table for people: styled cells, sorted rows, and notes below a row for what is too long for a cell. <see cref="TextTable"/> is
/// the one for output that scripts read.
/// </summary>
/// <param name="headings">The headings; none for a table without that line.</param>
internal sealed class TerminalTable(params string[] headings)
{
    private const int Gap = 3;
    private const int CutWidthMin = 24;

    private readonly List<Row> _rows = [];

    /// <summary>The column whose cells are cut in the middle when the table is too wide; -1 for none.</summary>
    public int CutColumn { get; init; } = -1;

    /// <summary>Whether rows stay in the order in which they were added. Otherwise they are sorted by their keys.</summary>
    public bool KeepsOrder { get; init; }

    /// <summary>What stands before each line.</summary>
    public string Indent { get; init; } = "";

    public int Count => _rows.Count;

    /// <summary>Adds a row, whose key is its cells from left to right.</summary>
    public Row Add(params Styled[] cells)
    {
        _rows.Add(new Row([.. cells.Select(static cell => new Styled(Printable.Line(cell.Text), cell.Style))]));
        return _rows[^1];
    }

    /// <summary>The columns that it takes when no cell is cut, without its notes.</summary>
    public int Width => _rows.Count == 0 ? 0 : TotalOf(Widths());

    /// <summary>Lays the table out for a terminal with so many columns.</summary>
    public StyledText Render(int width = int.MaxValue)
    {
        var (text, widths) = (new StyledText(), Widths());
        if (CutColumn >= 0 && TotalOf(widths) - width is > 0 and var excess)
            widths[CutColumn] = Math.Min(widths[CutColumn], Math.Max(CutWidthMin, widths[CutColumn] - excess));
        if (headings.Length > 0) Append(text, new Row([.. headings.Select(static heading => new Styled(heading, Style.Strong))]), widths);
        foreach (var row in KeepsOrder ? _rows : [.. _rows.OrderBy(static row => row.Key, NaturalOrder.Instance)])
            Append(text, row, widths);
        return text;
    }

    private int[] Widths()
    {
        var widths = new int[_rows is [var first, ..] ? first.Cells.Length : headings.Length];
        for (var i = 0; i < widths.Length; i++)
        {
            widths[i] = i < headings.Length ? headings[i].Length : 0;
            foreach (var row in _rows) widths[i] = Math.Max(widths[i], Columns.Of(row.Cells[i].Text));
        }

        return widths;
    }

    private int TotalOf(int[] widths)
    {
        var total = Indent.Length - Gap;
        foreach (var width in widths) total += width + Gap;
        return total;
    }

    private void Append(StyledText text, Row row, int[] widths)
    {
        var padding = Indent;
        for (var i = 0; i < widths.Length; i++)
        {
            var cell = Columns.CutMiddle(row.Cells[i].Text, widths[i]);
            if (cell.Length > 0) text.Append(padding).Append(cell, row.Cells[i].Style);
            padding = (cell.Length > 0 ? "" : padding) + new string(' ', widths[i] - Columns.Of(cell) + Gap);
        }

        text.Line();
        foreach (var note in row.Notes) text.Append(Indent + "  ").Line(note.Text, note.Style);
    }

    internal sealed class Row(Styled[] cells)
    {
        public Styled[] Cells => cells;

        public List<Styled> Notes { get; } = [];

        /// <summary>What rows are sorted by, in <see cref="NaturalOrder"/>.</summary>
        public string Key { get; set; } = string.Join('\0', cells.Select(static cell => cell.Text));

        /// <summary>Adds a line below the row. It is never cut or wrapped, so that a command in it can be copied.</summary>
        public Row Note(string text, Style style = Style.Plain)
        {
            Notes.Add(new Styled(Printable.Line(text), style));
            return this;
        }
    }
}
