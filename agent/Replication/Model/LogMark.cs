using System.Globalization;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>How far a deletion's origin knew the log of another group or fleet, in which other sites had changes left.</summary>
/// <param name="Log">The group, or the group of the fleet's records.</param>
/// <param name="Places">The end of what the origin knew.</param>
/// <param name="Sites">The sites at which the deletion waits for those changes; none for each site that has the log.</param>
internal sealed record LogMark(GroupId Log, IReadOnlyList<LogPlace> Places, IReadOnlyList<string> Sites)
{
    /// <summary>Reads marks that are separated by spaces. What is malformed is left out.</summary>
    public static List<LogMark> ParseAll(string text)
    {
        var marks = new List<LogMark>();
        foreach (var one in text.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (one.Split(';') is [var log, var places, var sites, ..] && OperationId.TryParse(log, out var bits))
                marks.Add(new(new(bits.Value), PlacesIn(places), sites.Split(',', StringSplitOptions.RemoveEmptyEntries)));
        }

        return marks;
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"{Log};{string.Join(',', Places.Select(static place => $"{place.Writer:x}.{place.Number:x}"))};{string.Join(',', Sites)}";

    private static LogPlace[] PlacesIn(string text) => [.. text.Split(',').Select(ParsePlace).OfType<LogPlace>()];

    private static LogPlace? ParsePlace(string text) =>
        text.Split('.') is [var first, var second] && TryParse(first, out var writer) && TryParse(second, out var number)
            ? new(writer, number)
            : null;

    private static bool TryParse(string text, out long number) =>
        long.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
}
