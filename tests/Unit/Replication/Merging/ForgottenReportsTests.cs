using Cheops.Agent.Identity;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Merging.Sync;
using Cheops.Proto.Operations;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>Site A has lost data, and takes whole records from B, one in each step.</summary>
public sealed class ForgottenReportsTests
{
    private static readonly ReplicantKey First = new("s", "/c", "1"), Second = new("s", "/c", "2");

    private readonly RecordStore _before = StoreOf("A", writer: 1), _other = StoreOf("B", writer: 2);

    [Fact]
    public async Task A_machine_that_is_reverted_with_its_memory_gets_all_facts_of_its_own_writer()
    {
        Create(_before, First);
        Create(_before, Second);
        await SendAsync(_before, _other);
        var reverted = StoreOf("A", writer: 1);

        await SendAsync(_other, reverted);

        Assert.All([First, Second], key => Assert.NotNull(reverted.Find(key)?.Record.Base));
        Assert.All(reverted.Slots, static slot => Assert.True(slot.Record.ProgressOf("A").Deviates(Deviation.Unverified)));
        Assert.False(reverted.Tail.Reaches(VersionVector.Empty));
    }

    [Fact]
    public async Task A_report_that_is_made_between_two_steps_hides_no_doubt_of_a_forgotten_one()
    {
        Create(_other, First);
        var create = Create(_other, Second);
        var restored = StoreOf("A", writer: 3);
        await SendAsync(_other, _before);
        await SendAsync(_other, restored);
        _before.Edit(First, edit => edit.Pass(edit.Record.Base!));
        _before.Edit(Second, edit =>
        {
            edit.Pass(create, new(create.Dot, UnappliedState.InDoubt, new(0, "", "")));
            edit.Replica = new(create.Replicant!.WithReplicaOf("A", "2", ""), [create.Dot]);
            edit.NoteTouched(["/stock"]);
        });
        await SendAsync(_before, _other);

        await SendAsync(_other, restored, afterFirstStep: () => restored.Edit(Second, static edit => edit.Mark(Deviation.Reordered)));

        var progress = restored.Find(Second)!.Record.ProgressOf("A");
        Assert.Equal((UnappliedState.InDoubt, "/stock"), (Assert.Single(progress.Unapplied).Kind, Assert.Single(progress.Touched)));
    }

    private static RecordStore StoreOf(string site, long writer)
    {
        var storage = new MergeStorage(static (_, _) => new MemoryOperationLog(), Exists: false) { StepRecordsMax = 1, TailSizeMax = 0 };
        return new(site, ["A", "B"], new(storage, null!, null!, Keyring.InMemory()), writer);
    }

    private static Change Create(RecordStore store, ReplicantKey key)
    {
        var replicant = new ReplicantRecord { Key = key, Resource = "r", Group = store.Id }.WithReplicaOf(store.Site, key.MetaId, "");
        var create = new Change { Kind = ChangeKind.Create, Id = new(1), Author = new("u", store.Site, 7), Replicant = replicant };
        store.Edit(key, edit => edit.Replica = new(replicant, [edit.Make(create).Dot]));
        return store.Find(key)!.Record.Base!;
    }

    private static Task SendAsync(RecordStore from, RecordStore to, Action? afterFirstStep = null)
    {
        var transfer = Transfer.Decode(Transfer.Encode(from, to.Seen, null, out _))!;
        Assert.NotNull(transfer.Unchanged);
        var steps = transfer.StepsFor(to);
        if (afterFirstStep is not null) steps.Insert(1, afterFirstStep);
        return to.TransactInStepsAsync(steps, transfer.Seen.Highest);
    }
}
