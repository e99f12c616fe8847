using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Acts on the effects of a group's entries: starts executions, wakes waiters and updates the index.</summary>
/// <remarks>
/// It runs under the group's lock. When the table cannot take an effect, the entry is handled again from that effect on, so an effect may
/// come twice. An effect may also be out of date, so the dispatcher reads the state again before it executes anything.
/// </remarks>
internal sealed class EffectHandler(
    GroupFounding founding,
    GroupRunnerParts parts,
    GuardedState group,
    OperationPayloadCache payloads,
    GroupReplicas replicas,
    OperationDispatcher dispatcher)
{
    // A witness has no replicas, so its index knows nothing of the group.
    private readonly bool _hasReplicas = founding.Sites.Contains(parts.Site);

    /// <exception cref="IOException">The table cannot be written.</exception>
    public void Handle(Effect effect, long index)
    {
        switch (effect)
        {
            case Execute next:
                dispatcher.Begin(next);
                break;
            case Decided { Operation: var decided }:
                if (_hasReplicas && decided.View is { Decision: Decision.Accepted, Kind: not OperationKind.Create, Shares.Length: > 0 })
                    parts.Index.Divide(founding.Id, decided.View);
                parts.Events.Publish(new OperationDecided(decided.View, payloads.Find(decided.Id)));
                Wake(decided);
                break;
            case StepChanged changed:
                Wake(changed.Operation);
                break;
            case Finished { Operation: var finished }:
                payloads.Release(finished, dispatcher.IsAwaited(finished.Id));
                dispatcher.Forget(finished.Id);
                if (_hasReplicas) replicas.DropIfLost(finished);
                Wake(finished);
                break;
            case MoveMarksChanged marked:
                parts.Index.SaveMoves(founding.Id, marked.Moves);
                WakeAll();
                break;
            case SiteRemoved:
                parts.Notes.SaveRemoved(founding.Id, group.Now.Removed, group.Now.Absences);
                break;
            case SiteReturned returned:
                if (_hasReplicas && !returned.KeepsReplicas) replicas.DropAllAt(returned.Site);
                parts.Notes.SaveRemoved(founding.Id, group.Now.Removed, group.Now.Absences);
                WakeAll();
                break;
            case ReplicantHandedOver { Move: var move } handed:
                var to = GroupId.Of(move.To.AsSpan());
                if (group.Now.LeavesAfter(move.Key, move.Index - 1) && (parts.Groups.Find(to)?.Position ?? 0) >= handed.OpenedAt)
                    parts.Index.HandOver(founding.Id, to, move.Key);
                break;
            default:
                if (_hasReplicas) UpdateReplicant(effect, index);
                break;
        }
    }

    public void WakeAll()
    {
        group.Wake();
        dispatcher.WakeBlocked();
    }

    // An entry that is applied again must not bring back a replicant that has left the group since.
    private void UpdateReplicant(Effect effect, long index)
    {
        switch (effect)
        {
            case ReplicantCreated created when !group.Now.LeavesAfter(created.Operation.Key, index):
                var identity = dispatcher.IdentityOf(created.Operation.Id, created.Site, created.Identity);
                parts.Index.Create(founding.Id, created.Operation.View, created.Site, created.LocalId, identity);
                break;
            case ReplicaCreated created:
                var isOwnResult = created.Site == parts.Site && dispatcher.HasExecuted(created.Operation.Id);
                identity = dispatcher.IdentityOf(created.Operation.Id, created.Site, created.Identity);
                long? reportedAt = isOwnResult ? null : index;
                parts.Index.AddReplica(founding.Id, created.Operation.View, created.Site, created.LocalId, identity, reportedAt);
                break;
            case ReplicaReplaced { Operation: var change, Site: var atSite, LocalId: var localId }:
                var isFirstHand = atSite == parts.Site && dispatcher.HasExecuted(change.Id);
                parts.Index.ReplaceReplica(founding.Id, change.View, atSite, localId, isFirstHand ? null : index);
                break;
            case ReplicaLost { Operation: var operation, Site: var site }:
                parts.Index.DropReplica(founding.Id, operation.Key, site, record => group.Now.ConcernsEarlier(operation, record.CreatedBy));
                break;
            case ReplicantDeleted { Operation: var deletion }:
                replicas.DropDeleted(deletion, dispatcher.IsTerminating(deletion.Id), payloads.Find(deletion.Id));
                break;
            case ReplicantOpened opened when !group.Now.LeavesAfter(opened.Record.Key, index):
                parts.Index.MoveIn(founding.Id, opened.Record, opened.From);
                break;
            case ReplicantAdopted adopted when !group.Now.LeavesAfter(adopted.Record.Key, index):
                parts.Index.Adopt(founding.Id, adopted.Record);
                break;
            case ReplicantLeft left:
                parts.Index.Remove(founding.Id, left.Key);
                break;
        }
    }

    private void Wake(OperationState operation)
    {
        group.Wake(operation.Id);
        WakeAll();
    }
}
