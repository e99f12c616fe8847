using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Links;
using Xunit.Abstractions;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>Streams and messages on lines with a rate, a delay and a queue. All times are simulated.</summary>
public sealed class PacingTests(ITestOutputHelper output)
{
    private const int Slow = 16_000, Fast = 125_000_000;

    [Theory]
    [InlineData(Slow, 20, 1, 3_000_000, 0)]
    [InlineData(Slow, 600, 1, 0, 1_000_000)]
    [InlineData(Slow, 600, 100, 20_000, 0)]
    [InlineData(Slow, 100, 100, 0, 20_000)]
    [InlineData(Slow, 100, 20, 150_000, 0)]
    [InlineData(2 * Slow, 600, 1, 1_000_000, 0)]
    [InlineData(1_000_000, 600, 4, 8_000_000, 0)]
    public void Bodies_fill_the_line_and_small_calls_pass_them(int rate, int roundTripMs, int count, int down, int up) =>
        new SitesOnLines { Rate = rate, RoundTripMs = roundTripMs }.Run(async sites =>
        {
            var load = Task.WhenAll(Enumerable.Range(0, count).Select(_ => sites.CallAsync(down, up)));

            // A hundred openings are small frames themselves, and take that long.
            await sites.WaitAsync(4);
            var waited = await sites.SlowestBesideAsync(load) - (roundTripMs / 1000.0);
            var share = count * (down + up) / (await load).Max() / rate;
            var queue = sites.Lines.Values.Max(line => line.LongestQueue.TotalSeconds);
            output.WriteLine($"{share:P0} of the line, small calls waited {waited:0.00} s, longest queue {queue:0.00} s");
            Assert.InRange(share, 0.7, 1);
            Assert.InRange(waited, 0, 1);
            Assert.InRange(queue, 0, 1.25);
        });

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Both_directions_and_two_links_share_a_line(bool isRelayed) =>
        new SitesOnLines { Rate = Slow, RoundTripMs = 600, IsRelayed = isRelayed }.Run(async sites =>
        {
            var load = Task.WhenAll(sites.CallAsync(900_000), sites.CallAsync(0, 900_000), sites.CallAsync(900_000, from: "Site3"));
            await sites.WaitAsync(15);
            var slowest = await sites.SlowestBesideAsync(load);
            output.WriteLine($"{string.Join(' ', await load)}; small calls {slowest:0.00} s");
            Assert.InRange(slowest, 0, (isRelayed ? 2 : 1) * (0.6 + 2));
            Assert.InRange((await load).Max(), 0, (isRelayed ? 2 : 1) * 1.5 * 1_800_000 / Slow);
        });

    [Fact]
    public void Hundreds_of_small_calls_at_once_all_succeed() => new SitesOnLines { Rate = Slow, RoundTripMs = 100 }.Run(async sites =>
    {
        await Task.WhenAll(Enumerable.Range(0, 400).Select(_ => sites.CallAsync(3000, 500)));
        Assert.InRange(sites.Lines["Site2"].LongestQueue.TotalSeconds, 0, 2);
    });

    [Fact]
    public void A_download_goes_on_while_other_traffic_fills_the_queue() =>
        new SitesOnLines { Rate = Slow, RoundTripMs = 100 }.Run(async sites =>
        {
            var load = sites.SlowestBesideAsync(sites.CallAsync(300_000));
            for (; !load.IsCompleted; await sites.WaitAsync(1.5)) sites.Lines["Site2"].Occupy(TimeSpan.FromSeconds(1));
            await load;
        });

    [Fact]
    public void The_window_follows_a_line_that_changes() => new SitesOnLines { Rate = 8 * Slow, RoundTripMs = 100 }.Run(async sites =>
    {
        var (line, load) = (sites.Lines["Site2"], sites.CallAsync(30_000_000));
        await sites.WaitAsync(10);
        line.BytesPerSecond = Slow;
        await sites.WaitAsync(15);
        Assert.InRange(await sites.CallAsync(100), 0, 1.1);
        line.BytesPerSecond = Fast;
        sites.Mesh.Links.Way("Site2", "Site1").Delay = TimeSpan.FromMilliseconds(600);
        Assert.InRange(await load, 0, 120);
    });

    [Fact]
    public void An_unanswered_call_times_out_on_a_busy_line() => new SitesOnLines { Rate = Slow, RoundTripMs = 600 }.Run(async sites =>
    {
        var load = sites.CallAsync(300_000);
        await Assert.ThrowsAnyAsync<IOException>(() => sites.CallAsync(-1));
        Assert.False(load.IsCompleted);
        await load;
    });

    [Fact]
    public void A_cut_ends_all_that_waits_for_the_line() => new SitesOnLines { Rate = Slow, RoundTripMs = 100 }.Run(async sites =>
    {
        Task[] waiting = [sites.CallAsync(500_000), sites.CallAsync(0, 500_000), SendAsync(sites, 100_000), SendAsync(sites, 100_000)];
        await sites.WaitAsync(3);
        sites.Mesh.CutBoth();
        foreach (var one in waiting) await Assert.ThrowsAnyAsync<IOException>(() => one);
        sites.Mesh.CutBoth(false);
        await sites.WaitAsync(10);
        await sites.CallAsync(100_000, 100_000);
    });

    [Fact]
    public void Messages_are_not_late_for_waiting_and_small_ones_go_first() =>
        new SitesOnLines { Rate = Slow, RoundTripMs = 100 }.Run(async sites =>
        {
            const int Large = Bounds.FramePayloadSizeMax;
            List<byte[]> got = [];
            sites.Mesh["Site2"].MessageHandler = (_, _, message) => got.Add(message.ToArray());
            await Task.WhenAll(sites.CallAsync(0, 200_000), SendAsync(sites, Large), SendAsync(sites, 9000), SendAsync(sites, 50));
            await sites.WaitAsync(2);
            Assert.Equal([SitesOnLines.Bytes(50), SitesOnLines.Bytes(Large), SitesOnLines.Bytes(9000)], got);
        });

    [Fact]
    public void A_large_opening_goes_in_parts_also_after_one_that_was_given_up() =>
        new SitesOnLines { Rate = Slow, RoundTripMs = 100 }.Run(async sites =>
        {
            var user = new UserIdentity("alice", [.. Enumerable.Range(0, 10_000).Select(i => $"group-{i}")]);
            var opening = new StreamOpening { Service = "shop", User = user };
            List<InboundStream> opened = [];
            sites.Mesh["Site2"].StreamHandler = inbound =>
            {
                opened.Add(inbound);
                return SimulatedMesh.EchoAsync(inbound);
            };
            await using var first = sites.Mesh["Site1"].OpenStream("Site2", opening);
            var writing = first.Output.WriteAsync(new byte[1]).AsTask();
            first.Abort();
            await Assert.ThrowsAsync<LinkException>(() => writing);
            await using var second = sites.Mesh["Site1"].OpenStream("Site2", opening);
            await second.Output.WriteAsync(SitesOnLines.Bytes(9000));
            await second.CompleteOutputAsync();
            Assert.Equal(SitesOnLines.Bytes(9000), await SimulatedMesh.ReadAllAsync(second));
            Assert.Equal<string>(user.Groups, Assert.Single(opened).Opening.User!.Groups);
            Assert.InRange(sites.Lines["Site1"].LongestQueue.TotalSeconds, 0, 1.25);
        });

    [Fact]
    public void A_response_that_closes_its_stream_is_not_cut_while_it_is_under_way() =>
        new SitesOnLines { Rate = Fast, RoundTripMs = 100 }.Run(async sites =>
        {
            sites.Mesh.Links.Way("Site2", "Site1").BulkDelay = TimeSpan.FromSeconds(4);
            await using var channel = sites.Mesh.Open();
            await channel.Output.WriteAsync(Encoding.ASCII.GetBytes("GET /70000 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"));
            Assert.Equal(SitesOnLines.Bytes(70_000), (await SimulatedMesh.ReadAllAsync(channel))[^70_000..]);
        });

    [Theory]
    [InlineData(100)]
    [InlineData(10_000)]
    public void A_site_that_ends_waits_until_its_responses_have_arrived(int size) =>
        new SitesOnLines { Rate = Slow, RoundTripMs = 600 }.Run(async sites =>
        {
            var call = sites.CallAsync(size);
            await sites.WaitAsync(0.5);
            await sites.Mesh["Site2"].SettleAsync();
            sites.Mesh.CutBoth();
            await call;
        });

    [Fact]
    public void A_download_at_100_ms_is_not_held_back_by_windows() => new SitesOnLines { Rate = Fast, RoundTripMs = 100 }.Run(async sites =>
    {
        Assert.InRange(64 / await sites.CallAsync(64_000_000), 35, 125);
        Assert.InRange(await sites.CallAsync(1_000_000), 0.1, 0.15);
    });

    [Fact]
    public void Small_calls_take_two_frames_and_share_messages() => new SitesOnLines { Rate = Fast, RoundTripMs = 2 }.Run(async sites =>
    {
        await sites.CallAsync(500, 500);
        await sites.WaitAsync(5);
        Assert.Equal([FrameKind.Open, FrameKind.Data], FramesOf(sites).Select(frame => frame.Kind));
        await Task.WhenAll(Enumerable.Range(0, 64).Select(_ => sites.CallAsync(100)));
        Assert.InRange(sites.Lines["Site1"].Messages.Count, 1, 24);
        Assert.All(sites.Mesh["Site1"].Traffic.Concat(sites.Mesh["Site2"].Traffic), link => Assert.Equal(0, link.Streams));
    });

    [Fact]
    public void A_released_agent_gets_only_what_it_knows() =>
        new SitesOnLines { Rate = Fast, RoundTripMs = 100, IsReleased = true }.Run(async sites =>
        {
            await Task.WhenAll(Enumerable.Range(0, 10).Select(_ => sites.CallAsync(200_000, 200_000)).Append(SendAsync(sites, 100_000)));
            Assert.All(sites.Lines.Values.SelectMany(line => line.Messages), frames => Assert.Single(frames));
            Assert.All(FramesOf(sites), frame => Assert.True(frame is { Kind: <= FrameKind.Message, Flags: <= FrameFlags.End }));
            Assert.Equal(10, FramesOf(sites).Count(frame => frame.Kind == FrameKind.Reset));
        });

    private static IEnumerable<Frame> FramesOf(SitesOnLines sites) =>
        sites.Lines.Values.SelectMany(line => line.Messages).SelectMany(frames => frames);

    private static Task SendAsync(SitesOnLines sites, int size) =>
        sites.Mesh["Site1"].SendMessageAsync("Site2", 1, SitesOnLines.Bytes(size), TimeSpan.FromMilliseconds(100)).AsTask();
}
