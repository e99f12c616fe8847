namespace Cheops.Raft.Protocol;

/// <summary>A voter's verdict on a candidate, as it travels.</summary>
internal enum VoteResult : byte
{
    Refused = 0,
    Granted = 1,

    /// <summary>Ends a pre-vote, whatever the others say. No agent sends it.</summary>
    RefusedByLeader = 2,
}
