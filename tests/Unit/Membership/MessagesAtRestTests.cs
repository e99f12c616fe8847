using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Node;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Links;
using Cheops.Tests.Twins;
using Cheops.Tests.Unit.Mesh;

namespace Cheops.Tests.Unit.Membership;

/// <summary>
/// All that one of 2,000 sites sends in rest: it has as many links as <see cref="ThousandsTests"/> finds, and tells and hears news as
/// often.
/// </summary>
public sealed class MessagesAtRestTests(Xunit.Abstractions.ITestOutputHelper output)
{
    /// <summary>Most links that a site has among 2,000.</summary>
    public const int LinksMax = 200;

    private sealed class Counting(ILinkTransport links, Action count) : ILinkTransport
    {
        public void Start(Action<LinkLane, ReadOnlyMemory<byte>> receive, Action<ulong> undeliverable) =>
            links.Start(receive, undeliverable);

        public ValueTask SendAsync(LinkLane lane, ReadOnlyMemory<byte> message, ulong token, CancellationToken cancellation)
        {
            count();
            return links.SendAsync(lane, message, token, cancellation);
        }
    }

    // Another site, of which only the end of this link is there.
    private sealed class Neighbour : ILinkOwner
    {
        public HeartbeatStatus Status { get; } = new() { RestMs = BeatSchedule.RestOf(135) * Bounds.LinkTickMs };

        public bool IsDraining => false;

        public void OnChanged(LinkSession link)
        {
        }

        public void OnStream(LinkSession link, StreamHead head, Channel channel) =>
            _ = SimulatedMesh.EchoAsync(new InboundStream(link.Peer, new StreamOpening { Service = head.Service }, channel));

        public void OnMessage(LinkSession link, ulong channel, ReadOnlySpan<byte> message)
        {
        }

        public void Warn(string message) => Assert.Fail(message);
    }

    [Theory]
    [InlineData(135, 13)]
    [InlineData(LinksMax, 0)]
    [Trait("Tier", "full")]
    public void A_site_sends_less_than_ten_messages_a_second(int count, int away)
    {
        const int seconds = 100;
        var (simulator, chance, sent) = (new Simulator(), new Random(count + away), 0);
        var links = new MemoryLinks(simulator.Time, chance);
        string[] others = [.. Enumerable.Range(0, count).Select(number => $"Other{number}")];
        using var node = new MeshNode(
            new MeshOptions { Site = "Site", Peers = [.. others.Select(other => new MeshPeer(other, null, 0))], Directory = "" },
            peer => new Counting(links.Connect("Site", peer), () => sent++),
            () => (uint)chance.Next(1, int.MaxValue),
            chance,
            simulator.Time,
            static _ => { })
        { StreamHandler = SimulatedMesh.EchoAsync };
        var ends = others.Skip(away).Select(other => new LinkSession(other, "Site", (uint)chance.Next(1, int.MaxValue),
            links.Connect(other, "Site"), new Neighbour(), new WindowBudget(), simulator.Time, new BeatSchedule(chance.Next))).ToArray();
        string NameOf(LinkSession end) => others[away + Array.IndexOf(ends, end)];
        var period = TimeSpan.FromMilliseconds(Bounds.LinkTickMs);
        simulator.Run(async () =>
        {
            node.Start();
            foreach (var end in ends) end.Start();
            using var ticks = simulator.Time.CreateTimer(
                _ => Array.ForEach(ends, static end => end.Tick(isNeeded: false)), null, period, period);
            await simulator.Wait(TimeSpan.FromSeconds(60));
            Assert.Equal(count - away, node.Sites.Count(site => site is { IsSelf: false, State: SiteState.Up }));
            var (most, before) = (0, sent = 0);
            for (var second = 0; second < seconds; second++)
            {
                // It compares what it knows with somebody, and somebody with it.
                if (second % (Spreading.NewsCompareMs / 1000) == 0)
                {
                    var end = ends[chance.Next(ends.Length)];
                    await node.ReachAsync(NameOf(end));
                    await AskAsync(node.OpenStream(NameOf(end), new StreamOpening { Service = "news" }));
                    end = ends[chance.Next(ends.Length)];
                    await end.Beats.ReachAsync();
                    await AskAsync(end.OpenStream(new StreamHead { Service = "news" }));
                }

                await simulator.Wait(TimeSpan.FromSeconds(1));
                (most, before) = (Math.Max(most, sent - before), sent);
            }

            output.WriteLine($"{count} links: {(double)sent / seconds:0.00} messages a second, at most {most} in one");
            Assert.Equal(count - away, node.Sites.Count(site => site is { IsSelf: false, State: SiteState.Up }));
            Assert.InRange(sent, 5 * seconds, 10 * seconds);
            Assert.InRange(most, 0, 30);
        });
    }

    private static async Task AskAsync(Channel channel)
    {
        await using (channel)
        {
            await channel.Output.WriteAsync(new byte[300]);
            await channel.CompleteOutputAsync();
            Assert.Equal(300, (await SimulatedMesh.ReadAllAsync(channel)).Length);
        }
    }
}
