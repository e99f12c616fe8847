namespace Cheops.Agent.Cli.Core;

/// <summary>Measures and cuts text in a terminal's columns.</summary>
internal static class Columns
{
    public static int Of(string text)
    {
        var columns = 0;
        foreach (var c in text) columns += Of(c);
        return columns;
    }

    /// <summary>The text, with an ellipsis for its end if it is wider than <paramref name="width"/>.</summary>
    public static string CutEnd(string text, int width) => Of(text) <= width ? text : Start(text, width - 1) + "…";

    /// <summary>The same for the middle. Most of the room goes to the end, where a path has the resource's name.</summary>
    public static string CutMiddle(string text, int width)
    {
        if (Of(text) <= width) return text;
        var start = Start(text, width / 3);
        var from = text.Length;
        for (var left = width - 1 - Of(start); (left -= Of(text[from - 1])) >= 0;) from--;
        if (from < text.Length && char.IsLowSurrogate(text[from])) from++;
        return $"{start}…{text[from..]}";
    }

    private static string Start(string text, int width)
    {
        var length = 0;
        while (length < text.Length && (width -= Of(text[length])) >= 0) length++;
        return text[..(length > 0 && char.IsHighSurrogate(text[length - 1]) ? length - 1 : length)];
    }

    // Combining marks take no column and East Asian characters two. So does a surrogate pair, which is right for most emoji.
    private static int Of(char c) => c switch
    {
        (>= '\u0300' and <= '\u036F') or (>= '\u200B' and <= '\u200F') or (>= '\uFE00' and <= '\uFE0F') => 0,
        (>= '\u1100' and <= '\u115F') or (>= '\u2E80' and <= '\uA4CF') or (>= '\uAC00' and <= '\uD7A3') => 2,
        (>= '\uF900' and <= '\uFAFF') or (>= '\uFF01' and <= '\uFF60') => 2,
        _ => 1,
    };
}
