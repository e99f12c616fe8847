using System.Globalization;

namespace Cheops.Agent.Cli.Core;

/// <summary>A duration as short as in kubectl's AGE column: 45s, 3m20s, 25m, 5h10m, 30h, 3d4h, 12d, 2y30d.</summary>
internal static class Age
{
    private const long Minute = 60, Hour = 60 * Minute, Day = 24 * Hour, Year = 365 * Day;

    /// <summary>A time in the future, as another machine's clock may give, has the age 0s.</summary>
    public static string Of(TimeSpan age) => (long)Math.Max(age.TotalSeconds, 0) switch
    {
        < 2 * Minute and var s => Units(s, 's'),
        < 10 * Minute and var s => Units(s / Minute, 'm', s % Minute, 's'),
        < 3 * Hour and var s => Units(s / Minute, 'm'),
        < 8 * Hour and var s => Units(s / Hour, 'h', s % Hour / Minute, 'm'),
        < 2 * Day and var s => Units(s / Hour, 'h'),
        < 8 * Day and var s => Units(s / Day, 'd', s % Day / Hour, 'h'),
        < 2 * Year and var s => Units(s / Day, 'd'),
        var s => Units(s / Year, 'y', s % Year / Day, 'd'),
    };

    public static string OfSeconds(double seconds) => Of(TimeSpan.FromSeconds(Math.Clamp(seconds, 0, 1000.0 * Year)));

    private static string Units(long count, char unit, long rest = 0, char restUnit = ' ') =>
        count.ToString(CultureInfo.InvariantCulture) + unit + (rest == 0 ? "" : Units(rest, restUnit));
}
