using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Faults;

/// <summary>Bodies that are many times an agent's memory cross a link whole.</summary>
[Collection(Busy.Name)]
public sealed class LargeBodyTests
{
    private const long Gigabyte = 1024L * 1024 * 1024;
    private const long MemoryMax = 64L * 1024 * 1024;

    [Fact]
    public Task HalfAGigabyteGoesUpAndDownInConstantMemory() => GoesUpAndDownAsync(Gigabyte / 2);

    [Fact]
    [Trait("Tier", "long")]
    public Task FourGigabytesGoUpAndDownInConstantMemory() => GoesUpAndDownAsync(4 * Gigabyte);

    private static async Task GoesUpAndDownAsync(long size)
    {
        var part = new byte[256 * 1024];
        new Random(1).NextBytes(part);
        await using var sites = await ApiSites.StartAsync(2, async (_, call) =>
        {
            if (call.Method == "PUT")
            {
                var received = new Checked(part);
                await call.SkipBodyAsync(received.See);
                await call.AnswerAsync(200, $"{received.Size} {received.Wrong}");
                return;
            }

            await call.WriteAsync($"HTTP/1.1 200 OK\r\nContent-Length: {size}\r\n\r\n");
            for (long sent = 0; sent < size; sent += part.Length) await call.Stream.WriteAsync(part);
        });
        var memory = new MemoryWatch(sites.Mesh.Sites);
        await using (var client = await RawClient.ConnectAsync(sites.At1))
        {
            await client.SendAsync($"PUT / HTTP/1.1\r\nHost: a\r\nScope: Site2\r\nContent-Length: {size}\r\n\r\n");
            for (long sent = 0; sent < size; sent += part.Length) await client.Stream.WriteAsync(part);
            var head = await client.AnswerAsync(TimeSpan.FromMinutes(2));
            Assert.Equal((200, "Site2", $"{size} 0"), (head.Status, head["Cheops-Site"], await client.BodyAsync(head)));

            var received = new Checked(part);
            await client.SendAsync("GET / HTTP/1.1\r\nHost: a\r\nScope: Site2\r\n\r\n");
            Assert.Equal(size, await Wait.ForAsync(client.Reader.SkipBodyAsync(await client.AnswerAsync(), received.See), "the download", TimeSpan.FromMinutes(4)));
            Assert.Equal((size, 0), (received.Size, received.Wrong));
        }

        foreach (var (site, most) in await memory.StopAsync()) Assert.True(most < MemoryMax, $"{site} had {most / 1024} KiB");
    }

    // Whether what arrives is a repetition of the part that is sent.
    private sealed class Checked(byte[] part)
    {
        private int _at;

        public long Size { get; private set; }

        public int Wrong { get; private set; }

        public void See(ReadOnlyMemory<byte> data)
        {
            Size += data.Length;
            var left = data.Span;
            while (!left.IsEmpty)
            {
                var count = Math.Min(left.Length, part.Length - _at);
                if (!left[..count].SequenceEqual(part.AsSpan(_at, count))) Wrong++;
                _at = (_at + count) % part.Length;
                left = left[count..];
            }
        }
    }

    // Samples the agents' resident memory until it is stopped, and tells the most that each had.
    private sealed class MemoryWatch
    {
        private readonly Dictionary<string, long> _most = [];
        private readonly CancellationTokenSource _stop = new();
        private readonly Task _sampling;

        public MemoryWatch(IReadOnlyList<Site> sites) => _sampling = SampleAsync(sites);

        public async Task<IReadOnlyDictionary<string, long>> StopAsync()
        {
            await _stop.CancelAsync();
            await _sampling;
            return _most;
        }

        private async Task SampleAsync(IReadOnlyList<Site> sites)
        {
            while (!_stop.IsCancellationRequested)
            {
                foreach (var site in sites) _most[site.Name] = Math.Max(_most.GetValueOrDefault(site.Name), site.Agent.Memory());
                await Task.WhenAny(Task.Delay(50, _stop.Token));
            }
        }
    }
}
