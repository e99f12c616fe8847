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

    private Task RestAsync() => Sites.PassAsync(10_000);
}
