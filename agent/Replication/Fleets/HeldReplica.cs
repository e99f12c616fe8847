using System.Collections.Immutable;
using Cheops.Agent.Fleets.State;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>What a holding has of this site's replica (<see cref="Holding.Local"/>).</summary>
/// <param name="Record">Its record, which the index mirrors.</param>
/// <param name="Actor">The user that reads and deletes it.</param>
/// <param name="Expires">Whether its service removes it when it has run.</param>
internal sealed record HeldReplica(ReplicantRecord Record, Actor Actor, bool Expires = false)
{
    /// <summary>The users whose values the site has refused since the replica was last whole.</summary>
    public ImmutableArray<Actor> Refused { get; init; } = [];

    /// <summary>The group of a fleet's records. No protocol knows it, so none takes them for its own.</summary>
    public static GroupId GroupOf(string fleet) => GroupId.Of(["fleet(", fleet]);

    public ReadOnlyMemory<byte> Encode() => Refused.Aggregate(
        Actor.Write(new EntryWriter().Bytes(Record.Encode().Span)).Byte(Expires ? (byte)1 : (byte)0),
        static (writer, user) => user.Write(writer)).Written;

    /// <exception cref="IOException">It is malformed.</exception>
    public static HeldReplica Of(Holding held) =>
        TryRead(held) ?? throw new IOException($"the record of {held.Entry.Address} cannot be read");

    /// <summary>Null when it is malformed.</summary>
    public static HeldReplica? TryRead(Holding held)
    {
        var reader = new EntryReader(held.Local);
        var (record, actor) = (ReplicantRecord.Decode(reader.Bytes(Bounds.GroupEntrySizeMax)), Actor.Read(ref reader));
        var (expires, refused) = (reader.Byte() != 0, new List<Actor>());
        while (!reader.Failed && !reader.IsWhole) refused.Add(Actor.Read(ref reader));
        return record is null ? null : new(record, actor, expires) { Refused = [.. refused] };
    }
}
