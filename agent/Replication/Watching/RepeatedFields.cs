using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Replication.Watching;

/// <summary>Tells whether another site's request would reset a field that only this site's replica has changed.</summary>
/// <remarks>A request may repeat fields that its user has not changed, and a PUT also clears the fields that it omits.</remarks>
internal static class RepeatedFields
{
    /// <param name="request">The request.</param>
    /// <param name="now">The replica.</param>
    /// <param name="baseline">The replica's baseline; null for none, as after a crash.</param>
    public static bool MayReset(MergedRequest request, ReplicaFields now, Baseline? baseline)
    {
        var operation = request.Operation;
        var written = new WrittenFields(FieldSelection.SentIn(operation.ResourceProfile!, operation, operation.Body), default, now);
        if (!written.AreKnown) return baseline?.MovedIn(now) is not { Count: 0 };

        var (isPut, due) = (operation.Method == "PUT", request.Due.Select(FieldSelection.PathOf).ToList());
        var changed = baseline is null ? written.Paths.Where(path => now[path] is not { LooksOwn: true }) : Moved(baseline, now, written);
        return changed.Concat(isPut ? Added(request, now, written) : []).Any(path =>
            !written.IsAsWritten(path) && !due.Exists(one => FieldPointer.IsWithin(path, one))
            && (isPut || written.Names(path) || written.Paths.Any(one => FieldPointer.IsBelow(one, path))));
    }

    // A baseline has only names, so the path of a removed field comes from the request.
    private static IEnumerable<string> Moved(Baseline baseline, ReplicaFields now, WrittenFields written)
    {
        var names = baseline.MovedIn(now);
        return names.Select(now.PathOf).OfType<string>()
            .Concat(written.Paths.Where(path => now[path] is null && FieldNames.Covering(path, names.Contains) is not null));
    }

    // No baseline watches a field that no replicated request has written.
    private static IEnumerable<string> Added(MergedRequest request, ReplicaFields now, WrittenFields written) =>
        from leaf in now.All
        where leaf.LooksWritten && !written.Names(leaf.Path) && !request.Known.Contains(leaf.Path)
        select leaf.Path;
}
