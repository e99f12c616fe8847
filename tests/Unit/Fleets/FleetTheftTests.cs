using System.Text;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Membership.State;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>The admin site spare is stolen. The office writes the fleet, which shop-1 and shop-2 follow, and not the kiosk.</summary>
public sealed class FleetTheftTests
{
    private static readonly Labels Other = Labels.Parse("kind=other")!;

    private FleetWorld _world = null!;
    private WorldSite _office = null!, _spare = null!, _kiosk = null!;
    private WorldSite[] _shops = [];

    private void Run(int seed, Func<Task> story)
    {
        _world = new(seed);
        (_office, _spare) = (_world.Add("office", isAdmin: true, isReachable: true), _world.Add("spare", isAdmin: true, isReachable: true));
        (_shops, _kiosk) = ([_world.Add("shop-1", isReachable: true), _world.Add("shop-2")], _world.Add("kiosk"));
        _world.Simulator.Run(async () =>
        {
            foreach (var site in _world.Sites.Values) site.Start();
            _office.Labels.Sign(_shops.ToDictionary(static shop => shop.Name, static _ => FleetWorld.Shops));
            await WriteAsync(_office, "good first");
            await story();
        });
    }

    private async Task WriteAsync(WorldSite author, string value)
    {
        if (author.Fleet is null) author.Commands.Site.Found(FleetWorld.FleetName, "shop", FleetWorld.Sought);
        await author.Service.WriteAsync("/a", Encoding.UTF8.GetBytes(value));
        await _world.RunAsync(20);
    }

    private static string? ValueAt(WorldSite site) => site.Things.TryGetValue("/a", out var value) ? Encoding.UTF8.GetString(value) : null;

    private static void Label(WorldSite admin, WorldSite site, Labels labels) =>
        admin.Labels.Sign(new Dictionary<string, Labels> { [site.Name] = labels });

    private void Hears(WorldSite site)
    {
        site.Distrust = Distrust.None.With([Invitation.MarkOf(_spare.Key)], []);
        _world.TrustVersion++;
    }

    // What the command does at the office.
    private async Task ShutOutAsync(params string[] kept)
    {
        _office.Labels.Replace(key => key == _spare.Key, labels => kept.Contains(labels.Site));
        Hears(_office);
        if (_office.Fleet!.Head.Statement!.Signer == _spare.Key) await _office.Commands.TakeAsync(FleetWorld.FleetName);
    }

    [Fact]
    public void Labels_that_were_signed_again_after_the_thief_had_left_are_still_its_own() => Run(1, async () =>
    {
        Label(_spare, _kiosk, FleetWorld.Shops);
        await _world.RunAsync(10);
        _spare.Kill();
        _world.NamesOfKeys.Remove(_spare.Key);
        _world.TrustVersion++;
        await _world.RunAsync(10);
        var signedAgain = Assert.Single(_office.Labels.From(key => key == _spare.Key));
        Assert.Equal((_office.Key, "kiosk"), (signedAgain.Statement.Signer, signedAgain.Site));

        // The kiosk hears of no theft, as one of an earlier release.
        await ShutOutAsync();
        await _world.RunAsync(10);
        Assert.True(_kiosk.Labels.Of("kiosk").IsEmpty);

        await ShutOutAsync("kiosk");
        await _world.RunAsync(10);
        Assert.Equal("kind=shop", $"{_kiosk.Labels.Of("kiosk")}");
    });

    [Theory]
    [InlineData("wave=1", "")]
    [InlineData("kind=shop,wave=1", "kind=shop,wave=1")]
    public void A_label_that_another_admin_has_only_carried_over_is_still_the_thiefs(string named, string left) => Run(1, async () =>
    {
        Label(_spare, _kiosk, FleetWorld.Shops);
        await _world.RunAsync(10);
        _office.Labels.Sign(new Dictionary<string, Labels> { ["kiosk"] = Labels.Parse("kind=shop,wave=1")! }, Labels.Parse(named));
        await ShutOutAsync();
        Assert.Equal(left, $"{_office.Labels.Of("kiosk")}");
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void An_admin_whose_labels_another_has_replaced_unheard_raises_an_incident(bool isCut) => Run(1, async () =>
    {
        _spare.IsCut = isCut;
        Label(_office, _shops[0], Labels.None);
        await _world.RunAsync(10);
        Label(_spare, _shops[0], Labels.Parse("kind=shop,region=north")!);
        Label(_spare, _shops[0], Labels.Parse("kind=shop,region=south")!);
        _spare.IsCut = false;
        await _world.RunAsync(20);
        Assert.Equal("kind=shop,region=south", $"{_office.Labels.Of("shop-1")}");
        Assert.Equal((isCut ? 1 : 0, 0), (_office.LabelIncidents.Count, _spare.LabelIncidents.Count));
    });

    [Fact]
    public void A_site_that_has_not_heard_of_the_theft_gets_no_edition_to_pass_on() => Run(1, async () =>
    {
        await ShutOutAsync();
        await WriteAsync(_office, "good rotated");
        Assert.Equal("good first", ValueAt(_shops[0]));
        Hears(_shops[0]);
        await _world.RunAsync(10);
        Assert.Equal("good rotated", ValueAt(_shops[0]));
    });

    [Fact]
    public void No_site_begins_a_stolen_edition_before_a_person_proceeds() => Run(1, async () =>
    {
        _shops[1].Kill();
        await _spare.Commands.TakeAsync(FleetWorld.FleetName);
        await WriteAsync(_spare, "good for the thief");
        Assert.True(_office.Fleet!.Head.IsStable);
        _spare.Kill();
        await ShutOutAsync();
        _shops[1].Start();
        Array.ForEach(_shops, Hears);
        await _world.RunAsync(60);
        Assert.Equal(("office", Halt.Stolen, "good first"), (_shops[1].Fleet!.Head.Author, _office.Fleet.Head.Halt, ValueAt(_shops[1])));

        // The next edition has all the thief's other resources too.
        await WriteAsync(_office, "good rotated");
        Assert.Equal((Halt.Stolen, "good first"), (_office.Fleet.Head.Halt, ValueAt(_shops[1])));

        // A correction just before the command is not signed yet.
        await _office.Service.WriteAsync("/a", "good corrected"u8.ToArray());
        await _office.Commands.ProceedAsync(_office.Fleet);
        for (var left = 20; left > 0; left--)
        {
            await _world.RunAsync(1);
            Assert.NotEqual("good rotated", ValueAt(_shops[1]));
        }

        Assert.Equal("good corrected", ValueAt(_shops[1]));
    });

    [Fact]
    public void An_author_that_was_cut_off_outranks_the_takes_of_the_thief() => Run(1, async () =>
    {
        _office.IsCut = true;
        await _spare.Commands.TakeAsync(FleetWorld.FleetName);
        await WriteAsync(_spare, "good for the thief");
        Assert.Equal(("spare", "office"), (_shops[0].Fleet!.Head.Author, _office.Fleet!.Head.Author));
        var taken = _spare.Fleet!.Head.Epoch;
        _spare.Kill();

        await ShutOutAsync();
        Array.ForEach(_shops, Hears);
        _office.IsCut = false;
        await _world.RunAsync(60);
        await WriteAsync(_office, "good rotated");
        Assert.All(_shops, static shop => Assert.Equal("good rotated", ValueAt(shop)));
        Assert.True(_office.Fleet.Head.Epoch.IsAfter(taken));
    });

    [Fact]
    public void An_admin_that_has_just_returned_takes_the_edition_that_its_shops_have() => Run(1, async () =>
    {
        await _spare.Commands.TakeAsync(FleetWorld.FleetName);
        await _world.RunAsync(10);
        _office.IsCut = true;
        await WriteAsync(_spare, "good before the theft");
        _spare.Kill();
        _office.IsCut = false;

        Assert.Empty((await _office.Commands.CatchUpAsync(TimeSpan.FromSeconds(5))).Except(["spare"]));
        await ShutOutAsync();
        Assert.Equal("good before the theft", ValueAt(_office));
    });

    [Fact]
    public void Neighbours_that_do_not_tell_their_editions_in_time_are_named() => Run(1, async () =>
    {
        Assert.Empty(await _office.Commands.CatchUpAsync(TimeSpan.FromSeconds(5)));
        Assert.Contains("shop-1", await _office.Commands.CatchUpAsync(TimeSpan.Zero));
    });

    [Fact]
    public void A_stolen_fleet_that_no_admin_takes_is_followed_no_further_also_after_a_start() => Run(1, async () =>
    {
        _office.Kill();
        await _spare.Commands.TakeAsync(FleetWorld.FleetName);
        await WriteAsync(_spare, "good for the thief");
        Array.ForEach(_shops, Hears);
        await _world.RunAsync(60);
        Assert.False(_shops[0].Fleet!.HoldsPaths);

        _shops[0].Things.Clear();
        _shops[0].Kill();
        _shops[0].Start();
        await _world.RunAsync(10);
        Assert.Null(ValueAt(_shops[0]));
    });

    [Fact]
    public void An_admin_whose_command_was_interrupted_before_the_take_raises_an_incident() => Run(1, async () =>
    {
        await _spare.Commands.TakeAsync(FleetWorld.FleetName);
        await _world.RunAsync(10);
        foreach (var site in _world.Sites.Values.Where(site => site != _spare)) Hears(site);
        await _world.RunAsync(60);
        Assert.Single(_world.Broken, static line => line.EndsWith("Run 'cheops fleets take till'", StringComparison.Ordinal));
    });

    [Fact]
    public void A_kept_site_stays_in_its_fleet_while_the_new_signature_is_under_way() => Run(1, async () =>
    {
        Label(_spare, _shops[0], Labels.Parse("kind=shop,wave=1")!);
        await _world.RunAsync(10);
        _spare.Kill();
        Hears(_shops[0]);
        await _world.RunAsync(10);
        Assert.Equal(FollowState.Ready, _shops[0].Fleet!.Follower.Progress.State);
        await ShutOutAsync("shop-1");
        await _world.RunAsync(60);
        Assert.Equal("kind=shop,wave=1", $"{_shops[0].Labels.Of("shop-1")}");
    });

    [Fact]
    public void Whatever_the_thief_has_told_to_whom_the_rotated_secret_reaches_the_shops_alone()
    {
        for (var seed = 1; seed <= 25; seed++) Run(seed, () => StealAsync(seed));
    }

    private async Task StealAsync(int seed)
    {
        var honest = _world.Sites.Values.Where(site => site != _spare).ToArray();
        for (var left = 6; left > 0; left--)
        {
            foreach (var site in honest) site.IsCut = _world.Random.Next(site == _office ? 2 : 4) == 0;
            await _world.RunAsync(3);
            if (_world.Random.Next(2) == 0) Label(_spare, _kiosk, FleetWorld.Shops);
            if (_world.Random.Next(4) == 0) Label(_spare, _world.AnyOf(_shops), Other);
            if (_world.Random.Next(2) == 0) continue;
            await _spare.Commands.TakeAsync(FleetWorld.FleetName);
            await WriteAsync(_spare, $"good for the thief {left}");
        }

        // The thief stays linked with each site until that has heard.
        _office.IsCut = true;
        await ShutOutAsync();
        _office.Labels.Sign(_shops.ToDictionary(static shop => shop.Name, static _ => FleetWorld.Shops));
        foreach (var site in honest) site.IsCut = false;
        await WriteAsync(_office, "good rotated");
        if (_office.Fleet!.Head.Halt == Halt.Stolen) await _office.Commands.ProceedAsync(_office.Fleet);
        foreach (var site in honest.Skip(1).OrderBy(_ => _world.Random.Next()).ToArray())
        {
            await _world.RunAsync(_world.Random.Next(10));
            Hears(site);
        }

        await _world.RunAsync(60);
        await WriteAsync(_office, "good rotated again");
        var state = string.Join(", ", _world.Sites.Values.Select(site => $"{site.Name}={ValueAt(site) == "good rotated again"}"));
        Assert.True(
            state == "office=True, spare=False, shop-1=True, shop-2=True, kiosk=False" && ValueAt(_kiosk) != "good rotated"
                && honest.All(site => site.Labels.Of("kiosk").IsEmpty) && _spare.Fleet!.Head.Epoch.Count < _office.Fleet!.Head.Epoch.Count,
            $"seed {seed}: {state}\n{string.Join('\n', _world.Log)}");
    }
}
