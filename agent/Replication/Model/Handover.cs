using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>How far a handover has come at one site. The numbers are stored, and agents send them to each other.</summary>
internal enum HandoverPhase : byte
{
    /// <summary>The site has not heard of it, has called it off, or is done with it.</summary>
    None,

    /// <summary>The site accepts no changes of the replicant. It may still call the handover off.</summary>
    Stopped,

    /// <summary>The site will not call it off. At the driver, this is the decision.</summary>
    Bound,

    /// <summary>The site has the replicant's new record, or has left the replicant.</summary>
    Arrived,
}

/// <summary>A move that no single log can order: a change of a replicant's operator, or of the sites of a mergeable one.</summary>
/// <param name="Id">The id under which <c>cheops operations</c> shows it.</param>
/// <param name="Record">The replicant before the handover.</param>
/// <param name="From">The sites of its group that are not removed.</param>
/// <param name="To">The sites of its new group, in ordinal order.</param>
/// <param name="Operator">Its new operator.</param>
/// <param name="Options">What becomes of the replica of a site that leaves or joins.</param>
/// <param name="Driver">The site that takes it from phase to phase. It belongs to both groups.</param>
/// <param name="AtUnixMs">When it was requested, for people.</param>
internal sealed record Handover(
    OperationId Id,
    ReplicantRecord Record,
    ImmutableArray<string> From,
    ImmutableArray<string> To,
    byte Operator,
    MoveOptions Options,
    string Driver,
    long AtUnixMs)
{
    private const byte Version = 1;

    public ReplicantKey Key => Record.Key;

    public GroupId Source => Record.Group;

    /// <summary>The new group. Between <c>&amp;</c> and <c>&amp;&amp;</c> it is <see cref="Source"/>.</summary>
    public GroupId Target => GroupId.Of(To.AsSpan(), Operator);

    /// <summary>The sites that take part.</summary>
    public ImmutableArray<string> Sites => Target == Source ? From : From.AddRange(To.RemoveRange(From));

    /// <summary>Whether the new operator relies on equal replicas. <c>&amp;</c> does not: it sends each site the same requests.</summary>
    public bool NeedsEqualReplicas =>
        Operator != Record.Operator && Operator is Operation.Strong or Operation.Mergeable && Options != MoveOptions.WithoutCopy;

    public ReadOnlyMemory<byte> Encode() => new EntryWriter().Byte(Version).Id(Id).Bytes(Record.Encode().Span).Texts(From).Texts(To)
        .Byte(Operator).Byte((byte)Options).Text(Driver).Number(AtUnixMs).Written;

    /// <summary>Null when the bytes are malformed.</summary>
    public static Handover? Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new EntryReader(bytes);
        var (version, id) = (reader.Byte(), reader.Id());
        if (version != Version || ReplicantRecord.Decode(reader.Bytes(Bounds.GroupEntrySizeMax)) is not { } record) return null;
        var read = new Handover(
            id,
            record,
            [.. reader.Texts(Bounds.GroupSitesReadMax, Bounds.SiteNameLengthMax)],
            [.. reader.Texts(Bounds.GroupSitesMax, Bounds.SiteNameLengthMax)],
            reader.Byte(),
            (MoveOptions)reader.Byte(),
            reader.Text(Bounds.SiteNameLengthMax),
            reader.Number());
        var isValid = read is { Operator: < Operation.Divided, Options: <= MoveOptions.WithoutCopy, Record.Operator: < Operation.Divided }
            && read.From.Contains(read.Driver) && read.To.Contains(read.Driver);
        return reader.IsWhole && isValid ? read : null;
    }
}

/// <summary>What a protocol does for a <see cref="Handover"/> out of one of its groups, or into one. Each call may be repeated.</summary>
internal interface IHandoverSide
{
    /// <summary>A text that is equal at the sites that know the same of the replicant; null while this site has work on it left.</summary>
    /// <exception cref="CommandException">The replicant cannot leave its group as it is.</exception>
    string? StateOf(Handover handover);

    /// <summary>Refuses, before the decision, a replicant that the new group could not bring to all its sites.</summary>
    /// <exception cref="CommandException">It could not.</exception>
    void RequireRoom(Handover handover)
    {
    }

    /// <summary>Records the replicant in its new group, durably. The sites without a replica execute the copies.</summary>
    Task TakeAsync(Handover handover, ReplicantRecord record, ImmutableArray<Operation> copies, CancellationToken cancellation);

    /// <summary>Whether this site has what <see cref="TakeAsync"/> has recorded at any site.</summary>
    bool HasTaken(Handover handover);

    /// <summary>Ends the replicant in its former group, durably and without a request to any service.</summary>
    Task GiveUpAsync(Handover handover, CancellationToken cancellation);
}
