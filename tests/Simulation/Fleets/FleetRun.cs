using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>
/// The run of a world of a fleet: 1. the sites get their labels; 2. the steps happen; 3. all is healed, and comes to rest with no help but
/// a take; 4. a person mends what the status names, and a last edition must reach every site; 5. the history is judged.
/// </summary>
internal sealed class FleetRun
{
    public const string GoesOn = "goes on";

    private const int LabelMs = 3_000;
    private const int LookMs = 3_000;

    // Longer than a service keeps an abandoned request, and than sites need to find each other.
    private const int HealMs = 9_000;
    private const int RoundsMax = 4;

    private readonly World _world;
    private readonly Tills _tills;
    private readonly FleetClients _clients;
    private readonly FleetAdministrator _person;
    private readonly FleetSteps _steps;
    private int _writes = 9_000;

    public FleetRun(World world, Tills tills)
    {
        (_world, _tills, _clients) = (world, tills, new(world, tills));
        _person = new(world, tills, _clients);
        _steps = new(world, tills, _clients, _person);
    }

    private FleetHistory History => _tills.History;

    public Outcome Run()
    {
        Prepare();
        _world.Play(_steps.Carry);
        _tills.AreWritten = false;
        foreach (var site in _world.Present) site.Disk.Fleets.Mend();
        var living = _world.Life.Begin(RecoverAsync);
        _world.Watch("the world", living);
        _world.RunUntil(3_600_000, () => living.IsCompleted);
        if (!living.IsCompleted) _world.Violate("no hang", "a command has got no response");
        Report([.. new FleetJudge(History, FleetScenario.Admins).Judge(), .. _tills.Rights.Judge()]);
        foreach (var fault in FleetEncounters.In(History, _world.Scenario.Steps.OfType<JoinFleet>().Select(join => join.Site)))
            _world.Encounters.OnFault(fault, [new(Tills.Service, Till.Items, Operator.Fleet)]);
        _world.Encounters.OnJudged(Tills.Service);

        var acknowledged = History.All<Asked>().Count(asked => History.IsAcknowledged(asked.Id));
        var heads = History.All<Signed>().ToList();
        return _world.End(
            $"{_world.Scenario.Sites.Length} sites, {(_tills.Plan.ChoosesIds ? "ids" : "names")}, {acknowledged} writes, "
            + $"{heads.Select(head => head.Newest).Distinct().Count(edition => edition.Number > 0)} editions, "
            + $"{heads.DistinctBy(head => head.Epoch).Count()} epochs, {History.All<DiskLost>().Count()} disks lost",
            _world.Violations.SelectMany(one => World.Words(one.Detail))
                .Intersect(History.All<Asked>().Select(asked => asked.Item)).Take(1));
    }

    private void Prepare()
    {
        foreach (var site in _world.Scenario.Sites)
        {
            _tills[site].PutOfOtherTenant("item1");
            if (_world.Scenario.Steps.OfType<JoinFleet>().Any(join => join.Site == site))
            {
                _world.SiteNamed(site).Lose();
                continue;
            }

            _tills.Members.Admit(site);
            int? wave = _tills.Plan.Waves.TryGetValue(site, out var first) ? first : null;
            History.Add(new Labelled(site, wave, IsSettled: true));
            if (wave is not null) _world.Later(LabelMs, () => _steps.Carry(new LabelSite(0, FleetScenario.Admins[0], site, wave)));
        }
    }

    private async Task<bool> RecoverAsync()
    {
        while (!_world.Disasters.AreOver) await PassAsync(LookMs);
        await PassAsync(HealMs);
        if (await SettleAsync(judge => judge.JudgeWrites()) is not { } sites) return false;
        foreach (var site in sites) History.Add(new Labelled(site.Site, site.Wave, IsSettled: true));
        return await MendAsync();
    }

    // What the manual leaves to a person: rights and values are put right, conflicts end, sites are repaired, and a halt is passed.
    private async Task<bool> MendAsync()
    {
        _world.Tell("world", null, "a person mends what is left");
        _tills.AcceptAll = true;
        var (since, restored) = (History.All<FleetFact>().Count() - 1, new Dictionary<string, string?>());
        foreach (var admin in FleetScenario.Admins)
        {
            if (await _person.EndConflictsAsync(admin) is { } conflict) restored[conflict.Item] = conflict.Value;
        }

        if (await WriteAsync() is var status and not 201) _world.Violate(GoesOn, $"a create gets {status} when all is healed");
        for (var round = 0; round < RoundsMax; round++)
        {
            await PassAsync(2 * LookMs);
            var (authors, sites) = await _person.LookAsync();
            if (authors is not [var author] || IsGood(author, sites)) break;
            foreach (var site in sites.Where(site => site.State is "failed" or "differs"))
                await _person.RepairAsync(author.Site, site.Site);
            if (author.State == "halted" && !author.NotReady.Values.Contains("failed")) await _person.ProceedAsync(author.Site);
        }

        return await SettleAsync(judge =>
        [
            .. judge.JudgeWrites(since), .. judge.JudgeAllReady(),
            .. from one in restored
               where !judge.Newest.Shows(one.Key, one.Value)
               select new Violation(GoesOn, $"{one.Key}: {one.Value ?? "its deletion"} is restored, and not in the edition"),
        ]) is not null;

        static bool IsGood(AuthorAtRest author, List<ShopAtRest> sites) =>
            author.State == "stable" && sites.TrueForAll(site => site.State is null or "ready");
    }

    // Waits until two looks in a row find nothing wrong. Null if that does not happen in time.
    private async Task<List<ShopAtRest>?> SettleAsync(Func<FleetRestJudge, IEnumerable<Violation>> further)
    {
        var wasRight = false;
        for (var left = World.RestMaxMs; ; left -= LookMs)
        {
            var (authors, sites) = await _person.LookAsync();
            var judge = new FleetRestJudge(History, authors, sites)
            {
                Admins = FleetScenario.Admins,
                RepairsDrift = _world.Scenario.RepairsDrift,
            };
            List<Violation> wrong = _clients.AreQuiet
                ? [.. judge.JudgeSites(), .. further(judge)]
                : [new(FleetRestJudge.Rests, "a client still waits")];
            if (wrong.Count == 0 && wasRight) return sites;
            if (wrong.Count > 0 && left <= 0)
            {
                await _person.TellStatusAsync();
                Report(wrong);
                return null;
            }

            wasRight = wrong.Count == 0;
            if (_clients.AreQuiet && sites.TrueForAll(site => site.Head.Author.Length == 0)) await WriteAsync();
            else if (_clients.AreQuiet && authors.Count == 0) await _person.TakeAsync(FleetScenario.Admins[left / LookMs % 2]);
            await PassAsync(LookMs);
        }
    }

    private Task<int> WriteAsync() =>
        _clients.WriteAsync(new(0, ++_writes, FleetScenario.Admins[_writes % 2], "ann", FleetVerb.Create, $"item{_writes}"));

    private Task PassAsync(int ms) => Task.Delay(TimeSpan.FromMilliseconds(ms), _world.Clock);

    private void Report(IEnumerable<Violation> violations)
    {
        foreach (var (promise, detail) in violations) _world.Violate(promise, detail);
    }
}
