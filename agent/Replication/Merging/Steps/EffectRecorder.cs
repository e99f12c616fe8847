using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>Turns a request that this site's service has accepted from a client into a change, and ends its intent.</summary>
/// <param name="parts">The group.</param>
/// <param name="deletions">Knows what goes with a container.</param>
/// <param name="release">Lets go of a request's large body, once all that was done so far is durable.</param>
internal sealed class EffectRecorder(StepParts parts, Deletions deletions, Action<Operation> release)
{
    private readonly RecordStore _store = parts.Store;
    private readonly string _site = parts.Site;

    public void Begin(RecordSlot slot, Intent intent)
    {
        parts.Shared.Blobs.Retain(intent.Request.BodyHash);
        _store.SaveUnderWay(slot, intent, slot.Begun);
    }

    /// <summary>Ends an intent. One that is in doubt becomes a conflict, since a site that is alone must go on without a person.</summary>
    public void End(RecordSlot slot, bool isInDoubt) => _store.Transact(() =>
    {
        var request = slot.Intent!.Request;
        var reason = $"the action may have been executed at {_site}, and no other site executes it";
        if (isInDoubt)
            _store.Edit(slot.Key, edit => edit.Add(StepParts.ActionNote(parts.Context.Decode(request), parts.AuthorOf(request), reason)));
        release(request);
        _store.SaveUnderWay(slot, null, slot.Begun);
    });

    /// <summary>The form of a request as it concerns a slot. A POST below a replicant is an action there.</summary>
    public Task<RequestForm> FormOfAsync(RecordSlot slot, DecodedOperation request) => parts.Documents.FormOfAsync(
        request.Replicant != slot.Key && _store.ReplicantOf(slot) is { } above
            ? request with
            {
                Kind = OperationKind.Update,
                RetrySafety = RetrySafety.JournalFirst,
                Replicant = above.Key,
                Resource = above.Resource,
            }
            : request,
        _store.Remaining);

    /// <inheritdoc cref="RequestEffect.Of"/>
    public RequestEffect? EffectOf(RecordSlot slot, RequestForm form, Document? before, Document? after, int status)
    {
        // An adoption's copies were read before such a request, which the service has got already.
        if (form.Request.IsDoneAt(_site) || _store.Read(() => slot.Record.ReplicaOf(_site)) is { Replicant.IsTerminating: true })
            return new([], [], IsAction: true);

        MergedDocument? seen = null;
        if (status != 0 && before is not null && form is { Request.Method: "PATCH", Sent: not null }) before = WithoutDrift(before);

        var effect = RequestEffect.Of(form, before, after, Recorded, isDeferred: status == 202);
        return effect ?? (_store.Sites.Any(form.Request.TiesAt) || AddsNamedRevision(form) ? new([], []) : null);

        // Whoever sets what somebody has put into the replica past the agent changes nothing here, and still means it for all sites.
        Document WithoutDrift(Document read)
        {
            var unchanged = form.Sent!.Fields.All.Where(sent => sent.Kind == FieldKind.Leaf && read.Fields.Shows(sent)).ToList();
            var drifted = _store.Read(() => unchanged.Count == 0 || !IsUpToDate(slot.Record) ? [] : unchanged
                .Select(static sent => sent.Path).Except(slot.Record.Touched)
                .Select(path => Recorded(path) ?? (form.Shape.Traits.EchoesWrites ? new Field(path, null) : null)).OfType<Field>()
                .Where(known => !known.IsWriteOnly && !known.IsQuiet && !form.Shape.LooksSiteOwn(known) && !read.Fields.Shows(known))
                .Where(known => after?.Fields[known.Path] == read.Fields[known.Path] && !DocumentShape.IsVersion(known)).ToList());
            return drifted.Count == 0 ? read : form.Shape.Read(DocumentEditor.With(read.Json, drifted)) ?? read;
        }

        Field? Recorded(string path) =>
            (seen ??= _store.Read(() => new MergedDocument(slot.Record, slot.Record.ProgressOf(_site).Holds))).At(path)?.Field;
    }

    /// <inheritdoc cref="RequestTraces"/>
    public RequestTraces TracesOf(RecordSlot slot, RequestForm form, Document before) => _store.Read(() =>
    {
        var seen = new MergedDocument(slot.Record, slot.Record.ProgressOf(_site).Holds);
        return new RequestTraces(form, before, path => seen.At(path)?.Field, slot.Record.Touched);
    });

    public ReplicantRecord ReplicantOf(Operation create, ReplicantKey key, string localId, string identity) =>
        AdoptedRecord.Of(create, _store.Id, null, _site, localId).WithReplicaOf(_site, localId, identity) with
        {
            Key = key,
            Method = create.Method,
        };

    /// <param name="slot">The slot with the request's intent.</param>
    /// <param name="request">The request.</param>
    /// <param name="form">Its form for that slot.</param>
    /// <param name="outcome">Its outcome.</param>
    /// <param name="effect">What it has done to the slot's replica, unless it has made or deleted that.</param>
    /// <param name="isGone">Whether a read after it has found no replica, as after a PUT of CouchDB's <c>_deleted</c>.</param>
    public async Task RecordAsync(
        RecordSlot slot, DecodedOperation request, RequestForm form, ExecutionOutcome outcome, RequestEffect? effect, bool isGone)
    {
        var hasMade = ReplicaAddress.Parse(outcome.Result.LocalId) is { Id.Length: > 0 } made
            && (!made.IsUncertain || outcome.Result.Status == 201);
        if (request.Kind == OperationKind.Create && (form.Request.Kind == OperationKind.Create || hasMade))
        {
            await RecordCreateAsync(slot, request, outcome);
            return;
        }

        var change = ChangeOf(request, form, outcome, effect, isGone);
        if (request.Kind == OperationKind.Delete) await deletions.EndOtherGroupsAsync(slot, request);
        _store.Transact(() =>
        {
            if (change is not null && (slot.Record.ReplicaOf(_site) is not null || form.Shape.Kind.HasNoItems))
            {
                if (request.IsRepair() && form.Shape.Read(slot.Intent!.Before) is { } source) RecordOverruled(slot, form.Shape, source);
                if (change.Kind == ChangeKind.Deletion) deletions.Record(slot, change, outcome.IsTerminating);
                else RecordUpdate(slot, request, form, change);
            }

            End(slot, isInDoubt: false);
        });
    }

    /// <summary>Records a create whose replica this site has. Other sites' replicas of an earlier one are brought to it.</summary>
    public void Create(RecordEdit edit, Change create)
    {
        var replicant = create.Replicant!;
        var earlier = edit.Replica?.Creates.RemoveAll(dot => !edit.Record.IsLive(dot)) ?? [];
        var own = parts.WithOwnReplica(replicant, replicant.LocalIds[_site], replicant.Identities.GetValueOrDefault(_site, ""));
        edit.Replica = new(own, earlier.Add(edit.Make(create).Dot));
    }

    // Null for a request that has changed nothing.
    private Change? ChangeOf(DecodedOperation request, RequestForm form, ExecutionOutcome outcome, RequestEffect? effect, bool isGone)
    {
        var kind = request.Kind == OperationKind.Delete ? ChangeKind.Deletion
            : effect is { IsAction: true } ? ChangeKind.Action
            : ChangeKind.Values;
        var recorded = form.Request.WithFailureOf(outcome.Result)
            .WithEffect(request.Kind == form.Request.Kind ? outcome.Result.Effect : null);
        if (isGone && kind != ChangeKind.Deletion) recorded = recorded.AsVanishing();
        return effect is null && kind != ChangeKind.Deletion ? null : parts.ChangeOf(kind, recorded) with
        {
            Values = [.. effect?.Values ?? []],
            Touched = [.. effect?.Touched.Take(Bounds.MergeTouchedMax) ?? []],
            Manager = form.Manager,
        };
    }

    private void RecordUpdate(RecordSlot slot, DecodedOperation request, RequestForm form, Change change) => _store.Edit(slot.Key, edit =>
    {
        var isRecorded = edit.Progress.Unapplied.IsEmpty && edit.Record.LiveReplicaOf(_site) is not null;
        edit.Before = isRecorded ? null : form.Shape.Read(slot.Intent!.Before)?.Fields;
        if (request.IsSiteOperation && !request.IsRepair()) KeepCleared(edit, form, change);
        edit.Make(change, mayRepeat: !CarriesDrift(slot, form, change));
    });

    // A restore needs a second request where the service clears what the first omits. Until that has set them again, they are conflicts.
    private static void KeepCleared(RecordEdit edit, RequestForm form, Change change)
    {
        if (form is not { Request.Method: "PATCH", Sent.Fields: var sent }) return;

        var wrapper = BodyFields.WrapperOf(form.Shape.Kind) is { } name ? FieldPointer.Member("", name) : "";
        foreach (var value in change.Values.Where(value => value.Kind == FieldKind.Leaf && IsEmpty(value) && !IsNamed(value.Path)))
        {
            if (edit.Seen.At(value.Path) is not { Field.IsComparable: true } old || IsEmpty(old.Field)) continue;

            edit.Add(new ConflictNote(ConflictKind.Field, old.Field, old.Change.Author, "the service has cleared it during a restore"));
        }

        static bool IsEmpty(Field value) => Field.IsUnset(value.Content) || value.Content == "\"\"";

        bool IsNamed(string path) => path.Length > 0 && path != wrapper && (sent.Has(path) || IsNamed(FieldPointer.Parent(path)));
    }

    // A write that changes no value still adds a revision, and later requests name revisions by their numbers.
    private static bool AddsNamedRevision(RequestForm form) => form is { EditsItem: true, Shape.Kind.Revision: not null }
        && form.Request.Profile.Resources.Values.Any(static kind => kind.About is { NeedsSameRevision: true });

    // A request may send back what its replica has past the record. Repeated as it came, it would bring that to some sites only.
    private bool CarriesDrift(RecordSlot slot, RequestForm form, Change change)
    {
        if (change.Values.IsEmpty || form is not { EditsItem: true, Sent: { } sent }) return false;
        if (form.Shape.Read(slot.Intent!.Before) is not { } before) return false;

        return WritePlans.OfDocument(slot.Record, _site, form.Shape, before, keepsActions: true).Values
            .Select(static recorded => recorded.Path).Except(change.Values.Select(static value => value.Path))
            .Any(path => before.Fields[path] is { } held ? sent.Fields.Shows(held) : form.Request.Method == "PUT");
    }

    private bool IsUpToDate(MergeRecord record) => record.LiveReplicaOf(_site) is not null && record.ProgressOf(_site) is var progress
        && record.IsWhole(progress) && record.Ahead(progress.Passed, 1).Count == 0;

    // The record gets what a repair's source has, also past the agent.
    // A repair overwrites the winning values that this site has refused, so they become conflicts. The repair itself does the writing.
    private void RecordOverruled(RecordSlot slot, DocumentShape shape, Document source) => _store.Edit(slot.Key, edit =>
    {
        var refused = new MergedDocument(edit.Record).Shown.Where(value => edit.Progress.UnappliedOf(value.Change.Dot) is not null)
            .Select(static value => value.Field)
            .Where(field => field is { IsOpaque: false, IsWriteOnly: false } && !source.Fields.Shows(field));
        var drifted = WritePlans.OfDocument(edit.Record, _site, shape, source, keepsActions: true).Values;
        if (WritePlans.PresentAt([.. refused, .. drifted], source) is [_, ..] present)
            edit.Make(parts.OwnChange(ChangeKind.Reassertion, null) with { Values = [.. present] });
    });

    private async Task RecordCreateAsync(RecordSlot slot, DecodedOperation request, ExecutionOutcome outcome)
    {
        var key = outcome.MetaId.Length > 0 ? request.Replicant with { MetaId = outcome.MetaId } : request.Replicant;
        var localId = outcome.Result.LocalId.Length > 0 ? outcome.Result.LocalId : key.MetaId;
        var replicant = ReplicantOf(request, key, localId, GeneratedValues.IdentityWith(outcome.Result));
        if (outcome.Result.Identity == ServiceResult.OfOtherTenant)
        {
            RecordInOtherTenant(slot, request, replicant);
            return;
        }

        var form = await parts.Documents.FormOfAsync(request, _store.Remaining);
        Document? created = null;
        if (outcome.Result.LocalId.Length > 0 && (form.Sent is not null || request.BodyHash.IsEmpty || form.Shape.Traits.EchoesWrites))
        {
            var read = parts.Documents.After(replicant, outcome.Observed) ?? await parts.Documents.ReadAsync(replicant, request);
            created = read.Document ?? (read.IsTransient || read.IsGone ? form.Sent : null);
        }

        var create = parts.ChangeOf(ChangeKind.Create, request.WithFailureOf(outcome.Result).WithEffect(outcome.Result.Effect)) with
        {
            Values = [.. RequestEffect.OfCreate(form, created)],
            Manager = form.Manager,
            Replicant = replicant,
        };
        _store.Transact(() =>
        {
            _store.Edit(key, edit => Create(edit, create));
            End(slot, isInDoubt: false);
        });
    }

    // The record of its path is the default tenant's. It gets one of its own, without replicas, which ends when all sites have passed it.
    private void RecordInOtherTenant(RecordSlot slot, DecodedOperation request, ReplicantRecord made) => _store.Transact(() =>
    {
        var key = made.Key with { MetaId = request.Id.ToString() };
        _store.Edit(key, edit => edit.Make(parts.ChangeOf(ChangeKind.Create, request) with { Replicant = made with { Key = key } }));
        End(slot, isInDoubt: false);
    });
}
