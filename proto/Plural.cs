using System.Globalization;

namespace Cheops.Proto;

/// <summary>Counts in messages.</summary>
public static class Plural
{
    /// <summary>A count with a noun whose plural ends in "s": "1 resource", "2 resources".</summary>
    public static string Of(long count, string noun) =>
        string.Create(CultureInfo.InvariantCulture, $"{count} {noun}{(count == 1 ? "" : "s")}");
}
