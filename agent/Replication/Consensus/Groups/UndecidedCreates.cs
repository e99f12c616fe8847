using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>
/// The creates that this site's service has executed or may have, and whose decisions the group has not recorded yet. The index expects
/// their resources meanwhile, since a change without a scope would reach this site alone. The group's lock guards this class.
/// </summary>
internal sealed class UndecidedCreates(GroupId id, GroupRunnerParts parts, GuardedState group)
{
    private readonly Dictionary<OperationId, (ReplicantKey Key, string LocalId)> _expected = [];

    /// <param name="create">An operation of this site.</param>
    /// <param name="outcome">Its outcome; null while there is none.</param>
    public void Note(OperationState create, ExecutionOutcome? outcome)
    {
        if (create.Kind != OperationKind.Create) return;

        Remove(create.Id);
        var key = create.Key.MetaId.Length > 0 ? create.Key : create.Key with { MetaId = outcome?.MetaId ?? "" };
        var mayExist = outcome is null or { Kind: OutcomeKind.Done or OutcomeKind.InDoubt };
        if (create.Decision is not null || key.MetaId.Length == 0 || !mayExist) return;

        var localId = outcome?.Result.LocalId ?? "";
        _expected[create.Id] = (key, localId);
        parts.Index.Expected.Expect(id, key, localId, undecided: create.Id);
    }

    /// <summary>Must follow every change of the group's state that the table has taken.</summary>
    public void RemoveDecided()
    {
        foreach (var create in _expected.Keys)
        {
            if (!group.Now.TryFind(create, out var state) || state.Decision is not null) Remove(create);
        }
    }

    private void Remove(OperationId create)
    {
        if (_expected.Remove(create, out var known)) parts.Index.Expected.Forget(known.Key, known.LocalId);
    }
}
