using System.Collections.Immutable;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>Compares all fields of the other sites' replicas with this site's. It changes nothing, and remembers nothing.</summary>
/// <remarks>
/// A verdict uses it where a member has 0.2.0. Such an agent needs a <c>Digests.Samples</c> other than 0, or it compares every minute.
/// </remarks>
internal sealed class FullComparison(
    ReplicationContext context, GroupRegistry groups, LocalInstance instance, ReplicaProbe probe, HandoverGate handovers)
{
    private static readonly byte[] NoFields = "{}"u8.ToArray();

    public async Task<ImmutableArray<ReplicaCheck>> CompareAsync(
        ReplicantRecord record, bool withData, bool isUnlimited, CancellationToken cancellation)
    {
        var group = groups.Find(record.Group);
        var (sites, backlog) = (group?.Sites ?? [.. record.LocalIds.Keys], group?.BacklogOf(record.Key));
        var recorded = sites.ToDictionary(site => site, site => FromRecord(record, backlog, site));
        string[] asked = [.. sites.Where(site => recorded[site] is null)];
        if (asked.Length == 0) return [.. sites.Select(site => recorded[site]!)];

        using var documents = context.Documents.OpenUnlessWithin();
        var (described, unread) = await DescribeAsync(record, withData, cancellation);
        if (described.Content is not null && !IsUnconfirmed(context.Site)) asked = [.. asked.Except([context.Site])];
        foreach (var observed in await probe.ObserveAsync(described with { IsUnlimited = isUnlimited }, asked))
        {
            // A resource that shows no identity has none to be confirmed.
            var check = IsUnconfirmed(observed.Site) && observed.Identity is not ("" or ResourceIdentity.ByName)
                ? new(observed.Site, ReplicaState.Unconfirmed)
                : FromObservation(observed);

            if (check.IsGone && context.ResourceOf(record) is { ExpiresIf.IsEmpty: false })
                check = check with { Detail = $"{check.Detail}. It may have expired after its run, which a repair would repeat" };

            // Without this site's content, the others can say only that they have a replica.
            recorded[observed.Site] = check.State == ReplicaState.Same && unread is not null
                ? new(observed.Site, ReplicaState.Unknown, unread)
                : check;
        }

        return [.. sites.Select(site => recorded[site] ?? new ReplicaCheck(site, ReplicaState.Same))];

        bool IsUnconfirmed(string site) => ReplicaCheck.RecordedState(record, backlog, site) == ReplicaState.Unconfirmed
            || (site == context.Site && record.HasLostIdentity(context));
    }

    /// <summary>Compares another site's replica, whatever operations wait there.</summary>
    public async Task<ReplicaObservation> ObserveAsync(ReplicantRecord record, string site, CancellationToken cancellation)
    {
        using var documents = context.Documents.OpenUnlessWithin();
        var (described, _) = await DescribeAsync(record, withData: false, cancellation);
        return (await probe.ObserveAsync(described, [site]))[0];
    }

    // The reason is null where the content is read, and where this site's own state says why it is not.
    private async Task<(ContentProbe Probe, string? WhyUnread)> DescribeAsync(
        ReplicantRecord record, bool withData, CancellationToken cancellation)
    {
        var (site, resource) = (context.Site, context.ResourceOf(record));
        var reader = instance.Operations.Read(Principal.OperatorOf(record, context.ProfileOf(record.Key)), record);

        // The body's size stays 0, as released agents send it.
        reader = reader with { HasBody = true, Body = NoFields };

        // A site that has just lost its data does not know of a handover, in which counts of writes are not compared.
        if (handovers.Find(record.Key) is not null) reader = reader with { Operator = Operation.Mergeable };
        var exists = new ContentProbe(reader, Comparison.GivenFields, null);
        if (!record.LocalIds.TryGetValue(site, out var localId))
            return (exists, $"{site} has no replica to compare with: run the command at {string.Join(" or ", record.LocalIds.Keys)}");

        var query = new ContentQuery(reader, localId) { OfUser = instance.Contents.UserQuery(resource, record), WithData = withData };
        var read = await instance.Contents.ReadAsync(query, cancellation);

        // A read that the deadline has aborted says nothing about the service.
        if (read.Content is null) cancellation.ThrowIfCancellationRequested();
        if (read.Content is not { } content)
            return (exists, read.IsGone ? null : $"the replica cannot be read at {site}: {read.Reply.Describe()}");
        reader = reader with { Replicant = read.Key };
        if (record.IsTerminating || read.IsOtherThan(record, context) || context.IsTerminating(reader, read.Reply.Response!))
            return (exists with { Described = reader }, null);

        // Released agents take each site's own values for differences, so they compare only what clients name and write.
        var item = JsonTree.BytesOf(content.Item);
        if (AdoptedRecord.IsNamedByClients(resource, record.Key.MetaId) && resource is not { Copy.Headers.Length: > 0 })
            reader = reader with { Body = context.RulesOf(reader).Resources.WithoutControllerFields(item, item) };
        return (new(reader, Comparison.GivenFields, content), null);
    }

    // Null when only a comparison can say more.
    private static ReplicaCheck? FromRecord(ReplicantRecord record, ReplicantBacklog? backlog, string site)
    {
        if (backlog?.OpenAt(site) is > 0 and var behind) return new(site, ReplicaState.Behind, $"{Plural.Of(behind, "operation")} pending");
        var state = ReplicaCheck.RecordedState(record, backlog, site);
        return state is ReplicaState.Awaited or ReplicaState.Missing ? new(site, state) { IsGone = state == ReplicaState.Missing } : null;
    }

    private static ReplicaCheck FromObservation(ReplicaObservation observed) => observed switch
    {
        { Condition: ReplicaCondition.Missing, IsReplica: true, IsGone: false } =>
            new(observed.Site, ReplicaState.Missing, "not found, or hidden from an agent without CHEOPS_SERVICE_CREDENTIAL"),
        { Condition: ReplicaCondition.Missing } => new(observed.Site, ReplicaState.Missing, "not found") { IsGone = observed.IsGone },
        { Condition: ReplicaCondition.Unknown or ReplicaCondition.Refused } => new(observed.Site, ReplicaState.Unknown, observed.Detail),
        { IsReplica: false } => new(observed.Site, ReplicaState.Missing, "another resource has its name") { IsGone = observed.IsGone },
        { Condition: ReplicaCondition.Same } => new(observed.Site, ReplicaState.Same),
        _ => new(observed.Site, ReplicaState.Differs, observed.Detail),
    };
}
