namespace Cheops.Agent.Replication.Baselines;

/// <summary>
/// Judges a replicant whose sites are never all at rest. Each site has read its replica between two changes, but not the same two. So
/// values that differ prove nothing, unless one has left its own site's baseline.
/// </summary>
internal static class BusyVerdicts
{
    /// <summary>A verdict that finds a culprit, or ends the earlier finding; null when only sites at rest can tell.</summary>
    /// <param name="all">The observations of the replicant's sites.</param>
    /// <param name="earlier">The finding so far; null for none.</param>
    public static Verdict? Of(SiteObservation[] all, Finding? earlier)
    {
        var responding = Array.FindAll(all, static one => one.State is not (ObservedState.Unknown or ObservedState.Unreadable));
        if (responding.Length < 2 || !Array.Exists(responding, static one => one.IsBesideChanges)
            || Array.Exists(responding, static one => one.Leaves.IsEmpty || one.Has(ObservationMarks.Incomplete | ObservationMarks.Leads)))
        {
            return null;
        }

        var read = Array.ConvertAll(responding, static one => one with { State = ObservedState.Present });
        var verdict = new Verdict(read, isBesideChanges: true);
        if (verdict.Finding is not { } found) return earlier is not null && HasEnded(earlier, read) ? verdict : null;

        var isSame = earlier is null
            || (earlier is { HasCulprit: true, Missing.IsEmpty: true } && earlier.Sites.SequenceEqual(found.Sites));
        return found.HasCulprit && isSame ? verdict : null;
    }

    // A finding has only the names that a person is shown, and of many only the first.
    private static bool HasEnded(Finding earlier, SiteObservation[] read)
    {
        if (!earlier.Missing.IsEmpty || !earlier.Sites.All(site => Array.Exists(read, one => one.Site == site))) return false;

        var names = read.SelectMany(static one => one.Leaves).Select(static leaf => ReplicaFields.Display([leaf.Path])).ToHashSet();
        names.ExceptWith(new Verdict(read).Paths.Select(static path => ReplicaFields.Display([path])));
        return earlier.Fields.Split(", ").All(names.Contains);
    }
}
