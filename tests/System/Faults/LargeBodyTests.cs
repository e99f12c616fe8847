using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Faults;

/// <summary>Bodies that are many times an agent's memory cross a link whole, and arrive before their senders have ended them.</summary>
[Collection(Busy.Name)]
public sealed class LargeBodyTests
{
    private const long Gigabyte = 1024L * 1024 * 1024;

    [Fact]
    public Task AQuarterOfAGigabyteStreamsUpAndDown() => GoesUpAndDownAsync(Gigabyte / 4);

    [Fact]
    [Trait("Tier", "long")]
    public Task FourGigabytesStreamUpAndDown() => GoesUpAndDownAsync(4 * Gigabyte);

    private static async Task GoesUpAndDownAsync(long size)
    {
        var part = new byte[256 * 1024];
        new Random(1).NextBytes(part);
        var (uploaded, downloaded) = (new Checked(part), new Checked(part));
        await using var sites = await ApiSites.StartAsync(2, async (_, call) =>
        {
            if (call.Method == "PUT")
            {
                await call.SkipBodyAsync(uploaded.See);
                await call.AnswerAsync(200);
                return;
            }

            await call.WriteAsync($"HTTP/1.1 200 OK\r\nContent-Length: {size}\r\n\r\n");
            await SendAsync(call.Stream, downloaded);
        });
        await using var client = await RawClient.ConnectAsync(sites.At1);
        await client.SendAsync($"PUT / HTTP/1.1\r\nHost: a\r\nScope: Site2\r\nContent-Length: {size}\r\n\r\n");
        await SendAsync(client.Stream, uploaded);
        var head = await client.AnswerAsync(TimeSpan.FromMinutes(2));
        Assert.Equal((200, "Site2", ""), (head.Status, head["Cheops-Site"], await client.BodyAsync(head)));
        Assert.Equal((size, 0), (uploaded.Size, uploaded.Wrong));

        await client.SendAsync("GET / HTTP/1.1\r\nHost: a\r\nScope: Site2\r\n\r\n");
        var download = client.Reader.SkipBodyAsync(await client.AnswerAsync(), downloaded.See);
        Assert.Equal(size, await Wait.ForAsync(download, "the download", TimeSpan.FromMinutes(4)));
        Assert.Equal((size, 0), (downloaded.Size, downloaded.Wrong));

        // An agent that kept the body until its end would stand still here.
        async Task SendAsync(Stream to, Checked arrived)
        {
            for (long sent = part.Length; sent < size; sent += part.Length) await to.WriteAsync(part);
            await Wait.UntilAsync("all but the last part has arrived", () => arrived.Size == size - part.Length);
            await to.WriteAsync(part);
        }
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
}
