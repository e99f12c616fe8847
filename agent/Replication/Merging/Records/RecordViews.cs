using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Records;

/// <summary>Shows a record in the terms that the rest of replication knows: a replicant, and operations.</summary>
internal static class RecordViews
{
    /// <summary>What a site's index is to have; null for nothing.</summary>
    public static ReplicantRecord? ReplicantAt(MergeRecord record, string site, GroupId group, ImmutableArray<string> sites)
    {
        if (BaseOfReplicant(record, site) is not { } replicant) return null;

        replicant = replicant.WithReplicaOf(site, null, "") with { Group = group, Operator = Operation.Mergeable };
        foreach (var one in sites)
        {
            // Another site's resource counts from its adoption on. This site's own counts once it has agreed to that.
            var known = (one == site || record.Base is null ? record.ReplicaOf(one) : record.LiveReplicaOf(one))?.Replicant
                ?? TiedBy(record.Edits.LastOrDefault(change =>
                    one != site && change.Replicant is not null && !record.ProgressOf(one).Passed.Covers(change.Dot)));
            if (known?.LocalIds.GetValueOrDefault(one) is not { } id) continue;

            replicant = replicant with
            {
                LocalIds = replicant.LocalIds.SetItem(one, id),
                Identities = known.Identities.TryGetValue(one, out var identity)
                    ? replicant.Identities.SetItem(one, identity)
                    : replicant.Identities,
            };
        }

        return replicant;

        // The identity of the create's own site may have generated values in clear, and the index is not sealed.
        static ReplicantRecord? TiedBy(Change? create) =>
            create?.Replicant is { } made ? made with { Identities = made.Identities.Remove(create.Site) } : null;
    }

    /// <summary>What <see cref="ReplicantAt"/> adds the replicas to; null when that gives nothing.</summary>
    public static ReplicantRecord? BaseOfReplicant(MergeRecord record, string site) =>
        record.Base is { IsInOtherTenant: true } ? null : record.ReplicaOf(site)?.Replicant ?? record.Base?.Replicant;

    /// <summary>A replicant with one site's replica alone; with a null id, without any.</summary>
    public static ReplicantRecord WithReplicaOf(this ReplicantRecord replicant, string site, string? localId, string identity) =>
        replicant with
        {
            LocalIds = localId is null ? replicant.LocalIds.Clear() : replicant.LocalIds.Clear().Add(site, localId),
            Identities = identity.Length == 0 ? replicant.Identities.Clear() : replicant.Identities.Clear().Add(site, identity),
        };

    /// <summary>A change as an operation.</summary>
    public static OperationView OperationOf(
        MergeRecord record, Change change, ImmutableArray<string> sites, ImmutableArray<string> remaining)
    {
        var view = new OperationView(ShownRequest(record.Key, change), change.Dot.Number, change.Site, sites)
        {
            Key = change.IsInOtherTenant
                ? record.Key with { MetaId = ReplicaAddress.Parse(change.Replicant!.LocalIds[change.Site]).Id }
                : record.Key,
            Decision = Decision.Accepted,
            Makes = change.Replicant?.CreatedBy ?? change.Id,
        };
        foreach (var site in sites)
        {
            var progress = record.ProgressOf(site);
            var unapplied = progress.UnappliedOf(change.Dot);
            var ruling = unapplied is null
                ? null
                : record.Remarks.OfType<Ruling>().LastOrDefault(one => one.Change == change.Dot && one.At == site);
            var step = !remaining.Contains(site) ? SiteStep.Removed
                : !progress.Passed.Covers(change.Dot) || ruling is { How: Resolve.Retry } ? SiteStep.Pending
                : unapplied is null || ruling is { How: Resolve.Done } ? SiteStep.Applied
                : ruling is not null ? SiteStep.Skipped
                : unapplied.Kind switch
                {
                    UnappliedState.Failed => SiteStep.Failed,
                    UnappliedState.InDoubt => SiteStep.InDoubt,
                    UnappliedState.Skipped => SiteStep.Skipped,
                    _ => SiteStep.Pending,
                };
            if (step != SiteStep.Pending) view = view.With(site, step, step == SiteStep.Applied ? CreatedAt(site) : unapplied?.Result);
        }

        return view;

        ServiceResult? CreatedAt(string site) => change.Replicant is { } made && made.LocalIds.TryGetValue(site, out var id)
            ? new(201, id, "") { Identity = made.Identities.GetValueOrDefault(site, "") }
            : null;
    }

    private static Operation ShownRequest(ReplicantKey key, Change change) =>
        change is { Request: { } request, Kind: not ChangeKind.Reassertion } ? request with { Id = change.Id } : new()
        {
            Id = change.Id,
            Kind = change.Kind <= ChangeKind.Copy ? OperationKind.Create
                : change.Kind == ChangeKind.Deletion ? OperationKind.Delete
                : OperationKind.Update,
            Operator = Operation.Mergeable,
            Origin = change.Site,
            Replicant = key,
            Resource = change.Request?.Resource ?? change.Replicant?.Resource ?? "",
            Method = change.Kind == ChangeKind.Reassertion ? "PATCH" : "GET",
            Target = key.ItemPath(),
            User = change.Author.User,
            AtUnixMs = change.Author.AtUnixMs,
        };
}
