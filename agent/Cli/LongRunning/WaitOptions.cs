using System.Globalization;
using Cheops.Agent.Cli.Core;

namespace Cheops.Agent.Cli.LongRunning;

/// <summary><c>--wait</c> and <c>--timeout</c>.</summary>
internal static class WaitOptions
{
    public static readonly Option Wait = new("--wait", "", "wait until the work has finished or failed, without a time limit");

    public static readonly Option Timeout =
        new("--timeout", "DURATION", "like --wait, but give up after this time, such as 90s or 1h30m (default: 0, no limit)");

    /// <summary>Reads whole numbers with the units ms, s, m, h and d, or a plain 0. Null for anything else.</summary>
    public static TimeSpan? DurationOf(string text)
    {
        if (text == "0") return TimeSpan.Zero;
        var (rest, totalMs) = (text, 0L);
        do
        {
            var digits = rest.TakeWhile(char.IsAsciiDigit).Count();
            var unit = string.Concat(rest.Skip(digits).TakeWhile(char.IsAsciiLetter));
            var unitMs = unit switch { "ms" => 1L, "s" => 1_000, "m" => 60_000, "h" => 3_600_000, "d" => 86_400_000, _ => 0 };
            if (unitMs == 0 || !int.TryParse(rest[..digits], NumberStyles.None, CultureInfo.InvariantCulture, out var count)) return null;
            totalMs += count * unitMs;
            if (totalMs > TimeSpan.MaxValue.Ticks / TimeSpan.TicksPerMillisecond) return null;
            rest = rest[(digits + unit.Length)..];
        }
        while (rest.Length > 0);

        return TimeSpan.FromMilliseconds(totalMs);
    }
}
