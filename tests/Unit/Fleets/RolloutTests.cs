using Cheops.Agent.Fleets.State;

namespace Cheops.Tests.Unit.Fleets;

public sealed class RolloutTests
{
    private static readonly EditionName Second = new(new(2, 2), new(1, 0), 2, 2);

    private static readonly Head Stable =
        new() { Name = "till", Service = "shop", Labels = FleetWorld.Shops, Author = "office", Epoch = new(1, 0) };

    [Theory]
    [InlineData(1, 1, 0, 0, 9, "passes")]
    [InlineData(1, 0, 0, 0, 9, "waits")]
    [InlineData(1, 8, 1, 0, 0, "waits")]
    [InlineData(1, 9, 0, 1, 0, "passes")]
    [InlineData(1, 8, 0, 1, 0, "halts")]
    [InlineData(1, 1, 0, 1, 8, "waits")]
    [InlineData(Head.LastWave, 1, 0, 2, 0, "passes")]
    [InlineData(Head.LastWave, 1, 0, 3, 0, "halts")]
    [InlineData(Head.LastWave, 27, 0, 3, 0, "passes")]
    public void A_wave_is_judged_by_its_reports(int wave, int ready, int working, int failed, int unheard, string verdict)
    {
        List<WaveSite> sites =
        [
            .. Some(FollowState.Ready, ready), .. Some(FollowState.Working, working), .. Some(FollowState.Failed, failed),
            .. Some(FollowState.NotHeard, unheard),
        ];
        var head = Rollout.WithHalt(Rollout.Begin(Stable, Second, Halt.None, sites, 0, standsStill: false), sites);

        Assert.Equal(verdict, head.Halt == Halt.Failures ? "halts" : Rollout.MayPass(head, sites) ? "passes" : "waits");

        IEnumerable<WaveSite> Some(FollowState state, int count) => Enumerable.Repeat(new WaveSite("shop", wave, state), count);
    }

    [Fact]
    public void A_canary_that_breaks_after_its_wave_halts_the_next_one_unless_a_person_has_passed_it()
    {
        List<WaveSite> sites = [new("canary", 1, FollowState.Failed) { IsBroken = true }, new("shop", 2, FollowState.Working)];
        var head = Rollout.Begin(Stable, Second, Halt.None, sites, 0, standsStill: false);

        Assert.Equal(1, Rollout.FailedWave(Rollout.Pass(head, sites, 0), sites));
        Assert.Null(Rollout.FailedWave(Rollout.Proceed(head, sites, 0), sites));
    }

    [Theory]
    [InlineData(FleetSettings.AutoSoak, 1, true, 60_000)]
    [InlineData(FleetSettings.AutoSoak, 1, false, 0)]
    [InlineData(FleetSettings.AutoSoak, Head.LastWave, true, 0)]
    [InlineData(0, 1, true, 0)]
    [InlineData(5, Head.LastWave, false, 5_000)]
    public void A_new_fleet_soaks_only_workloads_before_the_last_wave(int soak, int wave, bool workloadsDiffer, int ms) =>
        Assert.Equal(ms, new FleetSettings { SoakSeconds = soak }.SoakMs(wave, () => workloadsDiffer));

    [Fact]
    public void Empty_waves_are_skipped_and_later_ones_keep_the_stable_edition()
    {
        List<WaveSite> sites = [new("canary", 3, FollowState.Ready), new("shop", Head.LastWave, FollowState.NotHeard)];
        var head = Rollout.Begin(Stable, Second, Halt.None, sites, 0, standsStill: false);

        Assert.Equal((Second, default), (head.EditionFor(3), head.EditionFor(Head.LastWave)));
        Assert.Equal(default, (head with { Halt = Halt.Failures }).EditionFor(3));
        Assert.Equal(default, Rollout.Begin(Stable, Second, Halt.Deletions, sites, 0, standsStill: false).EditionFor(3));
        Assert.True(Rollout.Pass(Rollout.Pass(head, sites, 0), sites, 0).IsStable);
    }
}
