using System.Collections.Immutable;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Status;

/// <summary>Makes the API's records of replicants. Every word here is public, and scripts read it.</summary>
internal static class ReplicantInfos
{
    /// <summary>Fills in what a replicant has both in a list and by itself.</summary>
    public static T Of<T>(ReplicantView replicant, T info)
        where T : ReplicantInfo
    {
        var record = replicant.Record;
        info.Service = record.Key.Service;
        info.Resource = record.Resource;
        info.Path = record.Key.DisplayPath();
        info.MetaId = record.Key.MetaId;
        info.Operator = ScopePrinter.PrintOperator((ReplicationOperator)record.Operator);
        info.CreatedAt = DateTimeOffset.FromUnixTimeMilliseconds(record.CreatedUnixMs);
        if (Division.Parse(record.Shares) is { } division) (info.Shares, info.TakenOver) = (SharesOf(division), TakenOverIn(division));
        foreach (var replica in replicant.Replicas) info.Replicas[replica.Site] = Of(replica);
        info.MovingTo = Omitted.IfEmpty([.. replicant.MovingTo]);
        info.Rivals = Omitted.IfEmpty([.. replicant.ConflictingWriters]);
        info.Finding = Of(replicant.Finding);
        return info;
    }

    public static FindingInfo? Of(Finding? finding) => finding is null ? null : new()
    {
        Summary = finding.Describe(),
        Wrong = finding.IsDrift ? [.. finding.Sites] : [],
        Fields = Omitted.IfEmpty(finding.Fields),
        ChangedAt = Omitted.IfEmpty(finding.ChangedAt),
        Since = DateTimeOffset.FromUnixTimeMilliseconds(finding.SinceUnixMs),
    };

    /// <summary>Such as <c>{ "spec.replicas": { "Site1": 4, "Site2": 2 } }</c>.</summary>
    public static Dictionary<string, Dictionary<string, long>> SharesOf(Division division)
    {
        var fields = new Dictionary<string, Dictionary<string, long>>();
        foreach (var total in division.Totals)
        {
            var shares = fields[total.Name] = [];
            foreach (var site in division.Sites) shares[site] = division.ShareOf(site, total.Name);
        }

        return fields;
    }

    public static string[]? TakenOverIn(Division division) => Omitted.IfEmpty([.. division.Away]);

    public static Dictionary<string, CheckedReplicaInfo> BySite(ImmutableArray<ReplicaCheck> checks)
    {
        var sites = new Dictionary<string, CheckedReplicaInfo>();
        foreach (var check in checks) sites[check.Site] = new() { State = WordFor(check.State), Detail = Omitted.IfEmpty(check.Detail) };
        return sites;
    }

    public static Dictionary<string, RepairedReplicaInfo> BySite(ImmutableArray<ReplicaObservation> observations)
    {
        var sites = new Dictionary<string, RepairedReplicaInfo>();
        foreach (var seen in observations)
            sites[seen.Site] = new() { Was = WordFor(seen.Condition), Detail = Omitted.IfEmpty(seen.Detail) };
        return sites;
    }

    private static ReplicaInfo Of(ReplicaView replica)
    {
        var address = replica.LocalId is null ? (ReplicaAddress?)null : ReplicaAddress.Parse(replica.LocalId);
        return new()
        {
            LocalId = address?.Id,
            LocalPath = address is { Kind: AddressKind.Elsewhere, Detail: var path } ? path : null,
            PendingOperations = replica.PendingOperations,
            FailedOperations = replica.FailedOperations,
            InDoubtOperations = replica.InDoubtOperations,
            GivenUpOperations = replica.GivenUpOperations,
            State = WordFor(replica.State),
            Removed = replica.IsRemoved,
            NotAllowed = Omitted.IfEmpty(replica.NotAllowed),
            OwnFields = Omitted.IfEmpty(replica.OwnFields),
            Detail = Omitted.IfEmpty(replica.Finding?.Detail),
            FoundAt = replica.Finding?.At ?? default,
        };
    }

    // The words are spelled out, so that renaming a member of an enum does not change the API.
    private static string WordFor(ReplicaState state) => state switch
    {
        ReplicaState.Known => "known",
        ReplicaState.KnownByNameOnly => "knownByNameOnly",
        ReplicaState.Unconfirmed => "unconfirmed",
        ReplicaState.Awaited => "awaited",
        ReplicaState.Behind => "behind",
        ReplicaState.Missing => "missing",
        ReplicaState.Same => "same",
        ReplicaState.Differs => "differs",
        _ => "unknown",
    };

    private static string WordFor(ReplicaCondition condition) => condition switch
    {
        ReplicaCondition.Same => "same",
        ReplicaCondition.Missing => "missing",
        ReplicaCondition.Differs => "different",
        _ => "unknown",
    };
}
