using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>An immutable snapshot of what is unfinished for one replicant.</summary>
/// <param name="Queue">Its unfinished operations, in order.</param>
/// <param name="MovingTo">The sites that it is moving to; empty when no move is under way.</param>
internal readonly record struct ReplicantBacklog(ImmutableArray<OperationView> Queue, ImmutableArray<string> MovingTo)
{
    /// <summary>Its operations that have failed at some site and are not resolved, with its changes from before a move.</summary>
    public ImmutableArray<OperationView> Failed { get; init; } = [];

    /// <summary>Whether a replicant of its name has moved to another group, which keeps the name while the replicant lives.</summary>
    public bool HasLeft { get; init; }

    /// <summary>Whether no operation and no move is under way.</summary>
    public bool IsSettled => Queue.IsEmpty && MovingTo.IsEmpty;

    /// <summary>Whether all that is under way are clients' changes, and none of them is in doubt.</summary>
    public bool HasOnlyChanges => MovingTo.IsEmpty && Queue.All(static operation =>
        operation is { Kind: OperationKind.Update, IsRepair: false } && !operation.Steps.Contains(SiteStep.InDoubt));

    /// <summary>The sites that have an operation left.</summary>
    public IEnumerable<string> LaggingSites => Queue.SelectMany(operation => operation.Sites.Where(operation.IsOpenAt));

    /// <summary>The number of operations that a site has left.</summary>
    public int OpenAt(string site) => Queue.Count(operation => operation.IsOpenAt(site));

    /// <summary>Whether a site's replica lacks an operation that has failed there.</summary>
    public bool HasFailedAt(string site) => Failed.Any(operation => operation.StepAt(site) == SiteStep.Failed);

    /// <summary>Whether a site's replica may have a change that was given up.</summary>
    public bool IsUnverifiedAt(string site) => Failed.Any(operation => operation.IsUnverifiedAt(site));

    /// <summary>Whether a site has told that its replica lacks changes, and nobody has repaired it since.</summary>
    public bool HasLapsedAt(string site) => Failed.Any(operation => operation.IsLapse && operation.StepAt(site) == SiteStep.Failed);

    /// <summary>Whether a site is still to create its replica.</summary>
    public bool IsAwaitedAt(string site) => Queue.Any(operation => operation.Kind == OperationKind.Create && operation.IsOpenAt(site));
}
