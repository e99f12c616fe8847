using System.Globalization;

namespace Cheops.Proto;

/// <summary>Spans of time as people write them: <c>90s</c>, <c>30m</c>, <c>2h</c>, <c>1d</c>.</summary>
public static class WrittenTime
{
    /// <summary>Reads one; null when the text is none.</summary>
    public static TimeSpan? Read(string text)
    {
        var digits = text.TakeWhile(char.IsAsciiDigit).Count();
        var secondsPerUnit = text[digits..] switch { "s" => 1, "m" => 60, "h" => 3600, "d" => 86_400, _ => 0 };
        return digits is > 0 and <= 6 && secondsPerUnit > 0
            ? TimeSpan.FromSeconds(long.Parse(text.AsSpan(0, digits), CultureInfo.InvariantCulture) * secondsPerUnit)
            : null;
    }

    /// <summary>Writes one in its largest unit that says it in a whole number.</summary>
    public static string Of(TimeSpan time)
    {
        var seconds = (long)time.TotalSeconds;
        var (perUnit, unit) =
            seconds % 86_400 == 0 ? (86_400, 'd') : seconds % 3600 == 0 ? (3600, 'h') : seconds % 60 == 0 ? (60, 'm') : (1, 's');
        return string.Create(CultureInfo.InvariantCulture, $"{seconds / perUnit}{unit}");
    }
}
