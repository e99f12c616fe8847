using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>A read's place in its replicant's order. Earlier operations are done here, and later ones wait until it is disposed.</summary>
internal class ReplicaHold : IDisposable
{
    /// <summary>Why this site's replica does not show the state at that place; null when it does.</summary>
    public string? WhyUnfit { get; set; }

    /// <summary>The sites that the replicant has moved to, or is moving to; empty when it has not left the group.</summary>
    public ImmutableArray<string> MovedTo { get; set; } = [];

    /// <summary>Whether that move is under way.</summary>
    public bool IsMoving { get; set; }

    /// <summary>The replicant, with its version at that place; null when there is none.</summary>
    public ReplicantRecord? Record { get; set; }

    /// <summary>Whether nothing has passed the read so far. An operation waits only for a while.</summary>
    public virtual bool IsIntact => true;

    public virtual void Dispose()
    {
    }
}
