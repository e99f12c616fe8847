using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Finds the replicas here that a group's log takes for complete, while this site's data do not show that.</summary>
/// <remarks>
/// A site holds an operation's entry durably before it executes the operation. So its own report of an operation that its log lacked at
/// the start, and that it has not executed since, proves that its data are older than they have been. The proof needs nothing of the other
/// members but their log. The group's lock guards this class too.
/// Reports of a doubt count as the site's own reports too.
/// A site that gets a snapshot in place of the log has no such proof. Only a comparison then finds replicas that are behind, and a read
/// finds the deleted resources that the site's table still has. After a snapshot of the whole disk, an operation that was in flight then
/// may show as applied.
/// </remarks>
internal sealed class LapseDetector(
    GroupFounding founding, GroupRunnerParts parts, GuardedState group, GroupReplicas replicas, OperationDispatcher dispatcher)
{
    private readonly string _site = parts.Site;

    // What the entry that is being applied has shown. It is stored with the entry's effects, since the table may refuse it.
    private readonly List<(OperationState Operation, string LocalId, Suspicion Suspicion)> _found = [];

    private bool _isReported;

    private UnverifiedReplicas Unverified => parts.Index.Unverified;

    /// <summary>Whether the replicas that the group knows at this site were made with other data than the site has now.</summary>
    public bool HasInherited => Unverified.All().Any(one => one.Group == founding.Id && one.Suspicion.HasFlag(Suspicion.Inherited));

    /// <summary>Looks at an entry before it is applied.</summary>
    public void Before(long index, GroupEntry entry)
    {
        _found.Clear();
        if (!dispatcher.IsNew(index)) return;
        switch (entry)
        {
            case OutcomeEntry { Decision: Decision.Accepted } outcome when outcome.Site == _site:
                NoteOwnReport(outcome.Id, outcome.Answer);
                break;
            case AppliedEntry { Result: SiteResult.Applied } applied when applied.Site == _site:
                NoteOwnReport(applied.Id, applied.Answer);
                break;

            // A person's later 'done' makes the operation count as applied here, without another report of this site.
            case AppliedEntry { Result: SiteResult.InDoubt } doubt when doubt.Site == _site
                && !dispatcher.Reporter.HasReportedUnapplied(doubt.Id):
                NoteOwnReport(doubt.Id);
                break;
            case AppliedManyEntry many when many.Site == _site:
                foreach (var (id, result) in many.Applied) NoteOwnReport(id, result);
                break;
            case ResolvedEntry { How: Resolve.Done } done when done.Site == _site:
                NoteRepairByHand(done.Id);
                break;
        }
    }

    /// <summary>Stores the suspicions that an applied entry raises. It may be repeated.</summary>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void After(long index, List<Effect> effects)
    {
        foreach (var (operation, localId, suspicion) in _found) Add(operation.View, localId, suspicion);

        if (!dispatcher.IsNew(index)) return;
        foreach (var effect in effects)
        {
            if (effect is SiteReturned { KeepsReplicas: true } returned && returned.Site == _site) SuspectAll(Suspicion.None);

            // The opening may bring an id that this site has found wrong since, so the operations wait for a look again.
            if (effect is ReplicantOpened opened && Unverified.Find(opened.Record.Key) is { } suspected) Unverified.Add(suspected);

            if (effect is ReplicantAdopted { Record: var copied } && MayGetOutdatedCopy(copied.Key, index))
                Unverified.Add(new(copied.Key, founding.Id, copied.Resource, "", Suspicion.None));

            // The site has missed the change while it was removed.
            if (effect is StepChanged { Operation.View: { Kind: OperationKind.Update, Decision: Decision.Accepted } missed }
                && missed.StepAt(_site) == SiteStep.Removed)
            {
                Add(missed, "", SuspicionOf(missed));
            }
        }
    }

    /// <summary>A snapshot has taken the place of entries, so it is not known what this site has reported in them.</summary>
    /// <param name="snapshot">Its state.</param>
    /// <param name="hadNothing">Whether this site had no entry of the group before.</param>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void AfterSnapshot(GroupState snapshot, bool hadNothing)
    {
        SuspectAll(hadNothing ? Suspicion.Inherited : Suspicion.None);

        // The sender has no record of what it has deleted. Without one of its own, this site skips the deletion and keeps the resource.
        foreach (var deletion in snapshot.Open.Where(one => one is { Kind: OperationKind.Delete, Decision: Decision.Accepted }))
        {
            if (deletion.IsOpenAt(_site) && parts.Index.Find(deletion.Key) is null)
                Add(deletion.View, "", Suspicion.Deleted | Suspicion.Inherited);
        }
    }

    /// <summary>A snapshot lacks a replicant of this site's table. The group takes its replica here for deleted.</summary>
    /// <remarks>A removed site is asked for no deletion, and a replicant that has left the group need not be deleted.</remarks>
    /// <exception cref="IOException">The table cannot be written.</exception>
    public void NoteMissingFromSnapshot(ReplicantRecord record, GroupState snapshot)
    {
        if (record.IsTerminating || record.LocalIds.GetValueOrDefault(_site) is not { } localId) return;
        if (snapshot.LastMarkOf(record.Key) is not (null or { Kind: MoveMarkKind.Opened })) return;
        if (snapshot.Removed.ContainsKey(_site)) replicas.NoteLeftOver(record);
        else Unverified.Add(new(record.Key, founding.Id, record.Resource, localId, Suspicion.Deleted));
    }

    // A change between the read of the original and the copy's entry is not in the copy, and finds no replica here.
    private bool MayGetOutdatedCopy(ReplicantKey key, long index)
    {
        var queue = group.Now.QueueOf(key);
        return queue.FirstOrDefault(one => one.Index == index && one.IsAcceptedCreate && one.IsOpenAt(_site)) is { } copy
            && (queue.Any(IsEarlierChange)
                || group.Now.FinishedOf(key).Any(one => IsEarlierChange(one) && one.View.AtUnixMs > copy.View.AtUnixMs));

        bool IsEarlierChange(OperationState one) => one.Index < index && one is { Kind: OperationKind.Update, IsRefused: false };
    }

    // A result without a status is a person's word, not the site's.
    private void NoteOwnReport(OperationId id, ServiceResult result)
    {
        if (result.Status != 0) NoteOwnReport(id);
    }

    private void NoteOwnReport(OperationId id)
    {
        if (!group.Now.TryFind(id, out var operation) || HasExecuted(operation)) return;
        if (operation.StepAt(_site) != SiteStep.Pending) return;

        // The result of an operation that the log held may have been on its way at a crash.
        var isCopy = parts.Shared.AcceptCopy is not null;
        if (!dispatcher.IsNew(operation.Index) && !isCopy) return;

        // A site that was let in with other data has lost its agent's state. Its service has usually lost nothing.
        if (!isCopy && dispatcher.IsForgotten(operation.Index))
        {
            if (operation.Kind != OperationKind.Delete) _found.Add((operation, "", Suspicion.Inherited));
            return;
        }

        _found.Add((operation, DeletedIdOf(operation), SuspicionOf(operation.View)));
        dispatcher.NoteOlderData();
        if (!_isReported) parts.Events.Publish(new DataAreOlder(founding.Sites));
        _isReported = true;
    }

    // A backup may have the note of a create that was held up or in flight, and a service from before its execution.
    private bool HasExecuted(OperationState operation) => operation.Kind != OperationKind.Create
        ? dispatcher.HasExecuted(operation.Id)
        : dispatcher.OutcomeOf(operation.Id) is not null || ServiceStatus.IsSuccess(parts.Journal.Find(operation.Id)?.Status ?? 0);

    // The agent has started anew between the failure and the person's word. Its service may be older than the repair by hand.
    private void NoteRepairByHand(OperationId id)
    {
        if (dispatcher.Reporter.HasReportedUnapplied(id) || !group.Now.TryFind(id, out var operation)) return;
        _found.Add((operation, DeletedIdOf(operation), operation.Kind == OperationKind.Delete ? Suspicion.Deleted : Suspicion.None));
    }

    private string DeletedIdOf(OperationState operation) =>
        operation.Kind == OperationKind.Delete ? parts.Index.Find(operation.Key)?.LocalIds.GetValueOrDefault(_site) ?? "" : "";

    private void Add(OperationView operation, string localId, Suspicion suspicion)
    {
        if (operation.Key.MetaId.Length > 0) Unverified.Add(new(operation.Key, founding.Id, operation.Resource, localId, suspicion));
    }

    private void SuspectAll(Suspicion suspicion)
    {
        foreach (var record in parts.Index.Store.FindAll(record => record.Group == founding.Id && record.LocalIds.ContainsKey(_site)))
            Unverified.Add(new(record.Key, founding.Id, record.Resource, "", suspicion));
    }

    private static Suspicion SuspicionOf(OperationView operation) => operation.Kind switch
    {
        OperationKind.Create => Suspicion.Created,
        OperationKind.Delete => Suspicion.Deleted,
        _ when operation.IsOfItem => Suspicion.Changed,
        _ => Suspicion.Changed | Suspicion.Unseen,
    };
}
