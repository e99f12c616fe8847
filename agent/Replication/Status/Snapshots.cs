using System.Collections.Immutable;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Status;

/// <summary>An immutable snapshot of one site's replica.</summary>
/// <param name="Site">The site.</param>
/// <param name="LocalId">The replica's id there; null when the site has none.</param>
/// <param name="PendingOperations">The number of operations that the site has left.</param>
/// <param name="State">The replica's state.</param>
/// <param name="Finding">The check that found the replica missing or different; null when the state comes from the index.</param>
internal sealed record ReplicaView(string Site, string? LocalId, int PendingOperations, ReplicaState State, ReplicaCheck? Finding)
{
    /// <summary>Why the replica and this site's do not follow each other; null when they do.</summary>
    public string? NotAllowed { get; init; }

    /// <summary>The number of unresolved operations that have failed at the site. They are not among the pending ones.</summary>
    public int FailedOperations { get; init; }

    /// <summary>The number of pending operations that are in doubt at the site.</summary>
    public int InDoubtOperations { get; init; }

    /// <summary>The changes that were given up, and that the replica may have.</summary>
    public int GivenUpOperations { get; init; }

    /// <summary>Whether it is another site's, and that site was removed from the group.</summary>
    public bool IsRemoved { get; init; }

    /// <summary>The names of the fields in which it differs on purpose.</summary>
    public string[] OwnFields { get; init; } = [];
}

/// <summary>An immutable snapshot of a replicant.</summary>
/// <param name="Record">The index's record.</param>
/// <param name="Replicas">One view for each of its sites.</param>
/// <param name="MovingTo">The sites that it is moving to; empty when no move is under way.</param>
/// <param name="ConflictingWriters">The writers who keep overwriting each other; empty for none.</param>
internal sealed record ReplicantView(
    ReplicantRecord Record,
    ImmutableArray<ReplicaView> Replicas,
    ImmutableArray<string> MovingTo,
    ImmutableArray<string> ConflictingWriters)
{
    /// <summary>The finding on it; null for none.</summary>
    public Finding? Finding { get; init; }
}

/// <summary>An operation with what only this site knows of it.</summary>
/// <param name="Group">Its group.</param>
/// <param name="Operation">Its progress.</param>
/// <param name="WhyWaiting">Why this site has not executed it yet; null when nothing is wrong.</param>
internal sealed record OperationStatus(GroupId Group, OperationView Operation, string? WhyWaiting);

/// <summary>The moves and the operations of one group.</summary>
internal sealed record GroupActivity(ImmutableArray<MoveView> Moves, ImmutableArray<OperationStatus> Operations);

/// <summary>A list that may have been cut at a limit.</summary>
internal sealed record Listing<T>(ImmutableArray<T> Items, bool HasMore);
