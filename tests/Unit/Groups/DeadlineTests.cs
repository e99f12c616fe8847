using Cheops.Raft.Groups;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Groups;

public sealed class DeadlineTests
{
    [Theory]
    [InlineData(4_000, 6_000)]
    [InlineData(9_500, 1_000)]
    [InlineData(12_000, 1_000)]
    public void What_is_left_is_never_so_little_that_a_wait_for_it_would_end_at_once(int passedMicroseconds, int leftMicroseconds)
    {
        var time = new FakeTimeProvider();
        var deadline = new Deadline(time, TimeSpan.FromMilliseconds(10));
        time.Advance(TimeSpan.FromMicroseconds(passedMicroseconds));
        Assert.Equal(TimeSpan.FromMicroseconds(leftMicroseconds), deadline.Left);
        Assert.False(new TaskCompletionSource().Task.WaitAsync(deadline.Left, time).IsCompleted);
    }
}
