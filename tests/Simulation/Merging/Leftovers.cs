using Cheops.Agent.Replication.Merging.Records;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Merging;

/// <summary>Looks into the records at rest, since no API shows what they keep.</summary>
/// <remarks>
/// A world is at rest after 35 s without a call between agents or a write. A round of comparisons does not count if it lasts 5 s at most
/// and follows a pause of 35 s, or of 25 s while that agent reports a difference. The records must then be equal, and hold only creates and
/// values.
/// </remarks>
internal static class Leftovers
{
    /// <summary>What is wrong with the records of a replicant whose sites have carried out everything.</summary>
    public static IEnumerable<string> Of(IEnumerable<Site> sites, string path)
    {
        var records = sites.ToDictionary(site => site.Name, site => site.Replication!.Merging.All.SelectMany(group => group.Store.Slots)
            .Where(slot => $"{slot.Key.Collection}/{slot.Key.MetaId}" == path).SelectMany(slot => slot.Record.Changes).ToList());
        foreach (var (site, changes) in records)
        {
            foreach (var change in changes.Where(change => change.Kind != ChangeKind.Create && change.Values.IsEmpty))
                yield return $"{site} keeps a change without values: {change.Kind} from {change.Site}";
        }

        if (records.Values.DistinctBy(ValuesIn).Count() > 1)
            yield return string.Join("; ", records.Select(record => $"{record.Key} records {ValuesIn(record.Value)}"));
    }

    private static string ValuesIn(List<Change> changes) => string.Join(' ', changes
        .SelectMany(change => change.Values.Where(value => value.Content is not null), (change, one) => $"{change.Dot.Number}{one.Path}")
        .Order(StringComparer.Ordinal));
}
