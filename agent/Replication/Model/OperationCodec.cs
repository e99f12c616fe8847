using Cheops.Agent.Calls.Agents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>An operation in a call between agents, where it stands for a request or a user. It travels as the entry of a log.</summary>
internal static class OperationCodec
{
    /// <summary>For a body that is one operation, and malformed unless that is valid.</summary>
    public static Codec<Operation> Where(Predicate<Operation> isValid) =>
        new(Encode, body => Decode(body) is { } operation && isValid(operation) ? operation : null);

    /// <summary>Writes an operation as one field of a body.</summary>
    public static EntryWriter Write(EntryWriter writer, Operation operation) => writer.Bytes(Encode(operation).Span);

    /// <summary>Reads such a field; null if it is malformed.</summary>
    public static Operation? Read(ref EntryReader reader) => Decode(reader.Bytes(Bounds.GroupEntrySizeMax));

    private static ReadOnlyMemory<byte> Encode(Operation operation) => new ProposedEntry(operation).Encode();

    private static Operation? Decode(ReadOnlyMemory<byte> entry) => (GroupEntry.Decode(entry) as ProposedEntry)?.Operation;
}
