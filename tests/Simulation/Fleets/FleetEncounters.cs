using Cheops.Tests.Simulation.Coverage;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>Finds the faults that only a fleet's history shows. The world itself notes those of machines, links and services.</summary>
internal static class FleetEncounters
{
    public static IEnumerable<Fault> In(FleetHistory history, IEnumerable<string> newcomers)
    {
        var followed = history.All<Written>().Where(write => write.Request.Length == 0).ToList();
        var done = followed.FindAll(write => !write.IsRefused);
        if (done.Exists(write => newcomers.Contains(write.Site))) yield return Fault.Join;
        if (done.Exists(write => HasSkipped(history, write))) yield return Fault.LogSnapshot;
        if (followed.Exists(write => write.IsRefused && history.RequestOf(write.After) is not { IsBad: true })) yield return Fault.Tenants;

        // A site with resources leaves the fleet, or another site goes on as the author of some.
        var authors = history.All<Signed>().Where(head => head.Newest.Values.Count > 0).DistinctBy(head => head.Author);
        if (authors.Count() > 1 || done.Exists(write =>
            history.All<Labelled>().Any(one => one is { Wave: null, IsSettled: true } && one.Site == write.Site && one.At > write.At)))
        {
            yield return Fault.Move;
        }
    }

    // A fleet has no log. A site that has missed an edition takes the whole of a later one.
    private static bool HasSkipped(FleetHistory history, Written write) =>
        (history.ExecutionOf(write.Before), history.ExecutionOf(write.After)) is ({ } before, { } after)
        && history.All<Signed>(write.At).Any(head => history.ExecutionOf(head.Newest.Values.GetValueOrDefault(write.Item)) is { } missed
            && missed.At > before.At && missed.At < after.At);
}
