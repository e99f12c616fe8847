using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Ordering;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>Keeps what a deletion would destroy unseen, and ends the replicants that go with a container.</summary>
internal sealed class Deletions(StepParts parts, Func<IEnumerable<RecordSlot>> openSlots)
{
    private readonly RecordStore _store = parts.Store;
    private readonly string _site = parts.Site;

    // The meta-ids of what was deleted here since the last look for cascades.
    private HashSet<string> _deleted = new(StringComparer.Ordinal);
    private Task _looking = Task.CompletedTask;

    /// <summary>Records a deletion that a client has made here.</summary>
    public void Record(RecordSlot slot, Change deletion, bool isTerminating) => _store.Transact(() =>
    {
        foreach (var content in ContentsOf(deletion.Request!)) _store.Edit(content.Key, edit => EndContent(edit, deletion));
        _store.Edit(slot.Key, edit =>
        {
            edit.Make(deletion);
            Drop(edit, deletion.Request, isTerminating);
        });
    });

    /// <summary>Keeps the documents that another site's deletion is about to destroy here, and that its user has not seen.</summary>
    /// <exception cref="IOException">They cannot be read or stored now.</exception>
    public async Task KeepUnseenAsync(RecordSlot slot, Change deletion, DecodedOperation reader)
    {
        foreach (var content in _store.Read(() => ContentsOf(reader)))
        {
            var document = await ReadAsync(content, reader);
            _store.Edit(content.Key, edit =>
            {
                if (edit.Record.LiveReplicaOf(_site) is null) return;

                var reason = $"{deletion.Site} has deleted {slot.Key.DisplayPath()}";
                edit.Add(parts.DocumentNote(edit, document, edit.Record.Base!.Author, reason) with { KeptBy = deletion.Author });
                if (deletion.Request!.IsNamed()) ForgetContent(edit, deletion);
                else EndContent(edit, deletion);
            });
        }

        await KeepOwnAsync(slot, deletion, reader);
    }

    /// <summary>The same for the replica alone, also before another request that has made its origin's replica vanish.</summary>
    /// <exception cref="IOException">It cannot be read or stored now.</exception>
    public async Task KeepOwnAsync(RecordSlot slot, Change deletion, DecodedOperation reader)
    {
        // Each site speaks for its own users' changes.
        var unseen = _store.Read(() => slot.Record.Changes.Where(change =>
            change.Site == _site && !deletion.Basis.Covers(change.Dot) && change.Kind is ChangeKind.Values or ChangeKind.Action
            && change.Creates.Any(deletion.Creates.Contains)).ToList());
        var isAnyLost = unseen.Exists(static change => change.Kind == ChangeKind.Action || change.Values.Any(IsInDocument));
        if (isAnyLost && await ReadAsync(slot, reader) is { } own)
        {
            _store.Edit(slot.Key, edit =>
            {
                if (edit.Replica is not { Replicant.IsTerminating: false }) return;

                var note =
                    parts.DocumentNote(edit, own, unseen[^1].Author, $"{deletion.Site} has deleted it") with { KeptBy = deletion.Author };
                AddOnce(edit, note);
                foreach (var change in unseen)
                {
                    foreach (var value in change.Values.Where(value => IsInDocument(value) && own.Fields.Shows(value)))
                        edit.Remove(new(change.Dot, value.Path));
                }
            });
        }

        await _store.SyncAsync();
    }

    private async Task<Document?> ReadAsync(RecordSlot of, DecodedOperation reader) =>
        _store.ReplicantOf(of) is { } replicant && replicant.LocalIds.ContainsKey(_site)
            ? (await parts.Documents.ReadAnyhowAsync(replicant, reader)).Final().Document
            : null;

    /// <summary>Ends what a deletion has taken along of other groups. It comes before the deletion's own record.</summary>
    /// <exception cref="IOException">It cannot be stored now.</exception>
    public Task EndOtherGroupsAsync(RecordSlot slot, Operation deletion) =>
        _store.ReplicantOf(slot) is { } deleted ? parts.Deleted.WatchOtherGroupsAsync(deleted, deletion) : Task.CompletedTask;

    /// <summary>Keeps the document of a replica that goes with another group's container, if the deleting site lacked changes.</summary>
    public void NoteTakenAlong(ReplicaTakenAlong taken) => _store.Edit(taken.Replicant.Key, edit =>
    {
        if (taken.Deletion is not { } deletion || edit.Record.LiveReplicaOf(_site) is not { Replicant.IsTerminating: false }) return;

        // Each site speaks for its own users' changes. A site outside the group has seen nobody's.
        var (seen, isOutside) = (edit.Record.ProgressOf(deletion.Origin), !_store.Sites.Contains(deletion.Origin));
        if (edit.Record.Changes.LastOrDefault(change => isOutside || (change.Site == _site && !seen.Holds(change))) is not { } unseen)
            return;

        var note = parts.DocumentNote(edit, null, unseen.Author, $"{deletion.Origin} has deleted {taken.Container.DisplayPath()}");
        note = note with { KeptBy = new(deletion.UserName(), deletion.Origin, deletion.AtUnixMs) };
        AddOnce(edit, note);

        // The replica is gone, so the document is the record's, which lacks what requests below the item have set.
        var outside = new MergedDocument(edit.Record).Shown
            .Where(static value => value.Field.IsOpaque && value.Field.Path != FieldPointer.Opaque("")).ToList();
        foreach (var (change, field) in outside)
            AddOnce(edit, new(ConflictKind.Field, field, change.Author, note.Reason) { Request = change.Request, KeptBy = note.KeptBy });
    });

    /// <summary>Records that this site's replica was deleted.</summary>
    public void Drop(RecordEdit edit, Operation? request, bool isTerminating)
    {
        if (edit.Replica is not { } replica) return;

        if (request is not null && request.Origin != _site) _deleted.Add(edit.Record.Key.MetaId);
        edit.Replica = isTerminating ? replica with { Replicant = replica.Replicant with { IsTerminating = true } } : null;
        parts.Context.Events.Publish(new ReplicaDeleted(replica.Replicant with { Group = _store.Id }, request, isTerminating));
    }

    /// <summary>Records that a controller has deleted this site's replica alone.</summary>
    public void NoteDeleted(ReplicantRecord deleted) => _store.Edit(deleted.Key, edit => Drop(edit, null, isTerminating: true));

    /// <summary>
    /// Records that a replica is gone. If another group's container has taken it along, other sites may lack its changes.
    /// </summary>
    public void NoteGone(ReplicantRecord gone) => _store.Edit(gone.Key, edit =>
    {
        if (edit.Replica?.Replicant.CreatedBy != gone.CreatedBy) return;

        var unshared = UnsharedIn(edit.Record).LastOrDefault();
        if (unshared is not null && edit.Record.LiveReplicaOf(_site) is not null)
            edit.Add(parts.DocumentNote(edit, null, unshared.Author, $"the resource was deleted at {_site} along with another resource, "
                + "or by a controller"));
        edit.Replica = null;
    });

    /// <summary>Looks whether other sites' deletions have taken along what this site's users had made refer to them.</summary>
    public void Tick()
    {
        if (_looking.IsCompleted && _deleted.Count > 0) _looking = FindCascadesAsync();
    }

    private async Task FindCascadesAsync()
    {
        HashSet<string> deleted;
        lock (_store.Gate) (deleted, _deleted) = (_deleted, new(StringComparer.Ordinal));
        foreach (var slot in _store.Read(() => _store.Borrowing(openSlots()).Where(slot => ReferrerIn(slot) is not null).ToList()))
        {
            using var turn = await _store.TakeTurnAsync(slot.Key, parts.Context.Closing);
            if (_store.Read(() => ReferrerIn(slot)) is not { } request || _store.ReplicantOf(slot) is not { } replicant) continue;

            var read = await parts.Documents.ReadAnyhowAsync(replicant, parts.Documents.Admit(request, slot.Key));
            if (read.IsGone) EndCascaded(slot, replicant);
            else if (read.IsTransient && read.Reply.Response?.Status != 401) _store.Transact(() => _deleted.UnionWith(deleted));
        }

        Operation? ReferrerIn(RecordSlot slot) => slot.Record.LiveReplicaOf(_site) is null ? null : UnsharedIn(slot.Record)
            .LastOrDefault(change => change.Values.Any(Refers) || change.Request?.Target.Split('/', '?').Any(deleted.Contains) == true)
            ?.Request;

        bool Refers(Field value) => value.Content?.Split('"', '/', ',', '[', ']').Any(deleted.Contains) == true;
    }

    // No site can create it any more, since what it needs is deleted.
    private void EndCascaded(RecordSlot slot, ReplicantRecord gone) => _store.Transact(() =>
    {
        NoteGone(gone);
        if (!slot.Record.Replicas.Any()) new ReplicaUpkeep(parts).Forget(slot.Key);
    });

    private IEnumerable<Change> UnsharedIn(MergeRecord record) =>
        record.Changes.Where(change => change.Site == _site && _store.Remaining.Any(site => !record.ProgressOf(site).Holds(change)));

    private static void AddOnce(RecordEdit edit, ConflictNote note)
    {
        if (!edit.Record.Remarks.OfType<ConflictNote>().Any(known => known.Lost == note.Lost)) edit.Add(note);
    }

    private static bool IsInDocument(Field value) => value is { IsQuiet: false, IsOpaque: false, IsWriteOnly: false };

    private List<RecordSlot> ContentsOf(Operation deletion)
    {
        if (parts.Context.ResourceOf(deletion) is not { Contains.Length: > 0 }) return [];

        var container = new OperationDependencies(parts.Context.Decode(deletion));
        return [.. _store.Slots.Where(slot => container.Holds(slot.Key) && slot.Record.LiveReplicaOf(_site) is not null)];
    }

    // A stand-in repeats only what the user's own site has signed. Other sites lose the content with its container, or keep it as theirs.
    private void ForgetContent(RecordEdit edit, Change container)
    {
        edit.Make(parts.OwnChange(ChangeKind.Deletion, container.Request) with { Request = null });
        Drop(edit, container.Request, isTerminating: true);
    }

    // It has a request of its own, since the container may stay at another site, or have been made anew there.
    private void EndContent(RecordEdit edit, Change container)
    {
        var replicant = edit.Replica!.Replicant;
        var request = parts.Instance.Origins.TakeOver(container.Request!).WithBody(default) with
        {
            Replicant = replicant.Key,
            Resource = replicant.Resource,
            Target = replicant.Key.ItemPath(),
            HasBody = false,
        };
        edit.Make(parts.OwnChange(ChangeKind.Deletion, parts.Instance.Origins.Sign(request)));
        Drop(edit, request, isTerminating: true);
    }
}
