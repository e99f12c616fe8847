using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>
/// This site as a fleet's author: it records writes, and signs editions and heads. All but its properties need the fleet's turn.
/// </summary>
internal sealed class Author
{
    public const string FileName = "author";

    /// <summary>An edition is signed after so long without a write.</summary>
    public const int QuietMs = 2_000;

    /// <summary>And at the latest so long after its first write.</summary>
    private const int GatherMaxMs = 30_000;

    /// <summary>How long a release may be pending without a write before it counts as stuck.</summary>
    private const int StuckMs = 600_000;

    private const string IntentFile = "intent";
    private const string NotesFile = "deletions";

    private readonly FleetParts _parts;
    private readonly Fleet _fleet;
    private readonly SmallFiles _files;
    private readonly long _start;
    private volatile DraftLog _log;
    private volatile Reviewed? _reviewed;
    private AuthorState _state;
    private long _firstWriteAt, _lastWriteAt;
    private volatile ReleaseHold? _hold;
    private volatile string _whyUnsettled = "";
    private bool _asksAgain;

    private sealed record Reviewed(EditionName Newest, EditionName Stable, EditionReview Review);

    /// <param name="parts">The site.</param>
    /// <param name="fleet">The fleet.</param>
    /// <param name="files">Its files.</param>
    /// <param name="state">What was stored, or the unsigned head of a new epoch.</param>
    /// <param name="newest">The newest edition of that head.</param>
    public Author(FleetParts parts, Fleet fleet, SmallFiles files, AuthorState state, Edition newest)
    {
        (_parts, _fleet, _files, _state, _start) = (parts, fleet, files, state, parts.Random());
        if (state.Head.IsDeleted) ClearDraft(files);
        (_log, Waves) = (new(files, newest), new(parts, fleet, files));
        IsUnsettled = files.Read(IntentFile).Length > 0;
        _asksAgain = state.Head.Statement is not null && (!state.Head.IsStable || parts.IsCopy);
        Chore = new(parts, $"the roll-out of the fleet {fleet.Name}", RunAsync);
        _firstWriteAt = _lastWriteAt = parts.Time.GetTimestamp();
        _hold = Draft.Holds.Count > 0 ? Draft.Holds[0] : null;
        Chore.Request();
        if (_log.HasGap) parts.RaiseIncident($"the fleet {fleet.Name} has lost writes on this site's disk: apply its resources again");
    }

    public Fleet Fleet => _fleet;

    public Head Head => _state.Head;

    public Draft Draft => _log.Draft;

    public WaveKeeper Waves { get; }

    public Chore Chore { get; }

    /// <summary>Whether a write may have been executed that the draft lacks.</summary>
    public bool IsUnsettled { get; private set; }

    /// <summary>Whether a release holds the next edition back.</summary>
    public bool IsHeld => _hold is not null;

    /// <summary>Whether new writes wait until the rolling edition is stable, halts or stands still.</summary>
    public bool AwaitsRollout => Rollout.KeepsTurn(Head, Waves.StandsStill) && !_log.HasReturn;

    /// <summary>How the newest edition differs from the stable one.</summary>
    public EditionReview Review
    {
        get
        {
            var (head, known) = (Head, _reviewed);
            if (known is null || (known.Newest, known.Stable) != (head.Newest, head.Stable))
                _reviewed = known = new(head.Newest, head.Stable, ReviewOf(OutlineOf(head.Newest), head));
            return known.Review;
        }
    }

    /// <summary>Who makes the changes that are recorded next, until the write is settled.</summary>
    public string User { get; set => field = Quotes.Cut(Printable.Line(value), EditionNote.TextLengthMax); } = "";

    /// <summary>Whether writes wait for an edition.</summary>
    public bool HasUnsigned => _log.Count > 0 || IsUnsettled;

    /// <summary>The address of a new resource that the draft has got just before a crash, which has lost its holding; else null.</summary>
    public string? HalfRecorded =>
        _log.Count > 0 && Draft.JustCreated is { } entry && _fleet.Holdings.Find(entry.Id) is null ? entry.Address : null;

    /// <summary>Why no edition is signed until a person acts; null when none is held back, or not for long.</summary>
    public string? WhyHeld => _hold switch
    {
        { State: ReleaseState.Failed, Record: var record } =>
            $"revision {record.Revision} of the release {record.Release} has failed at {_parts.Site}: roll it back, or upgrade it again",
        { Record: var record } when _parts.HasPassed(_lastWriteAt, StuckMs) =>
            $"revision {record.Revision} of the release {record.Release} is stuck at {_parts.Site}: roll it back, or uninstall it",
        _ => _whyUnsettled.Length > 0 ? $"the result of a write at {_parts.Site} is not known yet: {_whyUnsettled}" : null,
    };

    private Epoch EpochNow => Head.Epoch.AfterThefts(_parts.Trust.Distrust.Stolen.Count);

    // Earlier agents cannot read an edition that was signed under a window or a limit, even after that setting has ended.
    private bool IsNeedlesslyGated =>
        Head is { IsStable: true, Selector.IsPlain: true, Settings: { GatesSites: false, IsPaused: false } } && _hold is null
        && _fleet.Editions.Find(Head.Newest.Root) is { IsGated: true, Overrides.IsEmpty: true }
        && Waves.Sites(Head).Exists(static site => site.Excuse == Excuse.NeedsUpgrade);

    private string Full => $"the fleet {_fleet.Name} is full, with {Draft.Count} resources. Put new resources into another fleet";

    /// <summary>Removes the files of an author that has ended.</summary>
    public static void Clear(SmallFiles files)
    {
        files.Remove(FileName);
        files.Remove(ReportBook.FileName);
        ClearDraft(files);
    }

    public bool IsEndedBy(Head heard) => _state.IsEndedBy(heard);

    public Edition Snapshot() => Draft.ToEdition();

    /// <summary>Why the draft cannot take some more entries; null when it can. No follower reads an edition with too many.</summary>
    public string? WhyNoRoomFor(int entries) => entries > 0 && Draft.Count + entries > Edition.EntriesMax ? Full : null;

    /// <summary>Makes ready for a write, and stores what lets a start settle it.</summary>
    /// <exception cref="FleetException">The fleet is full, or an earlier write is not settled.</exception>
    public async Task IntendAsync(ReadOnlyMemory<byte> intent, int addedEntries)
    {
        await RequireSettledAsync();
        if (_log.Count >= DraftLog.ChangesMax && Draft.Holds.Count == 0) Seal();
        if (WhyNoRoomFor(addedEntries) is not null || (addedEntries > 0 && _log.Count >= DraftLog.ChangesMax))
            throw new FleetException(422, Full);

        // Followers wait for a run just where its user has.
        foreach (var run in Draft.Running.ToList())
        {
            if (_fleet.Holdings.Find(run.Id) is not { Exists: true } held) continue;
            if ((await _parts.Resources.ObserveAsync(Head, held)).State is not StepState.Waiting and var state)
            {
                var outcome = state == StepState.Done ? ReleaseState.Deployed : ReleaseState.Failed;
                Record(DraftChange.Of(DraftChangeKind.End, run.Address) with { Release = outcome });
            }
        }

        _files.Write(IntentFile, intent.Span);
        IsUnsettled = true;
        Chore.Request();
    }

    /// <exception cref="FleetException">The fleet is deleted, or an earlier write is not settled.</exception>
    public async Task RequireSettledAsync()
    {
        if (Head.IsDeleted) throw new FleetException(409, $"the fleet {_fleet.Name} has just been deleted");
        if (!await SettleAsync()) throw new FleetException(503, $"{WhyHeld}. Retry when the service responds");
    }

    /// <summary>Stores what the intended deletion comes after outside the fleet. The next head tells the followers.</summary>
    public void NoteDeletion(long atUnixMs, string marks) => _files.Write(
        NotesFile, DeletionNote.WriteAll(new(), new DeletionNote(Draft.Place + 1, atUnixMs, marks).After(DeletionNotes())).Written.Span);

    /// <summary>Says that the draft has the result of the intended write.</summary>
    public void NoteSettled()
    {
        (IsUnsettled, _whyUnsettled, _lastWriteAt) = (false, "", _parts.Time.GetTimestamp());
        User = "";
        _files.Remove(IntentFile);
    }

    /// <summary>Records a resource that a write has left, with its stored content.</summary>
    /// <param name="change">The change.</param>
    /// <param name="local">Its <see cref="Holding.Local"/>; empty for a container that is only brought along.</param>
    public void Write(DraftChange change, ReadOnlyMemory<byte> local)
    {
        Record(change);
        if (local.IsEmpty) return;
        var entry = Draft.Find(change.Entry.Address)!;
        if (_fleet.Holdings.At(entry.Address) is { } former && former.Id != entry.Id) _fleet.Holdings.Forget(former);

        var (held, known) = (new Holding(entry, HoldingState.Written) { Local = local }, _fleet.Holdings.Find(entry.Id));
        if (known is null || !known.Write().Span.SequenceEqual(held.Write().Span)) _fleet.Holdings.Put(held);
        _parts.Resources.Claim(Head, held);
        if (known is { Finding.Length: > 0 } || _fleet.Follower.Progress.State != FollowState.Ready) _fleet.Follower.Chore.Request();
    }

    /// <summary>Records that a user has deleted what is at an address, and all within it.</summary>
    public void Delete(string address)
    {
        Record(DraftChange.Of(DraftChangeKind.Delete, address) with { IsReturn = !Head.IsStable && Review.IsReturn(address, null) });
        if (_fleet.Holdings.At(address) is { } beyond) _fleet.Holdings.Release(beyond);
    }

    /// <summary>Records a person's change that concerns no resource of this site.</summary>
    public void Amend(DraftChange change, string user)
    {
        User = user;
        Record(change);
        User = "";
    }

    /// <summary>Signs the head that deletes the fleet, and drops the writes that no edition has. Reports are still taken.</summary>
    public void End(bool removes)
    {
        Publish(Head.Deleted(removes));
        (_log, _hold, IsUnsettled, _whyUnsettled) = (new(new(null), Edition.Empty), null, false, "");
        ClearDraft(_files);
    }

    /// <summary>Signs an edition with all writes so far, if there are new ones.</summary>
    /// <exception cref="FleetException">A write is not settled, or a release holds the edition back.</exception>
    public async Task SealNowAsync()
    {
        if (!await SettleAsync() || (_log.Count > 0 && IsHeld))
            throw new FleetException(409, $"the latest writes are in no edition yet: {WhyHeld ?? "a release is pending"}. Then retry");
        if (_log.Count > 0) Seal();
    }

    /// <summary>Signs a head, and tells it.</summary>
    public void Publish(Head head)
    {
        var next = head with { Number = Head.Number + 1, Start = _start, Round = _asksAgain ? Head.Number + 1 : head.Round };
        var state = _state.With(next.Signed(_parts.Trust.Key, _parts.Trust.Sign));
        _files.Write(FileName, state.Write().Span);
        (_state, _asksAgain) = (state, false);
        _fleet.Offer(state.Head, _parts.Site);
    }

    private static void ClearDraft(SmallFiles files)
    {
        files.Remove(IntentFile);
        files.Remove(NotesFile);
        DraftLog.Clear(files);
    }

    private Edition OutlineOf(EditionName name) => _fleet.Editions.Find(name.Root) ?? _fleet.Editions.Outline(name.Root) ?? Edition.Empty;

    private EditionReview ReviewOf(Edition edition, Head head) => new(_parts, _fleet, edition, OutlineOf(head.Stable));

    private ImmutableArray<DeletionNote> DeletionNotes() =>
        DeletionNote.ReadAll(new(_files.Read(NotesFile))) is { IsEmpty: false } stored ? stored : Head.DeletionNotes;

    private void Record(DraftChange change)
    {
        if (!Draft.IsChangedBy(change)) return;
        var mine = change.Kind == DraftChangeKind.End ? [] : _fleet.Holdings.All.Where(held => Draft.Has(held.Id)).ToList();
        if (_log.Count == 0) _firstWriteAt = _parts.Time.GetTimestamp();
        _log.Add(change with { User = User }, _start);
        (_hold, _lastWriteAt) = (Draft.Holds.Count > 0 ? Draft.Holds[0] : null, _parts.Time.GetTimestamp());
        Chore.Request();

        // What only counts as deleted stays at the author, as the release has left it.
        foreach (var held in mine.Where(one => !Draft.Has(one.Id)))
        {
            _fleet.Holdings.Release(held);

            // After a take this site may follow, and has run that hook.
            if (Draft.FindRemoved(held.Id) is { } hook) _fleet.Holdings.Put(new(hook, HoldingState.Passed));
        }
    }

    private async Task<bool> SettleAsync()
    {
        if (IsUnsettled && await _parts.Resources.SettleAsync(this, _files.Read(IntentFile)) is var result)
        {
            if (result.State == StepState.Failed)
                _parts.RaiseIncident($"{_parts.Site} may have executed a write that the fleet {_fleet.Name} lacks: {result.Detail}");
            if (result.State == StepState.Waiting) _whyUnsettled = Quotes.Withheld(result.Detail);
            else NoteSettled();
        }

        return !IsUnsettled;
    }

    private async Task<WorkResult> RunAsync()
    {
        using (await _fleet.TakeTurnAsync())
        {
            if (_fleet.Author != this) return WorkResult.Done;
            var isDue = _parts.HasPassed(_lastWriteAt, QuietMs) || _parts.HasPassed(_firstWriteAt, GatherMaxMs);
            if (await SettleAsync() && isDue && (_log.Count > 0 || IsNeedlesslyGated) && Draft.Holds.Count == 0 && !AwaitsRollout) Seal();

            // Newcomers cannot check a signature of former keys. A head is of use only when somebody hears it.
            var isOutdated = _asksAgain || Head.Statement!.Signer != _parts.Trust.Key || EpochNow != Head.Epoch;
            if (isOutdated && _fleet.HasHeardNeighbours) Publish(Head with { Epoch = EpochNow });
        }

        await Waves.AdvanceAsync(this);
        var isBusy = IsUnsettled || (_log.Count > 0 && _hold is null) || _asksAgain || EpochNow != Head.Epoch || Waves.IsWaiting;
        return isBusy || IsNeedlesslyGated ? WorkResult.Poll : WorkResult.Done;
    }

    private void Seal()
    {
        var edition = Draft.ToEdition() with { IsGated = Head.Settings.GatesSites };
        var stamp = Math.Max(Head.Newest.Epoch == Head.Epoch ? Head.Newest.Stamp + 1 : 0, _parts.NowUnixMs / 1000);
        var name = new EditionName(_fleet.Editions.Put(edition), Head.Epoch, stamp, Head.Newest.Number + 1);
        var (halt, head) = (ReviewOf(edition, Head).Halt, Head with { DeletionNotes = DeletionNotes() });
        _fleet.History.Add(_log.NoteOf(name), Head.Stable);
        Publish(Rollout.Begin(head, name, halt, Waves.Sites(Head), _parts.NowUnixMs, Waves.StandsStill));
        _log.Fold();
        _fleet.Follower.NoteAuthored(name);
        _parts.Tell($"edition {name.Number} of the fleet {_fleet.Name} is signed, with {Plural.Of(edition.Entries.Length, "resource")}");
    }
}
