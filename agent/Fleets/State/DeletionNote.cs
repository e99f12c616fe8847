using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>What a user's deletion comes after, among the changes outside the fleet.</summary>
/// <param name="Place">The first place that the deletion takes. Its cascade takes the next ones.</param>
/// <param name="AtUnixMs">When it was made.</param>
/// <param name="Marks">How far the author knew other groups and fleets. Only the service's port reads them.</param>
internal sealed record DeletionNote(long Place, long AtUnixMs, string Marks)
{
    public const int MarksLengthMax = 1024;

    /// <summary>A head has only the newest notes. The oldest stands in for those before it, since it comes after more.</summary>
    private const int NotesMax = 4;

    /// <summary>The note of the deletion at a place; null when there are none.</summary>
    public static DeletionNote? Of(ImmutableArray<DeletionNote> notes, long place) =>
        notes.LastOrDefault(note => note.Place <= place) ?? notes.FirstOrDefault();

    /// <summary>Some notes with this one as the newest. A deletion that was refused has left its place to the next.</summary>
    public ImmutableArray<DeletionNote> After(ImmutableArray<DeletionNote> notes) =>
        [.. notes.Where(note => note.Place < Place).TakeLast(NotesMax - 1), this];

    public static EntryWriter WriteAll(EntryWriter writer, ImmutableArray<DeletionNote> notes) => notes.Aggregate(
        writer.Small(notes.Length), static (to, note) => to.Number(note.Place).Number(note.AtUnixMs).Text(note.Marks));

    /// <summary>Reads a list; none if it is missing or malformed.</summary>
    public static ImmutableArray<DeletionNote> ReadAll(EntryReader reader) => ReadAll(ref reader);

    /// <inheritdoc cref="ReadAll(EntryReader)"/>
    public static ImmutableArray<DeletionNote> ReadAll(ref EntryReader reader)
    {
        var notes = new DeletionNote[reader.Count(NotesMax)];
        for (var at = 0; at < notes.Length; at++) notes[at] = new(reader.Number(), reader.Number(), reader.Text(MarksLengthMax));
        return reader.Failed ? [] : [.. notes];
    }
}
