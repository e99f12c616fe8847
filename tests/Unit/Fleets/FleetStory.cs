using System.Text;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Proto.Scopes;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>Writes, commands and faults from a seed, and the invariants of docs/internals/fleets.md that must hold through them.</summary>
internal sealed class FleetStory(int seed)
{
    private static readonly string[] Addresses = ["/a", "/b", "/c", "/d", "/e", WorldService.Claim];

    private readonly FleetWorld _world = new(seed);
    private readonly Dictionary<WorldSite, (int Disk, EditionName Edition, Head Head)> _seen = [];
    private readonly Dictionary<WorldSite, int> _firstWaves = [];
    private readonly List<Task> _going = [];
    private int _values;

    private IEnumerable<WorldSite> All => _world.Sites.Values;

    private IEnumerable<WorldSite> Admins => All.Where(site => site.IsAdmin);

    private IEnumerable<WorldSite> Authors => All.Where(site => site.Fleet?.Author is not null);

    /// <summary>The broken promises, and the log; empty when all have held.</summary>
    public string Live()
    {
        _world.Simulator.Run(LiveAsync, TimeSpan.FromDays(1));
        return _world.Broken.Count == 0 ? "" : string.Join('\n', [$"seed {seed}:", .. _world.Log.TakeLast(150), .. _world.Broken.Take(5)]);
    }

    private async Task LiveAsync()
    {
        for (var at = 1; at <= 3; at++) _world.Add($"admin{at}", isAdmin: true, isReachable: _world.Random.Next(3) == 0);
        for (var at = 1; at <= 5; at++) _world.Add($"shop{at}", isReachable: at == 1 || _world.Random.Next(4) == 0);
        _world.Add("stranger", isReachable: _world.Random.Next(2) == 0);
        foreach (var site in All) site.Start();
        foreach (var site in All.Where(site => site.Name is not ("admin1" or "stranger"))) Label(_world.Sites["admin1"], site);
        _world.Sites["admin1"].Commands.Site.Found(FleetWorld.FleetName, "shop", FleetWorld.Sought);
        await RunAsync(5);

        _world.HasFaults = true;
        for (var left = 60; left > 0; left--)
        {
            _going.Add(TryAsync(ActAsync));
            await RunAsync(_world.Random.Next(5));
        }

        _world.HasFaults = false;
        await CalmAsync();
        RequireNoLostWrite();
        _world.Require(!_world.Sites["stranger"].HasContents, "contents reach only matching sites and admins");
        foreach (var site in All) site.Kill();
        await Task.WhenAll(_going);
    }

    private Task RunAsync(int seconds, Func<bool>? until = null) => _world.RunAsync(seconds, () =>
    {
        foreach (var site in All) Watch(site);
        return until?.Invoke() == true;
    });

    private static async Task TryAsync(Func<Task> act)
    {
        try
        {
            await act();
        }
        catch (Exception e) when (e is FleetException or OperationCanceledException)
        {
            // The user is told, and nothing is acknowledged.
        }
    }

    private async Task ActAsync()
    {
        var (site, admin, dice) = (_world.AnyOf(All), _world.AnyOf(Admins), _world.Random.Next(100));
        if (dice < 40) await WriteAsync(_world.AnyOf(Authors.DefaultIfEmpty()));
        else if (dice < 80) Disturb(dice < 60 ? site : admin, _world.Random.Next(12));
        else if (dice < 85) await _world.ReplayAsync();
        else if (admin.IsOn) await CommandAsync(admin, site, dice);
    }

    private async Task CommandAsync(WorldSite admin, WorldSite site, int dice)
    {
        _world.Note($"command {dice} at {admin.Name}");
        if (dice < 92) await admin.Commands.TakeAsync(FleetWorld.FleetName);
        else if (dice < 94) await admin.Commands.ProceedAsync(admin.Commands.Require(FleetWorld.FleetName));
        else if (site.Name != "stranger") Label(admin, site);
    }

    private Task WriteAsync(WorldSite? author)
    {
        var (address, dice) = (_world.AnyOf(Addresses), _world.Random.Next(10));
        var value = dice < 3 ? null : $"{(dice == 3 ? "bad" : "good")} {++_values}";
        _world.Note($"{author?.Name} is to write {address}: {value}");
        return author?.Service.WriteAsync(address, value is null ? null : Encoding.UTF8.GetBytes(value)) ?? Task.CompletedTask;
    }

    private void Disturb(WorldSite site, int dice)
    {
        _world.Note($"fault {dice} at {site.Name}");
        if (dice < 2) site.IsCut = true;
        else if (dice < 4) site.Kill();
        else if (dice < 6) site.BackUp();
        else if (dice < 8) site.ReplaceDisk(fromBackup: dice == 6);
        if (dice is < 4 or (>= 4 and < 6)) return;

        var back = dice < 8 ? site : _world.AnyOf(All.Where(one => !one.IsOnLine).DefaultIfEmpty(site));
        back.IsCut = false;
        back.Start();
    }

    private void Label(WorldSite admin, WorldSite site)
    {
        var labels = Labels.Parse(_world.AnyOf(["kind=shop,wave=1", "kind=shop,wave=2", "kind=shop", "kind=shop", "kind=depot"]))!;
        _firstWaves[site] = Math.Min(Head.WaveOf(labels), _firstWaves.GetValueOrDefault(site, Head.LastWave));
        admin.Labels.Sign(new Dictionary<string, Labels> { [site.Name] = labels });
    }

    private void Watch(WorldSite site)
    {
        if (site.Fleet is not { Follower.Progress.Edition: var edition, Head: var head }) return;
        var (disk, before, headBefore) = _seen.GetValueOrDefault(site, (-1, default, head));
        _seen[site] = (site.Disk, edition, head);
        if (disk == site.Disk) _world.Require(!before.IsAfter(edition) && !headBefore.Supersedes(head), $"{site.Name} never goes back");
        if (edition == before || edition.IsNone) return;

        var wave = _firstWaves.GetValueOrDefault(site, Head.LastWave);
        _world.Require(
            _world.Signed.Exists(one => one.Stable == edition
                || (one.Newest == edition && (one.Author == site.Name || (one.Halt == Halt.None && one.Wave >= wave)))),
            $"{site.Name} begins edition {edition.Number} only when its wave has been opened");
    }

    private async Task CalmAsync()
    {
        foreach (var site in All)
        {
            site.IsCut = false;
            site.Start();
        }

        await RunAsync(60);
        _world.Require(Authors.Count() <= 1, "there is at most one author");
        if (_world.Sites["admin2"].Fleet is null)
            _world.Sites["admin2"].Commands.Site.Found(FleetWorld.FleetName, "shop", FleetWorld.Sought);
        if (!Authors.Any()) await _world.Sites["admin2"].Commands.TakeAsync(FleetWorld.FleetName);

        var author = Authors.First();
        foreach (var address in Addresses.Where(
            one => one == "/a" || author.Things.ContainsKey(one) || author.Fleet!.Author!.Draft.Find(one) is not null))
            await author.Service.WriteAsync(address, Encoding.UTF8.GetBytes($"good {++_values}"));
        await RunAsync(5);

        // Only what the manual leaves to a person is done: deletions are confirmed, and a site's own resources overwritten.
        for (var left = 30; left > 0 && !IsAtRest(author); left--)
        {
            if (author.Fleet!.Head.Halt == Halt.Deletions) await author.Commands.ProceedAsync(author.Fleet);
            foreach (var site in All.Where(
                one => one.Fleet?.Follower.Progress.Detail.EndsWith("its own", StringComparison.Ordinal) == true))
            {
                site.IsRepaired = true;
                await site.Commands.RepairHereAsync("");
            }

            await RunAsync(20, () => IsAtRest(author));
        }

        var states = string.Join("\n", All.Select(one => $"{one.Name} {one.Labels.Of(one.Name)} {one.Fleet?.Follower.Progress}"));
        _world.Require(
            IsAtRest(author), $"there is one head, and a good edition reaches every matching site:\n{author.Fleet!.Head}\n{states}");
        await RunAsync(10);
    }

    private bool IsAtRest(WorldSite author) => author.Fleet is { Author.HasUnsigned: false, Head: { IsStable: true } head } fleet
        && All.All(site => site.Fleet?.Head.Statement!.Digest == head.Statement!.Digest && site.Labels.Digest == author.Labels.Digest)
        && fleet.Author.Waves.Sites(head).TrueForAll(site => site.State is FollowState.Ready or FollowState.Differs)
        && All.Where(site => fleet.Matches(site.Name)).All(site => fleet.Editions.Find(head.Newest.Root)!.Entries.All(
            entry => site.Things.TryGetValue(entry.Address, out var thing) && ObjectHash.Of(thing) == entry.Content));

    private void RequireNoLostWrite()
    {
        var fleet = Authors.First().Fleet!;
        var newest = fleet.Editions.Find(fleet.Head.Newest.Root)!;
        foreach (var write in _world.Writes.Where(one => one.IsAcknowledged && one.Disk == one.Site.Disk && !one.IsIn(newest.Ancestry)))
        {
            var isReplaced =
                _world.Writes.Exists(later => later != write && later.Entry.Address == write.Entry.Address && write.IsIn(later.Ancestry));
            var isMoot = write.IsDeletion && newest.Entries.All(entry => entry.Id != write.Entry.Id);
            var isConflict = write.Site.Fleet!.LostWrites.All.Any(lost =>
                lost.At == write.Ancestry[^1] && (lost.IsDeletion || write.Site.Fleet.Editions.Read(lost.Entry.Content) is not null));
            _world.Require(
                isReplaced || isMoot || isConflict, $"{write.Site.Name}'s write {write.Ancestry[^1]} of {write.Entry.Address} is not lost");
        }
    }
}
