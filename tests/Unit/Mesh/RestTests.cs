using Cheops.Agent.Mesh;
using Cheops.Agent.Mesh.Protocol;
using Cheops.Proto;
using Cheops.Proto.Links;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>Links that nothing needs, at sites that have many.</summary>
public sealed class RestTests
{
    private static readonly TimeSpan Bound = TimeSpan.FromMilliseconds(Bounds.HeartbeatMs * Bounds.HeartbeatsMissedMax);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void However_the_number_of_links_changes_one_heartbeat_of_three_suffices(int seed)
    {
        var chance = new Random(seed);
        var beats = new BeatSchedule(chance.Next);
        var (links, lost, until) = (4, 0, int.MaxValue);
        for (var tick = 0; tick < 100_000; tick++)
        {
            if (chance.Next(40) == 0) links = chance.Next(2) == 0 ? chance.Next(6, 11) : chance.Next(1, 400);
            var isUsed = chance.Next(50) == 0;
            if (!beats.Tick(isUsed ? BeatSchedule.Least : int.MaxValue)) continue;
            var rest = BeatSchedule.RestOf(links);
            beats.Sent(rest);
            Assert.True(tick <= until, $"{tick - until} ticks too late");
            if (lost < 2 && chance.Next(3) > 0) lost++;
            else (lost, until) = (0, tick + (Bounds.HeartbeatsMissedMax * rest));
        }
    }

    [Fact]
    public void Up_to_eight_links_beat_every_second_and_more_of_them_as_often_together()
    {
        Assert.All(Enumerable.Range(0, 9), links => Assert.Equal(BeatSchedule.Least, BeatSchedule.RestOf(links)));
        for (var links = 9; links < 1000; links++)
        {
            // Every other one is a tick earlier.
            var each = (BeatSchedule.RestOf(links) - 0.5) * Bounds.LinkTickMs / 1000;
            Assert.InRange(links / each, Bounds.HeartbeatsAtRestMax - 2, Bounds.HeartbeatsAtRestMax + 0.01);
        }
    }

    /// <summary>Two ends of a link, and what becomes of their heartbeats.</summary>
    private sealed class Pair(int seed, int here, int there)
    {
        private readonly Liveness[] _ends =
            [new(1, new BeatSchedule(new Random(seed).Next)), new(2, new BeatSchedule(new Random(seed + 100).Next))];
        private readonly int[] _rests = [here, there];

        public long Now { get; private set; } = 1_000_000;

        public bool[] Needs { get; } = new bool[2];

        public int[] Sent { get; } = new int[2];

        public Func<int, bool> Arrives { get; set; } = static _ => true;

        public Liveness this[int end] => _ends[end];

        public void Send(int from)
        {
            Sent[from]++;
            var (frame, said) = _ends[from].Next(new HeartbeatStatus { RestMs = _rests[from] }, Now);
            if (!Arrives(from)) return;
            var status = HeartbeatStatus.Decode(said.Encode().Span)!;
            var change = _ends[1 - from].OnHeartbeat(
                frame with { FromSession = (uint)from + 1, SentAtMs = (uint)(Now / 1000) }, status, Now);
            if (change != LivenessChange.Ignored && _ends[1 - from].ShouldAnswer(change, status.Asks, Now)) Send(1 - from);
        }

        public void Tick()
        {
            Now += Bounds.LinkTickMs * 1000L;
            for (var end = 0; end < 2; end++)
            {
                _ends[end].Judge(Needs[end], Now);
                if (!_ends[end].IsDue(Now)) continue;
                _ends[end].BeginTurn();
                Send(end);
            }
        }

        public int TicksUntil(Func<bool> condition)
        {
            for (var ticks = 0; ; ticks++)
            {
                if (condition()) return ticks;
                Assert.True(ticks < 10_000);
                Tick();
            }
        }
    }

    [Theory]
    [InlineData(0, 20_000, 20_000)]
    [InlineData(1, 20_000, 20_000)]
    [InlineData(0, 20_000, 1_000)]
    [InlineData(1, 20_000, 1_000)]
    public void Whoever_begins_to_need_a_link_and_whatever_single_message_is_lost_nobody_is_taken_for_gone(int loses, int here, int there)
    {
        for (var seed = 0; seed < 10; seed++)
        {
            var (pair, chance, hasLost) = (new Pair(seed, here, there), new Random(seed), false);
            pair.TicksUntil(() => pair[0].IsUp && pair[1].IsUp);
            pair.Arrives = from => from != loses || !(hasLost = !hasLost && chance.Next(2) == 0);
            for (var tick = 0; tick < 4_000; tick++)
            {
                // Often both at once, and for moments only.
                if (chance.Next(30) == 0) pair.Needs[0] = !pair.Needs[0];
                if (chance.Next(30) == 0) pair.Needs[1] = chance.Next(2) == 0 ? pair.Needs[0] : !pair.Needs[1];
                if (chance.Next(30) == 0 && pair[0].IsInDoubt(pair.Now) && pair[0].Ask(pair.Now)) pair.Send(0);
                pair.Tick();
                Assert.True(pair[0].IsUp && pair[1].IsUp, $"seed {seed}: {pair[0].Reason}{pair[1].Reason}");
            }
        }
    }

    [Fact]
    public void Who_has_died_is_missed_within_seconds_where_it_is_needed_and_later_where_not()
    {
        for (var seed = 0; seed < 50; seed++)
        {
            var pair = new Pair(seed, 20_000, 20_000);
            for (var tick = 0; tick < 200 + seed; tick++) pair.Tick();
            Assert.InRange(pair.Sent[0], 5, 10);
            pair.Arrives = static _ => false;
            Assert.True(pair[0].Ask(pair.Now));
            Assert.False(pair[0].Ask(pair.Now));
            Assert.InRange(pair.TicksUntil(() => !pair[0].IsUp), 2 * BeatSchedule.Least, Bounds.HeartbeatsMissedMax * BeatSchedule.Least);
            Assert.InRange(pair.TicksUntil(() => !pair[1].IsUp), 20 * BeatSchedule.Least, 60 * BeatSchedule.Least);

            // A short cut is over soon after it ends, a long one when one of them tries again.
            pair.Arrives = static _ => true;
            Assert.InRange(pair.TicksUntil(() => pair[0].IsUp && pair[1].IsUp), 0, 20 * BeatSchedule.Least);
        }
    }

    [Fact]
    public void A_site_that_does_not_know_of_rest_is_heard_and_told_every_second()
    {
        var pair = new Pair(1, 20_000, 0);
        pair.TicksUntil(() => pair[0].IsUp && pair[1].IsUp);
        pair.Sent[0] = 0;
        for (var tick = 0; tick < 100 * BeatSchedule.Least; tick++) pair.Tick();
        Assert.InRange(pair.Sent[0], 100, 140);
        pair.Arrives = static _ => false;
        Assert.InRange(pair.TicksUntil(() => !pair[0].IsUp), 0, Bounds.HeartbeatsMissedMax * BeatSchedule.Least);
    }

    private const int Many = 26;

    private static SimulatedMesh Start(int count, Func<string, string, bool>? areLinked = null)
    {
        string[] sites = [.. Enumerable.Range(1, Many).Select(number => $"Site{number}")];
        var mesh = new SimulatedMesh(7, sites) { Relays = areLinked is not null, AreLinked = areLinked ?? ((_, _) => true) };
        foreach (var site in sites.Take(count)) mesh.Start(site);
        return mesh;
    }

    [Fact]
    public void A_request_finds_out_at_once_whether_a_site_is_there_still()
    {
        var mesh = Start(Many);
        mesh.Simulator.Run(async () =>
        {
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(15));
            var askedAt = mesh.Simulator.Now;
            await mesh["Site1"].ReachAsync("Site2");
            Assert.Equal(10, (await mesh.RoundTripAsync(new byte[10], 3)).Length);
            Assert.InRange(mesh.Simulator.Now - askedAt, TimeSpan.Zero, TimeSpan.FromMilliseconds(20));

            // Nobody tells that it is gone; what was sent surely did not reach it.
            await mesh.Simulator.Until(() => mesh.Simulator.Now - mesh.Status("Site1", "Site2").HeardAt > TimeSpan.FromMilliseconds(2_900));
            mesh.CutBoth();
            askedAt = mesh.Simulator.Now;
            await mesh["Site1"].ReachAsync("Site2");
            Assert.InRange(mesh.Simulator.Now - askedAt, TimeSpan.FromSeconds(2), Bound);
            Assert.True(Assert.Throws<LinkException>(() => mesh.Open()).NothingExecuted);
            mesh.CutBoth(false);
            await mesh.UntilUp("Site1", "Site2");
            Assert.InRange(mesh.Simulator.Now - askedAt, TimeSpan.Zero, 2 * Bound);

            // One whose agent has ended is gone with the first message.
            await mesh.Simulator.Until(() => mesh.Simulator.Now - mesh.Status("Site1", "Site3").HeardAt > TimeSpan.FromMilliseconds(2_900));
            mesh.Kill("Site3");
            askedAt = mesh.Simulator.Now;
            await mesh["Site1"].ReachAsync("Site3");
            Assert.Equal(SiteState.Down, mesh.Status("Site1", "Site3").State);
            Assert.InRange(mesh.Simulator.Now - askedAt, TimeSpan.Zero, TimeSpan.FromMilliseconds(20));

            // Its next start is taken as soon as the former one has had the time to answer.
            mesh.Kill("Site4");
            mesh.Start("Site4");
            await mesh.Simulator.Wait(Bound + TimeSpan.FromSeconds(1));
            Assert.Equal(10, (await mesh.RoundTripAsync(new byte[10], 3, "Site1", "Site4")).Length);
        });
    }

    [Fact]
    public void Who_shares_a_group_with_a_site_misses_it_within_seconds()
    {
        var mesh = Start(Many);
        mesh["Site1"].Partners = static () => ["Site2"];
        mesh.Simulator.Run(async () =>
        {
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(15));
            foreach (var other in Enumerable.Range(1, Many).Where(number => number != 2)) mesh.CutBoth(true, "Site2", $"Site{other}");
            await mesh.Simulator.Wait(Bound);
            Assert.Equal(SiteState.Down, mesh.Status("Site1", "Site2").State);
            Assert.Contains(Enumerable.Range(3, Many - 2), number => mesh.Status($"Site{number}", "Site2").State == SiteState.Up);
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(60));
            Assert.All(Enumerable.Range(3, Many - 2), number => Assert.Equal(SiteState.Down, mesh.Status($"Site{number}", "Site2").State));

            // As soon as it hears one of them, it asks for all.
            foreach (var other in Enumerable.Range(1, Many).Where(number => number != 2)) mesh.CutBoth(false, "Site2", $"Site{other}");
            await mesh.UntilUp("Site1", "Site2");
            await mesh.Simulator.Wait(TimeSpan.FromMilliseconds(20));
            Assert.All(Enumerable.Range(3, Many - 2), number => Assert.Equal(SiteState.Up, mesh.Status("Site2", $"Site{number}").State));
        });
    }

    [Fact]
    public void Who_has_joined_just_now_is_reached_though_its_only_neighbour_rests()
    {
        const string Newcomer = "Site26";
        var mesh = Start(Many - 1, static (one, other) => (one != Newcomer && other != Newcomer) || one == "Site3" || other == "Site3");
        mesh.Simulator.Run(async () =>
        {
            await mesh.Simulator.Wait(TimeSpan.FromSeconds(15));
            mesh.Start(Newcomer);
            await mesh.UntilUp("Site3", Newcomer);
            var askedAt = mesh.Simulator.Now;
            await mesh["Site1"].ReachAsync(Newcomer);
            Assert.Equal(10, (await mesh.RoundTripAsync(new byte[10], 3, "Site1", Newcomer)).Length);
            Assert.InRange(mesh.Simulator.Now - askedAt, TimeSpan.Zero, TimeSpan.FromMilliseconds(Bounds.LinkTickMs + 50));
        });
    }
}
