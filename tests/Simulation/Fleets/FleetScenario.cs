using System.Collections.Immutable;
using System.Security.Cryptography;
using Cheops.Tests.Simulation.Chains;
using Cheops.Tests.Simulation.Merging;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Merging.MergeScenario;

namespace Cheops.Tests.Simulation.Fleets;

/// <summary>What a client does to an item of the fleet.</summary>
internal enum FleetVerb
{
    Create,
    Change,
    Delete,
}

/// <summary>How a shop's resource comes to differ.</summary>
internal enum Slip
{
    Changed,
    Deleted,

    /// <summary>A client changes it through the agent, without a scope. That is refused while the site holds it for the fleet.</summary>
    Unscoped,
}

/// <summary>A client's request with the fleet's scope.</summary>
internal sealed record WriteFleet(int AtMs, int Number, string Site, string User, FleetVerb Verb, string Item) : Step(AtMs)
{
    /// <summary>Whether services take its value from no agent.</summary>
    public bool IsBad { get; init; }

    public bool IsOfOtherTenant { get; init; }

    /// <summary>Whether its scope has the labels, so that it may found the fleet.</summary>
    public bool NamesLabels { get; init; } = true;
}

/// <summary>A user whom no site refuses patches an item's note, and does not name its value.</summary>
internal sealed record NoteOnItem(int AtMs, int Number, string Item) : Step(AtMs);

/// <summary>An administrator labels a site. Without a wave, the site is outside the fleet.</summary>
internal sealed record LabelSite(int AtMs, string By, string Site, int? Wave) : Step(AtMs);

/// <summary>An administrator runs <c>cheops fleets take</c>.</summary>
internal sealed record TakeFleet(int AtMs, string Site) : Step(AtMs);

/// <summary>An administrator runs <c>cheops fleets proceed</c>.</summary>
internal sealed record Proceed(int AtMs, string Site) : Step(AtMs);

/// <summary>An administrator runs <c>cheops replicants repair --site</c>.</summary>
internal sealed record RepairShop(int AtMs, string By, string Site) : Step(AtMs);

/// <summary>Somebody runs <c>cheops replicants check</c>, which finds drift before the next sweep.</summary>
internal sealed record CheckShop(int AtMs, string Site) : Step(AtMs);

/// <summary>Somebody changes a shop's resource past the fleet.</summary>
internal sealed record DriftAtShop(int AtMs, int Number, string Site, string Item, Slip Slip) : Step(AtMs);

/// <summary>A site that was no member starts, and gets its invitation's labels.</summary>
internal sealed record JoinFleet(int AtMs, string Site, int Wave) : Step(AtMs);

/// <summary>An agent ends between two writes of its fleet's files.</summary>
internal sealed record CrashAtFile(int AtMs, string Site, int AfterWrites, int DownMs) : Step(AtMs);

/// <summary>A gateway responds to a client's write with 504, and its service never gets that.</summary>
internal sealed record DropWrite(int AtMs, string Site, int Number) : Step(AtMs);

/// <summary>What a world of a fleet has from its start. Its first two sites are the admin sites.</summary>
/// <param name="Waves">The wave of each site that is in the fleet at first.</param>
internal sealed record FleetScenario(ImmutableSortedDictionary<string, int> Waves)
{
    public const int LastWave = 10;

    /// <summary>The user whom the <see cref="Strict"/> sites let read only.</summary>
    public const string Limited = "bob";

    private const int BurstMs = 6_000;

    // No step comes before each site has stored the first labels of all.
    private const int LabelsStoredMs = 8_000;

    public static ImmutableArray<string> Admins { get; } = ["Site1", "Site2"];

    /// <summary>Whether services choose ids, and followers use stand-ins. Otherwise the application is as Kubernetes.</summary>
    public bool ChoosesIds { get; init; }

    public ImmutableArray<string> Strict { get; init; } = [];

    /// <summary>Null unless it is a world of a chain, which has its own application, steps and judges.</summary>
    public ChainScenario? Chain { get; init; }

    public override string ToString() =>
        $"{(ChoosesIds ? "ids" : "names")}, waves {string.Join(' ', Waves.Select(one => $"{one.Key}={one.Value}"))}"
        + (Strict.IsEmpty ? "" : $", {Limited} only reads at {string.Join(' ', Strict)}") + (Chain is null ? "" : $", {Chain}");

    /// <summary>Draws a world. Its last site is outside the fleet, or joins it later.</summary>
    public static Scenario Of(int seed, Wishes wishes)
    {
        // The draws of neighbouring seeds would be alike.
        var chance = new Random(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed))));
        var sites = SitesOf(wishes.Sites > 0 ? Math.Max(4, wishes.Sites) : chance.Next(5, 7));
        var shops = sites[Admins.Length..^1];
        var waves = shops.ToDictionary(site => site, site => site == shops[0] ? 1 : Any(chance, [2, LastWave, LastWave]));
        foreach (var admin in Admins.Where(_ => chance.Next(2) == 0)) waves[admin] = Any(chance, [2, LastWave]);
        var plan = new FleetScenario(waves.ToImmutableSortedDictionary(StringComparer.Ordinal))
        {
            ChoosesIds = chance.Next(2) == 0,
            Strict = chance.Next(3) == 0 ? [Any(chance, sites[1..])] : [],
        };
        var (length, harm) = (chance.Next(30_000, 75_000), Any(chance, [0, 1, 2, 3, 4, 4, 5, 5, 6, 6]));
        var writes = Writes(chance, plan, sites, wishes.Asks / 2, length).ToList();
        Step[] steps =
        [
            .. writes, .. Drifts(chance, shops, writes), .. Moves(chance, sites, length), .. Losses(chance, sites[..^1], length),
            .. harm == 0 ? [] : Cuts(chance, sites, length / 2).Select(cut => cut with { AtMs = 2 * cut.AtMs }),
            .. harm == 0 ? [] : Faults(chance, sites, length, harm).Select(fault => OfFleets(chance, fault)),
        ];
        return With(seed, sites.Length, plan, plan.Strict.IsEmpty ? steps : [.. steps, .. Notes(writes)]) with
        {
            Loss = harm == 0 || chance.Next(4) > 0 ? 0 : chance.NextDouble() * 0.02,
            Duplication = chance.Next(4) > 0 ? 0 : chance.NextDouble() * 0.05,
            RepairsDrift = chance.Next(2) == 0,
            JitterMs = chance.Next(30),
            DriftPpm = chance.Next(200),
        };
    }

    /// <summary>A world with these steps, and links without faults.</summary>
    public static Scenario With(int seed, int sites, FleetScenario plan, IEnumerable<Step> steps) => new()
    {
        Seed = seed,
        Sites = SitesOf(sites),
        Things = ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty,
        Fleet = plan,
        Steps = [.. steps.Select(step => step with { AtMs = LabelsStoredMs + step.AtMs }).OrderBy(step => step.AtMs)],
    };

    private static ImmutableArray<string> SitesOf(int count) => [.. Enumerable.Range(1, count).Select(number => $"Site{number}")];

    private static Step OfFleets(Random chance, Step fault) => fault switch
    {
        CrashAtWrite crash => new CrashAtFile(crash.AtMs, crash.Site, crash.AfterSteps, crash.DownMs),
        Expire expire => new CrashAtFile(expire.AtMs, Admins[0], chance.Next(12), expire.ForMs / 2),
        _ => fault,
    };

    // An edition is signed after 2 s without a write, so writes come in bursts.
    private static IEnumerable<WriteFleet> Writes(Random chance, FleetScenario plan, ImmutableArray<string> sites, int count, int length)
    {
        var times = Enumerable.Range(0, count).Select(_ => chance.Next(length)).Select(at => at - (at % BurstMs * 3 / 4)).Order().ToList();
        var (live, made, hasBad) = (new List<string>(), 0, chance.Next(3) == 0);
        foreach (var (index, at) in times.Index())
        {
            var dice = live.Count == 0 ? 0 : chance.Next(live.Count < 3 ? 0 : 3, 20);
            var verb = dice < 6 ? FleetVerb.Create : dice < 17 ? FleetVerb.Change : FleetVerb.Delete;
            var item = verb != FleetVerb.Create ? Any(chance, live)
                : $"item{(plan.ChoosesIds || made == 0 || chance.Next(2) == 0 ? ++made : 1 + chance.Next(made))}";
            var site = chance.Next(20) switch { < 14 => Admins[0], < 19 => Admins[1], _ => Any(chance, sites) };
            var write = new WriteFleet(at, index + 1, site, Any(chance, ["ann", "ann", "eve", Limited]), verb, item)
            {
                IsBad = hasBad && verb != FleetVerb.Delete && chance.Next(8) == 0,
                IsOfOtherTenant = index > 0 && chance.Next(12) == 0,
                NamesLabels = index < 3 || chance.Next(3) == 0,
            };
            yield return write;
            if (write.IsOfOtherTenant) continue;
            live.Remove(item);
            if (verb != FleetVerb.Delete) live.Add(item);
        }
    }

    // A note follows each value that a site will refuse, in the same edition or in a later one.
    private static IEnumerable<Step> Notes(List<WriteFleet> writes) =>
        from write in writes
        where write is { User: Limited, Verb: not FleetVerb.Delete, IsOfOtherTenant: false }
        select new NoteOnItem(write.AtMs + (write.Number % 2 == 0 ? 900 : 4_000), write.Number, write.Item);

    // A check finds the drift while the next write of that item is under way, or its edition.
    private static IEnumerable<Step> Drifts(Random chance, ImmutableArray<string> shops, List<WriteFleet> writes)
    {
        for (var number = chance.Next(4); number > 0 && writes.Count > 0; number--)
        {
            var (write, site) = (Any(chance, writes), Any(chance, shops));
            var at = Math.Max(0, write.AtMs + chance.Next(-3_000, 4_000));
            yield return new DriftAtShop(
                at, number, site, write.Item, Any(chance, [Slip.Changed, Slip.Changed, Slip.Deleted, Slip.Unscoped]));
            if (chance.Next(4) > 0) yield return new CheckShop(at + chance.Next(1_500), site);
        }
    }

    private static IEnumerable<Step> Moves(Random chance, ImmutableArray<string> sites, int length)
    {
        if (chance.Next(2) == 0) yield return new JoinFleet(chance.Next(length), sites[^1], Any(chance, [1, LastWave, LastWave]));
        for (var left = chance.Next(5); left > 0; left--)
        {
            var (at, admin, site) = (chance.Next(length), Any(chance, Admins), Any(chance, sites[1..]));
            var dice = chance.Next(8);
            if (dice == 0) yield return new LabelSite(at + chance.Next(2_000, 20_000), Any(chance, Admins), site, LastWave);
            yield return dice switch
            {
                < 2 => new LabelSite(at, admin, site, null),
                2 => new LabelSite(at, admin, site, Any(chance, [1, 2, LastWave])),
                < 6 => new TakeFleet(at, admin),
                6 => new Proceed(at, admin),
                _ => new RepairShop(at, admin, site),
            };
        }
    }

    // The manual asks for a second admin site, so one of the two keeps its disk.
    private static IEnumerable<Step> Losses(Random chance, ImmutableArray<string> sites, int length)
    {
        var admin = chance.Next(4) == 0 ? Admins[1] : Admins[0];
        foreach (var site in new[] { admin, Any(chance, sites[Admins.Length..]) }.Where(_ => chance.Next(2) == 0))
        {
            var (at, down, dice) = (chance.Next(length), chance.Next(1, 15_000), chance.Next(3));
            if (dice == 0) yield return new TakeImage(chance.Next(at), site);
            if (dice == 1) yield return new TakeBackup(0, site);

            // A service keeps its data only beside an agent that can tell that it has lost its own. Stories have the other cases.
            var keepsService = dice < 2 && chance.Next(2) == 0;
            yield return dice == 0
                ? new PutBack(at, site, WithService: !keepsService, IsNoticed: keepsService, down)
                : new LoseDisk(at, site, DataLoss.Everything, WithService: !keepsService, down);
            if (site == admin && chance.Next(3) > 0) yield return new TakeFleet(at + chance.Next(20_000), Any(chance, Admins));
        }
    }
}
