using Cheops.Agent.Support;

namespace Cheops.Tests.Unit.Support;

public sealed class TurnsTests
{
    private readonly Turns<string> _turns = new();

    [Fact]
    public async Task A_key_is_granted_in_the_order_of_asking_and_other_keys_do_not_wait()
    {
        var first = await _turns.TakeAsync("a", default);
        var (second, third) = (_turns.TakeAsync("a", default), _turns.TakeAsync("a", default));
        using var other = await _turns.TakeAsync("b", default);
        Assert.False(first.HasWaited || other.HasWaited || second.IsCompleted);

        first.Dispose();
        Assert.True((await second).HasWaited);
        Assert.False(third.IsCompleted);
        (await second).Dispose();
        Assert.True(_turns.IsTaken("a"));
        (await third).Dispose();
        Assert.False(_turns.IsTaken("a"));
    }

    [Fact]
    public async Task Work_behind_a_cancelled_wait_still_waits_for_the_holder()
    {
        using var cancellation = new CancellationTokenSource();
        var holder = await _turns.TakeAsync("a", default);
        var (cancelled, last) = (_turns.TakeAsync("a", cancellation.Token), _turns.TakeAsync("a", default));

        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        Assert.False(await last.EndsWithinAsync(TimeSpan.FromMilliseconds(50), TimeProvider.System));

        holder.Dispose();
        (await last).Dispose();
        Assert.False(_turns.IsTaken("a"));
    }

    [Fact]
    public async Task A_hold_waits_for_the_keys_that_it_covers_and_keeps_new_ones_out()
    {
        var taken = await _turns.TakeAsync("in/a", default);
        var hold = _turns.HoldAsync(static key => key.StartsWith("in/", StringComparison.Ordinal));
        var later = _turns.TakeAsync("in/b", default);
        using var outside = await _turns.TakeAsync("out/a", default);
        Assert.False(hold.IsCompleted);

        taken.Dispose();
        await hold;
        Assert.False(later.IsCompleted);
        (await hold).Dispose();
        (await later).Dispose();
    }

    [Fact]
    public async Task The_owner_hears_of_an_end_under_its_lock_when_the_key_is_free()
    {
        var (gate, heard) = (new Lock(), new List<(string Key, bool IsLocked, bool IsTaken)>());
        Turns<string> turns = null!;
        turns = new(gate, key => heard.Add((key, gate.IsHeldByCurrentThread, turns.IsTaken(key))));

        (await turns.TakeAsync("a", default)).Dispose();

        Assert.Equal([("a", true, false)], heard);
    }
}
