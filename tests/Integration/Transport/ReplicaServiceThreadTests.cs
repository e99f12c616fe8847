using System.Collections.Frozen;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Transport;
using Cheops.Tests.Integration.Support;

namespace Cheops.Tests.Integration.Transport;

public sealed class ReplicaServiceThreadTests
{
    [Fact]
    public async Task Replication_reads_a_response_off_the_thread_that_serves_the_clients()
    {
        using var echo = new EchoService();
        using var deadlines = new Deadlines(TimeProvider.System);
        await using var pool = new UpstreamPool(
            async (_, cancellation) => new BufferedChannel(await TcpDialer.ConnectAsync("127.0.0.1", echo.Port, cancellation)),
            deadlines,
            TimeProvider.System);
        var local = new LocalService("echo", ProfileLoader.Combine([], out _).For("echo"), pool);
        var service = new PooledReplicaService("Here", new[] { local }.ToFrozenDictionary(static one => one.Name));

        // A response that is there before it is awaited would pass anyway.
        for (var again = 0; again < 50; again++)
        {
            var (status, thread) = await Task.Run(async () =>
            {
                var reply = await service.SendAsync(new("echo", "GET", "/version"u8.ToArray(), "Host: echo\r\n"u8.ToArray()), default);
                return (reply.Response?.Status, Thread.CurrentThread.Name);
            });
            Assert.Equal(200, status);
            Assert.DoesNotContain("reactor", thread, StringComparison.Ordinal);
        }
    }
}
