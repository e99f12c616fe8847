using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>
/// The creates that this site's service has executed or may have, and whose results the group has not recorded yet. The index expects
/// their resources meanwhile, since a change without a scope would reach this site alone. The group's lock guards this class.
/// </summary>
/// <remarks>
/// A resource is expected from the create's start, or from the response if the service chooses the id. After a start, <c>GroupStart</c>
/// expects this site's creates in the uncommitted end of the log, since it may have executed them.
/// </remarks>
internal sealed class UndecidedCreates(GroupId id, GroupRunnerParts parts, GuardedState group)
{
    private readonly Dictionary<OperationId, (ReplicantKey Key, string LocalId, bool IsFollowed)> _expected = [];

    /// <summary>Whether the group has recorded what an expectation waits for.</summary>
    public static bool IsRecorded(OperationState create, string site, bool isFollowed) =>
        create.Decision is not null && !(isFollowed && create.StepAt(site) == SiteStep.Pending);

    /// <param name="create">An operation of this site.</param>
    /// <param name="outcome">Its outcome; null while there is none.</param>
    public void Note(OperationState create, ExecutionOutcome? outcome)
    {
        if (create.Kind != OperationKind.Create) return;

        Remove(create.Id);
        var key = create.Key.MetaId.Length > 0 ? create.Key : create.Key with { MetaId = outcome?.MetaId ?? "" };
        var mayExist = outcome is null or { Kind: OutcomeKind.Done or OutcomeKind.InDoubt };
        if (key.MetaId.Length == 0 || !mayExist) return;

        var localId = outcome?.Result.LocalId ?? "";
        if (create.Decision is null)
        {
            _expected[create.Id] = (key, localId, false);
            parts.Index.Expected.Expect(id, key, localId, undecided: create.Id);
        }
        else if (localId.Length > 0 && localId != key.MetaId && !IsRecorded(create, parts.Site, isFollowed: true))
        {
            // The table has the replicant, but not yet the id that this site's service has given.
            _expected[create.Id] = (key, localId, true);
            parts.Index.Expected.ExpectFollowed(id, key, localId, create.Id);
        }
    }

    /// <summary>Must follow every change of the group's state that the table has taken.</summary>
    /// <param name="applied">The entry that has made the change; null for any other cause.</param>
    public void RemoveDecided(GroupEntry? applied = null)
    {
        // Each operation has these two entries, so a look at all creates for each would cost the square of a queue's length.
        if (((applied as ProposedEntry)?.Operation.Id ?? (applied as OutcomeEntry)?.Id) is { } only)
        {
            RemoveIfDecided(only);
            return;
        }

        foreach (var create in _expected.Keys) RemoveIfDecided(create);
    }

    private void RemoveIfDecided(OperationId create)
    {
        if (!_expected.TryGetValue(create, out var known)) return;
        if (!group.Now.TryFind(create, out var state) || IsRecorded(state, parts.Site, known.IsFollowed)) Remove(create);
    }

    private void Remove(OperationId create)
    {
        if (_expected.Remove(create, out var known)) parts.Index.Expected.Forget(known.Key, known.LocalId);
    }
}
