using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Agent.Mesh.Relaying;
using Cheops.Agent.Transport;
using Cheops.Tests.Unit.Planning;

namespace Cheops.Tests.Unit.Mesh;

public sealed class RelayTests
{
    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(12);

    private static SimulatedMesh Start(params string[] sites)
    {
        var mesh = new SimulatedMesh(7, sites) { Relays = true };
        mesh.CutBoth();
        foreach (var site in sites) mesh.Start(site);
        return mesh;
    }

    private static Task UntilThrough(SimulatedMesh mesh, string through) => mesh.Simulator.Until(() =>
        mesh.Status("Site1", "Site2") is { State: SiteState.Up } one && one.Through == through
        && mesh.Status("Site2", "Site1") is { State: SiteState.Up } two && two.Through == through);

    [Fact]
    public void Two_sites_that_do_not_reach_each_other_work_through_a_third_and_another_takes_its_place()
    {
        var mesh = Start("Site1", "Site2", "Site3", "Site4");
        mesh.Links.Way("Site1", "Site4").Delay = TimeSpan.FromMilliseconds(20);
        mesh.Simulator.Run(async () =>
        {
            await UntilThrough(mesh, "Site3");
            var sent = new byte[3_000_000];
            new Random(1).NextBytes(sent);
            Assert.Equal(sent, await mesh.RoundTripAsync(sent, 100_000));
            Assert.Equal(sent, await mesh.RoundTripAsync(sent, 100_000, "Site2", "Site1"));
            Assert.Equal(1, mesh["Site3"].Relayed.Links);
            Assert.InRange(mesh["Site3"].Relayed.Bytes, 4 * sent.Length, 5 * sent.Length);

            // What is under way fails, as over any link; then it goes on.
            var open = mesh.Open();
            await open.Output.WriteAsync(new byte[10]);
            mesh.Kill("Site3");
            await Assert.ThrowsAsync<LinkException>(() => SimulatedMesh.ReadAllAsync(open));
            var lostAt = mesh.Simulator.Now;
            await UntilThrough(mesh, "Site4");
            Assert.True(mesh.Simulator.Now - lostAt < TimeSpan.FromSeconds(5));
            Assert.Equal(sent, await mesh.RoundTripAsync(sent, 100_000));
        });
    }

    [Fact]
    public void The_site_between_passes_only_what_the_two_ends_have_secured()
    {
        var (seen, proven) = (new StringBuilder(), new SortedSet<string>(StringComparer.Ordinal));
        var mesh = new SimulatedMesh(7, "Site1", "Site2", "Site3")
        {
            Relays = true,
            Carry = (site, link) => site == "Site3" ? new Overheard(link, seen) : link,
            Security = (bytes, site, _, _) =>
            {
                proven.Add(site);
                return new(new Inverted(bytes));
            },
        };
        mesh.CutBoth();
        foreach (var site in (string[])["Site1", "Site2", "Site3"]) mesh.Start(site);
        mesh.Simulator.Run(async () =>
        {
            await UntilThrough(mesh, "Site3");
            Assert.Equal("sesame"u8.ToArray(), await mesh.RoundTripAsync("sesame"u8.ToArray(), 100));
        });

        Assert.Equal(["Site1", "Site2"], proven);
        Assert.Contains(string.Concat("sesame".Select(letter => (char)(byte)~letter)), seen.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("sesame", seen.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_direct_way_is_taken_when_it_works_and_what_is_under_way_ends_in_peace()
    {
        var mesh = Start("Site1", "Site2", "Site3");
        mesh.Simulator.Run(async () =>
        {
            await UntilThrough(mesh, "Site3");
            await using var old = mesh.Open();
            await old.Output.WriteAsync(new byte[10]);
            mesh.CutBoth(cut: false);
            await UntilThrough(mesh, "");
            await mesh.Simulator.Wait(2 * Soon);
            Assert.Equal(1, mesh["Site3"].Relayed.Links);
            await old.CompleteOutputAsync();
            Assert.Equal(10, (await SimulatedMesh.ReadAllAsync(old)).Length);
            await mesh.Simulator.Wait(Soon);
            Assert.Equal(0, mesh["Site3"].Relayed.Links);
            Assert.Equal(SiteState.Up, mesh.Status("Site1", "Site2").State);
        });
    }

    [Fact]
    public void A_slow_end_is_slowed_and_not_cut_off()
    {
        var mesh = Start("Site1", "Site2", "Site3");
        mesh.Simulator.Run(async () =>
        {
            await UntilThrough(mesh, "Site3");

            // Fast at first, so that much is on its way when the line becomes slow.
            var sent = new byte[12_000_000];
            new Random(2).NextBytes(sent);
            var answer = mesh.RoundTripAsync(sent, 100_000);
            await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(100));
            mesh.Links.Way("Site3", "Site1").BytesPerSecond = 500_000;
            Assert.Equal(sent, await answer);
        });
    }

    [Fact]
    public void Never_more_than_one_site_is_between()
    {
        // A chain: its ends have no neighbour in common, but one that is linked with the other end through another site.
        var mesh = Start("Site1", "Site2", "Site3", "Site4");
        mesh.CutBoth(one: "Site1", other: "Site3");
        mesh.CutBoth(one: "Site2", other: "Site4");
        mesh.Simulator.Run(async () =>
        {
            await mesh.Simulator.Until(
                () => mesh.Status("Site1", "Site3").Through == "Site4" && mesh.Status("Site2", "Site4").Through == "Site3");
            await mesh.Simulator.Wait(2 * Soon);
            Assert.NotEqual(SiteState.Up, mesh.Status("Site1", "Site2").State);
        });
    }

    [Fact]
    public void Those_with_the_shortest_way_are_asked_first_and_then_the_others()
    {
        SiteStatus Site(string name, int ms, int onMs, bool relays = true, string through = "", SiteState state = SiteState.Up) => new()
        {
            Name = name,
            State = state,
            Relays = relays,
            Through = through,
            RoundTrip = TimeSpan.FromMilliseconds(ms),
            RoundTripsFromThere = onMs < 0
                ? ImmutableDictionary<string, TimeSpan>.Empty
                : ImmutableDictionary<string, TimeSpan>.Empty.Add("Far", TimeSpan.FromMilliseconds(onMs)),
        };
        ImmutableArray<SiteStatus> known =
        [
            Site("A", 30, 1), Site("B", 5, 5), Site("C", 1, 20), Site("D", 50, 50), Site("Old", 1, 1, relays: false),
            Site("Also", 1, 1, through: "A"),
            Site("Gone", 1, 1, state: SiteState.Down), Site("Apart", 1, -1), Site("Far", 1, 1),
        ];
        Assert.Equal(["B", "C", "A"], RelayChoice.Next("Far", known, 0));
        Assert.Equal(["D", "B", "C"], RelayChoice.Next("Far", known, 1));
        Assert.Empty(RelayChoice.Next("Nowhere", known, 0));
    }

    [Fact]
    public void The_site_between_votes_for_the_two_only_where_there_is_no_other_and_that_is_told()
    {
        var far = Sites.Of("Far", 4) with { Through = "Between" };
        var between = Sites.Of("Between", 1).Reporting(("Far", 3)) with { Relays = true };
        var other = Sites.Of("Other", 9).Reporting(("Far", 9));
        ImmutableArray<SiteStatus> known = [Sites.Self("Here"), far, between, other, Sites.Of("Away", 2) with { State = SiteState.Down }];
        Assert.Equal(["Other", "Between", "Away"], known.WitnessesFor(["Far", "Here"]).Select(site => site.Name));
        Assert.True(known.IsOnlyBetween("Between", "Far"));
        Assert.False(known.IsOnlyBetween("Other", "Far"));

        // Also while the two need no link.
        var idle = known.SetItem(1, far with { Through = "", IsOccasional = true });
        Assert.True(idle.IsOnlyBetween("Between", "Far"));
        Assert.False(idle.SetItem(3, other with { Relays = true }).IsOnlyBetween("Between", "Far"));
        Assert.False(idle.RemoveAt(2).IsOnlyBetween("Between", "Far"));
        Assert.False(known.SetItem(3, other with { Relays = true }).IsOnlyBetween("Between", "Far"));
    }

    [Theory]
    [InlineData("25MB/s,64", true)]
    [InlineData("1MB/s,16", true)]
    [InlineData("1MB/s,64", false)]
    [InlineData("0MB/s,1", false)]
    [InlineData("100MB/s,300", false)]
    [InlineData("25,64", false)]
    [InlineData("25MB/s", false)]
    public void A_rate_and_a_number_bound_what_is_relayed(string text, bool isRead) =>
        Assert.Equal(isRead ? text : null, RelayLimits.Read(text)?.ToString());

    [Fact]
    public void No_more_than_the_rate_goes_and_each_piece_waits_its_turn()
    {
        var pace = new RelayPace(2);
        Assert.Equal(0, pace.Take(Relay.RelayPieceSize, 1000));
        Assert.Equal(Relay.RelayPieceSize / 2, pace.Take(Relay.RelayPieceSize, 1000));
        Assert.Equal(Relay.RelayPieceSize - 500, pace.Take(10, 1500));
        Assert.Equal(0, pace.Take(10, 1_000_000));
    }

    private sealed class Overheard(ILinkTransport link, StringBuilder seen) : ILinkTransport
    {
        public void Start(Action<LinkLane, ReadOnlyMemory<byte>> receive, Action<ulong> undeliverable) =>
            link.Start(receive, undeliverable);

        public ValueTask SendAsync(LinkLane lane, ReadOnlyMemory<byte> message, ulong token, CancellationToken cancellation)
        {
            seen.Append(Encoding.Latin1.GetString(message.Span));
            return link.SendAsync(lane, message, token, cancellation);
        }
    }

    // Stands for TLS.
    private sealed class Inverted(ByteTransport bytes) : ByteTransport
    {
        public override async ValueTask<int> ReceiveAsync(Memory<byte> buffer)
        {
            var count = await bytes.ReceiveAsync(buffer);
            Invert(buffer[..count]).CopyTo(buffer);
            return count;
        }

        public override ValueTask SendAsync(ReadOnlyMemory<byte> data) => bytes.SendAsync(Invert(data));

        public override ValueTask EndSendAsync() => bytes.EndSendAsync();

        public override void Abort() => bytes.Abort();

        protected override void Dispose(bool disposing) => bytes.Dispose();

        private static byte[] Invert(ReadOnlyMemory<byte> data) => Array.ConvertAll(data.ToArray(), static one => (byte)~one);
    }
}
