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
                if (_hasReplicas && decided.View is { Decision: Decision.Accepted, Kind: not OperationKind.Create, Shares.Length: > 0 }
                    && IsTaken(decided.Key, decided, index))
                {
                    parts.Index.Divide(founding.Id, decided.View);
                    if (Division.ParseChange(decided.View.Shares) is { Totals.IsEmpty: false }
                        && parts.Index.Find(decided.Key) is { } divided)
                    {
                        parts.Index.Skipped.RemoveTotals(divided);
                    }
                }

                if (_hasReplicas && decided.View is { Decision: Decision.Accepted, Operator: Operation.Strong })
                    parts.Index.NoteVersion(founding.Id, decided.Key, decided.Index);
                if (_hasReplicas && decided.View.IsGivenUp && dispatcher.IsNew(index))
                    parts.Events.Publish(new OperationGivenUp(decided.View));
                parts.Events.Publish(new OperationDecided(decided.View, payloads.Find(decided.Id)));
                Wake(decided);
                break;
            case StepChanged changed:
                Wake(changed.Operation);
                break;
            case Finished { Operation: var finished }:
                if (_hasReplicas) parts.Index.Store.Flush(founding.Id, finished.Key);
                if (_hasReplicas) NoteEffect(finished);
                payloads.Release(finished, dispatcher.IsAwaited(finished.Id));
                dispatcher.Forget(finished.View);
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
                if (_hasReplicas && IsTaken(effect, index)) UpdateReplicant(effect, index);
                break;
        }
    }

    public void WakeAll()
    {
        group.Wake();
        dispatcher.WakeBlocked();
    }

    private void NoteEffect(OperationState finished)
    {
        if (finished.View.HasRenewedAt(parts.Site)) parts.Index.Notes.NoteFinished(finished.View, !dispatcher.IsNew(finished.Index));
    }

    // What only ends a tie between resources is always taken.
    private bool IsTaken(Effect effect, long index) => effect switch
    {
        ReplicantCreated { Operation: var operation } => IsTaken(operation.Key, operation, index),
        ReplicaCreated { Operation: var operation } => IsTaken(operation.Key, operation, index),
        ReplicaReplaced { Operation: var operation } => IsTaken(operation.Key, operation, index),
        IdentityChanged { Operation: var operation } => IsTaken(operation.Key, operation, index),
        ReplicantOpened opened => IsTaken(opened.Record.Key, null, index),
        ReplicantAdopted adopted => adopted.Record.LocalIds.IsEmpty || IsTaken(adopted.Record.Key, null, index),
        _ => true,
    };

    // The table must keep what this site has executed itself, and regain after a crash what it had before the narrowing.
    private bool IsTaken(ReplicantKey key, OperationState? operation, long index) =>
        replicas.WhyNotTaken(key.Service) is null || !dispatcher.IsNew(index)
        || (operation is not null && dispatcher.HasExecuted(operation.Id));

    // An entry that is applied again must not bring back a replicant that has left the group since.
    private void UpdateReplicant(Effect effect, long index)
    {
        switch (effect)
        {
            case ReplicantCreated created when !group.Now.LeavesAfter(created.Operation.Key, index):
                var identity = dispatcher.IdentityOf(created.Operation.Id, created.Site, created.Identity);
                parts.Index.Create(founding.Id, created.Operation.View, created.Site, created.LocalId, identity, created.FollowsDeletion);
                break;
            case ReplicaCreated created:
                var isOwnResult = created.Site == parts.Site && dispatcher.HasExecuted(created.Operation.Id);
                if (isOwnResult && dispatcher.IsRetried(created.Operation.Id)) RecordIfNotTaken(created.Operation, index);
                identity = dispatcher.IdentityOf(created.Operation.Id, created.Site, created.Identity);
                long? reportedAt = isOwnResult ? null : index;
                parts.Index.AddReplica(
                    founding.Id, created.Operation.View, created.Site, created.LocalId, identity, reportedAt, IsEarlier(created.Operation));
                break;
            case ReplicaReplaced { Operation: var change, Site: var atSite, LocalId: var localId }:
                parts.Index.ReplaceReplica(founding.Id, change.View, atSite, localId, ReportedAt(change, atSite, index));
                break;
            case IdentityChanged { Operation: var change, Site: var atSite, Identity: var set }:
                parts.Index.ChangeIdentity(founding.Id, change.Key, atSite, set, ReportedAt(change, atSite, index), IsEarlier(change));
                break;
            case ChangeSkipped skipped when parts.Index.Find(skipped.Operation.Key) is { } record:
                if (skipped.IsSuperseded) parts.Index.Skipped.Remove(record, skipped.Site);
                else parts.Index.Skipped.Add(record, skipped.Site, skipped.Operation.View.Shares);
                break;
            case ReplicaConfirmed { Entry: var confirmed }:
                parts.Index.Confirm(founding.Id, confirmed);
                break;
            case ReplicaLost { Operation: var operation, Site: var site }:
                parts.Index.DropReplica(founding.Id, operation.Key, site, IsEarlier(operation), LeavesTerminating(operation));
                break;
            case ReplicantDeleted { Operation: var deletion }:
                replicas.DropDeleted(deletion, dispatcher.IsTerminating(deletion.Id), payloads.Find(deletion.Id));
                break;
            case ReplicantOpened opened when !group.Now.LeavesAfter(opened.Record.Key, index):
                var wasRemoved = parts.Groups.Find(opened.From)?.Group?.Removed.Contains(parts.Site) == true;
                parts.Index.MoveIn(founding.Id, opened.Record.BroughtAt(index), opened.From, wasRemoved);
                break;
            case ReplicantAdopted adopted when !group.Now.LeavesAfter(adopted.Record.Key, index):
                parts.Index.Adopt(founding.Id, adopted.Record.BroughtAt(index));
                break;
            case ReplicantLeft left:
                replicas.DropMoved(left.Key);
                break;
        }
    }

    // Null for what this site knows at first hand.
    private long? ReportedAt(OperationState change, string site, long index) =>
        site == parts.Site && dispatcher.HasExecuted(change.Id) ? null : index;

    private Func<ReplicantRecord, bool> IsEarlier(OperationState operation) =>
        record => group.Now.ConcernsEarlier(operation, record.CreatedBy);

    private bool LeavesTerminating(OperationState operation) =>
        operation.Kind == OperationKind.Delete && operation.StepAt(parts.Site) == SiteStep.Applied
        && (dispatcher.IsTerminating(operation.Id) ?? parts.Index.EndsLater(operation.Key, operation.View.Resource));

    // A create that was not allowed here has left no record, and its retry needs one.
    private void RecordIfNotTaken(OperationState create, long index)
    {
        if (create.Makes != create.Id || group.Now.LastMarkOf(create.Key) is not null || parts.Index.Find(create.Key) is not null) return;
        foreach (var site in create.Sites.Where(site => site != parts.Site && create.StepAt(site) == SiteStep.Applied))
        {
            if (create.ResultAt(site) is not { } result) continue;
            var localId = result.LocalId.Length > 0 ? result.LocalId : create.Key.MetaId;
            UpdateReplicant(new ReplicantCreated(create, site, localId, result.Identity), index);
        }
    }

    private void Wake(OperationState operation)
    {
        group.Wake(operation.Id);
        WakeAll();
    }
}
