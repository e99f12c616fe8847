using System.Buffers.Binary;
using System.Text;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Faults;

/// <summary>Others are served during a flood. <c>scripts/bench memory</c> checks how much an agent holds meanwhile.</summary>
[Collection(Busy.Name)]
public sealed class ExhaustionTests
{
    private static async Task AssertServedAsync(ApiSites sites)
    {
        Assert.Equal("Site1", (await Client.GetAsync(sites.At1, "/")).Body);
        Assert.Equal("Site2", (await Client.GetAsync(sites.At1, "/", "Site2")).Body);
    }

    [Fact]
    public async Task BodiesOfCountlessTinyChunksAreHeldByNobody()
    {
        const int bytes = 400_000;
        long received = 0;
        await using var sites = await ApiSites.StartAsync(2, async (site, call) =>
        {
            if (call.Target == "/tiny") await call.SkipBodyAsync(part => Interlocked.Add(ref received, part.Length));
            await call.AnswerAsync(200, site);
        });
        await using var client = await RawClient.ConnectAsync(sites.At1);
        await client.SendAsync("POST /tiny HTTP/1.1\r\nHost: a\r\nScope: Site2\r\nTransfer-Encoding: chunked\r\n\r\n");

        // Twelve bytes for each one of the body; it might go on for ever.
        var thousand = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat("1;ext=a\r\nx\r\n", 1000)));
        for (var sent = 0; sent < bytes; sent += 1000) await client.Stream.WriteAsync(thousand);
        await Wait.UntilAsync("the service has all bytes before the body has ended", () => Interlocked.Read(ref received) == bytes);
        await AssertServedAsync(sites);
        await client.SendAsync("0\r\n\r\n");
        var answer = await client.AnswerAsync();
        Assert.Equal((200, "Site2"), (answer.Status, await client.BodyAsync(answer)));
        Assert.Equal(bytes, Interlocked.Read(ref received));
    }

    [Fact]
    public async Task AFloodUnderAMembersCredentialsHarmsNobodyElse()
    {
        await using var sites = await ApiSites.StartAsync(2, ApiSites.Hello);
        await using (var intruder = await HostileLeaf.JoinAsync(sites.Site1, "Site2"))
        {
            var random = new Random(1);

            // The agent does hear it: a frame of another version is told of.
            var newer = Frame(random, 0);
            newer[1] = 2;
            await intruder.SendAsync(sites.Site1, newer);
            await Wait.UntilAsync("the intruder is heard",
                () => Task.FromResult(sites.Site1.Log.Contains("Site2 is refused", StringComparison.Ordinal)), more: () => sites.Site1.Log);
            try
            {
                for (var i = 0; i < 40_000; i++)
                {
                    await intruder.SendAsync(sites.Site1, Frame(random, i % 400 == 0 ? 900_000 : random.Next(2_000)));
                    if (i % 4_000 == 0) Assert.Equal("Site1", (await Client.GetAsync(sites.At1, "/")).Body);
                }
            }
            catch (IOException)
            {
                // nats-server has cut the intruder off, which is as good.
            }

            Assert.Equal("Site1", (await Client.GetAsync(sites.At1, "/")).Body);
        }

        // Whose credentials they were is itself again when the intruder is gone.
        await sites.Site1.SeesAsync("Site2", "up");
        await AssertServedAsync(sites);
    }

    // A frame between agents (proto/Links/LAYOUT.md) of any kind, from and to sessions that there are not, with rubbish in it.
    private static byte[] Frame(Random random, int size)
    {
        var frame = new byte[48 + size];
        random.NextBytes(frame);
        (frame[0], frame[1], frame[2], frame[3], frame[4], frame[5]) = (0xC5, 1, 0, (byte)random.Next(1, 9), (byte)random.Next(2), 48);
        BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(24), (ulong)random.Next(1000));
        BinaryPrimitives.WriteUInt64LittleEndian(frame.AsSpan(32), (ulong)random.Next(100_000));
        return frame;
    }
}
