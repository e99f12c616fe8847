using Cheops.Agent.Replication.Merging.Storage;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>A record at rest is on the shelf, and not in memory.</summary>
public sealed class ShelvedRecordTests : MergingSites
{
    private RecordStore Store => Sites["Site1"].Replication!.Merging.All[0].Store;

    [Fact]
    public async Task Resting_records_leave_memory_and_come_back_for_a_change()
    {
        for (var number = 0; number < 20; number++) await SendAsync(1, "PUT", "{'a':0}", $"/v1/things/n{number}");
        await CutWithAsync("{'a':1,'b':1}");
        await RestAsync();
        Assert.Equal(21, Store.Slots.Count(static slot => slot.IsShelved));

        await SendAsync(1, "PATCH", "{'a':2}");
        await SendAsync(2, "PATCH", "{'b':2}");
        await ExpectAsync("{'a':2,'b':2}");
        await RestAsync();
        Assert.Equal(21, Store.Slots.Count(static slot => slot.IsShelved));
        Assert.Equal(21, Sites["Site1"].Shelf.Count);
    }

    [Fact]
    public async Task Resting_records_are_not_read()
    {
        await SendAsync(1, "PUT", "{'a':1}");
        await RestAsync();
        var reads = Sites["Site1"].Shelf.Reads;

        await Sites.PassAsync(20_000);

        Assert.Equal(reads, Sites["Site1"].Shelf.Reads);
    }

    [Fact]
    public async Task A_record_is_read_once_for_loans_within_each_other()
    {
        await CutWithAsync("{'a':1}");
        await RestAsync();
        var (slot, reads) = (Assert.Single(Store.Slots), Sites["Site1"].Shelf.Reads);

        Store.Transact(() =>
        {
            foreach (var one in Store.Slots)
            {
                using (Store.Shelf.Borrow(one)) Assert.NotNull(one.Record.Base);
                Assert.NotNull(one.Record.Base);
            }
        });

        Assert.Equal((reads + 1, true), (Sites["Site1"].Shelf.Reads, slot.IsShelved));
    }

    [Fact]
    public async Task With_a_full_shelf_records_stay_in_memory_until_there_is_room()
    {
        Sites["Site1"].Shelf.IsFull = true;
        await SendAsync(1, "PUT", "{'a':1}");
        await LinkAsync();
        await SendAsync(2, "PATCH", "{'b':1}");
        await ExpectAsync("{'a':1,'b':1}");
        Assert.False(Assert.Single(Store.Slots).IsShelved);

        Sites["Site1"].Shelf.IsFull = false;
        await RestAsync();
        Assert.True(Assert.Single(Store.Slots).IsShelved);
    }

    [Fact]
    public async Task A_record_that_cannot_be_read_fails_its_change_and_a_restart_finds_it_in_the_log()
    {
        await SendAsync(1, "PUT", "{'a':1}");
        await RestAsync();
        Sites["Site1"].Shelf.FailsReads = true;

        var refused = await Sites.WithTimeAsync(Sites["Site1"].AskAsync(Service, "PATCH", Item, Json, """{"a":2}"""));

        Assert.StartsWith("HTTP/1.1 5", refused.FirstLine, StringComparison.Ordinal);
        Wording.AssertNames(refused.Content, "cannot be read", "disk", "restart");
        Assert.All(Names, name => Assert.Equal(1, (int)Stores[name].Documents[Item]["a"]!));
        await CrashAsync("Site1");
        await StartAsync("Site1");
        await SendAsync(1, "PATCH", "{'a':3}");
        await ExpectAsync("{'a':3}");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_sweep_empties_the_shelf_and_a_start_writes_no_record()
    {
        // More than the log's slack, so that a start which does not know the records' size would compact it.
        for (var number = 0; number < 40; number++)
            await SendAsync(1, "PUT", $"{{'a':'{Noise(number, 60_000)}'}}", $"/v1/things/n{number}");
        await SendAsync(1, "PUT", "{'a':1}");
        await RestAsync();
        Assert.NotEqual(0, Sites["Site1"].Shelf.Count);
        await Sites.PassAsync(70_000);
        Assert.Equal(0, Sites["Site1"].Shelf.Count);

        await CrashAsync("Site1");
        var end = Sites["Site1"].MergeLog!.Tail;
        await StartAsync("Site1");
        await RestAsync();

        Assert.Equal((end, 0, 41), (Sites["Site1"].MergeLog!.Tail, Sites["Site1"].Shelf.Count, Store.Slots.Count(slot => slot.IsShelved)));
        await SendAsync(2, "PATCH", "{'b':2}");
        await ExpectAsync("{'a':1,'b':2}");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Records_that_the_log_alone_has_outlive_compactions_and_dropped_keys()
    {
        await SendAsync(1, "PUT", "{'a':1}");
        await Sites.PassAsync(70_000);
        var begin = Sites["Site1"].MergeLog!.Begin;

        for (var round = 0; round < 40; round++) await SendAsync(1, "PUT", $"{{'a':'{Noise(round, 20_000)}'}}", "/v1/things/b");
        await CrashAsync("Site1");
        await StartAsync("Site1");
        await Sites.PassAsync(70_000);

        Assert.True(Sites["Site1"].MergeLog!.Begin > begin, "the log was compacted");
        await SendAsync(1, "PATCH", "{'b':2}");
        await ExpectAsync("{'a':1,'b':2}");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_log_shrinks_when_its_records_are_deleted()
    {
        for (var number = 0; number < 60; number++)
            await SendAsync(1, "PUT", $"{{'a':'{Noise(number, 70_000)}'}}", $"/v1/things/n{number}");
        await RestAsync();
        Assert.InRange(Sites["Site1"].MergeLog!.DiskBytes, 3_000_000, 4 * 3_000_000);

        for (var number = 0; number < 60; number++) await SendAsync(1, "DELETE", path: $"/v1/things/n{number}");
        await RestAsync();

        Assert.All(Names, name => Assert.InRange(Sites[name].MergeLog!.DiskBytes, 1, MergeStorage.MergeLogSlack));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_large_document_is_written_about_twice_for_each_change_and_is_read_back()
    {
        const int Count = 10, Rounds = 3, Size = 100_000;
        static string Document(int number, int version) => $"{{'version':{version}"
            + string.Concat(Enumerable.Range(0, Size / 100).Select(at => $",'f{at}':'{Noise((number * Size) + at, 90)}'")) + "}";
        async Task PutAllAsync(int version)
        {
            for (var number = 0; number < Count; number++)
                await SendAsync(1, "PUT", Document(number, version), number == 0 ? Item : $"/v1/things/n{number}");
        }

        await PutAllAsync(0);
        var before = Sites["Site1"].MergeLog!.Tail;

        for (var version = 1; version <= Rounds; version++) await PutAllAsync(version);

        Assert.InRange((Sites["Site1"].MergeLog!.Tail - before) / (Count * Rounds), Size, 2.5 * Size);
        await CrashAsync("Site1");
        await StartAsync("Site1");
        await SendAsync(1, "PATCH", "{'version':9}");
        await ExpectAsync(Document(0, 9));
    }

    // Text that compression shrinks by a quarter only.
    private static string Noise(int seed, int length)
    {
        var bytes = new byte[length];
        new Random(seed).NextBytes(bytes);
        return System.Buffers.Text.Base64Url.EncodeToString(bytes)[..length];
    }

    private Task RestAsync() => Sites.PassAsync(10_000);
}
