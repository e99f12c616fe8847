using Cheops.Proto.Links;

namespace Cheops.Agent.Mesh.Protocol;

/// <summary>The queues of a link. They take turns, a frame each.</summary>
internal enum TrafficClass : byte
{
    /// <summary>Small messages, and small writes of streams that send little.</summary>
    Small,

    /// <summary>Such writes on the bulk lane: the events of an old watch.</summary>
    SmallBulk,

    /// <summary>Large messages and openings. They go in parts, one after the other.</summary>
    Parted,

    /// <summary>The other writes on the control lane.</summary>
    Medium,

    /// <summary>The other writes on the bulk lane.</summary>
    Bulk,
}

/// <summary>A message, or one write of a stream, until all of it is in frames. Guarded by the link's lock.</summary>
internal sealed class Outgoing
{
    public const int ClassCount = (int)TrafficClass.Bulk + 1;

    public required FrameKind Kind { get; set; }

    public required TrafficClass Class { get; init; }

    public LinkLane Lane => Class is TrafficClass.SmallBulk or TrafficClass.Bulk ? LinkLane.Bulk : LinkLane.Control;

    /// <summary>Null for a message.</summary>
    public LinkStream? Stream { get; init; }

    /// <summary>What is left of the message or the opening, which the peer takes as a whole.</summary>
    public ReadOnlyMemory<byte> Whole { get; set; }

    /// <summary>Bytes of it that have gone as parts.</summary>
    public int Parted { get; set; }

    /// <summary>What is left of the stream's bytes.</summary>
    public ReadOnlyMemory<byte> Data { get; set; }

    /// <summary>Where <see cref="Data"/> begins in the stream.</summary>
    public long Offset { get; set; }

    public bool IsEnd { get; init; }

    public ulong Channel { get; init; }

    public uint TimeToLiveMs { get; init; }

    /// <summary>Since when it waits for its next turn.</summary>
    public long QueuedUs { get; set; }

    /// <summary>Whether it has gone or was given up. Its bytes are their owner's again.</summary>
    public bool IsOver { get; set; }

    /// <summary>Tells whether a message that had to wait has gone.</summary>
    public TaskCompletionSource<bool>? Sent { get; set; }
}
