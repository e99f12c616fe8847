using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Context;

/// <summary>
/// Everything in which one replication operator's writes differ from another's. The pipeline and its steps ask the policy, and never
/// test for an operator. The defaults are those of <c>&amp;</c>.
/// </summary>
internal class OperatorPolicy(ReplicationOperator replicationOperator, IReplicationProtocol protocol)
{
    public ReplicationOperator Operator => replicationOperator;

    /// <summary>The protocol that orders the operations of new replicants.</summary>
    public IReplicationProtocol Protocol => protocol;

    /// <summary>What each site of a new replicant must have announced; null for nothing.</summary>
    public virtual PeerFeature? Needs => PeerFeatures.NeededBy(Operator);

    /// <summary>How long the response waits for the other sites that are up to execute the write.</summary>
    public virtual int ReplicaWaitMs => Timeouts.ReplicaWaitMs;

    /// <summary>Whether a site that allows none of a replicant's other sites changes its replica alone.</summary>
    public virtual bool MayChangeAlone => true;

    /// <summary>Whether a write asks no other site and waits for none, unless it makes a replicant of an existing resource.</summary>
    public virtual bool IsLocalFirst => false;

    /// <summary>Whether each site has only a share of the resource.</summary>
    public virtual bool HasShares => false;

    /// <summary>Whether a write may be proposed beside its preflight. That needs steps that can run twice, and no barrier.</summary>
    public bool MayBeOptimistic { get; init; }

    /// <summary>Runs before any other step, while the body is unread.</summary>
    public virtual WriteOutcome? Route(WriteContext write) => null;

    /// <summary>Runs for a body that is declared too large to be kept in memory, while it is unread.</summary>
    public virtual WriteOutcome? RefuseLargeBody(WriteContext write) => null;

    /// <summary>Runs before this site's service alone gets a write whose body marks it so, as that of a dry run does.</summary>
    public virtual ValueTask<WriteOutcome?> BeforeLocalAsync(WriteContext write) => default;

    /// <summary>Runs once the group is known, before the other checks. It may change the operation.</summary>
    public virtual ValueTask<WriteOutcome?> AdmitAsync(WriteContext write) => default;

    /// <summary>Whether a repeated write may bypass the group when it changes nothing at any site.</summary>
    public virtual bool MayFilterNoOp(WriteContext write) => true;

    /// <summary>Whether a create may take an equal resource of its name at another site for its replica.</summary>
    public virtual bool MayAdoptEqual(WriteContext write) => true;

    /// <summary>The response that the client gets of the deciding site's.</summary>
    public virtual BufferedResponse Present(BufferedResponse response, Submission submission) => response;
}

/// <summary>The policy of each operator.</summary>
/// <param name="plain">The policy of <c>&amp;</c>. It also serves a stored replicant whose operator has no policy in this version.</param>
/// <param name="others">The other policies.</param>
internal sealed class OperatorPolicies(OperatorPolicy plain, params OperatorPolicy[] others)
{
    public OperatorPolicy Of(ReplicationOperator replicationOperator)
    {
        foreach (var policy in others)
        {
            if (policy.Operator == replicationOperator) return policy;
        }

        return plain;
    }
}
