using System.Globalization;

namespace Cheops.Tests.Simulation.Counting;

/// <summary>A mesh, of whose sites the first <paramref name="Members"/> replicate.</summary>
internal sealed record Setting(string Name, int Sites, int Members, int RoundTripMs = 100, bool IsSite2Near = false, int BytesPerSecond = 0)
{
    /// <summary>The sites' <c>CHEOPS_HEARTBEAT</c>; zero for the default.</summary>
    public TimeSpan Heartbeat { get; init; }

    /// <summary>Whether the sites have begun without data, so that each holds its clients until it has the others' reports.</summary>
    public bool IsNew { get; init; }

    /// <summary>How long a sync of a log takes.</summary>
    public TimeSpan SyncTime { get; init; }

    /// <summary>How long a service takes for a request.</summary>
    public TimeSpan ServiceTime { get; init; }

    public TimeSpan RoundTripOf(string one, string other) =>
        TimeSpan.FromMilliseconds(IsSite2Near && (one, other) is ("Site1", "Site2") or ("Site2", "Site1") ? 4 : RoundTripMs);
}

/// <summary>A kind of write.</summary>
internal sealed record Write(string What, string Method, string Collection, int Bytes = 0)
{
    /// <summary>The creates come first. The last two need what the second has made.</summary>
    public static readonly Write[] All =
    [
        new("create", "POST", "/things"), new("named create", "POST", "/items"), new("create by PUT", "PUT", "/keys"),
        new("change", "PUT", "/items"), new("deletion", "DELETE", "/items"),
    ];
}

/// <summary>Counts the round trips of writes with <c>&amp;</c>, and holds them against their limits.</summary>
/// <remarks>
/// A request that another site only serves takes one round trip. Each of these adds one to a write: <c>kubectl apply</c> of an existing
/// replicant, a create with <c>&amp;&amp;</c> or <c>%</c>, a required dependency without dry runs, the first change after a start, and a
/// body over 256 KiB. A create that another site refuses or adopts takes up to five more. Between near sites, or with an older agent,
/// a write takes up to twice as many.
/// </remarks>
internal sealed class RoundTrips(TextWriter output)
{
    private static readonly Setting Three = new("three sites", 3, 3);
    private static readonly Setting Pair = new("a pair with a witness", 3, 2);

    private sealed record Count(string What, double Trips, double Limit)
    {
        // No answer can know of a far site in less than one.
        public bool Holds => Trips >= 1 && Trips <= Limit;
    }

    /// <summary>Prints each count; false when one is beyond its limit.</summary>
    public bool Judge()
    {
        bool[] verdicts =
        [
            Judge(Three, mesh => Awake(mesh, 2.4, 3.4)),
            Judge(Three with { Name = "three sites at 600 ms", RoundTripMs = 600 }, mesh => Awake(mesh, 2.4, 3.4)),
            Judge(Pair, mesh => Awake(mesh, 2.4, 3.4)),
            Judge(new("two sites", 2, 2), mesh => Awake(mesh, 2.4, 3.4)),
            Judge(new("five sites", 5, 5), mesh => Awake(mesh, 3.4, 5.4)),
            Judge(Three with { Name = "a near and a far follower", IsSite2Near = true }, Uneven),
            Judge(Three, Slept),
            Judge(Three with { Name = "links at rest", Heartbeat = TimeSpan.FromSeconds(30) }, Slept),
            Judge(Three with { Name = "600 ms and 128 kbit/s", RoundTripMs = 600, BytesPerSecond = 16_000 }, Narrow),
            .. new[] { Three, Pair }.SelectMany(setting => Write.All[..3].Select(write =>
                Judge(setting, mesh => [new($"first {write.What}", mesh.Count(2, write), 4.4)]))),
            .. new[] { Three, Pair }.SelectMany(setting => Enumerable.Range(0, 6).Select(step =>
                Judge(setting with { IsNew = true, RoundTripMs = 110 }, mesh => JustLinked(mesh, setting.Sites, lagMs: 40 * step)))),
        ];
        return !verdicts.Contains(false);
    }

    private static IEnumerable<Count> Awake(SteppedMesh mesh, double atLeader, double atFollower)
    {
        mesh.Found();
        foreach (var write in Write.All)
        {
            yield return new($"{write.What} at the leader", mesh.Count(1, write, each: 2), atLeader);
            yield return new($"{write.What} at a follower", mesh.Count(2, write, each: 2), atFollower);
        }

        yield return new("read at another site after a create", mesh.CountReadAfterCreate(1), atLeader - 1);
    }

    // The client waits one round trip for its site's reports. Those of the other sites may name the group that it founds.
    private static IEnumerable<Count> JustLinked(SteppedMesh mesh, int sites, int lagMs)
    {
        for (var site = 1; site <= sites; site++) mesh.AskForReports(site, site == 1 ? 0 : lagMs);
        yield return new($"first create as the links come up, {lagMs} ms later at the others", mesh.Count(1, Write.All[1]), 5.1);
    }

    private static IEnumerable<Count> Uneven(SteppedMesh mesh)
    {
        mesh.Found();
        yield return new("create", mesh.Count(1, Write.All[0], each: 2), 1.4);
        yield return new("creates of 8 clients", mesh.Count(1, Write.All[0], clients: 8, each: 8), 2.4);
    }

    // The line takes 10.4 round trips for 100 kB. A named create is also in the question to the others.
    private static IEnumerable<Count> Narrow(SteppedMesh mesh)
    {
        mesh.Found();
        yield return new("create", mesh.Count(1, Write.All[0]), 2.4);
        yield return new("create of 100 kB", mesh.Count(1, Write.All[0] with { Bytes = 100_000 }), 16);
        yield return new("named create of 100 kB", mesh.Count(1, Write.All[1] with { Bytes = 100_000 }), 27);
    }

    private static IEnumerable<Count> Slept(SteppedMesh mesh)
    {
        mesh.Found();
        foreach (var write in Write.All)
        {
            mesh.Sleep();
            yield return new($"{write.What} after sleep, at the former leader", mesh.Count(1, write), 3.4);
            mesh.Sleep();
            yield return new($"{write.What} after sleep, elsewhere", mesh.Count(2, write), 3.4);
        }
    }

    private bool Judge(Setting setting, Func<SteppedMesh, IEnumerable<Count>> measure)
    {
        var counts = new List<Count>();
        try
        {
            foreach (var count in measure(new SteppedMesh(setting))) counts.Add(count);
        }
        catch (Exception e) when (e is InvalidOperationException or IOException)
        {
            counts.Add(new(e.Message, double.NaN, 0));
        }

        foreach (var count in counts)
        {
            output.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"{(count.Holds ? "ok" : "FAILED"),-6} {count.Trips,5:0.00} of {count.Limit:0.0}  {setting.Name}: {count.What}"));
        }

        return counts.All(count => count.Holds);
    }
}
