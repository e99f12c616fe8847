using System.Collections.Immutable;

namespace Cheops.Proto.Operations;

/// <summary>
/// Makes existing resources a replicant of this group, or restores the replicas that some of a replicant's sites have lost. The record
/// says which sites have a replica. The other sites execute the copies. A record without replicas ends the replicant.
/// </summary>
/// <param name="Record">The replicant, with the ids of the replicas that exist.</param>
/// <param name="Copies">The operations that create the replica at the other sites, in order. Each counts as accepted.</param>
public sealed record AdoptedEntry(ReplicantRecord Record, ImmutableArray<Operation> Copies) : GroupEntry
{
    private protected override byte Tag => 11;

    /// <inheritdoc/>
    public override bool HasWideUser => Record.HasWideUser || Copies.Any(static copy => copy.HasWideUser);

    /// <inheritdoc/>
    public override byte Needs => Record.LocalIds.IsEmpty ? (byte)4 : Record.Shares.Length == 0 ? (byte)2 : (byte)3;

    /// <inheritdoc/>
    public override GroupEntry Map(Func<Operation, Operation> request, Func<OperationId, ServiceResult, ServiceResult> response) =>
        this with { Copies = [.. Copies.Select(request)] };

    private protected override void Write(EntryWriter writer)
    {
        writer.Bytes(Record.Encode(ReplicantRecord.ReadWith(writer.Version)).Span);
        Operation.WriteCopies(writer, Record, Copies);
    }

    internal static AdoptedEntry? Read(ref EntryReader reader)
    {
        var record = ReplicantRecord.Decode(reader.Bytes(Bounds.GroupEntrySizeMax));
        var copies = Operation.ReadCopies(ref reader, record);
        if (copies.IsDefault) return null;
        return record is null || (record.LocalIds.IsEmpty && reader.Version < 4) ? null : new AdoptedEntry(record, copies);
    }

    private protected override bool IsValid =>
        Record.Key.MetaId.Length > 0 && (!Record.LocalIds.IsEmpty || Copies.IsEmpty)
        && Copies.All(copy => copy is { IsValid: true, Kind: not OperationKind.Move } && copy.Replicant == Record.Key);
}
