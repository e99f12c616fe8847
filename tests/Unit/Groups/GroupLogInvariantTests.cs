using Cheops.Proto.Operations;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Tests.Simulation;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Groups;

/// <summary>What must never happen to a group's log is noticed when it does.</summary>
public sealed class GroupLogInvariantTests
{
    private readonly GroupLog _log = new(new GroupId(1), new MemoryOperationLog(), new RecoveredGroup(), new RecentBudget(), 0);

    private static string Broken(Func<ValueTask> act)
    {
        var told = new List<string>();
        BrokenInvariants.Told(broken => told.Add(broken.Message), () => act().AsTask().Exception);
        return Assert.Single(told);
    }

    [Fact]
    public async Task A_second_vote_in_a_term()
    {
        await _log.VoteAsync(2, "A");
        await _log.VoteAsync(2, "A");
        Assert.Contains("voted for A in term 2, and now for B", Broken(() => _log.VoteAsync(2, "B")), StringComparison.Ordinal);
        Assert.Contains("goes back from term 2 to 1", Broken(() => _log.VoteAsync(1, null)), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_entry_of_an_earlier_term_than_the_one_before()
    {
        await _log.TakeAsync(1, [LoggedEntry.Make(3, EntryKind.Proposed, 0, "one"u8)]);
        Assert.Contains("has term 2, and the one before it term 3",
            Broken(() => _log.TakeAsync(2, [LoggedEntry.Make(2, EntryKind.Proposed, 0, "two"u8)])), StringComparison.Ordinal);
    }
}
