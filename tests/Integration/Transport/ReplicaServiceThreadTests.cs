using System.Collections.Frozen;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Hosting;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Transport;

namespace Cheops.Tests.Integration.Transport;

public sealed class ReplicaServiceThreadTests
{
    private static readonly InstanceRequest Request = new("echo", "GET", "/version"u8.ToArray(), "Host: echo\r\n"u8.ToArray());

    [Fact]
    public Task Replication_reads_a_response_off_the_thread_that_serves_the_clients() => RepeatAsync(async service =>
    {
        Assert.Equal(200, (await service.SendAsync(Request, default)).Response?.Status);
        return Thread.CurrentThread.Name;
    });

    [Fact]
    public Task Replication_takes_the_pieces_of_a_body_off_that_thread() => RepeatAsync(async service =>
    {
        var threads = new List<string?>();
        await service.ReadAsync(Request, _ => Note(), default);
        Assert.NotEmpty(threads);
        return string.Join(' ', threads);

        ValueTask Note()
        {
            threads.Add(Thread.CurrentThread.Name);
            return default;
        }
    });

    [Fact]
    public Task Replication_hears_of_a_failed_connection_off_that_thread() => RepeatAsync(
        async service =>
        {
            Assert.Equal(ReplyKind.Unreachable, (await service.SendAsync(Request, default)).Kind);
            return Thread.CurrentThread.Name;
        },
        failsHandshake: true);

    // A response that is there before it is awaited would pass anyway.
    private static async Task RepeatAsync(Func<PooledReplicaService, Task<string?>> threadOf, bool failsHandshake = false)
    {
        using var echo = new EchoService();
        using var deadlines = new Deadlines(TimeProvider.System);
        await using var pool = new UpstreamPool((_, cancellation) => DialAsync(cancellation), deadlines, TimeProvider.System);
        var local = new LocalService("echo", ProfileLoader.Combine([], out _).For("echo"), pool);
        var service = new PooledReplicaService("Here", new[] { local }.ToFrozenDictionary(static one => one.Name));

        for (var again = 0; again < 50; again++)
            Assert.DoesNotContain("reactor", await Task.Run(() => threadOf(service)), StringComparison.Ordinal);

        async ValueTask<Channel> DialAsync(CancellationToken cancellation)
        {
            var channel = new BufferedChannel(await TcpDialer.ConnectAsync("127.0.0.1", echo.Port, cancellation));
            if (!failsHandshake) return channel;
            await using (channel)
            {
                await channel.Output.WriteAsync("GET /version HTTP/1.1\r\nHost: echo\r\n\r\n"u8.ToArray(), cancellation);
                await channel.Input.ReadAsync(cancellation);
                throw new IOException("the service speaks no TLS");
            }
        }
    }
}
