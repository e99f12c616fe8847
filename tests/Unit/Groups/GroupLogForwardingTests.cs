using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Raft.Founding;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Groups;

/// <summary>What a group writes forward is all that it needs, at whatever moment.</summary>
public sealed class GroupLogForwardingTests
{
    private readonly MemoryOperationLog _log = new();

    private static FoundingRecord Founding(int generation) =>
        FoundingRules.Begin([new RosterEntry("A", Incarnation.Of("A-1")), new RosterEntry("B", Incarnation.Of("B-1"))], false,
            "A") with
        { IsOpen = true, Generation = generation };

    [Fact]
    public async Task A_snapshot_that_is_being_taken_over_and_the_newest_roster_are_known_after_a_crash()
    {
        var id = Founding(1).Founding.Id;
        var group = new GroupLog(id, _log, new RecoveredGroup(), new RecentBudget(), 0);
        await group.RecordFoundingAsync(Founding(1));
        await group.VoteAsync(3, "B");
        await group.TakeAsync(1, [LoggedEntry.Make(3, EntryKind.Proposed, 0, "one"u8)]);
        await group.RecordRestoringAsync(10, 3);
        await group.RecordFoundingAsync(Founding(2));

        // Whoever forwards may have looked at the roster before it was changed.
        var before = _log.DurableUntil;
        var oldest = await group.ForwardAsync(before, 1, Founding(1));
        Assert.True(oldest >= before);
        await _log.TruncateAsync(oldest);

        var recovery = new GroupLogRecovery();
        var log = _log.Crash(new Random(1), recovery.Visit);
        var recovered = recovery.Groups[id];
        recovered.Complete();
        Assert.Equal((10L, 3L), recovered.Restoring);
        Assert.Equal(2, recovered.Founding!.Generation);
        Assert.Equal((3L, "B"), (recovered.Term, recovered.VotedFor));
        Assert.Equal((1L, 1L), (recovered.Entries.First, recovered.Entries.Last));

        // And after another one, when it was written forward by who had only found it.
        oldest = await new GroupLog(id, log, recovered, new RecentBudget(), 0).ForwardAsync(log.DurableUntil, 1, recovered.Founding);
        await log.TruncateAsync(oldest);
        recovery = new GroupLogRecovery();
        log.Crash(new Random(2), recovery.Visit);
        recovery.Groups[id].Complete();
        Assert.Equal((10L, 3L), recovery.Groups[id].Restoring);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(6)]
    public async Task Entries_that_were_written_forward_are_not_lacking(long neededFrom)
    {
        await ForwardFiveOfEightAsync(neededFrom);
        var recovery = new GroupLogRecovery();
        _log.Crash(new Random(1), recovery.Visit);

        Assert.False(recovery.Lacks(_ => neededFrom));
        Assert.True(recovery.Lacks(_ => neededFrom - 1));
        Assert.Equal((neededFrom, 8L), CompleteEntriesOf(recovery));
    }

    // From --recovery 1: 112 at 167b6770. Only the entries that were not written forward are left, and the first gives its term.
    [Theory]
    [InlineData(3)]
    [InlineData(5)]
    public async Task A_group_begins_after_entries_that_a_damaged_log_has_lost(ulong firstLost)
    {
        await ForwardFiveOfEightAsync(neededFrom: 3);
        var recovery = new GroupLogRecovery();
        _log.Crash(new Random(1), (long position, in LogRecord record, ReadOnlySpan<byte> payload) =>
        {
            if (record.Kind != (byte)GroupRecordKind.EntryAgain || record.Index < firstLost) recovery.Visit(position, record, payload);
        });

        Assert.True(recovery.Lacks(static _ => 6));
        Assert.False(recovery.Lacks(static _ => 7));
        Assert.Equal((7L, 8L), CompleteEntriesOf(recovery));
        Assert.Equal(6, recovery.Groups.Values.Single().Entries.SnapshotTerm);
    }

    private static (long First, long Last) CompleteEntriesOf(GroupLogRecovery recovery)
    {
        var group = recovery.Groups.Values.Single();
        group.Complete();
        return (group.Entries.First, group.Entries.Last);
    }

    // Each entry has its index as its term.
    private async Task ForwardFiveOfEightAsync(long neededFrom)
    {
        var group = new GroupLog(Founding(1).Founding.Id, _log, new RecoveredGroup(), new RecentBudget(), 0);
        await group.RecordFoundingAsync(Founding(1));
        var before = 0L;
        for (var index = 1; index <= 8; index++)
        {
            await group.TakeAsync(index, [LoggedEntry.Make(index, EntryKind.Proposed, 0, "entry"u8)]);
            await group.WaitEntryDurableAsync(index);
            if (index == 5) before = _log.DurableUntil;
        }

        await group.CommitAsync(8);
        await _log.TruncateAsync(await group.ForwardAsync(before, neededFrom, Founding(1)));
    }

    [Fact]
    public async Task What_would_be_written_again_is_told_before()
    {
        var id = Founding(1).Founding.Id;
        var group = new GroupLog(id, _log, new RecoveredGroup(), new RecentBudget(), 0);
        await group.RecordFoundingAsync(Founding(1));
        for (var index = 1; index <= 10; index++)
            await group.TakeAsync(index, [LoggedEntry.Make(1, EntryKind.Proposed, 0, new byte[1000])]);
        await group.CommitAsync(10);
        var before = _log.DurableUntil;
        foreach (var neededFrom in new[] { 11, 8, 1 })
        {
            var told = await group.SizeToForwardAsync(before, neededFrom, long.MaxValue);
            var tail = _log.Tail;
            if (neededFrom == 1) await group.ForwardAsync(before, neededFrom, Founding(1));
            Assert.InRange(told, Math.Max(_log.Tail - tail, (11 - neededFrom) * 1000), ((11 - neededFrom) * 1200) + 1000);
        }

        Assert.InRange(await group.SizeToForwardAsync(_log.DurableUntil, 1, 2000), 2001, 5000);
    }
}
