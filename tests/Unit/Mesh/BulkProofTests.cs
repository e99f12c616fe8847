using Cheops.Agent.Mesh;
using Cheops.Proto;

namespace Cheops.Tests.Unit.Mesh;

/// <summary>A cut has healed for heartbeats, and the connection of the bulk lane still swallows what it is given.</summary>
public sealed class BulkProofTests
{
    private static readonly byte[] Large = [.. Enumerable.Range(0, 1_000_000).Select(number => (byte)(number % 251))];

    private readonly SimulatedMesh _mesh = new(1, "Site1", "Site2");

    [Theory]
    [InlineData("Site1", "Site2", true)]
    [InlineData("Site2", "Site1", true)]
    [InlineData("Site1", "Site2", false)]
    [InlineData("Site2", "Site1", false)]
    public void A_large_body_waits_until_the_lane_is_back_and_small_ones_pass(string from, string to, bool wereBothWaysCut) =>
        _mesh.Simulator.Run(async () =>
        {
            await HealAsync(from, to, wereBothWaysCut);
            var echoed = _mesh.RoundTripAsync(Large, 10_000);
            await _mesh.Simulator.Wait(TimeSpan.FromSeconds(10));
            Assert.Equal(10, (await _mesh.RoundTripAsync(new byte[10], 3)).Length);
            Assert.False(echoed.IsCompleted);

            _mesh.Links.Way(from, to).IsBulkCut = false;
            Assert.Equal(Large, await echoed);
        });

    [Fact]
    public void A_connection_that_has_healed_in_one_direction_gets_no_body_that_its_end_would_break() => _mesh.Simulator.Run(async () =>
    {
        await HealAsync("Site2", "Site1", wereBothWaysCut: true);
        var before = _mesh.Links.Way("Site1", "Site2").BulkBytes;
        var echoed = _mesh.RoundTripAsync(Large, 10_000);

        // The unanswered ping ends the connection a moment later, and another one is dialed.
        await _mesh.Simulator.Wait(TimeSpan.FromMilliseconds(100));
        Assert.InRange(_mesh.Links.Way("Site1", "Site2").BulkBytes - before, 1, 1_000);
        _mesh.Links.Way("Site1", "Site2").IsBulkCut = true;
        await _mesh.Simulator.Wait(TimeSpan.FromSeconds(1));
        _mesh.Links.Way("Site1", "Site2").IsBulkCut = _mesh.Links.Way("Site2", "Site1").IsBulkCut = false;
        Assert.Equal(Large, await echoed);
    });

    [Fact]
    public void A_lane_that_stays_away_fails_the_body() => _mesh.Simulator.Run(
        async () =>
        {
            await HealAsync("Site1", "Site2", wereBothWaysCut: true);
            var lost = await Assert.ThrowsAsync<LinkException>(() => _mesh.RoundTripAsync(Large, 10_000));
            Assert.Equal(LinkError.LinkLost, lost.Error);
        },
        TimeSpan.FromMilliseconds(2 * Bounds.LaneSilenceMaxMs));

    private async Task HealAsync(string from, string to, bool wereBothWaysCut)
    {
        await _mesh.TwoUpAsync();
        Assert.Equal(Large, await _mesh.RoundTripAsync(Large, 10_000));
        _mesh.Cut("Site1", "Site2");
        _mesh.Cut("Site2", "Site1", wereBothWaysCut);
        _mesh.Links.Way(from, to).IsBulkCut = true;
        await _mesh.Simulator.Wait(TimeSpan.FromSeconds(4));
        _mesh.CutBoth(false);
        await _mesh.UntilUp("Site1", "Site2");
    }
}
