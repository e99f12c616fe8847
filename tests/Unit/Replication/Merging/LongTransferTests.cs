using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Replication.Merging;

/// <summary>A site that gets many whole records holds its group's lock for a few at a time, and still takes all or none.</summary>
public sealed class LongTransferTests : MergingSites
{
    private const int Count = 300;

    private RecordStore Store => Sites["Site2"].Replication!.Merging.All[0].Store;

    [Fact]
    [Trait("Tier", "full")]
    public async Task Other_work_runs_between_its_steps_and_nothing_is_executed_or_durable_before_its_end()
    {
        await FallBehindAsync();
        var (counts, tail) = (new SortedSet<int>(), 0L);
        var watching = WatchAsync(() =>
        {
            if (counts.Count == 0) tail = Sites["Site2"].MergeLog!.Tail;
            counts.Add(Store.SlotCount);
            Assert.Single(Stores["Site2"].Documents);
            Assert.Equal(tail, Sites["Site2"].MergeLog!.Tail);
            _ = Store.SyncAsync();
        });

        await LinkAsync();

        await watching;
        Assert.Contains(counts, static count => count is > 1 and < Count);
        Assert.Equal(Count + 1, Stores["Site2"].Documents.Count);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_change_that_a_client_makes_meanwhile_reaches_all_sites()
    {
        await FallBehindAsync();
        Task? sent = null;
        var watching = WatchAsync(() => sent ??= Sites["Site2"].AskAsync(Service, "PATCH", Item, Json, """{"b":2}"""));

        await LinkAsync();

        await watching;
        await sent!;
        await ExpectAsync("{'a':2,'b':2}");
        Assert.All(Stores.Values, store => Assert.Equal(Count + 1, store.Documents.Count));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_site_that_has_lost_its_records_takes_them_in_steps_and_never_has_a_forgotten_report_without_the_mark()
    {
        await FallBehindAsync();
        await LinkAsync();
        Cut();
        await CrashAsync("Site2");
        Sites["Site2"].MergeLog = null;
        await StartAsync("Site2");
        Sites["Site2"].Replication!.Merging.Open([.. Names]);
        var counts = new SortedSet<int>();
        var watching = WatchAsync(() =>
        {
            if (!counts.Add(Store.SlotCount)) return;
            Assert.DoesNotContain(Store.Slots, static slot => !slot.Record.ProgressOf("Site2").Deviates(Deviation.Unverified));
        });

        await ExpectAsync("{'a':2}");

        await watching;
        Assert.Contains(counts, static count => count is > 1 and < Count);
        Assert.Equal(Count + 1, Store.SlotCount);
    }

    private async Task FallBehindAsync()
    {
        await CutWithAsync("{'a':1}");
        await SendAsync(1, "PATCH", "{'a':2}");
        for (var number = 0; number < Count; number++) await SendAsync(1, "PUT", "{'a':0}", $"/v1/things/n{number}");

        // As after more changes than the deltas that are kept.
        var sender = Sites["Site1"].Replication!.Merging.All[0].Store;
        lock (sender.Gate) sender.Tail.DropWhile(static _ => true);
    }

    // It looks when other work can run during the transaction. The scheduler picks by chance, so there are many who look.
    private async Task WatchAsync(Action look)
    {
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Store.FactChanged += (_, _, _) =>
        {
            if (Store.LongTransaction is not null) begun.TrySetResult();
        };
        await Task.WhenAll(Enumerable.Range(0, 200).Select(async _ =>
        {
            await begun.Task.OrCancelled(TimeSpan.FromSeconds(2), Sites.Time, CancellationToken.None);
            for (; Store.LongTransaction is not null; await Task.Yield()) look();
        }));
    }
}
