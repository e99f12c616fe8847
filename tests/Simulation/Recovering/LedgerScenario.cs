using System.Collections.Immutable;
using Cheops.Tests.Simulation.Coverage;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Merging.MergeScenario;

namespace Cheops.Tests.Simulation.Recovering;

/// <summary>A client's request. Its number is the value that it writes.</summary>
internal sealed record Post(int AtMs, int Number, string Account, string Site, Booking Booking, string Field = "") : Step(AtMs)
{
    public bool NamesSites { get; init; }
}

/// <summary>A person adds a site to an account's sites, or removes it from them with its replica.</summary>
internal sealed record MoveAccount(int AtMs, string Account, string Other) : Step(AtMs);

/// <summary>Somebody changes a replica past the agent, or deletes it.</summary>
internal sealed record Drift(int AtMs, string Account, string Site, bool Deletes) : Step(AtMs);

/// <summary>The accounts of a world of recovery: each operator has some, and one site meets a grave fault while clients write.</summary>
/// <param name="Accounts">The accounts.</param>
/// <param name="Struck">The site that meets the fault; null in a world whose sites are sick instead.</param>
/// <param name="CountsIds">Whether the service chooses ids. Otherwise an account's name is its id.</param>
internal sealed record LedgerScenario(ImmutableArray<Account> Accounts, string? Struck, bool CountsIds)
{
    private const int FirstNumber = 1_001, SavedMs = 5_000, StruckMs = 12_000, LengthMs = 36_000;

    // Drift is found within a minute, and repaired 30 s later.
    private const int RepairLengthMs = 105_000;

    private static readonly string[] Operators = ["&", "&&", "&~", "%"];

    /// <summary>The grave faults. Successive seeds take them in turn.</summary>
    public static ImmutableArray<Fault> Faults { get; } =
        [Fault.LostDisk, Fault.DiskImage, Fault.LogSnapshot, Fault.Backup, Fault.Move, Fault.Join, Fault.Repair];

    public bool HasSickSites => Struck is null;

    public Account this[string name] => Accounts.First(account => account.Name == name);

    /// <summary>Draws a world. Half of them have ordinary faults too, and a third reclaim their logs whatever their fault is.</summary>
    public static Scenario Of(int seed, Wishes wishes)
    {
        var chance = new Random(unchecked((seed * 715_827_883) ^ 0x1ED6_E125));
        var fault = Faults[(int)((uint)seed % Faults.Length)];
        var count = wishes.Sites > 0 ? wishes.Sites : Any(chance, [3, 3, 4]);
        ImmutableArray<string> sites = [.. Enumerable.Range(1, count).Select(number => $"Site{number}")];
        var (struck, length) = (Any(chance, sites), fault == Fault.Repair ? RepairLengthMs : LengthMs);
        var accounts = Operators.Append(Any(chance, Operators)).Append(Any(chance, Operators))
            .Select((symbol, index) => new Account($"account{index + 1}", symbol, ScopeOf(chance, sites, struck))).ToImmutableArray();
        Step[] grave = [.. Grave(chance, fault, accounts, sites, struck)];

        // Of the last two accounts, one is opened and one is closed between a backup and its use, or a little later.
        var (late, closed) = (accounts[^2], accounts[^1]);
        var posts = accounts.SelectMany(account =>
            Posts(chance, account, account == late ? chance.Next(SavedMs, 2 * StruckMs) : chance.Next(1_000), length, wishes.Asks / 3));
        if (fault == Fault.Backup) posts = posts.Concat(accounts[..4].Select(one => new Post(3_000, 0, one.Name, struck, Booking.SetOwn)));

        // What is deleted while a site is removed stays there as that site's own.
        if (!grave.Any(step => step is Rejoin { IsEmpty: false }))
            posts = posts.Append(new Post(chance.Next(SavedMs, 2 * StruckMs), 0, closed.Name, Any(chance, closed.Sites), Booking.Close));
        Step[] numbered = [.. posts.OrderBy(post => post.AtMs).Select((post, index) => post with { Number = FirstNumber + index })];
        Step[] ordinary = chance.Next(2) == 0 ? [] : [.. Ordinary(chance, sites, fault == Fault.DiskImage ? StruckMs : length)];
        return new Scenario
        {
            Seed = seed,
            Sites = sites,
            Things = ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty,
            Ledgers = new(accounts, struck, CountsIds: chance.Next(3) == 0),
            Steps = [.. numbered.Concat(grave).Concat(ordinary).OrderBy(step => step.AtMs)],
            ReclaimsLogs = chance.Next(3) == 0 || fault == Fault.LogSnapshot,
            RepairsDrift = fault == Fault.Repair,
            JitterMs = chance.Next(30),
        };
    }

    private static ImmutableArray<string> ScopeOf(Random chance, ImmutableArray<string> sites, string struck) =>
        sites.Length > 2 && chance.Next(3) == 0 ? sites.Remove(Any(chance, sites.Remove(struck))) : sites;

    private static IEnumerable<Post> Posts(Random chance, Account account, int openedMs, int length, int count)
    {
        yield return new Post(openedMs, 0, account.Name, Any(chance, account.Sites), Booking.Open);
        for (var left = count; left > 0; left--)
        {
            var post = new Post(chance.Next(openedMs + 1_000, length), 0, account.Name, Any(chance, account.Sites), Booking.Set)
            {
                Field = Any(chance, Account.Fields),
                NamesSites = chance.Next(4) == 0,
            };
            yield return chance.Next(3) == 0 ? post with { Booking = Booking.Add, Field = "" } : post;
            if (account.Operator == "&&")
                yield return post with { AtMs = post.AtMs + chance.Next(2_000), Booking = Booking.Read, Site = Any(chance, account.Sites) };
        }
    }

    private static Step[] Grave(Random chance, Fault fault, ImmutableArray<Account> accounts, ImmutableArray<string> sites, string struck)
    {
        var (savedAt, at) = (SavedMs + chance.Next(2_000), StruckMs + chance.Next(5_000));
        var (downMs, withService) = (chance.Next(1, 8_000), chance.Next(2) == 0);
        var loss = Any(chance, [DataLoss.Everything, DataLoss.Everything, DataLoss.EndOfLog, DataLoss.Table]);
        return fault switch
        {
            Fault.LostDisk => [new LoseDisk(at, struck, loss, withService && loss == DataLoss.Everything, downMs)],
            Fault.DiskImage => [new TakeImage(savedAt, struck), new PutBack(at, struck, withService, chance.Next(2) == 0, downMs)],
            Fault.Backup => [new TakeBackup(savedAt, struck), new LoseDisk(at, struck, DataLoss.Everything, withService, downMs)],
            Fault.Join => [new Rejoin(at, struck, withService, downMs)],

            // Raft's log stays while a site has yet to execute it. So a cut alone brings only the whole records of &~.
            Fault.LogSnapshot =>
            [
                .. sites.Remove(struck).Select(other => new Cut(1_500, struck, other, BothWays: true, 6_000 + downMs, 0)),
                new LoseDisk(at + StruckMs, struck, loss == DataLoss.EndOfLog ? DataLoss.Everything : loss, WithService: false, downMs / 4),
            ],
            Fault.Repair =>
                [.. accounts[..4].Select(one => new Drift(SavedMs + chance.Next(3_000), one.Name, struck, chance.Next(4) == 0))],
            _ => [.. accounts[..4].SelectMany(account => (Step[])[Move(account, savedAt), Move(account, 2 * StruckMs)])],
        };

        MoveAccount Move(Account account, int fromMs) => new(fromMs + chance.Next(StruckMs), account.Name, Any(chance, sites));
    }

    // They end before a moment, since the manual asks that no other site is down while an image starts.
    private static IEnumerable<Step> Ordinary(Random chance, ImmutableArray<string> sites, int untilMs)
    {
        for (var left = chance.Next(1, 5); left > 0; left--)
        {
            var (site, time) = (Any(chance, sites), chance.Next(100, 4_000));
            var at = chance.Next(SavedMs, untilMs - time);
            yield return chance.Next(7) switch
            {
                < 2 => new Crash(at, site, chance.Next(1, 200), time / 2),
                < 4 => new Cut(at, site, Any(chance, sites.Remove(site)), chance.Next(3) > 0, time, 0),
                4 => new DiskFull(at, site, time),
                _ => new Trouble(at, site, (Mishap)chance.Next((int)Mishap.Hangs + 1), time),
            };
        }
    }
}
