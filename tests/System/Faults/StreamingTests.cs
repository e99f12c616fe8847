using System.Text;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Faults;

/// <summary>Bodies, watches and upgrades across a link: streamed, never held back, aborts told truthfully.</summary>
public sealed class StreamingTests
{
    private const long Gigabyte = 1024L * 1024 * 1024;

    [Fact]
    public async Task EveryLineOfAWatchComesAtOnce()
    {
        var next = new SemaphoreSlim(0);
        await using var sites = await ApiSites.StartAsync(2, async (_, call) =>
        {
            await call.BeginAsync(200);
            for (var i = 0; i < 20; i++)
            {
                await next.WaitAsync();
                await call.ChunkAsync($"line {i}\n");
            }

            await call.EndAsync();
        });
        foreach (var scope in new[] { "Site1", "Site2" })
        {
            await using var client = await RawClient.ConnectAsync(sites.At1);
            await client.SendAsync($"GET / HTTP/1.1\r\nHost: a\r\nScope: {scope}\r\n\r\n");
            Assert.Equal(200, (await client.AnswerAsync()).Status);
            for (var i = 0; i < 20; i++)
            {
                // The service writes a line only when the one before has arrived: held back, this would stand still.
                next.Release();
                Assert.NotNull(await Wait.ForAsync(client.Reader.ReadLineAsync(), "a chunk's size", TimeSpan.FromSeconds(10)));
                Assert.Equal($"line {i}", (await Wait.ForAsync(LineAsync(client), "a line", TimeSpan.FromSeconds(10))).TrimEnd('\r'));
                await client.Reader.ReadLineAsync();
            }

            Assert.Equal("0", await client.Reader.ReadLineAsync());
        }

        // A line of the watch ends with LF alone.
        static async Task<string> LineAsync(RawClient client)
        {
            var line = new StringBuilder();
            for (var i = 0; i < 8 && (line.Length == 0 || line[^1] != '\n'); i++) line.Append((char)await client.Reader.ReadByteAsync());
            return line.ToString().TrimEnd('\n');
        }
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task AnUpgradePassesBothWays(string scope)
    {
        await using var sites = await ApiSites.StartAsync(2, async (_, call) =>
        {
            await call.WriteAsync($"HTTP/1.1 101 Switching Protocols\r\nUpgrade: {call.Head["Upgrade"]}\r\nConnection: Upgrade\r\n\r\n");
            while (await call.Reader.ReadSomeAsync() is { IsEmpty: false } part) await call.Stream.WriteAsync(part);
            call.Close();
        });
        await using var client = await RawClient.ConnectAsync(sites.At1);
        await client.SendAsync(
            $"GET / HTTP/1.1\r\nHost: a\r\nScope: {scope}\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
            + $"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\nSec-WebSocket-Version: 13\r\n\r\n");
        var head = await client.AnswerAsync();
        Assert.Equal((101, "websocket"), (head.Status, head["Upgrade"]));
        foreach (var text in new[] { "a", "hello", new string('x', 1_000_000) })
        {
            var sending = client.SendAsync(text);
            var received = 0;
            while (received < text.Length)
                received += (await Wait.ForAsync(client.Reader.ReadSomeAsync(), "what was sent comes back")).Length;
            await sending;
            Assert.Equal(text.Length, received);
        }
    }

    [Theory]
    [InlineData("Site1")]
    [InlineData("Site2")]
    public async Task AClientThatGoesAwayIsFeltByTheService(string scope)
    {
        var arrived = new TaskCompletionSource();
        var gone = new TaskCompletionSource();
        await using var sites = await ApiSites.StartAsync(2, async (_, call) =>
        {
            await call.BeginAsync(200);
            arrived.TrySetResult();
            await call.GoneAsync();
            gone.TrySetResult();
        });
        var client = await RawClient.ConnectAsync(sites.At1);
        await client.SendAsync($"GET / HTTP/1.1\r\nHost: a\r\nScope: {scope}\r\n\r\n");
        await arrived.Task.WaitAsync(Wait.Long);
        client.Reset();
        await gone.Task.WaitAsync(Wait.Long);
    }

    [Theory]
    [InlineData("Site1", true)]
    [InlineData("Site2", true)]
    [InlineData("Site1", false)]
    [InlineData("Site2", false)]
    public async Task AnAnswerThatBreaksOffNeverLooksComplete(string scope, bool chunked)
    {
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var sites = await ApiSites.StartAsync(2, async (_, call) =>
        {
            if (chunked)
            {
                await call.BeginAsync(200);
                await call.ChunkAsync("half");
            }
            else
            {
                await call.WriteAsync("HTTP/1.1 200 OK\r\nContent-Length: 100\r\n\r\nhalf");
            }

            // An orderly close in the middle: only HTTP's framing tells that it is not the end. Before the client has the head it would get
            // a 502.
            await begun.Task.WaitAsync(Wait.Long);
            call.Close();
        });
        await using var client = await RawClient.ConnectAsync(sites.At1);
        await client.SendAsync($"GET / HTTP/1.1\r\nHost: a\r\nScope: {scope}\r\n\r\n");
        var head = await client.AnswerAsync();
        begun.TrySetResult();
        Assert.Equal(200, head.Status);
        await Assert.ThrowsAsync<IOException>(() => client.BodyAsync(head));
    }

    [Fact]
    public async Task AnUploadThatIsRefusedEarlyIsAnsweredEarly()
    {
        await using var sites = await ApiSites.StartAsync(2, async (_, call) =>
        {
            await call.WriteAsync("HTTP/1.1 413 Too Large\r\nContent-Length: 3\r\nConnection: close\r\n\r\nbig");
            call.Close();
        });
        await using var client = await RawClient.ConnectAsync(sites.At1);
        await client.SendAsync(
            $"PUT / HTTP/1.1\r\nHost: a\r\nScope: Site2\r\nContent-Length: {Gigabyte}\r\n\r\n{new string('x', 100_000)}");
        var head = await client.AnswerAsync();
        Assert.Equal((413, "big"), (head.Status, await client.BodyAsync(head)));
    }

    [Fact]
    public async Task ASlowReaderHoldsBackItsServiceAndNobodyElse()
    {
        // The buffers of the sockets and the window of the link, with much to spare.
        const long HeldSizeMax = 128 * 1024 * 1024;
        long written = 0;
        await using var sites = await ApiSites.StartAsync(2, async (site, call) =>
        {
            if (call.Target != "/large")
            {
                await call.AnswerAsync(200, site);
                return;
            }

            await call.WriteAsync($"HTTP/1.1 200 OK\r\nContent-Length: {Gigabyte}\r\n\r\n");

            // Links compress, and a gigabyte of zeros would fit into the window.
            var (part, chance) = (new byte[64 * 1024], new Random(1));
            while (Interlocked.Add(ref written, part.Length) <= Gigabyte)
            {
                chance.NextBytes(part);
                await call.Stream.WriteAsync(part);
            }
        });
        await using var slow = await RawClient.ConnectAsync(sites.At1);
        await slow.SendAsync("GET /large HTTP/1.1\r\nHost: a\r\nScope: Site2\r\n\r\n");
        Assert.Equal(200, (await slow.AnswerAsync()).Status);

        // An agent that takes all of the body needs time for it, so only a service that stands still shows a bound.
        long before;
        do
        {
            before = Interlocked.Read(ref written);
            for (var i = 0; i < 200; i++) Assert.Equal("Site2", (await Client.GetAsync(sites.At1, "/", "Site2")).Body);
            Assert.InRange(Interlocked.Read(ref written), 1, HeldSizeMax);
        }
        while (Interlocked.Read(ref written) != before);
    }
}
