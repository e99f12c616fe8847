using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Hosting;
using Cheops.Agent.Profiles;
using Cheops.Proto.Operations;
using Cheops.Raft;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Fleets;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Recovering;
using Cheops.Tests.Twins;

namespace Cheops.Tests.Simulation.Worlds;

/// <summary>What came of a run.</summary>
/// <param name="Violations">The promises that it breaks.</param>
/// <param name="Story">What happened.</param>
/// <param name="Trace">A number that stands for all that happened: the same for the same scenario, always.</param>
/// <param name="Simulated">How much time passed in the world.</param>
/// <param name="Counts">What it was made of, for people.</param>
internal sealed record Outcome(ImmutableArray<Violation> Violations, Story Story, ulong Trace, TimeSpan Simulated, string Counts)
{
    /// <summary>The things that violations speak of.</summary>
    public required ImmutableSortedSet<string> Concerned { get; init; }

    /// <summary>How many requests each allowance of the judges has excused.</summary>
    public IReadOnlyDictionary<Allowance, int> Allowed { get; init; } = ImmutableDictionary<Allowance, int>.Empty;

    /// <summary>The faults that replicants have met before they were judged.</summary>
    public IReadOnlySet<Encounter> Met { get; init; } = ImmutableHashSet<Encounter>.Empty;
}

/// <summary>
/// A whole mesh in one thread, by one seed: 1. the sites start and meet; 2. clients and faults do what the scenario says;
/// 3. everything is healed; 4. all must come to rest within a bound; 5. the history is judged.
/// </summary>
internal sealed partial class World
{
    /// <summary>The application's one service.</summary>
    public const string Service = "shop";

    /// <summary>How long a world may take to come to rest.</summary>
    public const int RestMaxMs = 240_000;

    private const int MeetMs = 3_000;
    private const int ReclaimedLogSize = 8_192;
    private const int CountsMax = 10;

    // What the deciding service and the slowest following one take together, on average.
    private const int ServicesMs = 30;

    private readonly Scheduler _scheduler;
    private readonly List<Violation> _violations = [];
    private readonly List<Action> _healing = [];
    private readonly Dictionary<string, Site> _sites;
    private readonly Clients _clients;
    private readonly DepotClients? _depotClients;
    private readonly MarketClients? _marketClients;
    private readonly VaultClients? _vaultClients;
    private readonly PantryClients? _pantryClients;
    private readonly StatusWatch _watch;
    private readonly Operators _operators;
    private readonly Dictionary<string, AtOne> _atOne = [];
    private int _lives;
    private int _crashes;

    private World(Scenario scenario)
    {
        Scenario = scenario;
        _scheduler = new Scheduler(ChanceFor("scheduler"));
        Life = NewLife("world");
        Clock = new LifeClock(_scheduler, Life);
        Links = new MemoryLinks(Clock, ChanceFor("links"));
        (Disasters, Sicknesses) = (new Disasters(this), new Sicknesses(this));

        // A lead that follows the clients would look like an election that a slow disk has caused.
        if (scenario.Ledgers is { HasSickSites: true }) GroupOptions = GroupOptions with { LeadTimeMin = TimeSpan.FromHours(1) };
        if (scenario.ReclaimsLogs) GroupOptions = GroupOptions with { LogSizeKept = ReclaimedLogSize };
        (Groups, LeaderLosses) = (new WorldGroups(() => _sites!.Values), new LeaderLosses(this));
        string[] profiles =
            [scenario.Layout.Profile, .. scenario.Boxes.IsEmpty ? (string[])[] : [Depots.ProfileOf(scenario)],
                .. scenario.Herds.IsEmpty ? (string[])[] : [Farms.Profile]];
        if (scenario.Merges is { } merges) profiles = [.. profiles, .. (Stores = new Stores(this, merges)).Profiles];
        if (!scenario.Offers.IsEmpty) (Markets, profiles) = (new Markets(this), [.. profiles, Markets.Profile]);
        if (!scenario.Tallies.IsEmpty) (Tallies, profiles) = (new Tallies(this), [.. profiles, Tallies.Profile]);
        if (scenario.Guards is { } guards) (Vaults, profiles) = (new Vaults(this, guards), [.. profiles, Vaults.ProfileOf(guards)]);
        if (scenario.Pantry is not null) (Pantries, profiles) = (new Pantries(this), [.. profiles, Pantries.Profile]);
        if (scenario.Ledgers is { } ledgers) profiles = [.. profiles, (Ledgers = new Ledgers(this, ledgers)).Profile];
        if (scenario.Fleet is { } fleet) profiles = [.. profiles, (Tills = new Tills(this, fleet)).Profile];
        Profiles = ProfileLoader.Combine([.. profiles.Select(ProfileIn)], out _);
        Depots = scenario.Boxes.IsEmpty ? null : new Depots(this);
        Farms = scenario.Herds.IsEmpty ? null : new Farms(this);
        Services = [Service, .. Depots is null ? (string[])[] : [Depots.Service], .. Farms is null ? (string[])[] : [Farms.Service]];
        if (Stores is not null) Services = Services.Add(Stores.Service);
        if (Ledgers is not null) Services = Services.Add(Ledgers.Service);
        if (Tills is not null) Services = Services.Add(Tills.Service);
        if (Markets is not null) Services = Services.Add(Markets.Service);
        if (Tallies is not null) Services = Services.Add(Tallies.Service);
        if (Vaults is not null) Services = Services.Add(Vaults.Service);
        if (Pantries is not null) Services = Services.Add(Pantries.Service);
        _sites = scenario.Sites.Index()
            .ToDictionary(site => site.Item, site => new Site(this, site.Item, site.Index + 1), StringComparer.Ordinal);
        _clients = new Clients(this);
        _depotClients = Depots is null ? null : new DepotClients(this, Depots);
        _watch = new StatusWatch(this, [.. _sites.Values]);
        (Places, _operators) = (new Places(scenario), new Operators(this, _sites.Values));
        if (Farms is not null) _herders = new Herders(this, Farms);
        if (Markets is not null) _marketClients = new MarketClients(this, Markets);
        if (Tallies is not null) TallyClients = new TallyClients(this);
        if (Vaults is not null) _vaultClients = new VaultClients(this, Vaults, scenario.Guards!);
        if (scenario.Pantry is { } pantry) _pantryClients = new PantryClients(this, pantry);
    }

    public Scenario Scenario { get; }

    /// <summary>A write is answered within 50 s, and what slow lines add. The rest is for the way and a machine that is slow.</summary>
    public TimeSpan AnswerMax => TimeSpan.FromMilliseconds(70_000 + (Scenario.Lines is null ? 0 : Proto.Bounds.LinkAllowanceMaxMs));

    public Life Life { get; }

    public LifeClock Clock { get; }

    public MemoryLinks Links { get; }

    public WorldGroups Groups { get; }

    public LeaderLosses LeaderLosses { get; }

    /// <summary>Worlds are short: leaders change as often as in a day of a real one.</summary>
    public GroupOptions GroupOptions { get; } = new() { LeadTimeMin = TimeSpan.FromSeconds(2) };

    public ProfileSet Profiles { get; }

    /// <summary>The services of each site.</summary>
    public ImmutableArray<string> Services { get; }

    /// <summary>The second application; null in a world without.</summary>
    public Depots? Depots { get; }

    /// <summary>The application whose sites issue revisions and numbers; null in a world without.</summary>
    public Markets? Markets { get; }

    /// <summary>The application for <c>&amp;&amp;</c>; null in a world without.</summary>
    public Tallies? Tallies { get; }

    public TallyClients? TallyClients { get; }

    /// <summary>The application whose users have rights; null in a world without.</summary>
    public Vaults? Vaults { get; }

    /// <summary>The application that cascades and creates by PUT; null in a world without.</summary>
    public Pantries? Pantries { get; }

    /// <summary>The application of a world of recovery; null in any other.</summary>
    public Ledgers? Ledgers { get; }

    /// <summary>The application of a world of a fleet; null in any other.</summary>
    public Tills? Tills { get; }

    public History History { get; } = new();

    public Allowances Allowances { get; } = new();

    public Encounters Encounters { get; } = new();

    public Disasters Disasters { get; }

    public Sicknesses Sicknesses { get; }

    /// <summary>Each takes a backup of one application's data at a site, and returns what puts it back.</summary>
    /// <remarks>An application adds itself before the sites are made.</remarks>
    public List<Func<string, Action>> ServiceBackups { get; } = [];

    public IReadOnlyList<Violation> Violations => _violations;

    public Story Story { get; } = new();

    /// <summary>The operations on safes that a person has skipped. Only those are retried first, and are refused twice.</summary>
    public List<(string Replicant, string Operation)> Skipped { get; } = [];

    public Places Places { get; }

    public static Profile ProfileIn(string text) =>
        ProfileLoader.TryRead(Encoding.UTF8.GetBytes(text), out var profile, out var mistakes)
            ? profile! : throw new InvalidOperationException(string.Join("; ", mistakes));

    private bool AreQuiet => _clients.AreQuiet && _depotClients is not { AreQuiet: false } && _herders is not { AreQuiet: false }
        && TallyClients is not { AreQuiet: false } && _pantryClients is not { AreQuiet: false }
        && _marketClients is not { AreQuiet: false } && _vaultClients is not { AreQuiet: false };

    public Site[] Present => [.. _sites.Values.Where(site => !site.IsLost)];

    /// <summary>The path by which clients know a thing; null while nobody was told its id.</summary>
    public string? PathOf(string thing) => _clients.PathOf(thing);

    /// <summary>Whether clients may still wait for something that names a thing's sites.</summary>
    public bool AreSitesNamed(string thing) => _clients.NameSitesOf(thing);

    /// <summary>What an operation was asked to do.</summary>
    public Deed DeedOf(string operation) =>
        Scenario.Steps.OfType<Ask>().FirstOrDefault(ask => $"op{ask.Number}" == operation)?.Deed ?? Deed.Create;

    public Site SiteNamed(string name) => _sites[name];

    /// <summary>Chance of one's own, so that what is left out of a scenario changes little else.</summary>
    public Random ChanceFor(string whom)
    {
        var hash = 17;
        foreach (var c in whom) hash = unchecked((hash * 31) + c);
        return new Random(unchecked(Scenario.Seed + (hash * 7919)));
    }

    public Life NewLife(string name) => new(_scheduler, _lives++, name);

    /// <summary>The clock of a site: some run fast, some slow.</summary>
    public LifeClock ClockOf(Life life, int number) => new(_scheduler, life, 1 + (Scenario.DriftPpm * (number % 3 - 1) / 1_000_000.0));

    public void Tell(string where, string? thing, string text)
    {
        Story.Tell(_scheduler.Now, where, thing, text);
        _scheduler.Mix(where);
        _scheduler.Mix((ulong)text.Length);
    }

    public void Violate(string promise, string detail)
    {
        Tell("!!!", null, $"{promise}: {detail}");
        _violations.Add(new Violation(promise, detail));
    }

    /// <summary>A fault happens at a site now. It meets all replicas there, or those that are meant.</summary>
    public void OnFault(Fault fault, string site, Func<ReplicantRecord, bool>? isMeant = null) =>
        Encounters.OnFault(fault, _sites[site].Holdings(isMeant));

    /// <summary>What fails without anybody seeing it is a mistake too.</summary>
    public async void Watch(string what, Task task)
    {
        try
        {
            await task;
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            Violate("no error that nobody expected", $"{what}: {e}");
        }
    }

    public void Asked(string operation, string thing, IReadOnlyList<string> sites, bool atOneOfThem)
    {
        if (atOneOfThem) _atOne[operation] = new AtOne(thing, sites);
        else History.OnAsked(operation, thing, [.. sites]);
    }

    public void Told(string operation, Told told)
    {
        if (_atOne.TryGetValue(operation, out var one)) one.Told = told;
        else if (told != Checkers.Told.Nothing) History.OnTold(operation, told);
    }

    /// <summary>Whether some service has carried an operation out.</summary>
    public bool IsApplied(string operation) => History.Applied.Any(one => one.Operation == operation);

    /// <summary>Whether a site's service has carried an operation out.</summary>
    public bool IsApplied(string operation, string site) => History.HasApplied(site, operation);

    public void Applied(string site, string thing, string operation)
    {
        if (_atOne.TryGetValue(operation, out var one)) one.At.Add(site);
        else History.OnApplied(site, thing, operation);
    }

    /// <summary>What an answer says of the sites is true by then.</summary>
    public void CheckReplicas(string operation, string? replicas)
    {
        foreach (var lie in _watch.JudgeAnswer(operation, replicas)) Violate(StatusWatch.Promise, lie);
    }

    // ---- the run ----------------------------------------------------------------------------------------------------

    /// <summary>Runs a scenario.</summary>
    public static Outcome Run(Scenario scenario)
    {
        var world = new World(scenario);
        var outcome = BrokenInvariants.Told(broken => world.Violate("invariants hold", broken.Message), world.Run);
        return outcome with { Allowed = world.Allowances.Counts, Met = world.Encounters.Judged };
    }

    /// <summary>Starts the sites, has each step carried out at its time, and heals everything.</summary>
    /// <param name="carry">Carries out the steps of its own kind of world, and hands the others to <see cref="Carry"/>.</param>
    public void Play(Action<Step> carry)
    {
        foreach (var site in Present)
        {
            foreach (var other in Scenario.Sites.Remove(site.Name)) SetWay(site.Name, other);
            At(0, site.Start);
        }

        foreach (var step in Scenario.Steps) At(MeetMs + step.AtMs, () => carry(step));
        RunUntil(MeetMs + Scenario.Steps.Select(step => step.AtMs).DefaultIfEmpty(0).Max() + 200, static () => false);
        Tell("world", null, "everything is healed");
        Life.Run(Heal);
    }

    /// <summary>Ends a world that <see cref="Play"/> has begun.</summary>
    /// <param name="counts">What it was made of, for people.</param>
    /// <param name="names">The things whose story a report tells.</param>
    public Outcome End(string counts, IEnumerable<string> names)
    {
        if (_scheduler.Escape is { } escape) Violate("one thread", escape);
        foreach (var site in Present) site.Crash();
        return new Outcome([.. _violations], Story, _scheduler.Trace, TimeSpan.FromTicks(Now), counts) { Concerned = [.. names] };
    }

    private Outcome Run()
    {
        if (Stores is not null) return new MergeRun(this, Stores).Run();
        if (Tills?.Chain is { } chain) return new Chains.ChainRun(this, Tills, chain).Run();
        if (Tills is not null) return new FleetRun(this, Tills).Run();
        if (Ledgers is not null) return new LedgerRun(this, Ledgers).Run();

        // 1.
        foreach (var site in _sites.Values)
        {
            foreach (var other in _sites.Keys.Where(other => other != site.Name)) SetWay(site.Name, other);
            At(Scenario.Steps.OfType<StartLate>().FirstOrDefault(late => late.Site == site.Name) is { } step ? MeetMs + step.AtMs : 0,
                site.Start);
        }

        _watch.Begin();

        // 2.
        foreach (var step in Scenario.Steps) At(MeetMs + step.AtMs, () => Carry(step));
        var end = MeetMs + Scenario.Steps.Select(step => step.AtMs).DefaultIfEmpty(0).Max();
        RunUntil(end, static () => false);

        // 3.
        Tell("world", null, "everything is healed");
        Life.Run(Heal);
        Life.Run(() => Person.BeginAt(this, _sites.Values));

        // 4.
        var healedAt = NowMs;
        RunUntil(long.MaxValue, () => (AreQuiet && IsAtRest && Farms is not { IsInOrder: false })
            || NowMs - healedAt >= RestMaxMs + RestJudge.GraceMs(Skipped));
        if (IsAtRest) GoOn();
        if (IsAtRest && _violations.Count == 0 && Places.Lost.Count == 0 && Scenario is { Lines: { } slow, Sites.Length: <= 9 })
            CountRoundTrips(slow);
        if (IsAtRest && Scenario.Steps.Any(step => step is StartLate)) GoOnWithoutOne();
        if (IsAtRest) _watch.LookAtRest(Present);
        if (IsAtRest) ListAtRest();
        if (IsAtRest) RemoveSafes();

        // 5.
        Rest.Judge(this, Present, (NowMs - healedAt) / 1000.0);
        _violations.AddRange(Check.Everything(History));
        _violations.AddRange(JudgeLogs());
        _violations.AddRange(Depots?.Judge.Judge() ?? []);
        _violations.AddRange(Farms?.Judge() ?? []);
        _violations.AddRange(Markets?.Judge.Judge() ?? []);
        _violations.AddRange(TallyClients?.Judge.Judge() ?? []);
        _violations.AddRange(Vaults?.Judge.Judge() ?? []);
        _violations.AddRange(Pantries?.Judge() ?? []);
        foreach (var broken in _atOne.Values.Select(one => one.Broken).OfType<string>()) Violate("at one of the sites", broken);
        Encounters.OnJudged(Services);
        if (_violations.Count == 0) ComeBack();
        if (_scheduler.Escape is { } escape) Violate("one thread", escape);
        foreach (var site in _sites.Values) site.Crash();
        return new Outcome(
            [.. _violations], Story, _scheduler.Trace, TimeSpan.FromTicks(_scheduler.Now),
            $"{Scenario.Sites.Length} sites, {History.Asked.Count} operations, {_crashes} crashes, "
                + $"{Scenario.Steps.OfType<Cut>().Count()} cuts, {Scenario.Steps.OfType<Trouble>().Count()} troubles, "
                + $"{Places.Told.Count} moves{(Places.Lost.Count > 0 ? ", 1 site lost" : "")}, {_clients.AskedAgain} asked "
                + $"again,{_herders?.Counts}{_marketClients?.Counts}{TallyClients?.Counts}{_vaultClients?.Counts}{_pantryClients?.Counts} "
                + $"{_watch.Looks} looks, {_scheduler.Steps} steps")
        {
            Concerned = [.. History.Asked.Where(asked => _violations.Any(one =>
                Words(one.Detail).Any(word => word == asked.Id || word == asked.Replicant))).Select(asked => asked.Replicant),
                .. Scenario.Boxes.Keys.Concat(Scenario.Herds.Keys).Concat(Scenario.Offers.Keys).Concat(Scenario.Guards?.Safes.Keys ?? [])
                    .Concat(Scenario.Steps.OfType<UseJar>().Select(use => use.Jar))
                    .Concat(Scenario.Tallies.Keys).Where(box => _violations.Any(one => Words(one.Detail).Contains(box)))],
        };
    }

    public static string[] Words(string text) => text.Split([' ', ':', ',', ';', '/', '\n'], StringSplitOptions.RemoveEmptyEntries);

    // At rest, everything works as in the beginning.
    private void GoOn()
    {
        var last = Scenario.Sites.Index().Where(site => !SiteNamed(site.Item).IsLost)
            .Select(site => new Ask(0, 9000 + site.Index, site.Item, Deed.Create, Scenario.LastThingOf(site.Index), false, 0)).ToArray();
        foreach (var ask in last) _clients.Begin(ask);
        RunUntil(NowMs + RestMaxMs, () => _clients.AreQuiet && IsAtRest);
        foreach (var ask in last.Where(ask => History.Asked.All(one => one.Id != $"op{ask.Number}" || one.Told != Checkers.Told.Accepted)))
            Violate("goes on", $"{ask.Thing} could not be made at {ask.Site} when all was healed");
    }

    // Whatever has happened, changes are as quick as in a new mesh. Chance only ever adds time, so the best of a few counts.
    private void CountRoundTrips(SlowLines slow)
    {
        foreach (var way in Scenario.Sites.SelectMany(from => Scenario.Sites.Select(to => Links.Way(from, to))))
            (way.Jitter, way.BulkDelay, way.BytesPerSecond) = (default, default, 0);
        var (group, number) = (Groups.Rosters.Single(one => one.Founding.Sites.Length == _sites.Count), 9100);
        foreach (var isAtLeader in (bool[])[true, false])
        {
            var wrong = Enumerable.Range(0, CountsMax).Select(_ => Change(isAtLeader)).TakeWhile(found => found is not null).ToArray();
            if (wrong.Length == CountsMax) Violate("few round trips", wrong[^1]!);
        }

        string? Change(bool isAtLeader)
        {
            // Whoever wakes a group leads it. That change takes longer, and the next one counts.
            var leader = Groups.LeaderOf(group.Founding.Id);
            var site = Scenario.Sites.First(one => leader is null || (one == leader) == isAtLeader);
            _clients.LastWrite = default;
            _clients.Begin(new Ask(0, ++number, site, Deed.Put, Scenario.LastThingOf(Scenario.Sites.IndexOf(site)), false, 0));
            RunUntil(NowMs + RestMaxMs, () => _clients.LastWrite != default && IsAtRest);
            var (took, replicas) = _clients.LastWrite;
            var roundTrips = (took.TotalMilliseconds - ServicesMs) / slow.RoundTripMs;
            return leader is null ? "the group has no leader" : RoundTripJudge.Judge(roundTrips, group.Voters.Length, isAtLeader, replicas);
        }
    }

    private void RemoveSafes()
    {
        if (_vaultClients is null) return;
        _vaultClients.RemoveAll();
        RunUntil(NowMs + 500, static () => false);
        RunUntil(NowMs + RestMaxMs, () => AreQuiet && IsAtRest);
    }

    private bool IsAtRest => Rest.IsIn(this, Present);

    public long NowMs => _scheduler.Now / TimeSpan.TicksPerMillisecond;

    private void At(long ms, Action act) => _scheduler.At(ms * TimeSpan.TicksPerMillisecond, Life, _ => act(), null);

    /// <summary>Lets time pass until a moment, or until it is enough.</summary>
    public void RunUntil(long ms, Func<bool> isEnough)
    {
        for (var next = Math.Min(ms, NowMs + 500); !isEnough() && NowMs < ms; next = Math.Min(ms, next + 500))
        {
            while (_scheduler.Next(next * TimeSpan.TicksPerMillisecond))
            {
                // One after the other.
            }
        }
    }

    private void SetWay(string from, string to)
    {
        var way = Links.Way(from, to);
        (way.Loss, way.Duplication, way.Jitter) = (Scenario.Loss, Scenario.Duplication, TimeSpan.FromMilliseconds(Scenario.JitterMs));
        way.BulkDelay = TimeSpan.FromMilliseconds(Scenario.BulkDelayMs);
        if (Scenario.Lines is { } slow && slow.IsBetween(from, to))
            (way.Delay, way.BytesPerSecond) = (TimeSpan.FromMilliseconds(slow.MsFor(0)), slow.KbitPerSecond * 1000 / 8);
    }

    /// <summary>Carries out a step now.</summary>
    public void Carry(Step step)
    {
        switch (step)
        {
            case Disaster disaster:
                Disasters.Begin(disaster);
                break;
            case Sickness sickness:
                Sicknesses.Begin(sickness);
                break;
            case Ask ask:
                _clients.Begin(ask);
                break;
            case AskOfBox ask:
                _depotClients!.Begin(ask);
                break;
            case AskOfOffer ask:
                _marketClients!.Begin(ask);
                break;
            case AskOfTally ask:
                TallyClients!.Begin(ask);
                break;
            case UseJar use:
                _pantryClients!.Begin(use);
                break;
            case AskOfSafe ask:
                _vaultClients!.Begin(ask);
                break;
            case OwnSafe or LoseSafe or Entitle or SkipRefused or CheckSafes:
                Vaults!.Carry(step);
                break;
            case AskOfHerd or ListHerds or OperateHerd:
                _herders!.Begin(step);
                break;
            case Meddle meddle:
                Depots!.PutOwn(meddle.Site, meddle.Box);
                break;
            case Crash crash when _sites[crash.Site] is { IsUp: true } site:
                site.CrashAfter(crash.AfterSteps, () =>
                {
                    _crashes++;
                    Later(crash.DownMs, site.Start);
                });
                break;
            case Cut cut:
                Begin(cut);
                break;
            case Trouble trouble:
                Later(trouble.ForMs, _sites[trouble.Site].Service.Misbehave(trouble.Mishap));
                Tell(trouble.Site, null, $"its service begins to misbehave: {trouble.Mishap}");
                break;
            case Stop stop:
                _sites[stop.Site].Stop(() => Later(stop.DownMs, _sites[stop.Site].Start));
                break;
            case Freeze freeze when _sites[freeze.Site].IsUp:
                Tell(freeze.Site, null, $"its machine stands still for {freeze.ForMs} ms");
                _sites[freeze.Site].Freeze(TimeSpan.FromMilliseconds(freeze.ForMs));
                Reachability.OnStill(freeze.Site, Now, Now + (freeze.ForMs * TimeSpan.TicksPerMillisecond));
                break;
            case RenewKey renewal:
                _sites[renewal.Site].RenewKey();
                break;
            case DiskFull full:
                Tell(full.Site, null, "its disk is full");
                OnFault(Fault.FullDisk, full.Site);
                _sites[full.Site].Fill(true);
                Later(full.ForMs, () => _sites[full.Site].Fill(false));
                break;
            case ReadLog read:
                Watch($"a reader at {read.Site}", _sites[read.Site].ReadLogAsync(read.Which));
                break;
            case ClockJump jump:
                _sites[jump.Site].Jump(TimeSpan.FromMilliseconds(jump.ByMs));
                _watch.Look(_sites[jump.Site]);
                break;
            case ChangeSites change:
                _operators.Begin(change);
                break;
            case LoseData lose when _sites[lose.Site].IsUp && (lose.Loss == DataLoss.Table || !Groups.IsOnlyVoter(lose.Site)):
                LoseDataAt(_sites[lose.Site], lose);
                break;
            case LoseSite lose when Places.CanLose(lose.Site) && Farms?.CanLose(lose.Site) != false:
                Tell(lose.Site, null, "the site is gone for good");
                _sites[lose.Site].Lose();
                Places.OnLost(lose.Site);
                Later(lose.RemovedAfterMs, () => _operators.Remove(lose.Site));
                break;
        }
    }

    // One site in a world: two that have lost what they had could not be let in by a third. What only this site had would be lost for good.
    private void LoseDataAt(Site site, LoseData lose)
    {
        _crashes++;
        OnFault(Fault.LostDisk, site.Name);
        site.Crash(lose.Loss);
        Places.OnForgot(site.Name);
        _clients.Forget(site.Name);
        Later(lose.DownMs, site.Start);
    }

    /// <summary>Does something once: when its time has come, or when all is healed.</summary>
    public void Later(int ms, Action act)
    {
        var done = false;
        void Once()
        {
            if (done) return;
            done = true;
            act();
        }

        _healing.Add(Once);
        At(NowMs + ms, Once);
    }

    private void Begin(Cut cut)
    {
        var until = NowMs + cut.ForMs;
        Set(true);
        Later(cut.ForMs, () =>
        {
            until = NowMs;
            Set(false);
        });
        if (cut.FlapMs > 0) Flap(false);

        void Flap(bool isCut) => At(NowMs + cut.FlapMs, () =>
        {
            if (NowMs >= until) return;
            Set(isCut);
            Flap(!isCut);
        });

        void Set(bool isCut)
        {
            Tell(cut.From, null, $"the way to {cut.To}{(cut.BothWays ? " and back" : "")} is {(isCut ? "cut" : "there again")}");
            SetCut(cut.From, cut.To, isCut);
            if (cut.BothWays) SetCut(cut.To, cut.From, isCut);
        }
    }

    private void SetCut(string from, string to, bool isCut)
    {
        Stores?.Spread();
        foreach (var end in isCut ? [from, to] : (string[])[]) OnFault(Fault.Cut, end);
        Links.Way(from, to).IsCut = isCut;
        Reachability.OnWay(from, to, isCut, Now);
    }

    private void Heal()
    {
        foreach (var heal in _healing.ToArray()) heal();
        _healing.Clear();
        LeaderLosses.PerMille = 0;
        foreach (var site in _sites.Values)
        {
            site.Heal();
            foreach (var other in _sites.Keys.Where(other => other != site.Name))
            {
                var way = Links.Way(site.Name, other);
                (way.Loss, way.Duplication) = (0, 0);
                SetCut(site.Name, other, false);
            }
        }
    }
}
