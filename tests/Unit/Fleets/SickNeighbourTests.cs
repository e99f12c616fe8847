using System.Text;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>The author and a shop cannot be dialled, so all passes through hubs, which follow the fleet too.</summary>
public sealed class SickNeighbourTests
{
    private readonly FleetWorld _world = new(seed: 1);
    private readonly WorldSite _office, _hub, _shop;

    public SickNeighbourTests() =>
        (_office, _hub, _shop) = (_world.Add("office", isAdmin: true), _world.Add("hub", isReachable: true), _world.Add("shop"));

    [Fact]
    public void An_edition_passes_the_only_neighbour_and_no_wave_waits_for_it() => _world.Simulator.Run(async () =>
    {
        await FoundAsync();
        (_hub.TakesNoWrite, _hub.IsKnownAsSick) = (true, true);
        await WriteAsync("good 2", 40);

        Assert.Equal(("good 2", "good 1"), (ValueAt(_shop), ValueAt(_hub)));
        Assert.Equal(2, _office.Fleet!.Head.Stable.Number);
    });

    [Fact]
    public void An_edition_takes_another_neighbour_before_the_disk_is_known_as_sick() => _world.Simulator.Run(async () =>
    {
        _world.Add("second", isReachable: true);
        await FoundAsync();
        _hub.TakesNoWrite = true;
        await WriteAsync("good 2", 15);
        Assert.Equal("good 2", ValueAt(_shop));

        _hub.IsKnownAsSick = true;
        await _world.RunAsync(60);
        Assert.Equal((2, 0), (_office.Fleet!.Head.Stable.Number, _world.LinksOpened));
    });

    [Fact]
    public void A_neighbour_catches_up_at_once_after_a_long_sickness_and_is_used_again() => _world.Simulator.Run(async () =>
    {
        await FoundAsync();
        (_hub.TakesNoWrite, _hub.IsKnownAsSick) = (true, true);
        await WriteAsync("good 2", 600);
        (_hub.TakesNoWrite, _hub.IsKnownAsSick) = (false, false);
        await _world.RunAsync(8);
        Assert.Equal("good 2", ValueAt(_hub));

        var opened = _world.LinksOpened;
        await WriteAsync("good 3", 30);
        Assert.Equal(("good 3", opened), (ValueAt(_shop), _world.LinksOpened));
        Assert.Empty(_world.Broken);
    }, TimeSpan.FromHours(1));

    private static string ValueAt(WorldSite site) => Encoding.UTF8.GetString(site.Things.GetValueOrDefault("/a", []));

    private async Task FoundAsync()
    {
        foreach (var site in _world.Sites.Values) site.Start();
        _office.Labels.Sign(_world.Sites.Keys.Where(name => name != "office").ToDictionary(name => name, Labels (_) => FleetWorld.Shops));
        _office.Commands.Site.Found(FleetWorld.FleetName, "shop", FleetWorld.Sought);
        await WriteAsync("good 1", 30);
        Assert.Equal(("good 1", 1), (ValueAt(_shop), _office.Fleet!.Head.Stable.Number));
    }

    private async Task WriteAsync(string value, int seconds)
    {
        await _office.Service.WriteAsync("/a", Encoding.UTF8.GetBytes(value));
        await _world.RunAsync(seconds);
    }
}
