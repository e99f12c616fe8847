using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Fleets;
using Cheops.Tests.Simulation.Worlds;

namespace Cheops.Tests.Simulation.Chains;

/// <summary>The run of a world of a chain. It has the phases of a <see cref="FleetRun"/>.</summary>
internal sealed class ChainRun
{
    private const int LabelMs = 3_000, PauseMs = 3_000;

    // Longer than a report of a crashed workload may take.
    private const int HealMs = 18_000;

    private readonly World _world;
    private readonly Tills _tills;
    private readonly Chain _chain;
    private readonly ChainFacts _facts;
    private readonly FleetClients _clients;
    private readonly FleetAdministrator _person;
    private readonly FleetSteps _steps;
    private int _writes = 9_000, _waiting;

    public ChainRun(World world, Tills tills, Chain chain)
    {
        (_world, _tills, _chain, _clients) = (world, tills, chain, new(world, tills));
        _facts = new(tills.History, tills.Plan, chain.Stocks);
        _person = new(world, tills, _clients);
        _steps = new(world, tills, _clients, _person);
    }

    private FleetHistory History => _tills.History;

    private string? Author => _chain.Sights.Where(sight => sight.IsAuthor).ToList() is [var only] ? only.Site : null;

    private ChainRestJudge RestJudge =>
        new(_facts, [.. _chain.Sights.Select(sight => new BoxAtRest(sight, _chain[sight.Site].Items, _chain.MinuteAt(sight.Site)))]);

    public Outcome Run()
    {
        foreach (var site in _world.Scenario.Sites) _tills.Members.Admit(site);
        _world.Later(LabelMs, () => _world.Watch("labels", LabelAsync(_tills.Plan.Waves.Keys)));
        _world.Later(0, Look);
        _world.Play(Carry);
        foreach (var site in _world.Present) site.Disk.Fleets.Mend();
        var living = _world.Life.Begin(RecoverAsync);
        _world.Watch("the world", living);
        _world.RunUntil(3_600_000, () => living.IsCompleted);
        if (!living.IsCompleted) _world.Violate("no hang", "a command has got no response");
        Report(new ChainJudge(_facts).Judge());

        var heads = History.All<ChainHead>().ToList();
        return _world.End(
            $"{_world.Scenario.Sites.Length} sites, {heads.Select(head => head.Newest).Distinct().Count(one => one.Number > 0)} editions, "
            + $"{heads.DistinctBy(head => head.Epoch).Count()} epochs, {heads.Max(head => (int?)head.Newest.Overrides.Count)} overrides, "
            + $"{History.All<Migrated>().Count()} hooks, {History.All<DiskLost>().Count()} disks lost"
            + (heads.Exists(head => head.IsDeleted) ? ", deleted" : ""),
            _world.Violations.Take(1).Select(one => one.Detail.Split(':')[0]).Intersect(_facts.Stocks.Select(stock => stock.Item)));
    }

    private void Look()
    {
        _chain.Look();
        _world.Later(Chain.LookMs, Look);
    }

    private void Carry(Step step)
    {
        switch (step)
        {
            case Stock stock:
                _world.Watch("a client", StockAsync(stock));
                break;
            case Unstock unstock:
                _chain.Note(new Commanded(Commanded.Unstock, unstock.Item));
                _world.Watch("a client", SendAsync(unstock.Site, "DELETE", unstock.Item));
                break;
            case FleetCommand command:
                _world.Watch("a command", RunAsync(command));
                break;
            case Proceed proceed:
                Carry(new FleetCommand(0, proceed.Site, "proceed"));
                break;
            case NumberShop number:
                _chain.Note(new Commanded(Commanded.Number, number.Site));
                _world.Watch("labels", LabelAsync([number.Site]));
                break;
            case CrashPods crash:
                _world.Tell(crash.Site, null, $"its pods crash for {crash.ForMs} ms");
                _chain[crash.Site].DownUntilMs = _world.NowMs + crash.ForMs;
                break;
            default:
                _steps.Carry(step);
                break;
        }
    }

    private async Task LabelAsync(IEnumerable<string> sites)
    {
        foreach (var site in sites)
        {
            var labels = string.Join(',', _facts.LabelsOf(site).Select(label => $"{label.Key}={label.Value}"));
            await _person.CommandAsync(FleetScenario.Admins[0], "labels", ("labels", labels), site);
        }
    }

    private Task<bool> RunAsync(FleetCommand command)
    {
        _chain.Note(new Commanded(command.Verb, command.Body));
        return _person.CommandAsync(command.Site, $"fleets/{Tills.FleetName}/{command.Verb}", body: command.Body);
    }

    private async Task StockAsync(Stock stock)
    {
        _waiting++;
        var (hook, since) = (stock.Hook, History.All<FleetFact>().Count());
        var hasMigrated = stock.Migrates && await SendAsync(stock.Site, "POST", hook, hook) == 201;
        if (hasMigrated) await PassAsync(Cluster.WorkMs);
        hasMigrated = hasMigrated && await SendAsync(stock.Site, "DELETE", hook) == 200;

        var status = stock.Founds ? 404 : await SendAsync(stock.Site, "PATCH", stock.Item, stock.Value);
        if (status == 404) status = await SendAsync(stock.Site, "POST", stock.Item, stock.Value, stock.Founds);
        var heads = History.All<ChainHead>().ToList();
        var isOfOneAuthor = heads.Skip(heads.FindLastIndex(head => head.At < since)).DistinctBy(head => head.Epoch).Count() == 1
            && History.All<Stocked>().Where(write => !write.IsOfAgent && (write.Item == hook || write.After?.Value == stock.Value))
                .DistinctBy(write => write.Site).Count() == 1;
        if (hasMigrated && status is 200 or 201 && isOfOneAuthor) _chain.Note(new Migrated(hook, stock.Item, stock.Value));
        _waiting--;
    }

    private async Task<int> SendAsync(string site, string method, string item, string value = "", bool founds = false)
    {
        if (!_world.SiteNamed(site).IsUp) return 0;
        var (collection, scope) = (Cluster.CollectionOf(item), $"{Tills.Service}: fleet({Tills.FleetName}{(founds ? ", kind=shop" : "")})");
        var (target, body) = method switch
        {
            "POST" => (collection, Cluster.DocumentOf(item, new(value)).ToJsonString()),
            "PATCH" => ($"{collection}/{item}", $$"""{"spec":{"value":"{{value}}"} }"""),
            _ => ($"{collection}/{item}", ""),
        };
        var response = await _clients.SendAsync(site, item, $"request{++_writes}", "ann", $"{method} {target}", body, ("Scope", scope));
        return response?.Status ?? 0;
    }

    private async Task<bool> RecoverAsync()
    {
        while (!_world.Disasters.AreOver || _waiting > 0) await PassAsync(PauseMs);
        await PassAsync(HealMs);
        if (!await SettleAsync(judge => judge.Judge(), LeadAsync)) return false;
        await MendAsync();
        return await SettleAsync(judge => [.. judge.Judge(), .. judge.JudgeAllReady()], UrgeAsync);
    }

    private async Task LeadAsync(int round)
    {
        var admin = FleetScenario.Admins[round % 2];
        if (_chain.Sights.All(sight => sight.Head == default)) await RunAsync(FleetCommand.Found(0, admin, "none"));
        else if (!_chain.Sights.Any(sight => sight.IsAuthor) && RestJudge.Head is not { IsDeleted: true }) await _person.TakeAsync(admin);
    }

    // What the manual leaves to a person. A last edition must then reach every site, also in a new fleet of a deleted one's name.
    private async Task MendAsync()
    {
        _world.Tell("world", null, "a person mends what is left");
        _chain.Note(new Commanded(Commanded.Mend));
        _chain.IsMended = true;
        var (head, author) = (RestJudge.Head!, Author ?? FleetScenario.Admins[0]);
        await LabelAsync(_tills.Plan.Chain!.Unnumbered);
        FleetCommand[] commands =
        [
            FleetCommand.Found(0, author, "none"), FleetCommand.Set(0, author, "window", "none"), new(0, author, "resume"),
            .. head.Pinned.Select(site => FleetCommand.Pin(0, author, site, pins: false)),
        ];
        foreach (var command in commands) await RunAsync(command);
        var overrides = _chain.FleetAt(author)?.Author?.Snapshot().Overrides ?? [];
        foreach (var tied in overrides.Select(one => one.Key).Where(key => key.Labels.ToString() == ChainScenario.Northern))
            await RunAsync(FleetCommand.Override(0, author, new(tied.Address.Split('/')[^1], "", ChainScenario.Northern, "")));
        if (await SendAsync(author, "POST", "last", "last") is var status and not 201)
            _world.Violate(FleetRun.GoesOn, $"a create gets {status} when all is healed");
        await PassAsync(2 * PauseMs);
    }

    private async Task UrgeAsync(int round)
    {
        if (Author is not { } author || round % 2 == 0) return;
        foreach (var sight in _chain.Sights.Where(sight => sight.State is Sight.Failed or Sight.Differs).ToList())
            await _person.RepairAsync(author, sight.Site);
        if (RestJudge.Head is { IsHalted: true }) await RunAsync(new(0, author, "proceed"));
    }

    // Waits until two looks in a row find nothing wrong.
    private async Task<bool> SettleAsync(Func<ChainRestJudge, IEnumerable<Violation>> judge, Func<int, Task> help)
    {
        var wasRight = false;
        for (var round = 0; ; round++)
        {
            var isWriting = Author is { } author && _chain.FleetAt(author)?.Author is { HasUnsigned: true, AwaitsRollout: false };
            List<Violation> wrong = isWriting ? [new(FleetRestJudge.Rests, "writes are in no edition")] : [.. judge(RestJudge)];
            if (wrong.Count == 0 && wasRight) return true;
            if (wrong.Count > 0 && round * PauseMs > World.RestMaxMs)
            {
                await _person.TellStatusAsync();
                Report(wrong);
                return false;
            }

            if (!(wasRight = wrong.Count == 0)) await help(round);
            await PassAsync(PauseMs);
        }
    }

    private Task PassAsync(int ms) => Task.Delay(TimeSpan.FromMilliseconds(ms), _world.Clock);

    private void Report(IEnumerable<Violation> violations)
    {
        foreach (var (promise, detail) in violations) _world.Violate(promise, detail);
    }
}
