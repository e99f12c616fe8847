using Cheops.Agent.Fleets.State;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Fleets;

/// <summary>A conflict of a fleet: an acknowledged write that the newest edition does not build on.</summary>
/// <param name="Entry">What was written, or what was deleted and is in that edition.</param>
/// <param name="At">The write.</param>
/// <param name="IsDeletion">Whether it was a deletion.</param>
/// <param name="FoundUnixMs">When this site has found it missing.</param>
internal sealed record LostWrite(Entry Entry, WritePlace At, bool IsDeletion, long FoundUnixMs)
{
    /// <summary>The same at every admin site.</summary>
    public string Id => ObjectHash.Of(new EntryWriter().Number(Entry.Id).Number(At.Start).Number(At.Place).Written.Span).ToString()[..12];

    public EntryWriter Write(EntryWriter writer) =>
        Entry.Write(writer).Number(At.Start).Number(At.Place).Byte(IsDeletion ? (byte)1 : (byte)0).Number(FoundUnixMs);

    public static LostWrite Read(ref EntryReader reader) =>
        new(Entry.Read(ref reader), new(reader.Number(), reader.Number()), reader.Byte() != 0, reader.Number());
}
