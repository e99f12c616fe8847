using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>The notes of a fleet's latest editions. The author writes them, and the other admin sites keep a copy for a take.</summary>
internal sealed class EditionHistory
{
    public const int NotesMax = 200;

    private const string FileName = "history";

    private readonly FleetParts _parts;
    private readonly Fleet _fleet;
    private readonly SmallFiles _files;
    private volatile EditionNote[] _notes;

    /// <remarks>A damaged file counts as empty.</remarks>
    public EditionHistory(FleetParts parts, Fleet fleet, SmallFiles files)
    {
        (_parts, _fleet, _files, _notes) = (parts, fleet, files, Read(files.Read(FileName)));
        Chore = new(parts, $"fetching the history of the fleet {fleet.Name}", async () =>
        {
            await FetchAsync(fleet.Head);
            return WorkResult.Done;
        });
    }

    public Chore Chore { get; }

    /// <summary>Oldest first.</summary>
    public ImmutableArray<EditionNote> Notes => [.. _notes];

    /// <summary>Adds the note of an edition that is about to be signed. The caller has the fleet's turn.</summary>
    public void Add(EditionNote note, EditionName stable)
    {
        // An edition that leaves the charts alone still has them.
        var before = _notes.Where(one => one.Name.Epoch != note.Name.Epoch || one.Name.Number < note.Name.Number).ToList();
        if (note.Charts.Length == 0 && before is [.., var last]) note = note with { Charts = last.Charts };
        Keep([.. before.Select(one => one.Name == stable ? one with { WasStable = true } : one), note]);
    }

    /// <summary>The caller has the fleet's turn.</summary>
    public void Clear()
    {
        _files.Remove(FileName);
        _notes = [];
    }

    // Without CHEOPS_ADMINS every site is an admin, and a link of each to the author would cost more than the edition.
    private string SourceOf(Head head) => _parts.Links.Neighbours.Select(static one => one.Name)
        .Where(site => _parts.Trust.IsAdmin(site) && !_parts.Links.IsEarlier(site)).OrderBy(site => site != head.Author)
        .FirstOrDefault(head.Author);

    /// <summary>Asks for the notes that this admin site lacks. After a failure, the next head has it ask again.</summary>
    private async Task FetchAsync(Head head)
    {
        if (head.Newest.IsNone || head.Author == _parts.Site || _notes.Any(one => one.Name == head.Newest)) return;
        var request = (_notes.LastOrDefault()?.Name ?? default).Write(new EntryWriter().Text(head.Name));
        if (Read(await _parts.Links.CallAsync(SourceOf(head), FleetCall.History, request.Written) ?? default) is not [_, ..] told) return;
        using var turn = await _fleet.TakeTurnAsync();
        if (_fleet.Author is null && _fleet.Head.Epoch == head.Epoch && !_fleet.Ending.IsDue)
            Keep([.. _notes.Where(one => told[0].Name.IsAfter(one.Name)), .. told]);
    }

    /// <summary>
    /// Responds to <see cref="FleetCall.History"/>. The caller's last note is told again, since it may have become stable.
    /// </summary>
    public ReadOnlyMemory<byte> Serve(EditionName known) => Write(_notes.Where(one => !known.IsAfter(one.Name)));

    private static ReadOnlyMemory<byte> Write(IEnumerable<EditionNote> notes) =>
        notes.Aggregate(new EntryWriter(), static (to, note) => note.Write(to)).Written;

    private static EditionNote[] Read(ReadOnlyMemory<byte> written)
    {
        var reader = new EntryReader(written);
        var notes = new List<EditionNote>();
        while (!reader.Failed && !reader.IsWhole && notes.Count < NotesMax) notes.Add(EditionNote.Read(ref reader));
        return reader.Failed ? [] : [.. notes];
    }

    private void Keep(EditionNote[] notes)
    {
        EditionNote[] kept = [.. notes.TakeLast(NotesMax)];
        _files.Write(FileName, Write(kept).Span);
        _notes = kept;
    }
}
