using System.Globalization;
using Cheops.Proto;

namespace Cheops.Agent.Fleets.State;

/// <summary>The hours in which a site may begin an edition, in its local time.</summary>
/// <param name="Days">A bit for each day on which it opens, Monday first.</param>
/// <param name="From">The minute of the day at which it opens.</param>
/// <param name="To">The minute at which it closes. One that is not after <paramref name="From"/> is of the next day.</param>
internal sealed record Window(int Days, int From, int To)
{
    public const int LengthMax = 64;

    private const int AllDays = 127, DayMinutes = 24 * 60;

    private static readonly string[] Names = ["Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun"];

    /// <summary>Reads a text such as <c>22:00-05:00</c> or <c>Mon-Thu,Sun 22:00-05:00</c>.</summary>
    /// <returns>What is wrong with the text, for a person; null for nothing.</returns>
    public static string? TryParse(string text, out Window? window)
    {
        window = null;
        var words = text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
        var days = words.Length > 1 ? DaysOf(string.Concat(words[..^1])) : AllDays;
        if (days == 0 || words is not [.., var hours] || hours.Split('-') is not [var first, var last]
            || MinuteOf(first) is not ({ } from and < DayMinutes) || MinuteOf(last) is not { } to)
        {
            return $"'{Printable.Line(text)}' is no window. Write it as 22:00-05:00, or as 'Mon-Thu,Sun 22:00-05:00'";
        }

        if (from == to) return "a window must end at another time than it begins. For a whole day, write 00:00-24:00";
        window = new(days, from, to);
        return null;
    }

    /// <summary>Whether it is open at a local time.</summary>
    public bool IsOpen(DateTime local)
    {
        var (day, minute) = (((int)local.DayOfWeek + 6) % 7, (local.Hour * 60) + local.Minute);
        return From < To
            ? OpensOn(day) && minute >= From && minute < To
            : (OpensOn(day) && minute >= From) || (OpensOn((day + 6) % 7) && minute < To);
    }

    public override string ToString() =>
        (Days == AllDays ? "" : $"{string.Join(',', Names.Where((_, day) => OpensOn(day)))} ")
        + string.Create(CultureInfo.InvariantCulture, $"{From / 60:00}:{From % 60:00}-{To / 60:00}:{To % 60:00}");

    private bool OpensOn(int day) => (Days >> day & 1) != 0;

    private static int DaysOf(string text)
    {
        var days = 0;
        foreach (var range in text.Split(','))
        {
            var ends = Array.ConvertAll(
                range.Split('-'), static name => Array.FindIndex(Names, one => one.Equals(name, StringComparison.OrdinalIgnoreCase)));
            if (ends.Length > 2 || ends.Contains(-1)) return 0;
            for (var day = ends[0]; day != ends[^1]; day = (day + 1) % 7) days |= 1 << day;
            days |= 1 << ends[^1];
        }

        return days;
    }

    private static int? MinuteOf(string text) => text.Split(':') is [{ Length: 1 or 2 } hours, { Length: 2 } minutes]
        && int.TryParse(hours, NumberStyles.None, CultureInfo.InvariantCulture, out var hour)
        && int.TryParse(minutes, NumberStyles.None, CultureInfo.InvariantCulture, out var minute)
        && minute < 60 && (hour * 60) + minute is <= DayMinutes and var all
            ? all
            : null;
}
