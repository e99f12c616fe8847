using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>Something changes in the middle of a step that reads it.</summary>
public sealed class FleetRaceTests
{
    private readonly FleetWorld _world = new(seed: 1);
    private readonly WorldSite _office, _shop;

    public FleetRaceTests() => (_office, _shop) = (_world.Add("office", isAdmin: true, isReachable: true), _world.Add("shop"));

    [Fact]
    public void A_fleet_is_not_shown_as_stable_by_its_former_edition_while_the_next_one_is_signed() => _world.Simulator.Run(async () =>
    {
        await FoundAsync();
        Assert.Equal((FleetInfo.IsStable, 1), Shown());
        await _office.Service.WriteAsync("/a", "good 2"u8.ToArray());

        // The reader is held up halfway, until the edition is signed.
        using Barrier meeting = new(2);
        var shown = ("", 0L);
        var reader = new Thread(() => shown = Shown());
        _world.BeforeMembers = () =>
        {
            for (var left = Thread.CurrentThread == reader ? 2 : 0; left > 0; left--) meeting.SignalAndWait();
        };
        reader.UnsafeStart();
        Assert.True(meeting.SignalAndWait(TimeSpan.FromMinutes(1)));
        await _world.RunAsync(10);
        meeting.SignalAndWait();
        reader.Join();

        Assert.Equal((FleetInfo.Writing, 1), shown);
        Assert.Equal((FleetInfo.IsStable, 2), Shown());

        (string, long) Shown()
        {
            var info = FleetInfos.Of(_office.Commands.Site.Parts, _office.Fleet!);
            return (info.State, info.Edition);
        }
    });

    [Fact]
    public void A_refused_head_is_asked_for_again_when_its_signer_becomes_known_during_the_refusal() => _world.Simulator.Run(async () =>
    {
        await FoundAsync();
        _world.NamesOfKeys.Remove(_office.Key);
        _world.AfterUnknownSigner = () => (_world.NamesOfKeys[_office.Key], _world.TrustVersion) = (_office.Name, 2);
        _shop.Start();
        await _world.RunAsync(10);

        Assert.Equal(2, _world.TrustVersion);
        Assert.Equal(1, _shop.Fleet?.Head.Stable.Number);
    });

    [Fact]
    public void A_drift_that_the_sweep_notices_during_a_comparison_is_compared_next() => _world.Simulator.Run(async () =>
    {
        await FoundAsync();
        _office.Labels.Sign(new Dictionary<string, Labels> { [_shop.Name] = FleetWorld.Shops });
        _shop.Start();
        await _world.RunAsync(10);

        foreach (var address in (string[])["/a", "/b"])
        {
            _shop.Things.Remove(address);
            _shop.Fleet!.Follower.Drift.Notice(address, isSuspect: true);
            _shop.Tick();
            await _world.Simulator.Wait(TimeSpan.FromMilliseconds(1));
        }

        await _world.RunAsync(10);
        Assert.Equal(["/a is missing", "/b is missing"], _shop.Fleet!.Follower.Drift.Findings.Order());
    });

    [Fact]
    public void No_edition_undoes_a_broad_write_at_a_follower_and_a_repair_does() => _world.Simulator.Run(async () =>
    {
        await FoundAsync();
        _office.Labels.Sign(new Dictionary<string, Labels> { [_shop.Name] = FleetWorld.Shops });
        _shop.Start();
        await _world.RunAsync(10);

        (_shop.BroadWrite, _shop.Things["/a"]) = ("POST /reprice at shop", "own"u8.ToArray());
        foreach (var address in (string[])["/b", "/a"])
        {
            await _office.Service.WriteAsync(address, "good 2"u8.ToArray());
            await _world.RunAsync(30);
            Assert.Equal("own"u8.ToArray(), _shop.Things["/a"]);
            Assert.StartsWith(
                "/a differs, possibly by POST /reprice at shop", _shop.Fleet!.Follower.Progress.Detail, StringComparison.Ordinal);
        }

        Assert.Equal("good 2"u8.ToArray(), _shop.Things["/b"]);
        await _shop.Fleet!.Follower.RepairAsync();
        Assert.Equal("good 2"u8.ToArray(), _shop.Things["/a"]);
    });

    [Fact]
    public void A_take_just_after_a_start_waits_for_the_link_to_the_author() => _world.Simulator.Run(async () =>
    {
        var spare = _world.Add("spare", isAdmin: true, isReachable: true);
        spare.Start();
        _shop.Start();
        await FoundAsync();
        spare.Kill();
        _shop.IsCut = true;
        await _office.Service.WriteAsync("/a", "good 2"u8.ToArray());
        await _world.RunAsync(10);

        (_office.IsCut, _shop.IsCut) = (true, false);
        spare.Start();
        var taking = spare.Commands.TakeAsync(FleetWorld.FleetName);
        await _world.RunAsync(2);
        _office.IsCut = false;
        await _world.RunAsync(10);

        await taking;
        Assert.Equal(("spare", 2, 2), (spare.Fleet!.Head.Author, spare.Fleet.Head.Newest.Number, spare.Fleet.Head.Stable.Number));
    });

    private async Task FoundAsync()
    {
        _office.Start();
        _office.Commands.Site.Found(FleetWorld.FleetName, "shop", FleetWorld.Sought);
        foreach (var address in (string[])["/a", "/b"]) await _office.Service.WriteAsync(address, "good 1"u8.ToArray());
        await _world.RunAsync(10);
    }
}
