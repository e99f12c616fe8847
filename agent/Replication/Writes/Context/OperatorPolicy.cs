using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>
/// Everything in which one replication operator's writes differ from another's: its lists of steps, and a few values. Steps never test
/// for an operator. The defaults are those of <c>&amp;</c>.
/// </summary>
internal class OperatorPolicy(ReplicationOperator replicationOperator, IReplicationProtocol protocol)
{
    public ReplicationOperator Operator => replicationOperator;

    /// <summary>The protocol that orders the operations of new replicants.</summary>
    public IReplicationProtocol Protocol => protocol;

    /// <summary>What each site of a new replicant must have announced; null for nothing.</summary>
    public virtual PeerFeature? Needs => PeerFeatures.NeededBy(Operator);

    /// <summary>How long the response waits for the other sites that are up to execute the write; null when it does not wait.</summary>
    public virtual int? ReplicaWaitMs => Timeouts.ReplicaWaitMs;

    /// <summary>Whether a site that allows none of a replicant's other sites changes its replica alone.</summary>
    public virtual bool MayChangeAlone => true;

    /// <summary>Whether sites have replicas that neither a write nor a replicant lists, as the followers of a fleet do.</summary>
    public virtual bool HasUnlistedSites => false;

    /// <summary>Whether a POST without a scope right below a replicant, which no profile describes, is an action on it.</summary>
    public virtual bool GuessesActions => false;

    /// <summary>
    /// The warning for an undescribed write that keeps this operator below a replicant of another protocol. With null, such a write takes
    /// that replicant's operator.
    /// </summary>
    public virtual string? WarningBelowOtherProtocol => null;

    /// <summary>
    /// The operator's own checks and changes of an operation, as soon as its group is open; null for none. They are apart from the lists,
    /// because they also hold for verbatim resources, which skip all other steps of <see cref="Phase.Admit"/> but <c>OpenGroup</c>.
    /// </summary>
    public virtual IWriteStep? Rules => null;

    /// <summary>The operator's lists of steps: the common ones, less each that it omits for a reason, and with its own.</summary>
    public virtual WritePhases PhasesFrom(WritePhases common) => common;

    /// <summary>Wakes the idle sites of a write, before it is judged by what they allow.</summary>
    public virtual ValueTask WakeAsync(IMesh mesh, ImmutableArray<string> sites) => mesh.WakeAllAsync(sites);

    /// <summary>Waits for the sites' sealing keys. A site announces its key over its link, and links are made on demand.</summary>
    public virtual async ValueTask AwaitKeysAsync(
        IMesh mesh, SealedCredentials credentials, PlannedRequest request, ImmutableArray<string> sites)
    {
        await mesh.WakeAllAsync(sites);
        await credentials.AwaitKeysAsync(request, sites);
    }

    /// <summary>An empty plan for what <c>deep</c> brings to some sites for a write.</summary>
    public virtual NeedPlan NewNeedPlan(WriteContext write, Principal user, ImmutableArray<string> sites) =>
        new(user, sites) { Operator = write.Operation.Operator, IsPlacing = write.Request.IsPlacing };

    /// <summary>Why a replica of a replicant can have no fields of its own, for a person; null when it can.</summary>
    public virtual string? WhyNoOwnFields(ReplicantKey key) => null;

    /// <summary>The response that the client gets of the deciding site's.</summary>
    public virtual BufferedResponse Present(BufferedResponse response, Submission submission) => response;
}

/// <summary>The policy of each operator.</summary>
/// <param name="plain">The policy of <c>&amp;</c>. It also serves a stored replicant whose operator has no policy in this version.</param>
internal sealed class OperatorPolicies(OperatorPolicy plain, params OperatorPolicy[] others)
{
    public IEnumerable<OperatorPolicy> All => [plain, .. others];

    public OperatorPolicy Of(ReplicationOperator replicationOperator)
    {
        foreach (var policy in others)
        {
            if (policy.Operator == replicationOperator) return policy;
        }

        return plain;
    }
}
