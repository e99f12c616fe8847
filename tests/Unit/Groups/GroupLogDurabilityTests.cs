using Cheops.Proto.Operations;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A site acknowledges only what its disk has synced, since other sites count on it after a power failure.</summary>
public sealed class GroupLogDurabilityTests
{
    private static readonly LoggedEntry[] One = [LoggedEntry.Make(1, EntryKind.Proposed, 0, "one"u8)];

    private readonly MemoryOperationLog _disk = new(syncsByItself: false);
    private readonly GroupLog _group;

    public GroupLogDurabilityTests() => _group = new GroupLog(new GroupId(1), _disk, new RecoveredGroup(), new RecentBudget(), 0);

    [Fact]
    public Task A_follower_acknowledges_an_entry_only_after_the_sync() => CompletesOnlyAfterSyncAsync(TakeAsync());

    [Fact]
    public Task An_entry_that_is_sent_again_waits_for_the_sync_too() =>
        CompletesOnlyAfterSyncAsync(TakeAsync(), TakeAsync());

    [Fact]
    public Task A_vote_is_given_only_after_the_sync() => CompletesOnlyAfterSyncAsync(_group.VoteAsync(1, "A").AsTask());

    [Fact]
    public async Task A_leader_commits_its_entry_only_after_the_sync()
    {
        await CompletesOnlyAfterSyncAsync(_group.VoteAsync(1, "A").AsTask());
        var index = await _group.TryAppendAsync(1, EntryKind.Proposed, "one"u8.ToArray());
        var commit = _group.CommitAsync(index).AsTask();
        Assert.Equal(0, _group.CommitIndex);
        await CompletesOnlyAfterSyncAsync(commit);
        Assert.Equal(index, _group.CommitIndex);
    }

    // The log in memory has no threads: whatever does not wait for the sync has completed when its call returns.
    private async Task CompletesOnlyAfterSyncAsync(params Task[] calls)
    {
        Assert.All(calls, call => Assert.False(call.IsCompleted));
        _disk.Sync();
        await Task.WhenAll(calls).WaitAsync(TimeSpan.FromMinutes(1));
    }

    private async Task TakeAsync()
    {
        await _group.TakeAsync(1, One);
        await _group.WaitEntryDurableAsync(1);
    }
}
