using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>Asserts what must hold of a group's state after each entry. It runs in the tests and in the simulation.</summary>
/// <remarks>
/// Entries come in order, each once. An unfinished operation is open and in its replicant's queue. Each site executes a replicant's
/// operations in the order of their entries, except those that a person has retried. <see cref="OperationState"/> asserts that an
/// operation is decided once, and that a site's step never goes back.
/// </remarks>
internal sealed class GroupInvariants(string self, OperationQueues queues, LocalProgress progress)
{
    private readonly HashSet<OperationId> _retried = [];
    private long _checkedIndex;

    /// <summary>Allows an operation to come after later ones.</summary>
    public void NoteRetry(OperationId id) => _retried.Add(id);

    /// <summary>Checks the operations that an entry concerns, after the entry was applied.</summary>
    public void Check(long index, GroupEntry entry)
    {
        if (index <= _checkedIndex) throw new InvariantException($"entry {index} was given after entry {_checkedIndex}");
        _checkedIndex = index;
        foreach (var id in OperationsOf(entry))
        {
            if (queues.TryFind(id, out var operation)) Check(operation);
        }
    }

    /// <summary>Checks that a site which has executed an operation is done with those before it in the queue.</summary>
    public void CheckOrder(OperationState operation, string site)
    {
        foreach (var earlier in queues.Of(operation))
        {
            if (earlier == operation) return;
            if (earlier.IsOpenAt(site)) throw Broken(operation, $"was carried out at {site} before {earlier.Id}, which comes first");
        }
    }

    private static IEnumerable<OperationId> OperationsOf(GroupEntry entry) => entry switch
    {
        ProposedEntry proposed => [proposed.Operation.Id],
        OutcomeEntry outcome => [outcome.Id],
        AppliedEntry applied => [applied.Id],
        AppliedManyEntry many => many.Applied.Select(applied => applied.Id),
        DeciderEntry decider => [decider.Id],
        ResolvedEntry resolved => [resolved.Id],
        OpeningEntry opening => opening.Copies.Select(copy => copy.Id),
        AdoptedEntry adopted => adopted.Copies.Select(copy => copy.Id),
        MovedEntry moved => [moved.Move],
        _ => [],
    };

    private void Check(OperationState operation)
    {
        var queue = queues.Of(operation);
        var isQueued = queue.Contains(operation);
        if (isQueued == operation.IsFinished)
            throw Broken(operation, isQueued ? "is finished, and others wait for it" : "is not finished, and nothing waits for it");
        if (isQueued && queue.TakeWhile(queued => queued != operation).FirstOrDefault(ahead => IsAfter(ahead, operation)) is { } later)
            throw Broken(operation, $"waits for {later.Id}, which was proposed later");

        var isOpen = queues.OpenAt(operation.Place) == operation;
        if (isOpen != (!operation.IsFinished || operation.IsDiverged))
            throw Broken(operation, isOpen ? "is finished, and counts as open" : "is not finished, and does not count as open");

        // A create without a meta-id is in no index, and is found by a scan of all that is open.
        if (isOpen && operation.Key.MetaId.Length > 0 && !queues.OpenOf(operation.Key).Contains(operation))
            throw Broken(operation, "is open, but not for its replicant");
        if (operation.IsDiverged && !queues.Failed.Contains(operation)) throw Broken(operation, "has failed, and does not count as failed");

        var isPending = operation.Decision == Decision.Accepted && operation.StepAt(self) == SiteStep.Pending;
        if (isPending && !progress.IsPending(operation))
            throw Broken(operation, "is accepted and not done here, and later refusals do not wait for it");
        if (!isPending && progress.IsPending(operation)) throw Broken(operation, "holds up refusals of later ones for nothing");
    }

    private bool IsAfter(OperationState operation, OperationState other) =>
        operation.Place.CompareTo(other.Place) > 0 && !_retried.Contains(operation.Id) && !_retried.Contains(other.Id);

    private static InvariantException Broken(OperationState operation, string violation) =>
        new($"operation {operation.Id} on {operation.Key} at {operation.Index} {violation}: {operation.View.Describe()}");
}
