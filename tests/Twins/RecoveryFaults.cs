using Cheops.Raft;

namespace Cheops.Tests.Twins;

/// <summary>What may be wrong with what a start finds of the groups.</summary>
internal static class RecoveryFaults
{
    /// <summary>
    /// The start does not know how far its groups were committed, so all that was applied comes again after the replay. A real crash
    /// forgets that only of the last entries.
    /// </summary>
    public static void ForgetCommits(this GroupLogRecovery recovery)
    {
        foreach (var group in recovery.Groups.Values) group.CommitIndex = 0;
    }
}
