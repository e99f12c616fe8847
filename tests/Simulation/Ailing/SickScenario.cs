using System.Collections.Immutable;
using System.Security.Cryptography;
using Cheops.Tests.Simulation.Recovering;
using Cheops.Tests.Simulation.Worlds;
using static Cheops.Tests.Simulation.Merging.MergeScenario;

namespace Cheops.Tests.Simulation.Ailing;

/// <summary>How the sites of a world with a sick site stand to each other.</summary>
internal enum Shape
{
    /// <summary>Three sites, whose group is busy.</summary>
    Three,

    /// <summary>Three sites, whose group sleeps when the sickness begins, and between bursts of requests.</summary>
    Sleeping,

    /// <summary>Two sites, and a witness.</summary>
    Pair,

    /// <summary>Five sites, so that <c>&amp;~</c> sends along a tree.</summary>
    Five,
}

/// <summary>
/// Draws the worlds in which one site at a time is sick, while clients at all sites use the same accounts. Successive seeds take the eight
/// faults in turn, and each eight seeds take the next <see cref="Shape"/>. Nothing else goes wrong, so the other sites are healthy.
/// </summary>
internal static class SickScenario
{
    private const int Faults = 8, FirstNumber = 1_001, SickMs = 11_000, BurstMs = 9_000, AfterMs = 3_000;

    private static readonly string[] Operators = ["&", "&&", "&~", "%"];

    public static Scenario Of(int seed, Wishes wishes)
    {
        var chance = ChanceOf(seed);
        var shape = (Shape)((uint)seed / Faults % Enum.GetValues<Shape>().Length);
        var count = wishes.Sites > 0 ? Math.Max(3, wishes.Sites) : shape == Shape.Five ? 5 : 3;
        ImmutableArray<string> sites = [.. Enumerable.Range(1, count).Select(number => $"Site{number}")];
        var members = shape == Shape.Pair ? [.. sites.Remove(Any(chance, sites)).Take(2)] : sites;
        var sicknesses = SicknessesOf(chance, seed, sites, shape).ToList();
        var (first, length) = (sicknesses[0], sicknesses[^1].AtMs + sicknesses[^1].ForMs + AfterMs);

        // Each operator has an account from the start. Of the others, some are opened and some are closed while a site is sick.
        var accounts = Operators.Concat(Enumerable.Range(0, 4).Select(_ => Any(chance, Operators)))
            .Select((symbol, index) => new Account($"account{index + 1}", symbol, members)).ToList();
        List<Post> posts = [];
        foreach (var (index, account) in accounts.Index())
        {
            var (opened, closed) = (index is 4 or 5 ? DuringSickness() : chance.Next(1_000), index >= 6 ? DuringSickness() : length);
            posts.Add(new(opened, 0, account.Name, Any(chance, members), Booking.Open));
            if (closed < length) posts.Add(new(closed, 0, account.Name, Any(chance, members), Booking.Close));
            posts.AddRange(Posts(chance, account, opened + 1_000, closed, wishes.Asks * (closed - opened) / 150_000));
        }

        var timed = posts.Select(post => shape == Shape.Sleeping ? post with { AtMs = InBurst(post.AtMs) } : post);
        return With(seed, count, accounts, [.. timed, .. sicknesses, new Idle(length)], countsIds: chance.Next(3) == 0) with
        {
            ReclaimsLogs = chance.Next(4) == 0,
            JitterMs = chance.Next(30),
        };

        int DuringSickness() => first.AtMs + chance.Next(first.ForMs);
    }

    /// <summary>A world with these steps. It numbers the requests, and has one more account of each operator for the end.</summary>
    public static Scenario With(int seed, int sites, IReadOnlyList<Account> accounts, IEnumerable<Step> steps, bool countsIds) => new()
    {
        Seed = seed,
        Sites = [.. Enumerable.Range(1, sites).Select(number => $"Site{number}")],
        Things = ImmutableSortedDictionary<string, ImmutableArray<string>>.Empty,
        Ledgers = new(
            [.. accounts, .. Operators.Select((symbol, index) => new Account($"{SickRun.Fresh}{index + 1}", symbol, accounts[0].Sites))],
            Struck: null, countsIds),
        Steps =
        [
            .. steps.OrderBy(step => step.AtMs).Select((step, at) => step is Post post ? post with { Number = FirstNumber + at } : step),
        ],
    };

    /// <summary>Makes sites of a fleet sick, beside whatever else happens to them.</summary>
    public static Scenario AddTo(Scenario fleet)
    {
        var (chance, sites) = (ChanceOf(fleet.Seed), fleet.Sites);
        var (from, length) = (fleet.Steps[0].AtMs, fleet.Steps[^1].AtMs - fleet.Steps[0].AtMs);
        var added = Enumerable.Range(0, 3).Select(part =>
            SicknessOf((uint)fleet.Seed, from + (part * length / 3), Any(chance, sites), chance.Next(length / 6, length / 3)));
        return fleet with { Steps = [.. fleet.Steps.Concat(added).OrderBy(step => step.AtMs)] };
    }

    // The draws of neighbouring seeds would be alike.
    private static Random ChanceOf(int seed) => new(BitConverter.ToInt32(SHA256.HashData(BitConverter.GetBytes(seed)), 4));

    private static Sickness SicknessOf(uint number, int atMs, string site, int forMs) => number % Faults < Faults / 2
        ? new SickDisk(atMs, site, (Ailment)(number % 4), forMs)
        : new SickService(atMs, site, (Ailment)(number % 4), forMs);

    // Some outlast a client's 50 s. Another site may follow where the first needs no person, and the majority then depends on the first.
    private static IEnumerable<Sickness> SicknessesOf(Random chance, int seed, ImmutableArray<string> sites, Shape shape)
    {
        var isHub = shape == Shape.Five && chance.Next(2) == 0;
        var (atMs, forMs) = (SickMs + chance.Next(2_000), chance.Next(6) == 0 ? 60_000 : chance.Next(25_000, 35_000));
        var first = SicknessOf((uint)seed, atMs, isHub ? sites[0] : Any(chance, sites), forMs);
        yield return first with { PrefersLeader = !isHub && chance.Next(3) > 0 };
        if (SickJudge.MayNeedPerson(first is SickDisk, first.Ailment) || first.Ailment == Ailment.Slow || chance.Next(3) > 0) yield break;
        yield return SicknessOf((uint)chance.Next(), atMs + forMs + SickJudge.ReturnMs + AfterMs, Any(chance, sites), 25_000) with
        {
            PrefersLeader = chance.Next(2) == 0,
        };
    }

    // Each burst is long enough for a create and its first changes.
    private static int InBurst(int atMs) => atMs < SickMs ? atMs / 3 : atMs + (BurstMs / 2) - ((atMs - SickMs) % BurstMs * 3 / 4);

    // A PUT would take the entries away by which actions are counted, so an account gets either.
    private static IEnumerable<Post> Posts(Random chance, Account account, int fromMs, int untilMs, int count)
    {
        var other = chance.Next(3) == 0 ? Booking.Put : Booking.Add;
        var read = account.Operator == "&&" ? Booking.Read : Booking.ReadFirst;
        for (var left = fromMs < untilMs ? count : 0; left > 0; left--)
        {
            var booking = Any(chance, [Booking.Set, Booking.Set, Booking.Set, other, other, other, read, Booking.ReadFirst]);
            yield return new Post(chance.Next(fromMs, untilMs), 0, account.Name, Any(chance, account.Sites), booking)
            {
                Field = booking is Booking.Set or Booking.Read ? Any(chance, Account.Fields) : "",
                NamesSites = chance.Next(4) == 0,
            };
        }
    }
}

/// <summary>Nothing happens. A world is healed after its last step.</summary>
internal sealed record Idle(int AtMs) : Step(AtMs);
