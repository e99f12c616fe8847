namespace Cheops.Agent.Cli.Core;

/// <summary>How text looks on a terminal with color. The words must say the same without it.</summary>
internal enum Style
{
    Plain,
    Strong,
    Quiet,
    Good,
    Warning,
    Error,
}

/// <summary>Text in one style, such as a cell of a table. A string converts to a plain one.</summary>
internal sealed class Styled(string text, Style style = Style.Plain)
{
    public string Text => text;

    public Style Style => style;

    public static implicit operator Styled(string text) => new(text);
}

/// <summary>What <see cref="Terminal.Write"/> prints.</summary>
internal sealed class StyledText
{
    private readonly List<Styled> _spans = [];

    public IReadOnlyList<Styled> Spans => _spans;

    public StyledText Append(string text, Style style = Style.Plain)
    {
        _spans.Add(new Styled(text, style));
        return this;
    }

    public StyledText Append(StyledText text)
    {
        _spans.AddRange(text._spans);
        return this;
    }

    public StyledText Line(string text = "", Style style = Style.Plain) => Append(text, style).Append("\n");

    /// <summary>The text without styles, for output that goes to no terminal.</summary>
    public override string ToString() => string.Concat(_spans.Select(static span => span.Text));
}
