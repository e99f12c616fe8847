using System.Text;
using Cheops.Raft;
using Cheops.Raft.Founding;
using Cheops.Raft.Log;
using Cheops.Raft.Protocol;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Groups;

/// <summary>A start finds all entries that a group needs, wherever reclaiming has cut its log.</summary>
public sealed class GroupLogRecoveryPropertyTests
{
    private static readonly FoundingRecord Founding =
        FoundingRules.Begin([new RosterEntry("A", Incarnation.Of("A-1")), new RosterEntry("B", Incarnation.Of("B-1"))], false, "A");

    [Fact]
    public async Task A_log_without_damage_lacks_nothing_after_any_appends_overwrites_snapshots_and_reclaiming()
    {
        foreach (var seed in TestSeed.All())
        {
            var chance = new Random(seed);
            for (var run = 0; run < 2_000; run++)
            {
                var follower = new Follower(chance);
                try
                {
                    await follower.RunAsync(steps: 30);
                }
                catch (Exception e) when (e is InvalidDataException or Xunit.Sdk.XunitException)
                {
                    Assert.Fail($"{e.Message}\nafter {string.Join(", ", follower.Done)}\n{TestSeed.Advice(seed)}");
                }
            }
        }
    }

    private sealed class Follower
    {
        private readonly Random _chance;

        // The term of each entry that the group has had, by its index.
        private readonly List<long> _terms = [0];
        private readonly List<long> _boundaries = [];
        private MemoryOperationLog _log = new();
        private GroupLog _group;
        private long _neededFrom = 1;
        private long _term = 1;

        // The last entry that a leader has committed. No later leader replaces it, although a start may have forgotten the commit.
        private long _settled;

        public Follower(Random chance) =>
            (_chance, _group) = (chance, new GroupLog(Founding.Founding.Id, _log, new RecoveredGroup(), new RecentBudget(), 0));

        public List<string> Done { get; } = [];

        private int Last => _terms.Count - 1;

        public async Task RunAsync(int steps)
        {
            await _group.RecordFoundingAsync(Founding);
            for (; steps > 0; steps--)
            {
                _boundaries.Add(_log.DurableUntil);
                await (_chance.Next(13) switch
                {
                    < 5 => TakeAsync(Last + 1),
                    5 => TakeAsync(Between(_settled + 1, Last + 1), isOfNewLeader: true),
                    6 => CommitAsync(),
                    7 => TakeSnapshotAsync(),
                    8 => BreakOffSnapshotAsync(),
                    < 12 => ReclaimAsync(),
                    _ => RestartAsync(),
                });
            }

            await RestartAsync();
        }

        private int Between(long least, long most) => _chance.Next((int)least, (int)most + 1);

        private async Task TakeAsync(int index, bool isOfNewLeader = false)
        {
            if (isOfNewLeader) _term++;
            Done.Add($"entry {index} of term {_term}");
            _terms.RemoveRange(index, _terms.Count - index);
            _terms.Add(_term);
            await _group.TakeAsync(index, [LoggedEntry.Make(_term, EntryKind.Proposed, 0, Encoding.ASCII.GetBytes($"{index}/{_term}"))]);
            await _group.WaitEntryDurableAsync(index);
        }

        private async Task CommitAsync()
        {
            await _group.CommitAsync(_settled = Between(_settled, Last));
            _neededFrom = Between(_neededFrom, _group.CommitIndex + 1);
            Done.Add($"commit {_group.CommitIndex}, needed from {_neededFrom}");
        }

        // The snapshot ends at an entry that the log has, at one of another term, or beyond the log. A crash may come before its
        // record.
        private async Task TakeSnapshotAsync()
        {
            var index = Between(_settled + 1, Last + 2);
            _settled = index;
            if (index > Last || _chance.Next(2) == 0)
            {
                while (Last < index) _terms.Add(0);
                _terms.RemoveRange(index, _terms.Count - index);
                _terms.Add(++_term);
            }

            Done.Add($"snapshot {index} of term {_terms[index]}");
            await _group.RecordRestoringAsync(index, _terms[index]);
            _neededFrom = index + 1;
            await (_chance.Next(3) == 0 ? RestartAsync() : _group.ReplaceAsync(index, _terms[index]));
        }

        private async Task BreakOffSnapshotAsync()
        {
            if (_settled == Last) return;
            _settled = Between(_settled + 1, Last);
            Done.Add($"snapshot {_settled} breaks off");
            await _group.RecordRestoringAsync(_settled, _terms[(int)_settled]);
        }

        // Another group may need the log from an earlier record on.
        private async Task ReclaimAsync()
        {
            var before = Between(0, _boundaries.Count - 1);
            var oldest = await _group.ForwardAsync(_boundaries[before], _neededFrom, Founding);
            var cut = Between(0, _boundaries.FindLastIndex(position => position <= oldest));
            await _log.TruncateAsync(_boundaries[cut]);
            Done.Add($"forward before step {before}, cut before step {cut}");
        }

        private async Task RestartAsync()
        {
            Done.Add("restart");
            var recovery = new GroupLogRecovery();
            _log = _log.Crash(_chance, recovery.Visit);
            Assert.False(recovery.Lacks(_ => _neededFrom), "the log is taken for too short");
            var recovered = recovery.Groups.Values.Single();
            if (recovered.Restoring is { } restoring && _neededFrom == restoring.Index + 1)
                recovered.TakeSnapshot(restoring.Index, restoring.Term);
            recovered.Complete();
            _group = new GroupLog(Founding.Founding.Id, _log, recovered, new RecentBudget(), _neededFrom - 1);

            Assert.Equal((Last, _terms[Last]), _group.Last);
            Assert.Equal(_terms[(int)_group.FirstIndex - 1], _group.TermOf(_group.FirstIndex - 1));
            for (var index = (int)_group.FirstIndex; index <= Last; index++)
                Assert.Equal($"{index}/{_terms[index]}", Encoding.ASCII.GetString((await _group.ReadAsync(index)).Data.Span));
        }
    }
}
