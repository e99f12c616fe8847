using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Proto.Scopes;
using Cheops.Tests.Unit.Mesh;

namespace Cheops.Tests.Unit.Fleets;

/// <summary>
/// Sites with the real protocol of fleets, in simulated time. Only the reachable ones have standing links with all others.
/// </summary>
internal sealed class FleetWorld(int seed)
{
    public const string FleetName = "till";

    /// <summary>
    /// What a line carries for a call beside its bodies, and for a heartbeat with a new digest. Real agents send 370 and 66 bytes of
    /// frames for them. The rest is for NATS, TLS, and the packets with their acknowledgements.
    /// </summary>
    private const int CallOverhead = 800, DigestOverhead = 250;

    private readonly List<(WorldSite From, WorldSite To, FleetCall Call, ReadOnlyMemory<byte> Request)> _calls = [];
    private readonly List<ReadOnlyMemory<byte>> _news = [];

    public static Labels Shops { get; } = Labels.Parse("kind=shop")!;

    public static Selector Sought { get; } = Selector.Of(Shops);

    public Simulator Simulator { get; } = new();

    public Random Random { get; } = new(seed);

    public OrderedDictionary<string, WorldSite> Sites { get; } = [];

    public Dictionary<string, string> NamesOfKeys { get; } = [];

    /// <summary>Thousands of sites share one, to fit in memory.</summary>
    public LabelBook? SharedLabels { get; set; }

    /// <summary>Whether calls are lost, and old responses come again.</summary>
    public bool HasFaults { get; set; }

    /// <summary>Runs whenever a site reads who the members are.</summary>
    public Action? BeforeMembers { get; set; }

    /// <summary>Runs whenever a site has found that no member has signed a statement.</summary>
    public Action? AfterUnknownSigner { get; set; }

    public long TrustVersion { get; set; } = 1;

    /// <summary>Changes with each cut, start and end.</summary>
    public int Topology { get; set; }

    public int LinksOpened { get; set; }

    public List<Head> Signed { get; } = [];

    public List<WorldWrite> Writes { get; } = [];

    public List<string> Log { get; } = [];

    public List<string> Broken { get; } = [];

    public WorldSite Add(string name, bool isAdmin = false, bool isReachable = false)
    {
        var site = Sites[name] = new(this, name, isAdmin, isReachable);
        NamesOfKeys[site.Key] = name;
        return site;
    }

    public void Note(string line) => Log.Add($"{Simulator.Now:HH:mm:ss} {line}");

    public void Require(bool holds, string promise)
    {
        if (!holds) Broken.Add($"{Simulator.Now:HH:mm:ss} {promise}");
    }

    public T AnyOf<T>(IEnumerable<T> all) => all.ToList() is var list ? list[Random.Next(list.Count)] : default!;

    public async Task RunAsync(int seconds, Func<bool>? until = null)
    {
        for (; seconds > 0 && until?.Invoke() != true; seconds--)
        {
            foreach (var site in Sites.Values) site.Tick();
            await Simulator.Wait(TimeSpan.FromSeconds(1));
        }
    }

    public Task PassAsync() => Simulator.Wait(TimeSpan.FromMilliseconds(Random.Next(2, 60)));

    public static bool AreLinked(WorldSite one, WorldSite other) =>
        one != other && one.IsOnLine && other.IsOnLine && (one.IsReachable || other.IsReachable) && Trust(one, other);

    private static bool Trust(WorldSite one, WorldSite other) => !one.Distrust.Has(other.Key) && !other.Distrust.Has(one.Key);

    public void Announce(WorldSite site)
    {
        foreach (var other in site.Linked)
        {
            Count(site, other, DigestOverhead);
            other.ForgetNeighbours();
        }
    }

    public async Task<ReadOnlyMemory<byte>?> CallAsync(WorldSite from, WorldSite to, FleetCall call, ReadOnlyMemory<byte> request)
    {
        await PassAsync();
        if (!Reaches(from, to)) return null;
        if (!AreLinked(from, to)) LinksOpened++;
        if (HasFaults) _calls.Add((from, to, call, request));

        var response = await to.ServeAsync(from.Name, call, request);
        if (HasFaults && call == FleetCall.News && response is { } news)
        {
            _news.Add(news);
            if (Random.Next(10) == 0) await from.HearAsync(AnyOf(_news), to.Name);
        }

        Count(from, to, CallOverhead + ((request.Length + (response?.Length ?? 0)) * 107L / 100));
        await PassAsync();
        return Reaches(from, to) ? response : null;
    }

    /// <summary>Delivers a call of the past again.</summary>
    public async Task ReplayAsync()
    {
        if (_calls.Count > 0 && AnyOf(_calls) is { Call: <= FleetCall.Awake } old)
            await old.To.ServeAsync(old.From.Name, old.Call, old.Request);
    }

    private static void Count(WorldSite one, WorldSite other, long bytes) =>
        (one.Bytes, other.Bytes) = (one.Bytes + bytes, other.Bytes + bytes);

    private bool Reaches(WorldSite from, WorldSite to) => !(HasFaults && Random.Next(30) == 0)
        && Trust(from, to) && (AreLinked(from, to) || from.Linked.Any(between => AreLinked(between, to)));
}

/// <summary>A write that an author's draft has got.</summary>
/// <param name="Site">The author.</param>
/// <param name="Disk">Which of its disks has it.</param>
/// <param name="Entry">What was written or deleted.</param>
/// <param name="IsDeletion">Whether it was deleted.</param>
/// <param name="Ancestry">What it builds on, itself last.</param>
internal sealed record WorldWrite(WorldSite Site, int Disk, Entry Entry, bool IsDeletion, IReadOnlyList<WritePlace> Ancestry)
{
    /// <summary>False for one that a start has settled, whose client got no response.</summary>
    public bool IsAcknowledged { get; init; }

    public bool IsIn(IEnumerable<WritePlace> ancestry) =>
        ancestry.Any(one => one.Start == Ancestry[^1].Start && one.Place >= Ancestry[^1].Place);
}
