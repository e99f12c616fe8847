namespace Cheops.Raft.Protocol;

/// <summary>A follower's verdict on entries or on a piece of a snapshot, as it travels.</summary>
internal enum AppendResult : byte
{
    Rejected = 0,
    Taken = 1,

    /// <summary>Taken, and the append has reached an entry of the leader's own term.</summary>
    TakenWithLeaderTerm = 2,
}
