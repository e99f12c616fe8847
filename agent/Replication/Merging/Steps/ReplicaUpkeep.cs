using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>The steps that belong to no change: they compare this site's replica with the record, or with other sites' replicas.</summary>
/// <remarks>The caller holds the replica's turn. A step that has to wait throws <see cref="IOException"/>.</remarks>
internal sealed class ReplicaUpkeep(StepParts parts)
{
    private readonly RecordStore _store = parts.Store;
    private readonly string _site = parts.Site;
    private readonly UnrecordedWrites _unrecorded = new(parts);

    /// <summary>After a loss of data, keeps the replica's values that no other site has got as conflicts.</summary>
    public async Task VerifyAsync(RecordSlot slot, Change? next)
    {
        var replicant = _store.ReplicantOf(slot);
        var read = replicant?.LocalIds.ContainsKey(_site) == true ? await parts.Documents.ReadAnyhowAsync(replicant, UserOf(slot)) : null;
        var isRefused = read?.Reply.Response?.Status is 401 or 403;
        if (slot.LacksReader = isRefused && next is null) return;

        var document = isRefused ? null : read?.Final().Document;

        // The record does not know what was changed at all sites past the agents.
        if (document is not null && _store.Read(Differing).Count > 0 && await parts.EqualSitesAsync(replicant!, false) is [_, ..])
            document = null;

        var differences = document is null ? [] : _store.Read(() => _unrecorded.Differences(slot, replicant!.Resource, document));
        var written = await _unrecorded.AmongAsync(slot, differences);
        _store.Edit(slot.Key, edit =>
        {
            parts.Former.NoteVerified(slot.Key);
            edit.Unmark(Deviation.Unverified);
            edit.Mark(Deviation.Partial | Deviation.Reordered | Deviation.Yields);
            if (read is { IsGone: true }) edit.Replica = null;
            DismissRecorded(edit);
            if (document is null || edit.Record.LiveReplicaOf(_site) is null) return;

            var differing = Differing();
            if (differing.Count == 0) return;

            // A new service counts its ids anew, so a resource that has nothing else of the replica is another one.
            var fields = new MergedDocument(edit.Record).Fields();
            var isAnother = replicant!.AddressAt(_site)?.NumberInPath is not null
                && replicant!.Identities.GetValueOrDefault(_site, "") is "" or ResourceIdentity.ByName
                && fields.Count(value => !value.IsQuiet && document.Fields.Shows(value)) < differing.Count
                && !(NaturalKeyIn(fields, replicant) is [_, ..] key && key.TrueForAll(document.Fields.Shows));
            if (isAnother)
            {
                edit.Replica = null;
                return;
            }

            KeepAsConflicts(edit, written);
            edit.Mark(Deviation.Stale);
            if (differences.Except(written).ToList() is [_, ..] outdated)
                parts.Context.Events.Publish(new ReplicaIsOutdated(slot.Key, outdated.Count, FieldPointer.Display(outdated[0].Path)));
        });

        List<Field> Differing() => WritePlans.OfDocument(
            slot.Record, _site, parts.Documents.ShapeOf(slot.Key, replicant!.Resource), document!, keepsActions: true).Values;
    }

    // Empty where several resources may have the same key.
    private List<Field> NaturalKeyIn(List<Field> fields, ReplicantRecord replicant) =>
        parts.Context.ResourceOf(replicant) is { SharesNames: false } kind
            ? fields.FindAll(field => field.Kind == FieldKind.Leaf && FieldPointer.IsAmong(field.Path, kind.NaturalKey))
            : [];

    /// <inheritdoc cref="UnrecordedWrites.Known"/>
    public async Task<Predicate<long>?> KnownValuesAsync(ReplicantKey key)
    {
        if (_store.Read(() => _store.Find(key)) is not { } slot || _store.ReplicantOf(slot) is not { } replicant) return null;

        using var documents = parts.Context.Documents.Open();
        try
        {
            var read = replicant.LocalIds.ContainsKey(_site) ? await parts.Documents.ReadAnyhowAsync(replicant, UserOf(slot)) : null;
            return _unrecorded.Known(slot, replicant.Resource, read?.Document);
        }
        catch (IOException)
        {
            return _unrecorded.Known(slot, replicant.Resource, null);
        }
    }

    private string LossReason =>
        $"{_site} has lost data, and its replica differed. The value is a lost write, or older than the sites remember";

    private IEnumerable<ConflictNote> LossesIn(MergeRecord record) =>
        record.Remarks.OfType<ConflictNote>().Where(note => note.Kind == ConflictKind.Field && note.Reason == LossReason);

    private void KeepAsConflicts(RecordEdit edit, List<Field> written)
    {
        var (merged, author) = (new MergedDocument(edit.Record), new Author("", _site, parts.Instance.Operations.NowUnixMs));
        foreach (var value in written.Except(LossesIn(edit.Record).Select(static note => note.Lost)))
        {
            var kept = merged.At(value.Path);
            edit.Add(new ConflictNote(ConflictKind.Field, value, author, LossReason)
            {
                Kept = kept?.Field.Content,
                KeptBy = kept?.Change.Author,
            });
        }
    }

    // A site that was heard later has had the write.
    private void DismissRecorded(RecordEdit edit)
    {
        if (LossesIn(edit.Record).ToList() is not [_, ..] losses) return;

        var recorded = ValueDigests.In(edit.Record);
        foreach (var note in losses.Where(note => recorded.Contains(ValueDigests.Of(note.Lost)))) edit.Remove(new(note.Dot));
    }

    /// <summary>Brings the replica to the merged document.</summary>
    public async Task RebaseAsync(RecordSlot slot)
    {
        var replicant = _store.ReplicantOf(slot)!;
        var request = _store.Read(() => NewestIn(slot.Record)) ?? parts.Documents.AsOperator(replicant);
        var shape = parts.Documents.ShapeOf(slot.Key, request.Resource);
        await _store.SyncAsync();
        using var repair = parts.Shared.Executor.Effects is { } effects
            ? await effects.BeginRepairAsync(replicant, parts.Documents.Admit(request, slot.Key))
            : null;
        var isWithheld = false;
        var result = await new FittedWriter(parts, slot, replicant, null).WriteAsync(request, replica =>
        {
            var write = _store.Read(() => WritePlans.OfDocument(slot.Record, _site, shape, replica, keepsActions: true));
            isWithheld = repair is { Cause.Length: > 0 } && write.Values.Count > 0;
            return isWithheld ? write with { Values = [] } : write;
        });
        if (isWithheld) result = null;
        var isGone = result is not { IsDone: true }
            && (await parts.Documents.ReadAsync(replicant, parts.Documents.Admit(request, slot.Key))).Final().IsGone;

        // A file cannot be written from the merged document. It lacks nothing if it equals a replica that has all changes.
        var equal = isGone || result is { IsDone: true } ? [] : await parts.EqualSitesAsync(replicant, true);
        _store.Edit(slot.Key, edit =>
        {
            edit.Unmark(Deviation.Stale);
            var reason = isWithheld ? repair!.Refusal
                : $"the replica at {_site} lacks changes: run {slot.Key.Advice("repair")} at another site";
            if (isGone) edit.Replica = null;
            else if (result is not { IsDone: true } && !equal.Any(site => HasAll(edit.Record, site)) && edit.Record.Base is { } create)
                edit.Pass(create, new(create.Dot, UnappliedState.Failed, new(409, "", reason)));
        });
    }

    private bool HasAll(MergeRecord record, string site) => _store.Remaining.Contains(site)
        && record.ProgressOf(site) is { Unapplied.IsEmpty: true } progress && record.Ahead(progress.Passed, 1).Count == 0
        && !progress.Deviates(Deviation.Stale | Deviation.Unverified);

    /// <summary>Tells the other sites what the replica has in the fields that actions have changed.</summary>
    public async Task ObserveAsync(RecordSlot slot)
    {
        var read = (await parts.Documents.ReadAnyhowAsync(_store.ReplicantOf(slot)!, UserOf(slot))).Final();
        _store.Edit(slot.Key, edit => edit.Progress = ActionOrder.Observed(
            edit.Record,
            edit.Progress,
            read.Document is null ? [new(FieldPointer.Opaque(""), null)] : [.. edit.Record.Touched.Select(Observe)]));

        Field Observe(string path) => new(
            path,
            read.Document!.Fields.ContentAt(path),
            FieldPointer.IsElement(FieldPointer.LastName(path)) ? FieldKind.Element : FieldKind.Leaf);
    }

    public void Reassert(RecordSlot slot) => _store.Edit(slot.Key, edit =>
    {
        if (ActionOrder.NextStep(slot.Record, _site, _store.Remaining)?.Kind != StepKind.Reassert) return;

        var request = NewestIn(slot.Record) ?? parts.Instance.Origins.Sign(parts.Documents.AsOperator(_store.ReplicantOf(slot)!));
        ActionOrder.Reassert(edit, _store.Remaining, parts.OwnChange(ChangeKind.Reassertion, request));
    });

    /// <summary>Ends a replicant without a request to any service.</summary>
    public void Forget(ReplicantKey key) => _store.Edit(key, edit =>
    {
        var creates = edit.Record.Edits.Where(change => change.Kind == ChangeKind.Create && edit.Progress.Passed.Covers(change.Dot));
        edit.Replica = null;
        var merged = new MergedDocument(edit.Record);
        foreach (var value in merged.Shown) edit.Remove(new(value.Change.Dot, value.Field.Path));

        // A deletion keeps the conflicts of those creates alone that its site holds.
        foreach (var create in creates.Where(create => !edit.Progress.Holds(create)))
        {
            var lost = create.Values.Where(one => !one.IsQuiet && !Field.AreSame(one.Content, merged.At(one.Path)?.Field.Content));
            foreach (var value in lost) edit.Add(new ConflictNote(ConflictKind.Field, value, create.Author, "the resource was deleted"));
        }

        if (creates.Any())
            edit.Make(parts.OwnChange(ChangeKind.Deletion, null) with { Creates = [.. creates.Select(static one => one.Dot)] });
    });

    private DecodedOperation? UserOf(RecordSlot slot) =>
        _store.Read(() => NewestIn(slot.Record)) is { } request ? parts.Documents.Admit(request, slot.Key) : null;

    private static Operation? NewestIn(MergeRecord record) => record.Chains.Select(static chain => chain[^1])
        .Where(static change => change.Request is not null)
        .Aggregate((Change?)null, static (newest, change) => newest is null || change.IsAfter(newest) ? change : newest)?.Request;
}
