using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Consensus.State;

/// <summary>Applies the entries that take an operation from its proposal to its end, and finds what this site is to execute.</summary>
/// <remarks>
/// A site executes the first operation of a replicant's queue that is not done there: the deciding site while it is undecided, and every
/// other site once it is accepted. A refused operation leaves the queue. An operation has one decision: the first outcome that its
/// deciding site of that moment has recorded under its last claim.
/// </remarks>
internal sealed class OperationTransitions(
    string self,
    ImmutableArray<string> sites,
    OperationQueues queues,
    RemovedSites removed,
    MoveHolds holds,
    LocalProgress progress,
    GroupInvariants invariants)
{
    /// <summary>The operation that is due at this site on the given operation's replicant; null when none is.</summary>
    public Execute? NextHere(OperationState onReplicant)
    {
        if (!sites.Contains(self)) return null;
        var queue = queues.Of(onReplicant);
        for (var at = 0; at < queue.Count; at++)
        {
            var operation = queue[at];
            switch (operation.StepAt(self))
            {
                case SiteStep.InDoubt or SiteStep.Replaced:
                    return null;
                case SiteStep.Pending:
                    if (holds.IsHeld(operation.Key, operation.Index)) return null;
                    if (operation.Decision is null) return operation.Decider == self ? new Execute(operation, Decides: true) : null;
                    return new Execute(operation, Decides: false);
            }
        }

        return null;
    }

    public void ExecuteNext(OperationState onReplicant, List<Effect> effects)
    {
        if (NextHere(onReplicant) is { } next) effects.Add(next);
    }

    // ---- new operations ----

    /// <summary>Queues an operation that the entry at <paramref name="index"/> brings.</summary>
    public void Add(OperationState operation, long index)
    {
        removed.ExcludeFrom(operation, index);
        queues.Add(operation, index);
        progress.Track(operation);
    }

    /// <summary>Ends an operation whose replicant has left the group. Its origin submits it to the new group.</summary>
    public void PassOn(OperationState operation, List<Effect> effects)
    {
        operation.Decision = Decision.Moved;
        operation.SetAll(SiteStep.Skipped);
        queues.AddFinished(operation);
        effects.Add(new Decided(operation));
        effects.Add(new Finished(operation));
    }

    /// <summary>Adds an operation from a snapshot.</summary>
    public void Import(OperationState operation)
    {
        if (operation.IsFinished)
        {
            if (operation.IsDiverged) queues.ImportDiverged(operation);
            return;
        }

        queues.Add(operation, operation.Index);
        progress.Track(operation);
    }

    // ---- the deciding site ----

    public void Decide(OutcomeEntry outcome, List<Effect> effects)
    {
        if (!queues.TryFind(outcome.Id, out var operation) || operation.Decision is not null) return;
        if (operation.Decider != outcome.Site || operation.Claim != outcome.Claim) return;
        operation.Decision = outcome.Decision;
        if (outcome.Decision == Decision.NotExecuted) NoteMissingReplica(operation, outcome.Site, outcome.Answer, effects);
        if (outcome.Decision == Decision.Accepted) Accept(operation, outcome.Site, outcome.MetaId, outcome.Answer, effects);
        else Refuse(operation, outcome.Answer, effects);
    }

    /// <summary>Makes another site the deciding site, or renews the claim of the same one.</summary>
    public void ReplaceDecider(long index, DeciderEntry entry, List<Effect> effects)
    {
        if (!queues.TryFind(entry.Id, out var operation) || operation.Decision is not null || operation.Decider != entry.Before) return;
        if (!sites.Contains(entry.Now) || removed.IsRemoved(entry.Now, index)) return;

        // Doubt at the former deciding site ends here: the new one finds out for itself.
        operation.Set(entry.Before, SiteStep.Replaced, null);
        AssignDecider(operation, entry.Now, index);
        effects.Add(new StepChanged(operation));
        ExecuteNext(operation, effects);
    }

    private static void AssignDecider(OperationState operation, string site, long index)
    {
        (operation.Decider, operation.Claim) = (site, index);
        if (operation.StepAt(site) == SiteStep.Replaced) operation.Set(site, SiteStep.Pending, null);
    }

    private void Accept(OperationState operation, string site, string metaId, ServiceResult result, List<Effect> effects)
    {
        if (operation.Key.MetaId.Length == 0 && metaId.Length > 0) queues.AssignMetaId(operation, metaId);
        if (Invariants.AreChecked) invariants.CheckOrder(operation, site);
        operation.SetAccepted();
        operation.Set(site, SiteStep.Applied, result);
        if (operation.Kind == OperationKind.Create)
        {
            var created = new ReplicantCreated(operation, site, LocalIdOf(operation, result), result.Identity);
            effects.Add(created with { FollowsDeletion = FollowsDeletion(operation) });
        }

        NoteNewId(operation, site, result, effects);
        effects.Add(new Decided(operation));
        AfterStep(operation, site, effects);
    }

    private bool FollowsDeletion(OperationState create) => queues.Before(create)
        .Where(static earlier => earlier.IsAcceptedCreate || earlier is { Kind: OperationKind.Delete, Decision: Decision.Accepted })
        .MaxBy(static earlier => earlier.Place) is { Kind: OperationKind.Delete, OutlivedBy.IsEmpty: true } deletion
        && (deletion.IsOpenAt(self) || deletion.StepAt(self) == SiteStep.Failed);

    private void Refuse(OperationState operation, ServiceResult result, List<Effect> effects)
    {
        operation.SetRefused();
        operation.Set(operation.Decider, SiteStep.Skipped, result);
        effects.Add(new Decided(operation));
        if (operation.IsFinished) Finish(operation, effects);
        else ExecuteNext(operation, effects);
    }

    // ---- the following sites ----

    /// <summary>Records the result that a site reports.</summary>
    public void Follow(AppliedEntry applied, List<Effect> effects)
    {
        if (!queues.TryFind(applied.Id, out var operation)) return;
        if (operation.StepAt(applied.Site) is not (SiteStep.Pending or SiteStep.InDoubt))
        {
            NoteLateReplica(operation, applied, effects);
            return;
        }

        // Of an undecided operation, this entry can report only the deciding site's doubt. Its other results come as outcomes.
        if (operation.Decision is null && (applied.Result != SiteResult.InDoubt || operation.Decider != applied.Site)) return;
        var step = applied.Result switch
        {
            SiteResult.Applied => SiteStep.Applied,
            SiteResult.Failed => SiteStep.Failed,
            SiteResult.Skipped => SiteStep.Skipped,
            _ => operation.View.IsGivenUp ? SiteStep.Failed : SiteStep.InDoubt,
        };
        if (step == SiteStep.Skipped) NoteMissingReplica(operation, applied.Site, applied.Answer, effects);

        // A retry that finds no replica does not undo the refusal before it.
        if (step == SiteStep.Skipped && (applied.Answer is { Status: 0 } or { IsRefusedTie: true } || operation.IsRetriedAt(applied.Site)))
            NoteSkipped(operation, applied.Site, isSuperseded: false, effects);
        SetStep(operation, applied.Site, step, applied.Answer, effects);
    }

    // A lapse and a repair have no values of their own, and no other site has those of a change that was given up.
    private static void NoteSkipped(OperationState operation, string site, bool isSuperseded, List<Effect> effects)
    {
        if (operation.View is { Kind: OperationKind.Update, IsLapse: false, IsRepair: false, IsGivenUp: false })
            effects.Add(new ChangeSkipped(operation, site, isSuperseded));
    }

    private void SetStep(OperationState operation, string site, SiteStep step, ServiceResult result, List<Effect> effects)
    {
        if (Invariants.AreChecked && step == SiteStep.Applied) invariants.CheckOrder(operation, site);
        operation.Set(site, step, result);

        // A resource that has failed after its creation exists all the same, and later operations must reach it.
        var exists = step == SiteStep.Applied || (step == SiteStep.Failed && result.LocalId.Length > 0);
        if (operation.Kind == OperationKind.Create && exists)
            effects.Add(new ReplicaCreated(operation, site, LocalIdOf(operation, result), result.Identity));
        if (step == SiteStep.Applied) NoteNewId(operation, site, result, effects);
        AfterStep(operation, site, effects);
    }

    private static void NoteNewId(OperationState operation, string site, ServiceResult result, List<Effect> effects)
    {
        if (operation.Kind == OperationKind.Update && result.LocalId.Length > 0)
            effects.Add(new ReplicaReplaced(operation, site, result.LocalId));
        if (operation.Kind == OperationKind.Update && result.Identity is not ("" or ServiceResult.Given))
            effects.Add(new IdentityChanged(operation, site, result.Identity));
    }

    // A site has no replica if it has refused or skipped the create, or if the replica has vanished without an operation. It reports
    // that with status 410 in "skipped" or "not executed", which the first release rightly reads as left out. Later operations leave the
    // site out in the same way.
    private static void NoteMissingReplica(OperationState operation, string site, ServiceResult result, List<Effect> effects)
    {
        if (result.Status == ServiceResult.NoReplica && operation.Key.MetaId.Length > 0) effects.Add(new ReplicaLost(operation, site));
    }

    // A person may skip a create while the site is executing it. The site then has a replica all the same.
    private static void NoteLateReplica(OperationState operation, AppliedEntry applied, List<Effect> effects)
    {
        if (applied.Result != SiteResult.Applied || operation.StepAt(applied.Site) != SiteStep.Skipped) return;
        if (operation is { Kind: OperationKind.Create, Decision: Decision.Accepted })
            effects.Add(new ReplicaCreated(operation, applied.Site, LocalIdOf(operation, applied.Answer), applied.Answer.Identity));
    }

    private static string LocalIdOf(OperationState create, ServiceResult result) =>
        result.LocalId.Length > 0 ? result.LocalId : create.Key.MetaId;

    // ---- doubts ----

    /// <summary>Ends an undecided change that is in doubt, so that later ones go on. A create stays: it has no record yet.</summary>
    public void GiveUp(OperationId id, List<Effect> effects)
    {
        if (!queues.TryFind(id, out var operation) || !operation.View.IsUndecidable || operation.Kind == OperationKind.Create) return;
        operation.Decision = Decision.GivenUp;
        operation.SetGivenUp();
        effects.Add(new Decided(operation));
        AfterStep(operation, operation.Decider, effects);
    }

    // ---- a person's decisions ----

    /// <summary>Retries, skips or confirms an operation at a site where it has failed or is in doubt.</summary>
    public void ResolveStep(ResolvedEntry resolved, List<Effect> effects)
    {
        if (resolved.How == Resolve.Permit || !queues.TryFind(resolved.Id, out var operation)) return;
        if (operation.StepAt(resolved.Site) is not (SiteStep.Failed or SiteStep.InDoubt)) return;
        if (operation.View.IsGivenUp && resolved.How != Resolve.Skip) return;
        if (resolved.How == Resolve.Retry)
        {
            if (!operation.View.IsLapse) Retry(operation, resolved.Site, effects);
            return;
        }

        var reported = operation.ResultAt(resolved.Site) ?? new ServiceResult(0, "", "");
        var isDone = resolved.How == Resolve.Done;
        var result = reported with
        {
            LocalId = resolved.LocalId.Length > 0 ? resolved.LocalId : reported.LocalId,
            Identity = isDone ? ServiceResult.Given : "",
        };
        if (operation.Decision is not null)
        {
            if (!isDone) NoteSkipped(operation, resolved.Site, resolved.MetaId == ResolvedEntry.Superseded, effects);
            SetStep(operation, resolved.Site, isDone ? SiteStep.Applied : SiteStep.Skipped, result, effects);
        }
        else if (!isDone)
        {
            operation.Decision = Decision.NotExecuted;
            Refuse(operation, result, effects);
        }
        else if (operation.Key.MetaId.Length > 0 || resolved.MetaId.Length > 0)
        {
            // A create is accepted only with a meta-id, since no request could name its replicant otherwise.
            operation.Decision = Decision.Accepted;
            Accept(operation, resolved.Site, resolved.MetaId, result, effects);
        }
    }

    // A failed operation has let later ones pass. Its retry comes after them, since that is when the person asked for it.
    private void Retry(OperationState operation, string site, List<Effect> effects)
    {
        if (Invariants.AreChecked) invariants.NoteRetry(operation.Id);
        operation.NoteRetry(site);
        operation.Set(site, SiteStep.Pending, null);
        queues.Requeue(operation);
        progress.Track(operation);
        effects.Add(new StepChanged(operation));
        ExecuteNext(operation, effects);
    }

    /// <summary>Ends every step that waits, is in doubt or has failed at a site. Another site decides what it has left undecided.</summary>
    public void RemoveSite(long index, string site, List<Effect> effects)
    {
        if (!sites.Contains(site) || removed.IsRemoved(site, index)) return;
        removed.Add(site, index);
        effects.Add(new SiteRemoved(site, index));
        foreach (var operation in queues.Open.ToArray())
        {
            if (operation.StepAt(site) is not (SiteStep.Pending or SiteStep.InDoubt or SiteStep.Failed or SiteStep.Replaced)) continue;
            if (operation.Decision is null && operation.Decider == site) AssignDecider(operation, removed.FirstRemaining(index + 1), index);
            operation.Set(site, SiteStep.Removed, operation.ResultAt(site));
            AfterStep(operation, site, effects);
        }
    }

    /// <summary>Makes later operations wait for a removed site again. Earlier ones stay removed there.</summary>
    public void ReturnSite(long index, ReturnedEntry returned, List<Effect> effects)
    {
        if (!removed.IsRemoved(returned.Site, index)) return;
        removed.End(returned.Site, index);
        effects.Add(new SiteReturned(returned.Site, returned.KeepsReplicas));
    }

    /// <summary>Adds the operation that stands for the changes that a site's replica lacks. It is finished from the start.</summary>
    public void NoteLapse(long index, LapseEntry lapse, List<Effect> effects)
    {
        var site = lapse.Operation.Origin;
        if (queues.Contains(lapse.Operation.Id) || !sites.Contains(site) || removed.IsRemoved(site, index)) return;
        var operation = new OperationState(lapse.Operation, index, site, sites) { Decision = Decision.Accepted };
        removed.ExcludeFrom(operation, index);
        operation.Set(site, lapse.Answer.Status == ServiceResult.NoReplica ? SiteStep.Skipped : SiteStep.Failed, lapse.Answer);
        foreach (var other in sites.Where(other => operation.StepAt(other) == SiteStep.Pending))
            operation.Set(other, SiteStep.Applied, null);

        if (operation.IsDiverged) queues.ImportDiverged(operation);
        else queues.AddFinished(operation);
        NoteMissingReplica(operation, site, lapse.Answer, effects);
        effects.Add(new Finished(operation));
    }

    // ---- the end of an operation ----

    /// <summary>Takes an operation that is finished at all sites out of its queue, and lets the next one go on.</summary>
    public void Finish(OperationState operation, List<Effect> effects)
    {
        // A retry of what has failed must not reach the replica of this create.
        foreach (var earlier in operation.IsAcceptedCreate ? queues.Before(operation) : [])
            earlier.OutlivedBy = earlier.OutlivedBy.Add(operation.Makes);
        var next = queues.Dequeue(operation);
        if (operation.IsDiverged) queues.AddDiverged(operation);
        else Close(operation);
        effects.Add(new Finished(operation));
        if (operation is { Kind: OperationKind.Delete, Decision: Decision.Accepted }) CloseDiverged(operation, effects);
        holds.LeaveIfDone(operation.Key, effects);
        if (next is not null) ExecuteNext(next, effects);
    }

    private void AfterStep(OperationState operation, string site, List<Effect> effects)
    {
        effects.Add(new StepChanged(operation));
        progress.Track(operation);
        queues.NoteIfFailed(operation);

        // A site that was removed has no step of its own. It reads such a deletion when it comes back.
        var isDoneHere = operation.StepAt(self) == SiteStep.Removed
            ? site == self || site == operation.Decider
            : site == self && operation.StepAt(self) is SiteStep.Applied or SiteStep.Skipped;
        if (isDoneHere && operation is { Kind: OperationKind.Delete, Decision: Decision.Accepted })
            effects.Add(queues.MadeAfter(operation).Any() ? new ReplicaLost(operation, self) : new ReplicantDeleted(operation));

        if (operation.IsFinished)
        {
            Finish(operation, effects);
            return;
        }

        holds.LeaveIfDone(operation.Key, effects);
        ExecuteNext(operation, effects);
    }

    private void Close(OperationState operation)
    {
        queues.Close(operation);
        progress.Track(operation);
    }

    // A replicant that is deleted everywhere leaves nothing for a person to resolve.
    private void CloseDiverged(OperationState deletion, List<Effect> effects)
    {
        foreach (var diverged in queues.DivergedBefore(deletion.Key, deletion.Index))
        {
            foreach (var site in diverged.Sites)
            {
                if (diverged.StepAt(site) == SiteStep.Failed && deletion.StepAt(site) != SiteStep.Failed)
                    diverged.Set(site, SiteStep.Skipped, diverged.ResultAt(site));
            }

            if (diverged.IsDiverged || !diverged.IsFinished || queues.OpenAt(diverged.Place) is null) continue;
            queues.RemoveDiverged(deletion.Key, diverged);
            Close(diverged);
            effects.Add(new Finished(diverged));
        }
    }
}
