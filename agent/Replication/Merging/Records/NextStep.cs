using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>What a site does next for a replicant.</summary>
internal enum StepKind
{
    /// <summary>Follows a person's decision, or drops one that has become void.</summary>
    Obey,

    /// <summary>Compares the replica with the record, after a loss of data.</summary>
    Verify,

    CarryOut,

    /// <summary>Gives up a failed change of which nothing is left to write.</summary>
    GiveUp,

    /// <summary>Brings the replica to the merged document.</summary>
    Rebase,

    /// <summary>Reads the fields that actions have changed.</summary>
    Observe,

    /// <summary>Reasserts what it has read, since other sites have other values.</summary>
    Reassert,

    /// <summary>Ends the comparison.</summary>
    Agree,

    /// <summary>Ends a replicant of which no site has a replica.</summary>
    Forget,
}

/// <summary>Chooses a site's next step from the record alone.</summary>
internal sealed record NextStep(StepKind Kind, Change? Change = null, Ruling? Ruling = null)
{
    /// <param name="record">The record.</param>
    /// <param name="site">The site.</param>
    /// <param name="sites">The group's remaining sites.</param>
    /// <param name="hasHeardAll">Whether it has heard each of them since it lost data.</param>
    /// <param name="isEarly">
    /// Whether a verification lacks a credential, or any other site's record, so that only a change starts it.
    /// </param>
    /// <returns>Null when there is nothing to do.</returns>
    public static NextStep? Of(MergeRecord record, string site, ImmutableArray<string> sites, bool hasHeardAll, bool isEarly)
    {
        var progress = record.ProgressOf(site);
        var head = record.Ahead(progress.Passed, 1).FirstOrDefault();
        for (var at = 0; at < record.Remarks.Count; at++)
        {
            if (record.Remarks[at] is not Ruling ruling || ruling.At != site) continue;
            var change = record.Find(ruling.Change);
            var isWaiting = change is not null && (!progress.Passed.Covers(change.Dot)
                || progress.UnappliedOf(change.Dot) is { Kind: UnappliedState.Deferred or UnappliedState.Retried });
            if (!isWaiting || (ruling.How != Resolve.Retry && (ruling.Change == head?.Dot || progress.Passed.Covers(ruling.Change))))
                return new(StepKind.Obey, change, ruling);
        }

        if (progress.Deviates(Deviation.Unverified)) return isEarly && head is null ? null : new(StepKind.Verify, head);
        if (With(UnappliedState.Retried).FirstOrDefault() is { } retried) return new(StepKind.CarryOut, retried);
        if (With(UnappliedState.InDoubt).FirstOrDefault() is { } doubtful) return IsVoid(doubtful) ? new(StepKind.GiveUp, doubtful) : null;
        if ((head ?? With(UnappliedState.Deferred).FirstOrDefault()) is { } next) return new(StepKind.CarryOut, next);
        if (With(UnappliedState.Failed).FirstOrDefault(IsVoid) is { } failed) return new(StepKind.GiveUp, failed);
        if (record.LiveReplicaOf(site) is null) return IsNowhere(record, sites) ? new(StepKind.Forget) : null;
        if (progress.Deviates(Deviation.Stale)) return hasHeardAll ? new(StepKind.Rebase) : null;

        return ActionOrder.NextStep(record, site, sites);

        IEnumerable<Change> With(UnappliedState kind) => progress.Unapplied.IsEmpty
            ? []
            : progress.Unapplied.Where(one => one.Kind == kind).Select(one => record.Find(one.Change)).OfType<Change>();

        bool IsVoid(Change change) => change.Kind switch
        {
            ChangeKind.Values or ChangeKind.Reassertion =>
                new MergedDocument(record) is var merged && !change.Values.Any(value => merged.Shows(change, value)),
            ChangeKind.Deletion => record.ReplicaOf(site) is null,
            ChangeKind.Create => record.LiveReplicaOf(site) is not null && record.Base!.Dot != change.Dot,
            _ => !change.Creates.IsEmpty && !change.Creates.Any(record.IsLive),
        };
    }

    private static bool IsNowhere(MergeRecord record, ImmutableArray<string> sites) => record.Base is not null && sites.All(site =>
        record.ReplicaOf(site) is null && record.ProgressOf(site) is var progress && record.Ahead(progress.Passed, 1).Count == 0
        && progress.Unapplied.All(unapplied =>
            unapplied.Kind == UnappliedState.Skipped || (unapplied.Kind == UnappliedState.Failed && !record.Base.IsInOtherTenant)));
}
