using Cheops.Agent.Applications;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets.State;

/// <summary>What a <see cref="DraftChange"/> does. The numbers are stored.</summary>
internal enum DraftChangeKind : byte
{
    /// <summary>The author's service has created the resource.</summary>
    Create = 1,
    Update,
    Delete,

    /// <summary>The author has seen that a run has finished.</summary>
    End,
}

/// <summary>One step of an author's draft. Of a deletion's or an end's entry only the address counts.</summary>
internal sealed record DraftChange(DraftChangeKind Kind, Entry Entry)
{
    public WritePlace At { get; init; } = new(0, 0);

    /// <summary>What a release's record says of its revision.</summary>
    public ReleaseState Release { get; init; }

    public static DraftChange Of(DraftChangeKind kind, string address) => new(kind, new(address, default, EntryMarks.None));

    public ReadOnlyMemory<byte> Write() =>
        Entry.Write(new EntryWriter().Byte((byte)Kind)).Number(At.Start).Number(At.Place).Byte((byte)Release).Written;

    /// <summary>Null when it is malformed.</summary>
    public static DraftChange? Read(ReadOnlyMemory<byte> written)
    {
        var reader = new EntryReader(written);
        var change = new DraftChange((DraftChangeKind)reader.Byte(), Entry.Read(ref reader))
        {
            At = new(reader.Number(), reader.Number()),
            Release = (ReleaseState)reader.Byte(),
        };
        return reader.IsWhole ? change : null;
    }
}
