using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>Compares what an admin site has seen of a fleet with each new edition, and keeps the writes that are missing there.</summary>
internal sealed class LostWrites
{
    private const string FileName = "seen";

    private readonly FleetParts _parts;
    private readonly Fleet _fleet;
    private readonly SmallFiles _files;

    public LostWrites(FleetParts parts, Fleet fleet, SmallFiles files)
    {
        (_parts, _fleet, _files) = (parts, fleet, files);
        var reader = new EntryReader(files.Read(FileName));
        var (seen, lost) = (new List<ObjectHash>(), new List<LostWrite>());
        for (var left = reader.Count(int.MaxValue); left > 0 && !reader.Failed; left--) seen.Add(ObjectHash.Read(ref reader));
        while (!reader.Failed && !reader.IsWhole) lost.Add(LostWrite.Read(ref reader));
        if (!reader.Failed) (Seen, All) = ([.. seen], [.. lost]);
    }

    /// <summary>The roots of the editions that the next one is compared with.</summary>
    public ImmutableArray<ObjectHash> Seen { get; private set; } = [];

    public ImmutableArray<LostWrite> All { get; private set; } = [];

    /// <summary>Has the next comparison include an edition. The caller has the fleet's turn.</summary>
    public void Remember(ObjectHash root) => Keep(Seen.Add(root), All);

    /// <summary>Forgets a deleted fleet. The caller has the fleet's turn.</summary>
    public void Clear()
    {
        if (!Seen.IsEmpty || !All.IsEmpty) Keep([], []);
    }

    /// <summary>The caller has the fleet's turn.</summary>
    public void Compare(ObjectHash root, Edition newest)
    {
        if (Seen is [var only] && only == root) return;
        List<Edition> seen = [.. Seen.Select(_fleet.Editions.Outline).OfType<Edition>()];
        List<LostWrite> found =
        [
            .. seen.SelectMany(one => one.LostIn(newest))
                .Select(one => new LostWrite(one.Entry, one.At, one.IsDeletion, _parts.NowUnixMs))
                .ExceptBy(All.Select(static one => one.Id), static one => one.Id),
        ];

        // A conflict is a resource that can be written again. An override is set again by its command.
        if (seen.SelectMany(one => one.OverridesLostIn(newest)).Distinct().ToList() is [var key, ..] keys)
        {
            _parts.RaiseIncident(
                $"the fleet {_fleet.Name} lacks a former author's change to the override of {Printable.Line(key.ToString())}"
                + $"{(keys.Count > 1 ? $" (and {keys.Count - 1} more)" : "")}. Repeat it with 'cheops fleets override {_fleet.Name}'");
        }

        // A further take may go on from an edition that still has what these have deleted.
        var moot = seen.SelectMany(one => one.DeletionsMootIn(newest)).Distinct().TakeLast(Edition.DeletionsMax).ToImmutableArray();
        ImmutableArray<ObjectHash> roots = moot.IsEmpty ? [root] : [_fleet.Editions.Put(Edition.Empty with { Deletions = moot }), root];
        if (found.Count > 0 || !roots.SequenceEqual(Seen)) Keep(roots, [.. All, .. found]);
        if (found.Count > 0)
            _parts.Warn($"the fleet {_fleet.Name} lacks {Plural.Of(found.Count, "write")} of a former author: see 'cheops conflicts'");
    }

    public async Task DismissAsync(LostWrite lost)
    {
        using (await _fleet.TakeTurnAsync()) Keep(Seen, All.Remove(lost));
    }

    /// <summary>Has the author write it again, and ends the conflict.</summary>
    /// <exception cref="FleetException">It is not written.</exception>
    public async Task RestoreAsync(LostWrite lost)
    {
        var content = lost.IsDeletion
            ? []
            : _fleet.Editions.Read(lost.Entry.Content) ?? throw new FleetException(409, "this site no longer has the content of the write");
        var author = _fleet.Head.Author;
        var request = lost.Write(new EntryWriter().Text(_fleet.Name)).Bytes(content).Written;
        var refusal = author == _parts.Site ? await WriteAgainAsync(lost, content)
            : await _parts.Links.CallAsync(author, FleetCall.Restore, request) is { } response
                ? new EntryReader(response).Text(Statement.SizeMax)
            : _fleet.WhyNoAuthor;
        if (refusal.Length > 0) throw new FleetException(409, refusal);
        await DismissAsync(lost);
    }

    /// <summary>Writes at the author as the write's own user. Returns why it is not written; empty when it is.</summary>
    public async Task<string> WriteAgainAsync(LostWrite lost, ReadOnlyMemory<byte> content)
    {
        using var turn = await _fleet.TakeTurnAsync();
        if (_fleet.Author is not { Head.IsDeleted: false } author) return _fleet.WhyNoAuthor;
        if (author.IsUnsettled) return $"{author.WhyHeld ?? "a write is under way"}. Retry later";

        var (resources, head, entry) = (_parts.Resources, author.Head, lost.Entry);
        var held = _fleet.Holdings.At(entry.Address);
        if (lost.IsDeletion)
        {
            if (author.Draft.Find(entry.Address) is not { } present) return "";

            // The id alone shows neither a later change nor every new create.
            if (present.Id != entry.Id || present.Content != entry.Content)
                return $"the resource differs from the deleted one: delete it with the scope fleet({head.Name}), or dismiss the conflict";
            if (entry.Is(EntryMarks.Lasting))
                return $"the resource holds data or other resources: delete it with the scope fleet({head.Name})";
            if (held is not null && await resources.DeleteAsync(head, held) is { State: not StepState.Done } kept) return kept.Detail;
            author.Delete(entry.Address);
            return "";
        }

        if (entry.Is(EntryMarks.Hook | EntryMarks.Record))
            return "the resource belongs to a revision of a release: upgrade the release again, then dismiss the conflict";
        if (author.Draft.IsGrownBy(entry.Address, isCreate: false) && author.WhyNoRoomFor(1) is { } full) return full;
        var (result, local) = await PutAsync(head, entry = entry with { Content = _fleet.Editions.Put(content.Span) }, held, content);
        if (result.State is not (StepState.Done or StepState.Shared)) return result.Detail;
        if (result.State == StepState.Shared) (entry, local) = (entry with { Marks = entry.Marks | EntryMarks.Brought }, default);
        author.Write(new(DraftChangeKind.Update, entry with { Ended = 0, Removed = 0 }), local);
        return "";
    }

    private async Task<(StepResult Result, ReadOnlyMemory<byte> Local)> PutAsync(
        Head head, Entry entry, Holding? held, ReadOnlyMemory<byte> content)
    {
        if (held is not null
            && await _parts.Resources.ChangeAsync(head, held, content, overwrites: true) is { State: not StepState.Missing } changed)
        {
            return (changed, changed.Local.IsEmpty ? held.Local : changed.Local);
        }

        if (held is not null) _fleet.Holdings.Release(held);
        var begun = FollowSteps.Begin(_parts, entry);
        var made = await _parts.Resources.CreateAsync(head, begun, content, overwrites: true);
        if (made.State != StepState.Done || entry.Is(EntryMarks.Run)) return (made, made.Local);

        held = begun with { State = HoldingState.Written, Local = made.Local };
        _parts.Resources.Claim(head, held);
        var completed = await _parts.Resources.ChangeAsync(head, held, content, overwrites: true);
        if (completed.State != StepState.Done) _parts.Resources.Release(head, held);
        return (completed, made.Local);
    }

    private void Keep(ImmutableArray<ObjectHash> seen, ImmutableArray<LostWrite> all)
    {
        var writer = seen.Aggregate(new EntryWriter().Small(seen.Length), static (to, root) => root.Write(to));
        _files.Write(FileName, all.Aggregate(writer, static (to, lost) => lost.Write(to)).Written.Span);
        (Seen, All) = (seen, all);
    }
}
