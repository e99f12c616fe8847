using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Tests.Unit.Mesh;

public sealed class LivenessTests
{
    private static readonly TimeSpan Bound = TimeSpan.FromMilliseconds(Bounds.HeartbeatMs * Bounds.HeartbeatsMissedMax);

    [Fact]
    public void Sites_know_each_other_with_services_and_round_trip()
    {
        var mesh = new SimulatedMesh(1, "Site1", "Site2", "Site3");
        mesh.Links.Way("Site1", "Site2").Delay = TimeSpan.FromMilliseconds(20);
        mesh.Simulator.Run(async () =>
        {
            foreach (var site in (string[])["Site1", "Site2", "Site3"]) mesh.Start(site);
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(5));
            var two = mesh.Status("Site1", "Site2");
            Assert.Equal(SiteState.Up, two.State);
            Assert.Equal("1.2", two.Services["shop"]);
            Assert.Equal("of Site2", two.Incarnation);
            Assert.InRange(two.RoundTrip!.Value.TotalMilliseconds, 20, 24);
            Assert.InRange(mesh.Status("Site1", "Site3").RoundTripsFromThere["Site2"].TotalMilliseconds, 1, 4);
            Assert.True(mesh.Simulator.Now - two.HeardAt <= TimeSpan.FromSeconds(1.1));
        });
    }

    [Theory]
    [InlineData(700)]
    [InlineData(2_000)]
    [InlineData(4_500)]
    [InlineData(20_000)]
    public void A_stall_leaves_the_round_trip_as_it_was_and_a_slower_line_changes_it(int stallMs)
    {
        var mesh = new SimulatedMesh(stallMs, "Site1", "Site2");
        mesh.Simulator.Run(async () =>
        {
            await mesh.TwoUpAsync();
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(10));

            // All that is sent during the stall arrives at its end.
            for (var leftMs = stallMs; leftMs > 0; leftMs -= 10) await DelayAsync(leftMs, forMs: 10);
            for (var i = 0; i < 1_000; i++)
            {
                await DelayAsync(1, forMs: 10);
                Assert.InRange(RoundTripMs(), 1, 4);
            }

            await DelayAsync(300, forMs: 7_000);
            Assert.InRange(RoundTripMs(), 600, 604);
        });

        double RoundTripMs() => mesh.Status("Site1", "Site2").RoundTrip!.Value.TotalMilliseconds;

        Task DelayAsync(int delayMs, int forMs)
        {
            mesh.Links.Way("Site1", "Site2").Delay = mesh.Links.Way("Site2", "Site1").Delay = TimeSpan.FromMilliseconds(delayMs);
            return mesh.Simulator.Wait(TimeSpan.FromMilliseconds(forMs));
        }
    }

    /// <summary>One end of a link, and agents that all have the name of the other one.</summary>
    private sealed class OneName
    {
        public const uint Here = 1, First = 10, Second = 20;

        private readonly Dictionary<uint, Liveness> _sessions = new() { [Here] = Of(Here), [First] = Of(First), [Second] = Of(Second) };

        public long Now { get; private set; }

        public static Liveness Of(uint session) => new(session, new BeatSchedule(new Random(1).Next));

        public Liveness this[uint session] => _sessions[session];

        public void Beat(uint from, params uint[] to)
        {
            Now += 1000;
            var (frame, said) = _sessions[from].Next(new HeartbeatStatus(), Now);
            foreach (var one in to)
                _sessions[one].OnHeartbeat(
                    frame with { FromSession = from, SentAtMs = (uint)(Now / 1000) }, HeartbeatStatus.Decode(said.Encode().Span)!, Now);
        }

        public void Seconds(int count, params uint[] alive)
        {
            for (var i = 0; i < count; i++, Now += 1_000_000)
            {
                Beat(Here, alive);
                foreach (var one in alive) Beat(one, Here);
                _sessions[Here].Judge(isNeeded: false, Now);
            }
        }
    }

    [Fact]
    public void Of_two_agents_with_one_name_the_first_keeps_its_link_until_it_is_gone()
    {
        const uint here = OneName.Here, first = OneName.First, second = OneName.Second;
        var all = new OneName();

        // One process after the other is no twin, although its last words may come late.
        all.Seconds(3, second);
        all.Seconds(6, first);
        all.Beat(second, here);
        Assert.True(all[here].IsUp);
        Assert.Equal(first, all[here].PeerSession);
        Assert.False(all[here].HasTwin(all.Now));

        all.Seconds(6, first, second);
        Assert.True(all[here].HasTwin(all.Now));
        Assert.True(all[second].IsTwin(all.Now));
        Assert.False(all[first].IsTwin(all.Now));

        // Nor does the second take it while the first is away for a moment.
        all.Seconds(5, second);
        Assert.False(all[here].IsUp);
        all.Seconds(3, first, second);
        Assert.True(all[here].IsUp);
        Assert.Equal(first, all[here].PeerSession);

        all.Seconds(40, second);
        Assert.True(all[here].IsUp);
        Assert.Equal(second, all[here].PeerSession);
        Assert.False(all[second].IsTwin(all.Now));
        Assert.False(all[here].HasTwin(all.Now));
    }

    [Fact]
    public void An_agent_that_was_late_gets_its_link_back_from_another_one_with_its_name()
    {
        var all = new OneName();
        all.Seconds(3, OneName.First);
        all.Seconds(3, OneName.Second);
        Assert.Equal(OneName.Second, all[OneName.Here].PeerSession);
        all.Seconds(4, OneName.First, OneName.Second);
        Assert.True(all[OneName.Here].IsUp);
        Assert.Equal(OneName.First, all[OneName.Here].PeerSession);
    }

    [Fact]
    public void Who_has_stood_still_hears_others_out_before_it_takes_them_for_gone()
    {
        var (here, there) = (OneName.Of(1), OneName.Of(2));
        var now = 0L;
        void Beat(Liveness from, uint session, Liveness to)
        {
            var (frame, said) = from.Next(new HeartbeatStatus(), now);
            to.OnHeartbeat(frame with { FromSession = session, SentAtMs = (uint)(now / 1000) }, said, now);
        }

        void Seconds(double count, bool isHeard)
        {
            for (var end = now + (long)(count * 1_000_000); now < end; now += Bounds.LinkTickMs * 1000L)
            {
                if (isHeard && now % 1_000_000 == 0)
                {
                    Beat(here, 1, there);
                    Beat(there, 2, here);
                }

                here.Judge(isNeeded: false, now);
            }
        }

        Seconds(5, isHeard: true);
        Assert.True(here.IsUp);
        now += 10_000_000;
        Seconds(1, isHeard: false);
        Assert.True(here.IsUp);
        Seconds(5, isHeard: true);
        Assert.True(here.IsUp);
        Seconds(3, isHeard: false);
        Assert.False(here.IsUp);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_process_that_stands_still_before_it_has_heard_its_peer_does_not_make_the_line_seem_slow(bool looksFirst)
    {
        var (here, there) = (OneName.Of(1), OneName.Of(2));
        static (Frame Frame, HeartbeatStatus Said) Beat(Liveness from, uint session, long now)
        {
            var (frame, said) = from.Next(new HeartbeatStatus(), now);
            return (frame with { FromSession = session, SentAtMs = (uint)(now / 1000) }, said);
        }

        var first = Beat(here, 1, 0);
        there.OnHeartbeat(first.Frame, first.Said, 0);
        var unread = Enumerable.Range(0, 6).Select(second => Beat(there, 2, second * 1_000_000L)).ToList();

        const long Awake = 5_900_000;
        if (looksFirst) here.Judge(isNeeded: false, Awake);
        foreach (var (frame, said) in unread) here.OnHeartbeat(frame, said, Awake);
        var answer = Beat(here, 1, Awake);
        there.OnHeartbeat(answer.Frame, answer.Said, Awake);

        Assert.Equal((0, 0), (here.DelayUs, there.DelayUs));
    }

    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public void A_silent_cut_is_noticed_at_both_ends_within_three_heartbeats_and_heals(bool cutThere, bool cutBack)
    {
        for (var phaseMs = 0; phaseMs < Bounds.HeartbeatMs; phaseMs += 70)
        {
            var mesh = new SimulatedMesh(2, "Site1", "Site2");
            mesh.Simulator.Run(async () =>
            {
                await mesh.TwoUpAsync();
                await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(3000 + phaseMs));
                var cutAt = mesh.Simulator.Now;
                mesh.Cut("Site1", "Site2", cutThere);
                mesh.Cut("Site2", "Site1", cutBack);
                await mesh.Simulator.Until(
                    () => mesh.Status("Site1", "Site2").State == SiteState.Down && mesh.Status("Site2", "Site1").State == SiteState.Down);
                Assert.True(
                    mesh.Simulator.Now - cutAt <= Bound + TimeSpan.FromMilliseconds(10), $"noticed after {mesh.Simulator.Now - cutAt}");

                // It stays down, without flapping, for as long as the cut lasts.
                for (var i = 0; i < 100; i++)
                {
                    await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(73));
                    Assert.Equal(SiteState.Down, mesh.Status("Site1", "Site2").State);
                    Assert.Equal(SiteState.Down, mesh.Status("Site2", "Site1").State);
                }

                mesh.CutBoth(false);
                var healedAt = mesh.Simulator.Now;
                await mesh.UntilUp("Site1", "Site2");
                Assert.True(
                    mesh.Simulator.Now - healedAt <= TimeSpan.FromMilliseconds(1_100), $"healed after {mesh.Simulator.Now - healedAt}");
                Assert.Equal(10, (await mesh.RoundTripAsync(new byte[10], 3)).Length);
            });
        }
    }

    [Fact]
    public void A_site_that_is_known_to_be_gone_is_down_with_the_next_message()
    {
        var mesh = new SimulatedMesh(3, "Site1", "Site2");
        mesh.Simulator.Run(async () =>
        {
            await mesh.TwoUpAsync();
            mesh.Kill("Site2");
            var at = mesh.Simulator.Now;
            await using var channel = mesh.Open();
            await channel.Output.WriteAsync(new byte[] { 1 });
            var gone = await Assert.ThrowsAsync<LinkException>(async () => await channel.Input.ReadAsync());
            Assert.Equal(LinkError.SiteDown, gone.Error);
            Assert.True(gone.NothingExecuted);
            Assert.True(mesh.Simulator.Now - at < TimeSpan.FromMilliseconds(10));
            await mesh.Simulator.Until(() => mesh.Status("Site1", "Site2").State == SiteState.Down);
            Assert.True(mesh.Simulator.Now - at < TimeSpan.FromMilliseconds(20));
            var refused = Assert.Throws<LinkException>(() => mesh.Open());
            Assert.Equal(LinkError.SiteDown, refused.Error);
        });
    }

    [Fact]
    public void A_peer_that_is_started_anew_loses_the_old_streams_and_takes_new_ones()
    {
        var mesh = new SimulatedMesh(4, "Site1", "Site2");
        mesh.Simulator.Run(async () =>
        {
            for (var i = 0; i < 5; i++)
            {
                if (i == 0) await mesh.TwoUpAsync();
                await using var channel = mesh.Open();
                await channel.Output.WriteAsync(new byte[] { 1 });
                var read = await channel.Input.ReadAsync();
                channel.Input.AdvanceTo(read.Buffer.End);
                mesh.Kill("Site2");
                mesh.Start("Site2");
                var lost = await Assert.ThrowsAsync<LinkException>(async () => await channel.Input.ReadAsync());
                Assert.Equal(LinkError.LinkLost, lost.Error);
                Assert.False(lost.NothingExecuted);
                await mesh.UntilUp("Site1", "Site2");
                Assert.Equal(1000, (await mesh.RoundTripAsync(new byte[1000], 100)).Length);
            }
        });
    }

    [Fact]
    public void Draining_is_told_and_refused_at_once()
    {
        var mesh = new SimulatedMesh(5, "Site1", "Site2");
        mesh.Simulator.Run(async () =>
        {
            await mesh.TwoUpAsync();
            mesh["Site2"].Drain();
            await mesh.Simulator.Until(() => mesh.Status("Site1", "Site2").State == SiteState.Draining);
            Assert.Equal(LinkError.Draining, Assert.Throws<LinkException>(() => mesh.Open()).Error);
            Assert.Equal(10, (await mesh.RoundTripAsync(new byte[10], 3, "Site2", "Site1")).Length);
        });
    }

    [Fact]
    public void An_unknown_site_is_refused()
    {
        var mesh = new SimulatedMesh(6, "Site1", "Site2");
        mesh.Simulator.Run(async () =>
        {
            await mesh.TwoUpAsync();
            Assert.Equal(LinkError.UnknownSite, Assert.Throws<LinkException>(() => mesh.Open("Site1", "Site9")).Error);
        });
    }

    [Fact]
    public void A_newer_major_version_is_refused_with_a_clear_line_and_a_newer_minor_is_understood()
    {
        var mesh = new SimulatedMesh(7, "Site1", "Site2");
        mesh.Simulator.Run(async () =>
        {
            mesh.Start("Site1");
            var peer = mesh.Links.Connect("Site2", "Site1");
            var heard = new List<byte[]>();
            peer.Start((_, message) => heard.Add(message.ToArray()), _ => { });
            await mesh.Simulator.Until(() => heard.Count > 0);
            await peer.SendAsync(LinkLane.Control, new byte[] { Frame.Magic, 2, 0, 1, 0, 48 }, 0, default);
            await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(10));
            Assert.Equal(SiteState.Incompatible, mesh.Status("Site1", "Site2").State);
            Assert.Single(mesh.Warnings, warning => warning.Contains("version 2", StringComparison.Ordinal));
            Assert.Contains("Upgrade this site", mesh.Status("Site1", "Site2").Reason, StringComparison.Ordinal);
            Assert.Throws<LinkException>(() => mesh.Open());

            // A newer minor: a longer header, a member that is not known, and a kind that is not known.
            await NewerMinorPeerAsync(mesh, peer, heard);
            Assert.Equal(SiteState.Up, mesh.Status("Site1", "Site2").State);
        });
    }

    private static async Task NewerMinorPeerAsync(SimulatedMesh mesh, ILinkTransport peer, List<byte[]> heard)
    {
        for (ulong beat = 1; beat <= 3; beat++)
        {
            Frame.Read(heard[^1], out var last, out _);
            var json = "{\"future\":[1,{}],\"draining\":false}"u8;
            var message = new byte[60 + 16 + json.Length];
            new Frame
            {
                Kind = FrameKind.Heartbeat,
                FromSession = 7,
                ToSession = last.FromSession,
                Offset = beat,
                TimeToLiveMs = 3000,
                SentAtMs = (uint)beat,
            }.Write(message);
            message[2] = 9;
            message[5] = 60;
            BitConverter.TryWriteBytes(message.AsSpan(60), last.Offset);
            json.CopyTo(message.AsSpan(76));
            await peer.SendAsync(LinkLane.Control, message, 0, default);
            var unknown = new byte[48];
            new Frame { Kind = (FrameKind)200, FromSession = 7, ToSession = last.FromSession, Sequence = beat, Epoch = last.Epoch }
                .Write(unknown);
            await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(100));
            await peer.SendAsync(LinkLane.Control, unknown, 0, default);
            await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(100));
        }
    }
}
