using Cheops.Agent.Support;
using CsCheck;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Support;

/// <summary>A bounded map whose entries expire.</summary>
public sealed class ExpiringMapTests
{
    private const int LifetimeMs = 10;

    private enum Call
    {
        Set,
        TrySet,
        Remove,
        TryGet,
        IsFull,
        ToArray,
    }

    // Most reads drop the expired entries, so each step makes one call only.
    [Fact]
    public void Any_calls_give_what_a_list_of_the_live_entries_gives()
    {
        var steps = Gen.Select(Gen.Enum<Call>(), Gen.Int[0, 5], Gen.Int[0, 3]).Array[1, 80];
        Gen.Select(Gen.Int[1, 4], steps).Sample(
            (capacity, calls) =>
            {
                var time = new FakeTimeProvider();
                var map = new ExpiringMap<int, int>(capacity, TimeSpan.FromMilliseconds(LifetimeMs), time);
                var (model, nowMs, value) = (new List<(int Key, int Value, int SetAtMs)>(), 0, 0);
                foreach (var (call, key, passedMs) in calls)
                {
                    time.Advance(TimeSpan.FromMilliseconds(passedMs));
                    (nowMs, value) = (nowMs + passedMs, value + 1);
                    model.RemoveAll(entry => nowMs - entry.SetAtMs >= LifetimeMs);
                    var known = model.Find(entry => entry.Key == key).Value;
                    if (call is Call.Set or Call.TrySet or Call.Remove) model.RemoveAll(entry => entry.Key == key);
                    switch (call)
                    {
                        case Call.Set:
                            map.Set(key, value);
                            if (model.Count == capacity) model.RemoveAt(0);
                            model.Add((key, value, nowMs));
                            break;
                        case Call.TrySet:
                            Assert.Equal(model.Count < capacity, map.TrySet(key, value));
                            if (model.Count < capacity) model.Add((key, value, nowMs));
                            break;
                        case Call.Remove:
                            // An expired entry that nothing has dropped yet counts as removed, too.
                            Assert.True(map.Remove(key) || known == 0);
                            Assert.False(map.Remove(key));
                            break;
                        case Call.TryGet:
                            Assert.Equal((known > 0, known, known), (map.TryGet(key, out var found), found, map.Find(key)));
                            Assert.Equal(model.Count > 0, map.MayHaveAny);
                            break;
                        case Call.IsFull:
                            Assert.Equal(model.Count == capacity, map.IsFull);
                            break;
                        case Call.ToArray:
                            Assert.Equal(model.Select(entry => (entry.Key, entry.Value)), map.ToArray());
                            break;
                    }

                    Assert.True(map.MayHaveAny || model.Count == 0);
                }
            },
            iter: 300);
    }

    [Fact]
    public void An_entry_with_the_longest_lifetime_stays_until_it_is_evicted()
    {
        var time = new FakeTimeProvider();
        var map = new ExpiringMap<string, string>(1, TimeSpan.MaxValue, time);
        map.Set("a", "first");
        time.Advance(TimeSpan.FromDays(36500));
        Assert.Equal("first", map.Find("a"));
        map.Set("b", "second");
        Assert.Equal([("b", "second")], map.ToArray());
    }
}
