using System.Globalization;
using System.Text;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Cli.Core;

/// <summary>
/// Standard output or standard error, when it is a terminal. Only this type writes escape sequences; the text that it is given is
/// escaped as <see cref="PrintableWriter"/> does.
/// </summary>
/// <param name="output">The stream itself, not the <see cref="PrintableWriter"/> around it.</param>
/// <param name="environment">The variables, for <c>NO_COLOR</c> and <c>TERM</c>.</param>
/// <param name="width">Gives the number of columns, which changes when the window is resized.</param>
internal sealed class Terminal(TextWriter output, IReadOnlyDictionary<string, string> environment, Func<int> width)
{
    private const int DefaultWidth = 80;
    private const string EraseToEndOfLine = "\e[K";

    private string _drawn = "";

    public int Width => width();

    /// <summary>Whether it understands escape sequences.</summary>
    public bool CanRedraw => environment.GetValueOrDefault("TERM") != "dumb";

    public bool HasColor => CanRedraw && environment.GetValueOrDefault("NO_COLOR", "").Length == 0;

    /// <summary>The terminal behind a file descriptor of this process; null when there is none.</summary>
    public static Terminal? Of(int descriptor, TextWriter output, IReadOnlyDictionary<string, string> environment)
    {
        if (Posix.IsTerminal(descriptor) != 1) return null;
        return new Terminal(output, environment, () => Posix.TerminalWidth(descriptor) is > 0 and var columns ? columns
            : int.TryParse(environment.GetValueOrDefault("COLUMNS"), NumberStyles.None, CultureInfo.InvariantCulture, out var set)
            && set > 0 ? set : DefaultWidth);
    }

    public void Write(StyledText text)
    {
        var all = new StringBuilder();
        foreach (var span in text.Spans)
        {
            var printable = Printable.Lines(span.Text);
            if (!HasColor || span.Style == Style.Plain || printable.Length == 0) all.Append(printable);
            else all.Append("\e[").Append(CodeOf(span.Style)).Append('m').Append(printable).Append("\e[0m");
        }

        ClearLine();
        output.Write(all.ToString());
    }

    /// <summary>
    /// Replaces the line that the last call drew, cut to the width. Call <see cref="ClearLine"/> before anything else is printed, on
    /// either stream. It draws nothing unless <see cref="CanRedraw"/>.
    /// </summary>
    public void Redraw(string line)
    {
        if (!CanRedraw) return;

        // The last column stays free: a line that wraps cannot be drawn over.
        line = Columns.CutEnd(Printable.Line(line), Width - 1);
        if (line == _drawn) return;
        output.Write($"\r{line}{EraseToEndOfLine}");
        _drawn = line;
    }

    /// <summary>Erases what <see cref="Redraw"/> has drawn, if anything.</summary>
    public void ClearLine()
    {
        if (_drawn.Length > 0) output.Write($"\r{EraseToEndOfLine}");
        _drawn = "";
    }

    private static string CodeOf(Style style) => style switch
    {
        Style.Strong => "1",
        Style.Quiet => "2",
        Style.Good => "32",
        Style.Warning => "33",
        _ => "1;31",
    };
}
