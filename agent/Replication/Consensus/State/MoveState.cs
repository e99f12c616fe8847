using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>A move that is under way. New operations on the replicant wait for its end.</summary>
/// <param name="Index">The index of the closing entry.</param>
/// <param name="Closing">The entry that began the move.</param>
/// <param name="From">The old group's sites.</param>
public sealed record MoveState(long Index, ClosingEntry Closing, ImmutableArray<string> From)
{
    /// <summary>The id that all entries of the move carry.</summary>
    public OperationId Id => Closing.Move.Id;

    /// <summary>The replicant that moves.</summary>
    public ReplicantKey Key => Closing.Move.Replicant;

    /// <summary>The new group's sites.</summary>
    public ImmutableArray<string> To => Closing.Sites;

    /// <summary>The sites of both groups. Each of them can complete the move.</summary>
    public ImmutableArray<string> Staying => [.. From.Where(To.Contains)];
}
