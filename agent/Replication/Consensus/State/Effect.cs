using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>What an entry asks of this site, beyond its change of the group's state.</summary>
public abstract record Effect
{
    private protected Effect()
    {
    }
}

/// <summary>An operation is due: it is the first on its replicant that is not done at this site.</summary>
/// <param name="Operation">The operation.</param>
/// <param name="Decides">True at the deciding site, false at a following one.</param>
public sealed record Execute(OperationState Operation, bool Decides) : Effect;

/// <summary>An operation has its decision.</summary>
public sealed record Decided(OperationState Operation) : Effect;

/// <summary>An operation's step at some site has changed.</summary>
public sealed record StepChanged(OperationState Operation) : Effect;

/// <summary>A site leaves an accepted change out.</summary>
/// <param name="Operation">The change.</param>
/// <param name="Site">The site.</param>
/// <param name="IsSuperseded">Whether its replica has the current state instead. Otherwise a person has decided so.</param>
public sealed record ChangeSkipped(OperationState Operation, string Site, bool IsSuperseded) : Effect;

/// <summary>No site has anything left to do for an operation.</summary>
public sealed record Finished(OperationState Operation) : Effect;

/// <summary>A create was accepted, so the table gets a new replicant.</summary>
/// <param name="Operation">The create.</param>
/// <param name="Site">The deciding site.</param>
/// <param name="LocalId">The replica's id at that site.</param>
/// <param name="Identity">What distinguishes the replica from another resource of its name; empty when that is not known.</param>
public sealed record ReplicantCreated(OperationState Operation, string Site, string LocalId, string Identity) : Effect
{
    /// <summary>Whether it follows a deletion that this site has not executed. The site's record is then an earlier replicant's.</summary>
    public bool FollowsDeletion { get; init; }
}

/// <summary>A following site has created its replica.</summary>
/// <param name="Operation">The create.</param>
/// <param name="Site">The following site.</param>
/// <param name="LocalId">The replica's id at that site.</param>
/// <param name="Identity">What distinguishes the replica from another resource of its name; empty when that is not known.</param>
public sealed record ReplicaCreated(OperationState Operation, string Site, string LocalId, string Identity) : Effect;

/// <summary>A site has applied a change, and reports the id that its replica has from now on.</summary>
public sealed record ReplicaReplaced(OperationState Operation, string Site, string LocalId) : Effect;

/// <summary>A change has given a site's replica another identity.</summary>
public sealed record IdentityChanged(OperationState Operation, string Site, string Identity) : Effect;

/// <summary>A person has confirmed a site's container, so the table gets its identity without the mark.</summary>
public sealed record ReplicaConfirmed(ConfirmedEntry Entry) : Effect;

/// <summary>A site has no replica, so a resource of that name is the site's own.</summary>
/// <param name="Operation">The operation that the site has skipped, or its deletion while a later create has the name.</param>
/// <param name="Site">The site without a replica.</param>
public sealed record ReplicaLost(OperationState Operation, string Site) : Effect;

/// <summary>This site is done with a deletion, and no later create has the name. The table drops the replicant.</summary>
/// <param name="Operation">The deletion.</param>
public sealed record ReplicantDeleted(OperationState Operation) : Effect;

/// <summary>A replicant has arrived or departed, so the table stores its marks.</summary>
/// <param name="Moves">All marks of the replicant, not only the new one.</param>
public sealed record MoveMarksChanged(ReplicantMoves Moves) : Effect;

/// <summary>A replicant has moved to this group. Its record replaces the one that the table has from the old group.</summary>
/// <param name="Record">The new record.</param>
/// <param name="From">The old group.</param>
public sealed record ReplicantOpened(ReplicantRecord Record, GroupId From) : Effect;

/// <summary>An existing resource has become a replicant, or some sites get their replicas anew. The table stores the record.</summary>
/// <param name="Record">The record, with the ids of the replicas that exist.</param>
public sealed record ReplicantAdopted(ReplicantRecord Record) : Effect;

/// <summary>A replicant has moved to another group that includes this site.</summary>
/// <param name="Move">The move.</param>
/// <param name="OpenedAt">The index of the opening entry in the new group's log.</param>
public sealed record ReplicantHandedOver(MoveState Move, long OpenedAt) : Effect;

/// <summary>A replicant has moved on without this site. The table drops it, and the replica becomes the site's own resource.</summary>
public sealed record ReplicantLeft(ReplicantKey Key) : Effect;

/// <summary>A site was removed from the group. The table stores that with the entry's index.</summary>
public sealed record SiteRemoved(string Site, long Index) : Effect;

/// <summary>A site that was removed is back. The table stores that, and forgets its replicas unless it has kept them.</summary>
public sealed record SiteReturned(string Site, bool KeepsReplicas) : Effect;
