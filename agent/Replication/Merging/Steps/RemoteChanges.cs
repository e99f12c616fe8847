using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>Carries out other sites' creates, actions and deletions. <see cref="RemoteValues"/> writes their values.</summary>
/// <remarks>
/// Each method returns whether the step is over, and throws <see cref="IOException"/> to say why it waits.
/// A site that catches up may leave out a value that was replaced since. An action that needed the value is then refused, and is a
/// conflict. Git pushes to one branch at two sites are each refused at the other site in the same way.
/// </remarks>
internal sealed class RemoteChanges(StepParts parts, RemoteValues values, Deletions deletions)
{
    private readonly RecordStore _store = parts.Store;
    private readonly string _site = parts.Site;

    public async Task<bool> CarryOutAsync(ChangeAttempt attempt)
    {
        var change = attempt.Change;

        // It has come before a narrowing. Since then, no member takes anything from a site that another does not allow.
        if (parts.Context.Mesh.Policy.Narrows && change is not { Kind: ChangeKind.Deletion, Request: null }
            && parts.Context.Mesh.WhyNotWriter(attempt.Slot.Key.Service, change.Site, [_site]) is { } reason)
        {
            throw new IOException(reason);
        }

        if (await WhyWaitingAsync(attempt) is { } wait)
        {
            attempt.Slot.Waiting = wait;
            return false;
        }

        if (change.Kind <= ChangeKind.Copy) return await CreateAsync(attempt);
        if (change.Kind == ChangeKind.Deletion) return await DeleteAsync(attempt);
        if (change.Request is null || change.Replicant?.LocalIds.ContainsKey(_site) == true) return attempt.Pass();
        if (attempt.Replica is null && !change.Creates.IsEmpty)
            return attempt.Skip(ServiceResult.NoReplica, $"{_site} has no replica");

        if (attempt.Replicant?.IsUnconfirmedAt(_site) == true) return attempt.Skip(0, Containers.Describe(attempt.Slot.Key, _site));

        return await ChangeAsync(attempt);
    }

    private async Task<bool> ChangeAsync(ChangeAttempt attempt)
    {
        var (slot, change, request) = (attempt.Slot, attempt.Change, attempt.Request!);
        if (change.Kind != ChangeKind.Reassertion && request.IsVanishing())
            await deletions.KeepOwnAsync(slot, change, attempt.AllowFallback(parts.Documents.Admit(request, slot.Key)));
        return await (change.Kind == ChangeKind.Action ? ActAsync(attempt) : values.WriteIfFitAsync(attempt));
    }

    /// <summary>Finds the replica of a create that may have been sent, and that a deletion has taken out since.</summary>
    public async Task<bool> FindBegunAsync(ChangeAttempt attempt)
    {
        var change = attempt.Change;
        ExecutionOutcome? outcome;
        try
        {
            outcome = attempt.Replica is not null || !attempt.Retry.MayBeExecuted ? null : await parts.Shared.Executor.FindOutcomeAsync(
                attempt.ExecutionOf(attempt.Request!, static job => job with { Replicant = null }));
        }
        catch (IOException e) when (attempt.Age.TotalMilliseconds > 2 * Bounds.FollowRefusedMs)
        {
            // A service may fail for good to list what is below a deleted parent.
            outcome = ExecutionOutcome.InDoubt(e.Message);
        }

        outcome = attempt.Retry.Accepted ?? outcome;
        if (outcome is { Kind: OutcomeKind.InDoubt } && parts.Instance.Limiters.Of(attempt.Slot.Key.Service).WhyUnreachable is { } reason)
            throw new IOException(reason);

        return attempt.Pass(edit =>
        {
            if (outcome is { Kind: OutcomeKind.Done }) Tie(edit, change, outcome.Result.LocalId, outcome.Result.Identity);
            if (outcome is { Kind: OutcomeKind.InDoubt })
                edit.Add(StepParts.ActionNote(attempt.Request!, change.Author, "the replicant was deleted, "
                    + $"but the request may have left a resource at {_site}"));
        });
    }

    /// <summary>Follows a person's decision about a change.</summary>
    public void Obey(RecordSlot slot, Ruling ruling, Change? change) => _store.Edit(slot.Key, edit =>
    {
        edit.Remove(new(ruling.Dot));
        if (change is null || edit.Progress.IsPast(change) || ruling is { How: Resolve.Retry, IsForWaiting: true }) return;

        if (slot.Begun?.Dot == change.Dot) _store.SaveUnderWay(slot, slot.Intent, null);
        if (ruling.How == Resolve.Retry && change.Request is { } request) parts.Shared.Journal.Forget(request.Id);
        var kind = ruling.How == Resolve.Retry ? UnappliedState.Retried : UnappliedState.Skipped;
        var result = ruling is { How: Resolve.Skip, LocalId: ResolvedEntry.Superseded }
            ? SkippedValues.Repaired
            : new(0, "", "by decision of an administrator");
        edit.Pass(change, ruling.How == Resolve.Done ? null : new(change.Dot, kind, result));
        if (ruling.How == Resolve.Retry) return;

        if (change.Kind == ChangeKind.Action) edit.Mark(Deviation.Reordered | Deviation.Yields);
        if (change.Kind == ChangeKind.Deletion && edit.Record.LiveReplicaOf(_site) is null) edit.Replica = null;
        if (change.Kind <= ChangeKind.Copy && ruling.How == Resolve.Done && edit.Replica is null)
            Tie(edit, change, ruling.LocalId, ServiceResult.Given);
    });

    private async ValueTask<string?> WhyWaitingAsync(ChangeAttempt attempt)
    {
        var (change, gate) = (attempt.Change, parts.Shared.Runs);
        if (change is not { Request: { } request, Kind: not ChangeKind.Reassertion }) return null;
        if (!gate.Concerns(_store.Id, attempt.Slot.Key, request.Kind, OperationHeaders.AwaitedBy(request))) return null;

        var isSent = change.Kind != ChangeKind.Deletion || attempt.IsOfReplica;
        return await gate.WhyWaitingAsync(_store.Id, _store.ViewOf(attempt.Slot, change), isSent ? request : null, attempt.Retry);
    }

    private async Task<bool> CreateAsync(ChangeAttempt attempt)
    {
        var (slot, change, made) = (attempt.Slot, attempt.Change, attempt.Change.Replicant!);
        var tied = made.LocalIds.GetValueOrDefault(_site);
        if (change.Kind == ChangeKind.Copy && !_store.Read(() => change.Creates.Any(slot.Record.IsLive))) return attempt.Pass();

        // A service may have deleted the replica together with another resource, here as at the site that has created it again.
        var mayBeGone = tied is null && (change.Kind == ChangeKind.Copy || (change.Request is not null && !attempt.IsConcurrent));
        if (attempt.Replica is { Replicant: var own } && (own.IsTerminating || mayBeGone))
        {
            var reader = change.Request is null ? null : parts.Documents.Admit(change.Request, slot.Key);
            if ((await parts.Documents.ReadAnyhowAsync(own, reader)).Final().IsGone)
            {
                _store.Edit(slot.Key, static edit => edit.Replica = null);
                return true;
            }

            if (own.IsTerminating) throw new IOException("an earlier resource of that name is still being deleted");
        }

        if (attempt.Replica is not null)
            return change.Kind == ChangeKind.Copy ? attempt.Pass() : await values.RebaseAsync(attempt, isNeeded: IsLatest(attempt));

        // A tie sends no request, and two records of one container would not merge.
        if (!change.IsInOtherTenant && parts.Shared.Executor.Others is { } others
            && others.HolderOf(_store.Id, _store.ViewOf(slot, change)) is { IsTerminating: false } holder)
        {
            return !others.Awaits(holder, attempt.Retry) && attempt.Fail(409, others.Reason);
        }

        if (tied is not null) return attempt.Pass(edit => Tie(edit, change, tied, made.Identities.GetValueOrDefault(_site, "")));
        if (attempt.Request is not { } request)
            return attempt.Skip(ServiceResult.NoReplica, $"{_site} has received no copy of the resource");

        // By a clock that is ahead of this site's, the replica would seem older than its create, and a lookup would not take it.
        var author = change.Author with { AtUnixMs = Math.Min(change.Author.AtUnixMs, parts.Instance.Operations.NowUnixMs) };
        if (slot.Begun?.Dot != change.Dot) _store.SaveUnderWay(slot, slot.Intent, change with { Author = author });
        await _store.SyncAsync();
        var parent = parts.Shared.Index.FindLackingAbove(slot.Key.Service, Encoding.ASCII.GetBytes(slot.Key.ItemPath()));
        var (lacking, isAwaited) = Judge(parent, attempt);
        var outcome = await attempt.SendAsync(request, job => job with { LackingParent = lacking, IsParentAwaited = isAwaited });
        return attempt.End(outcome, edit =>
        {
            Tie(edit, change, outcome!.Result.LocalId, outcome.Result.Identity);

            // It may be a replica from before the loss, with changes that no record has.
            if (attempt.IsForgotten && outcome.Result.Status != 201) edit.Mark(Deviation.Unverified);
        });
    }

    private (ReplicantKey? Lacking, bool IsAwaited) Judge(ReplicantRecord? parent, ChangeAttempt create) => parent is null ? default
        : parts.Shared.Runs.IsMadeAnew(parent, _store.Id, _store.ViewOf(create.Slot, create.Change))
            ? (parent.Earlier is null ? parent.Key : null, false)
        : (parent.Key, parts.Shared.Index.IsAwaitedHere(parent));

    private bool IsLatest(ChangeAttempt attempt) => _store.Read(() => attempt.Slot.Record.Base?.Dot) == attempt.Change.Dot;

    // A replica that comes late has what its create knew, and is then brought to what was left out meanwhile.
    private void Tie(RecordEdit edit, Change create, string localId, string identity)
    {
        if (create.IsInOtherTenant || identity == ServiceResult.OfOtherTenant) return;

        var replicant = parts.WithOwnReplica(create.Replicant!, localId.Length > 0 ? localId : edit.Record.Key.MetaId, identity);
        edit.Replica = new(replicant, create.Kind == ChangeKind.Create ? create.Creates.Add(create.Dot) : create.Creates);
        var missed = edit.Progress.Unapplied.RemoveAll(unapplied => unapplied.Kind != UnappliedState.Skipped);
        edit.Progress = edit.Progress with { Unapplied = edit.Progress.Unapplied.RemoveRange(missed) };
        if (missed.Any(one => !create.Basis.Covers(one.Change) && edit.Record.Find(one.Change)?.Creates.Any(edit.Record.IsLive) != false))
            edit.Mark(Deviation.Stale | Deviation.Reordered | Deviation.Yields);
    }

    private async Task<bool> ActAsync(ChangeAttempt attempt)
    {
        var (change, request) = (attempt.Change, attempt.Request!);
        if ((!change.Creates.IsEmpty && !attempt.IsOfReplica) || attempt.MayRevive)
            return attempt.Skip(0, "the resource was deleted before the operation was executed");
        if (request.IsRepair() && request.RepairsAt(_site) && attempt.IsConcurrent && MayUndoChange(attempt, request))
            return attempt.Fail(409, $"{_site} has changes that the repair did not know. Run the repair again");
        if (attempt.IsForgotten && parts.Shared.Journal.Find(request.Id) is null && !request.IsRepair())
            return Note($"{_site} has lost data and may have executed the action before, so it skips the action", 0, Deviation.Yields);

        // After a crash the earlier changes must not be written again, over what the action has done.
        await _store.SyncAsync();
        var outcome = await attempt.SendAsync(request);
        if (outcome is not null && IsConflict(attempt, outcome))
        {
            return attempt.Replica is { Replicant.IsTerminating: true }
                ? attempt.Pass(null, UnappliedState.Skipped, outcome.Result)
                : Note($"{_site} has refused the action with {outcome.Result.Status}", outcome.Result.Status, Deviation.None);
        }

        var overwritten = outcome is { Kind: OutcomeKind.Done } ? await FindOverwrittenAsync(attempt) : [];
        return attempt.End(outcome, edit =>
        {
            edit.Mark(attempt.IsInStep ? Deviation.None : Deviation.Reordered);
            edit.NoteTouched(overwritten);
            NoteIfUnverifiable(edit, attempt, overwritten);
            if (IsWholeRepairByPerson(request)) edit.Progress = SkippedValues.AfterRepair(edit.Progress, change);
        });

        bool Note(string reason, int status, Deviation deviation) => attempt.Skip(status, reason, edit =>
        {
            edit.Add(StepParts.ActionNote(request, change.Author, reason));

            // A refusal that no other change explains must not undo the action where it has run.
            edit.Mark(Deviation.Reordered | (attempt.IsConcurrent ? deviation : Deviation.Yields));
        });
    }

    // An action that the service has accepted with another response has failed, since a restore would run it again at every site.
    private static bool IsConflict(ChangeAttempt action, ExecutionOutcome outcome) =>
        outcome.Kind is OutcomeKind.Refused or OutcomeKind.NotExecuted && !ResponseRemarks.IsAny(outcome.Result)
        && action.Change.Replicant is null && !action.Request!.IsRepair();

    private static void NoteIfUnverifiable(RecordEdit edit, ChangeAttempt action, List<string> overwritten)
    {
        if (action.IsConcurrent && overwritten.Count == 0 && ActionOrder.IsUnverifiable(edit.Record, edit.Progress, action.Change))
            edit.Add(StepParts.ActionNote(action.Request!, action.Change.Author, ActionOrder.Unverifiable));
    }

    // A repair of some fields undoes only what has changed those, or has replaced what they are in.
    private bool MayUndoChange(ChangeAttempt repair, Operation request)
    {
        if (request.RepairedFields() is not { } named || !request.BodyHash.IsEmpty
            || ResourceContent.Decode(request.Body.Span) is not { IsJson: true } wanted)
        {
            return true;
        }

        return _store.Read(() => repair.Slot.Record.Touched.Exists(Concerns) || repair.Slot.Record.Changes.Any(other =>
            other.Dot != repair.Change.Dot && !repair.Change.Basis.Covers(other.Dot)
            && (other.Kind is not (ChangeKind.Values or ChangeKind.Action or ChangeKind.Reassertion) || other.Request?.IsRepair() == true
                || other.Values.Any(value => value.Kind != FieldKind.Leaf || Concerns(value.Path)))));

        bool Concerns(string path) => FieldPointer.IsOpaque(path) || FieldNames.Covering(path, named.Contains) is not null
            || DocumentEditor.At(wanted.Item, path) is JsonObject or JsonArray;
    }

    private bool IsWholeRepairByPerson(Operation request) =>
        request.IsRepair() && request.RepairsAt(_site) && !request.IsAutomatic() && request.RepairedFields() is null;

    // An action may change fields here that its origin did not have yet, as a reset does. It has run, so no error may repeat it.
    private async Task<List<string>> FindOverwrittenAsync(ChangeAttempt attempt)
    {
        if (attempt is not { IsConcurrent: true, Replica: not null, Request: { } request } || request.IsRepair()) return [];
        var (record, action) = (attempt.Slot.Record, attempt.Change);
        var unknown = _store.Read(() => new MergedDocument(record, record.ProgressOf(_site).Holds).Shown
            .Where(value => value is { Change.Kind: ChangeKind.Values, Field.IsComparable: true }
                && !action.Basis.Covers(value.Change.Dot) && !action.Touched.Contains(value.Field.Path))
            .Select(static value => value.Field).ToList());
        if (unknown.Count == 0) return [];
        try
        {
            var read = await parts.Documents.ReadAnyhowAsync(attempt.Replicant!, parts.Documents.Admit(request, attempt.Slot.Key));
            if (read.Document is { } replica) unknown.RemoveAll(replica.Shows);
        }
        catch (IOException)
        {
            // The sites compare all of them.
        }

        return unknown.ConvertAll(static field => field.Path);
    }

    private async Task<bool> DeleteAsync(ChangeAttempt attempt)
    {
        var (slot, change) = (attempt.Slot, attempt.Change);
        if (!attempt.IsOfReplica) return attempt.Pass();

        // The replica also stands for a create that the deletion did not know.
        if (_store.Read(() => slot.Record.LiveReplicaOf(_site)) is not null && !attempt.Replica!.Replicant.IsTerminating)
            return await values.RebaseAsync(attempt, isNeeded: true);
        if (attempt.Request is not { } request) return attempt.Pass(static edit => edit.Replica = null);

        using var contents = await parts.HoldContentsAsync(request);
        await deletions.KeepUnseenAsync(slot, change, attempt.AllowFallback(parts.Documents.Admit(request, slot.Key)));
        var outcome = await attempt.SendAsync(request);
        if (outcome is { Kind: OutcomeKind.Done }) await deletions.EndOtherGroupsAsync(slot, request);
        return attempt.End(outcome, edit => deletions.Drop(edit, request, outcome!.IsTerminating));
    }
}
