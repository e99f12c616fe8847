namespace Cheops.Tests.Unit.Running;

public sealed class OnThePoolTests
{
    [Fact]
    public async Task No_thread_is_started_for_an_await()
    {
        for (var hop = 0; hop < 3; hop++)
        {
            await Task.Yield();
            Assert.True(Thread.CurrentThread.IsThreadPoolThread);
        }
    }
}
