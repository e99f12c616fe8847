using System.Collections.Immutable;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Documents;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Merging.Moves;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Steps;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Merging.Sync;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging;

/// <summary>
/// One set of sites with mergeable replicants. It has no leader and no order: each site accepts changes, and passes them on.
/// </summary>
internal sealed class MergeGroup : ISiteGroup
{
    /// <summary>Conflicts that a response warns of by name.</summary>
    private const int MergeWarningsMax = 3;

    /// <summary>For how many heartbeats progress waits while more of it is coming.</summary>
    private const int MergeGatherTicksMax = 3;

    /// <summary>Steps of a transfer that are taken without letting go of the lock.</summary>
    private const int ShortTransferStepsMax = 2;

    private readonly StepParts _parts;
    private readonly MergeBacklog _backlog;
    private readonly RecordMirror _mirror;
    private readonly EffectRecorder _recorder;
    private readonly LocalChanges _local;
    private readonly ReplicaUpkeep _upkeep;
    private readonly StepRunner _runner;
    private VersionVector _seenAtTick = VersionVector.Empty;
    private int _gatheredTicks;

    public MergeGroup(StepParts parts, AgentClient client)
    {
        (_parts, _backlog, _mirror) = (parts, new(parts.Store), new(parts.Shared, parts.Store));
        (Conflicts, Deletions, _upkeep) = (new(parts.Context, Store), new(parts, _backlog.OpenSlots), new(parts));
        _recorder = new(parts, Deletions, _mirror.Release);
        _local = new(parts, _recorder, _mirror.ExpectCreate);
        Salvaged = new(parts, _recorder);
        _runner = new(parts, _local, new RemoteChanges(parts, new RemoteValues(parts), Deletions), _upkeep);
        Log = new MergeChangeLog(this, _backlog, _runner);
        Partners = new(parts.Context.Mesh, Store);
        Routes = new(parts.Context, Store, site => PeerOf(site)?.Problem.Length > 0 || Partners.WhyApart(site) is not null);
        Peers = [.. Sites.Remove(parts.Site).Select(site =>
            new PeerSync(parts.Context, Store, Partners, Routes, client, parts.Instance.Credentials, site, () => _ = WakeAllAsync()))];
        Roster = new(parts.Context, Store, Peers, _mirror.Invalidate);
    }

    public static GroupTraits MergingTraits { get; } = new()
    {
        NeedsMajority = false,
        HasOneOrder = false,
        RecordsIdleChanges = false,
        MayRetryLate = true,
        MovesByHandover = true,
    };

    public RecordStore Store => _parts.Store;

    public IChangeLog Log { get; }

    public ConflictBook Conflicts { get; }

    public Deletions Deletions { get; }

    public SalvagedCreates Salvaged { get; }

    public ImmutableArray<PeerSync> Peers { get; }

    public Partners Partners { get; }

    public SyncRoutes Routes { get; }

    public Roster Roster { get; }

    public GroupId Id => Store.Id;

    public ImmutableArray<string> Sites => Store.Sites;

    public ImmutableArray<string> RemainingSites => Roster.Remaining;

    /// <inheritdoc cref="RecordMirror.IsBehind"/>
    public bool IsIndexBehind => _mirror.IsBehind;

    /// <inheritdoc cref="RecordMirror.IsCreating"/>
    public bool IsCreating(OperationId create) => _mirror.IsCreating(create);

    public bool IsReady => true;

    public bool HasHistory => !Store.Seen.Dots.IsEmpty;

    public GroupTraits Traits => MergingTraits;

    public int DeletionWaitMs => Timeouts.MergeDeletionMs;

    public string? Coordinator => null;

    public int OpenCount => _backlog.OpenCount;

    /// <summary>Goes on with what the log has brought back.</summary>
    public void Start() => Store.Transact(() =>
    {
        Store.SeenAtStart = Store.Seen;
        Store.FactChanged += Announce;
        Store.FactChanged += _parts.Former.Note;
        Store.SlotChanged += slot =>
        {
            _parts.Former.Save(slot);
            _mirror.Update(slot.Key);
            _runner.Wake(slot);
        };
        foreach (var slot in Store.WithIntent) _parts.Shared.Blobs.Retain(slot.Intent!.Request.BodyHash);

        // Both in one loop, since every loop over the records reads them from the disk.
        foreach (var slot in Store.Slots)
        {
            Conflicts.Of(slot.Key, isLogged: false);
            Store.SlotChanged(slot);
        }

        Conflicts.Refresh(isLogged: false);

        // The log does not say which of the steps that are left the earlier run had begun.
        foreach (var slot in Store.Slots.Where(static slot => slot.IsWorking)) _parts.Instance.Client.InFlight.NoteEarlierRun(slot.Key);
    });

    /// <exception cref="IOException">The log cannot be written.</exception>
    public Task TickAsync()
    {
        lock (Store.Gate)
        {
            if (Store.LongTransaction is not null) return Task.CompletedTask;

            Partners.Tick();
            Routes.Tick();
            _gatheredTicks = Routes.IsTree && !_seenAtTick.Covers(Store.Seen) ? (_gatheredTicks + 1) % (MergeGatherTicksMax + 1) : 0;
            _seenAtTick = Store.Seen;
            foreach (var peer in Peers) peer.Tick(isGathering: _gatheredTicks > 0);
            Store.Tail.DropWhile(
                dot => Peers.All(peer => peer.Seen.Covers(dot) || Roster.IsOut(peer.Site) || Routes.To(peer.Site) is not null));
            Store.Shelf.Tick();
        }

        Roster.Tick();
        Salvaged.Tick();
        Conflicts.Refresh();
        Deletions.Tick();
        return _mirror.TickAsync(_backlog);
    }

    /// <summary>Takes another site's transfer, and returns what this site has then, durably.</summary>
    /// <exception cref="IOException">The log cannot be written.</exception>
    public async Task<VersionVector> ReceiveAsync(string site, Transfer transfer)
    {
        if (Roster.IsOut(site)) Roster.Retell(site);
        if (Partners.WhyRefused(site, transfer) is { } refusal) throw new IOException(refusal);
        if (_parts.Context.Disk.State == DiskState.Stalled) throw new IOException($"the disk of {_parts.Site} is stalled");
        if (Store.Problem is not null) await Store.SyncAsync();

        await await Store.ReadWholeAsync(() => ApplyAsync(PeerOf(site)!, transfer));
        var seen = Store.Read(() => Store.Seen);
        await Store.SyncAsync();
        return seen;
    }

    public async Task<Submission> SubmitAsync(DecodedOperation operation, Reissue? reissue, CancellationToken cancellation)
    {
        await RequireRoomAsync();
        var subject = _local.SubjectOf(operation);
        await CatchUpAsync(subject, cancellation);
        var isDeletion = operation.Kind == OperationKind.Delete && !operation.IsDoneAt(_parts.Site);
        var outcome = (isDeletion ? await _runner.PassDeletionAsync(operation, cancellation) : null)
            ?? await MakeAsync(await Store.TakeTurnAsync(subject, cancellation), subject, operation).WaitAsync(cancellation);

        var key = outcome.MetaId.Length > 0 ? operation.Replicant with { MetaId = outcome.MetaId } : operation.Replicant;
        var view = new OperationView(operation, 0, _parts.Site, Sites) { Key = key, Decision = outcome.Decision };
        if (_backlog.Locate(operation.Id) is var (slot, change))
            return new(this, Store.ViewOf(slot, change).With(_parts.Site, SiteStep.Applied, outcome.Result), outcome.Response);

        // Nothing is recorded of it: it was refused, has changed nothing, or is still to be settled.
        var isOpen = Store.Read(() => Store.Find(subject)?.Intent)?.Request.Id == operation.Id;
        var backlog = BacklogOf(key);
        foreach (var site in Sites)
        {
            var step = view.IsRefused ? SiteStep.Skipped
                : site == _parts.Site ? (view.Decision is null ? SiteStep.InDoubt : SiteStep.Applied)
                : isOpen || backlog.OpenAt(site) > 0 ? SiteStep.Pending
                : _parts.Shared.Index.Find(Id, key)?.LocalIds.ContainsKey(site) == true && !backlog.HasFailedAt(site) ? SiteStep.Applied
                : SiteStep.Skipped;
            var isMissing = step == SiteStep.Skipped && !view.IsRefused && !backlog.HasFailedAt(site);
            view = view.With(site, step, site == _parts.Site ? outcome.Result : isMissing ? new(ServiceResult.NoReplica, "", "") : null);
        }

        if (view.IsFinished) _backlog.AddFinished(view);
        return new(this, view, outcome.Response);
    }

    public async Task AdoptAsync(ReplicantRecord record, ImmutableArray<Operation> copies, CancellationToken cancellation)
    {
        await RequireRoomAsync();
        using (await Store.TakeTurnAsync(record.Key, cancellation))
        {
            if (record.LocalIds.IsEmpty) _upkeep.Forget(record.Key);
            else await RecordAdoptionAsync(record.ForOthers with { Group = Id, Operator = Operation.Mergeable }, copies);
        }

        await Store.SyncAsync();
    }

    /// <inheritdoc cref="IHandoverSide.GiveUpAsync"/>
    public async Task GiveUpAsync(Handover handover, CancellationToken cancellation)
    {
        using (await Store.TakeTurnAsync(handover.Key, cancellation))
        {
            Store.Transact(() =>
            {
                if (RecordHandovers.KeepConflicts(Store, handover)) _upkeep.Forget(handover.Key);
            });
        }

        await Store.SyncAsync();
    }

    public async Task<OperationView> WaitAsync(OperationView operation, Func<OperationView, bool> until, CancellationToken cancellation)
    {
        while (true)
        {
            var changed = Store.Read(() => _backlog.Locate(operation.Id)?.Slot.Changed);
            operation = Find(operation.Id) ?? operation;
            if (changed is null || until(operation) || cancellation.IsCancellationRequested) return operation;

            await changed.OrCancelled(cancellation).IgnoringErrors();
        }
    }

    public Task ResolveAsync(OperationResolution resolution, CancellationToken cancellation) => RuleAsync(resolution, isForWaiting: false);

    public async Task<bool> TryResolveWaitingAsync(OperationResolution resolution, CancellationToken cancellation) =>
        Find(resolution.Id)?.StepAt(resolution.Site) == SiteStep.Pending && await RuleAsync(resolution, isForWaiting: true);

    /// <remarks>Only this site's own replica can be reported. It fails its latest create, until a repair or a person ends that.</remarks>
    public Task ReportLapseAsync(Operation read, ServiceResult found, CancellationToken cancellation)
    {
        Store.Edit(read.Replicant, edit =>
        {
            if (read.Origin == _parts.Site && found.Status == ServiceResult.NoReplica) edit.Replica = null;
            else if (edit.Record.Base is { } create && edit.Progress.Holds(create))
                edit.Pass(create, new(create.Dot, UnappliedState.Failed, found));
        });
        return Store.SyncAsync();
    }

    public bool TryRelease(ReplicantKey key)
    {
        Store.Edit(key, static edit => edit.Replica = null);
        return true;
    }

    public Task ConfirmAsync(ReplicantKey key, string identity, bool isShared, CancellationToken cancellation)
    {
        Store.Edit(key, edit => edit.Retie(null, identity));
        return Task.CompletedTask;
    }

    public IEnumerable<string> WarningsOf(ReplicantKey key)
    {
        var conflicts = Conflicts.Of(key);
        var named =
            conflicts.TakeLast(MergeWarningsMax).Select(static one => $"conflict {one.Id}: {one.Summary}. See 'cheops conflicts'");
        if (Partners.DescribeCut() is { } cut) named = named.Append(cut);
        return conflicts.Count > MergeWarningsMax ? named.Append($"{key.MetaId} has {conflicts.Count} conflicts in all") : named;
    }

    /// <summary>The values of a replicant that users have written, and that a read can show.</summary>
    public List<Field> UsersValuesIn(ReplicantKey key) => Store.Read(() =>
    {
        using var loan = Store.Shelf.Borrow(Store.Find(key));
        return Store.Find(key) is { } slot
            ? new MergedDocument(slot.Record).Shown.Select(static one => one.Field)
                .Where(static field => field is { IsDerived: false, IsWriteOnly: false }).ToList()
            : [];
    });

    /// <summary>Which values of a replicant this site knows; null when it has no such record, or tells that site nothing.</summary>
    public async Task<Predicate<long>?> KnownValuesAsync(string site, ReplicantKey key) =>
        Partners.WhyApart(site) is null ? await _upkeep.KnownValuesAsync(key) : null;

    public Task BarrierAsync(CancellationToken cancellation) => Task.CompletedTask;

    public Task RequireWritableAsync(CancellationToken cancellation) => RequireRoomAsync();

    public Task<bool> HasAllOfAsync(string site, CancellationToken cancellation) => Task.FromResult(
        PeerOf(site) is not { } known || Partners.WhyApart(site) is not null
        || (Store.Read(() => known.WasCaughtUpWith || PeerOf(Routes.To(site)?.Through)?.WasCaughtUpWith == true) && !IsIndexBehind));

    public Task<ImmutableArray<(string Site, string Reason)>> ReadmitAsync(CancellationToken cancellation) => Roster.ReadmitAsync();

    public string[] MembersLacking(PeerFeature feature) =>
        [.. RemainingSites.Where(site => site != _parts.Site && _parts.Shared.EntryVersionOf(site) is > 0 and var version
            && !PeerFeatures.Includes(version, feature))];

    public Task<Operation?> ReadRequestAsync(OperationId id) => Task.FromResult(_backlog.Locate(id)?.Change.Request);

    public ReplicantBacklog BacklogOf(ReplicantKey key) => _backlog.Of(key);

    public bool HasValueSkippedAt(ReplicantKey key, string site) =>
        Store.Read(() => Store.Find(key) is { } slot && SkippedValues.AreIn(slot.Record, site));

    public OperationView? Find(OperationId id) => _backlog.Find(id);

    public ImmutableArray<OperationView> Open(Func<OperationView, bool> filter) => _backlog.Open(filter);

    public List<ReplicantKey> OpenKeys() => _backlog.OpenKeys();

    public ImmutableArray<OperationView> Diverged() => _backlog.Diverged();

    public ImmutableArray<OperationView> History() => _backlog.History();

    // The site's stamp outlasts the requests and actions that are pruned.
    public long LastAppliedUnixMs(ReplicantKey key, string site) => Store.Read(() => Store.Find(key)?.Record is not { } record ? 0 :
        record.Edits.Where(change => change is { Kind: ChangeKind.Values or ChangeKind.Action, Request: not null }
            && record.ProgressOf(site).Holds(change))
            .Select(static change => change.Request!.AtUnixMs).Append(record.ProgressOf(site).Stamp / 1000).Max());

    // What an action has touched has no value in the record that all sites must have.
    public List<Field>? RecordedValues(ReplicantKey key) => Store.Read(() =>
    {
        if (Store.Find(key)?.Record is not { } record) return [];

        var progress = record.ProgressOf(_parts.Site);
        if (progress.Deviates(Deviation.Stale | Deviation.Unverified)) return [];

        var touched = record.Touched;
        return new MergedDocument(record, progress.Holds).Shown.Select(static value => value.Field)
            .Where(field => !touched.Exists(path => FieldPointer.Overlap(path, field.Path))).ToList();
    });

    public string? WhyWaiting(OperationId id) =>
        Store.Read(() => _backlog.Locate(id)?.Slot ?? Store.WithIntent.FirstOrDefault(slot => slot.Intent!.Request.Id == id)) is { } waiting
            ? waiting.Waiting ?? _parts.Instance.Limiters.Of(waiting.Key.Service).WhyUnreachable
            : null;

    // The caller holds the group's lock.
    private Task ApplyAsync(PeerSync sender, Transfer transfer)
    {
        var (revived, steps, showsLoss) = (new RevivedReplicas(_parts, Roster.IsAway), transfer.StepsFor(Store), transfer.ShowsLoss(Store));
        if (showsLoss) steps.Add(() => _parts.Context.Events.Publish(new RecordsAreLost(Sites)));
        if (showsLoss || steps.Count > ShortTransferStepsMax)
        {
            return Store.TransactInStepsAsync(
                steps.Select(step => (Action)(() => Take(step))).Append(() => sender.Heard(transfer.Seen)), transfer.Seen.Highest);
        }

        Store.Transact(() =>
        {
            steps.ForEach(revived.Watch);
            sender.Heard(transfer.Seen);
        });
        return Task.CompletedTask;

        // The next tick would look for the conflicts of all records at once.
        void Take(Action step)
        {
            revived.Watch(step);
            Conflicts.Refresh();
        }
    }

    // It goes on when the client has stopped waiting.
    private async Task<ExecutionOutcome> MakeAsync(Turn turn, ReplicantKey subject, DecodedOperation operation)
    {
        try
        {
            using (turn) return await _local.MakeAsync(Store.Read(() => Store.SlotOf(subject)), operation);
        }
        catch (Exception e)
        {
            _parts.Context.NoteInterrupted(operation.Replicant, operation.Id, e);
            throw;
        }
    }

    // A user is to see the changes that have arrived, unless they wait for something.
    private async Task CatchUpAsync(ReplicantKey key, CancellationToken cancellation)
    {
        var arrived = Store.Seen;
        if (Next() is null) return;

        using var deadline = _parts.Context.DeadlineIn(Timeouts.ReplicaWaitMs, cancellation);
        while (!deadline.Token.IsCancellationRequested && Next() is { } changed) await changed.OrCancelled(deadline.Token).IgnoringErrors();

        Task? Next() => Store.Read(() => Store.Find(key) is { IsWorking: true, Waiting: null, Record: var record } slot
            && record.Ahead(record.ProgressOf(_parts.Site).Passed, 1) is [var first] && arrived.Covers(first.Dot) ? slot.Changed : null);
    }

    private async Task RequireRoomAsync()
    {
        if (Store.Problem is not null) await Store.SyncAsync().IgnoringErrors();
        if (Store.Problem is { } problem) throw LocalChanges.NotStored(problem, isSent: false);
        if (_backlog.Accumulated < Bounds.OperationsPendingMax) return;

        throw new GroupException(
            GroupError.Busy,
            $"{Bounds.OperationsPendingMax} actions and deletions wait for sites of {string.Join(" &~ ", Sites)}: "
            + "link those sites, or run 'cheops sites remove' for a site that is lost");
    }

    private async Task RecordAdoptionAsync(ReplicantRecord record, ImmutableArray<Operation> copies)
    {
        var reader = copies is [var copy, ..] ? _parts.Context.Decode(copy) : _parts.Documents.AsOperator(record);
        var form = await _parts.Documents.FormOfAsync(reader, RemainingSites);
        var document = (await _parts.Documents.ReadAsync(record, reader)).Document ?? form.Sent;
        var first = copies.IsEmpty ? _parts.OwnChange(ChangeKind.Copy, null) : _parts.ChangeOf(ChangeKind.Copy, reader);
        first = first with { Replicant = record };
        var values = document is null && copies.IsEmpty ? [] : RequestEffect.OfCreate(form, document);
        Store.Edit(record.Key, edit =>
        {
            if (edit.Record.LiveReplicaOf(_parts.Site) is not null) edit.Make(first);
            else _recorder.Create(edit, first with { Kind = ChangeKind.Create, Values = [.. values] });
            foreach (var copy in copies.Skip(1)) edit.Make(_parts.ChangeOf(ChangeKind.Action, copy) with { Replicant = record });
        });
    }

    private async Task<bool> RuleAsync(OperationResolution resolution, bool isForWaiting)
    {
        if (_backlog.Locate(resolution.Id) is not var (slot, change)) return false;

        var localId = resolution.IsSuperseded ? ResolvedEntry.Superseded : resolution.LocalId;
        var ruling = new Ruling(change.Dot, resolution.Site, resolution.How, localId, isForWaiting);
        Store.Edit(slot.Key, edit =>
        {
            if (!edit.Record.Remarks.Any(known => known with { Dot = Dot.None, Site = "" } == ruling)) edit.Add(ruling);
        });
        await Store.SyncAsync();
        return true;
    }

    // Each record is read for that, so the lock is held for a few at a time.
    private async Task WakeAllAsync()
    {
        foreach (var keys in Store.Read(() => Store.Slots.Select(static slot => slot.Key).Chunk(Store.StepRecordsMax).ToList()))
        {
            await Scheduling.YieldToAll();
            await Store.ReadWholeAsync(() => !_parts.Context.Closing.IsCancellationRequested && Wake(keys)).AsTask().IgnoringErrors();
        }

        bool Wake(ReplicantKey[] keys)
        {
            foreach (var slot in Store.Borrowing(keys.Select(Store.Find).OfType<RecordSlot>())) Store.SlotChanged?.Invoke(slot);
            return true;
        }
    }

    private PeerSync? PeerOf(string? site) => Peers.FirstOrDefault(peer => peer.Site == site);

    // Mere progress is urgent only on the way to the sites whose changes it answers.
    private void Announce(RecordSlot slot, Fact? former, Fact? now)
    {
        if (former is not null) return;

        var isOwn = now!.Site == _parts.Site;
        PeerOf(now.Site)?.NoteFact();
        if (now is SiteProgress { Observed.IsEmpty: true })
        {
            foreach (var author in Peers.Where(peer => isOwn || Routes.Passes(now.Site, peer.Site)))
            {
                if (slot.Record.Chains.Any(chain => chain[^1].Site == author.Site))
                    PeerOf(Routes.To(author.Site)?.Through ?? author.Site)?.Hasten();
            }

            return;
        }

        foreach (var peer in Peers.Where(peer => isOwn || Routes.Passes(now.Site, peer.Site))) peer.Pass(isOwn);
    }
}
