using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Runs;
using Cheops.Agent.Replication.Writes.Commit;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Place;
using Cheops.Agent.Replication.Writes.Verbatim;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes;

/// <summary>What the steps of the <see cref="WritePipeline"/> are made from.</summary>
internal sealed record WriteParts
{
    public required ReplicationContext Context { get; init; }

    public required GroupRegistry Groups { get; init; }

    public required ResourceIndex Index { get; init; }

    public required IdTranslation Ids { get; init; }

    public required LocalInstance Instance { get; init; }

    public required SealedCredentials Credentials { get; init; }

    public required RequestBuilder Requests { get; init; }

    public required DirectSender Sender { get; init; }

    public required DryRuns DryRuns { get; init; }

    public required Preflight Preflight { get; init; }

    public required NameConflictCheck Names { get; init; }

    public required ReplicaProbe Probe { get; init; }

    public required RepairExecutor Repairs { get; init; }

    public required Reconciler Reconciler { get; init; }

    public required IPassingRequests Passing { get; init; }

    public required RunWatch Runs { get; init; }

    public required OrderWithOtherGroups OtherGroups { get; init; }

    public required RecentChanges Changes { get; init; }

    public required WriteConflictDetector Conflicts { get; init; }

    public required RecentDeletions Deletions { get; init; }

    public required SiteBoundValues SiteBound { get; init; }

    public required NeedFinder NeedFinder { get; init; }

    public required NeedCarrier NeedCarrier { get; init; }

    public required BlobStore Blobs { get; init; }

    public required PeerVersions Versions { get; init; }

    public required OperatorPolicies Policies { get; init; }

    /// <summary>Finds the site of a write with <c>only</c>, or refuses it.</summary>
    public required IWriteStep RouteOnly { get; init; }

    /// <summary>Changes this site's replica alone.</summary>
    public required IWriteStep ChangeOnly { get; init; }

    /// <summary>Sets this site's own values apart from a common change.</summary>
    public required IWriteStep SpareOwnFields { get; init; }

    /// <summary>Whether another site has a replicant. One that was taken from all others is changed like this site's own.</summary>
    public bool IsShared(ReplicantRecord record) =>
        HasUnlistedSites(record) || Groups.SitesOf(record.Group).Any(site => site != Context.Site);

    /// <inheritdoc cref="OperatorPolicy.HasUnlistedSites"/>
    public bool HasUnlistedSites(ReplicantRecord record) => Policies.Of((ReplicationOperator)record.Operator).HasUnlistedSites;

    /// <summary>A replicant's sites, for a person.</summary>
    public string DescribeSites(ReplicantRecord record) =>
        HasUnlistedSites(record) ? "the sites of its fleet" : string.Join(" & ", Groups.SitesOf(record.Group));

    /// <summary>Whether this site has a replica of a replicant that <see cref="IsShared"/>.</summary>
    public bool IsSharedHere(ReplicantRecord record) => record.LocalIds.ContainsKey(Context.Site) && IsShared(record);

    /// <summary>Reads a target of this site's service as the client of a request that is no operation yet.</summary>
    public Task<ServiceReply> ReadAsClientAsync(PlannedRequest request, ReplicantKey key, string resource, string target)
    {
        var reader = Instance.Operations.Read(Principal.ClientOf(request, [Context.Site], Credentials), key, resource);
        return Instance.Reader.GetAsync(reader, target, ReadOptions.None, Context.Closing);
    }
}
