using System.Collections.Concurrent;
using System.Text.Json;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.Simulation.Linearizability;
using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System.Soak;

/// <summary>A client at every site that reads, replaces, swaps and appends to a few things of <c>&amp;&amp;</c>.</summary>
internal sealed class StrongClients(SoakSites sites, SoakClients clients)
{
    private readonly List<Tally> _tallies = [];
    private readonly ConcurrentQueue<Heard> _heard = new();
    private long _moment;
    private long _accepted;

    private sealed record Tally(string Key, string Path, IReadOnlyList<int> Sites)
    {
        public string Scope => ScopeOf(Sites);
    }

    private sealed record Heard(string Key, TallyDeed Deed, long Begun, string? Output, long Ended);

    /// <summary>How many changes were accepted.</summary>
    public long Accepted => Interlocked.Read(ref _accepted);

    public IEnumerable<(string Key, IReadOnlyList<int> Sites)> Replicants => _tallies.Select(tally => (tally.Key, tally.Sites));

    /// <summary>Creates one thing of all sites, and one of a pair with its witness. Nothing may be broken meanwhile.</summary>
    public async Task CreateAsync()
    {
        foreach (var group in new int[][] { [.. Enumerable.Range(1, sites.Count)], [1, 2] })
            await Wait.UntilAsync($"{ScopeOf(group)} creates a thing", () => TryCreateAsync(group), more: sites.Logs);
    }

    /// <summary>Works until it is told to stop; what is under way is finished.</summary>
    public Task WorkAsync(int seed, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(1, sites.Count).Select(site => WorkAsync(site, new Random(seed + (site * 10) + 5), stop)));

    /// <summary>The things that have not behaved as one copy. All must have come to rest.</summary>
    public IEnumerable<Violation> Judge()
    {
        // A change without a response that no service has executed has had no effect. Each such one would double the search.
        var judge = new TallyJudge();
        foreach (var one in _heard.Where(one => one.Output is not null || sites.History.AppliedAt(one.Deed.Value).Count > 0))
            judge.Add(one.Key, one.Deed, one.Begun, one.Output, one.Ended);
        return judge.Judge();
    }

    private static string ScopeOf(IEnumerable<int> group) => string.Join(" && ", group.Select(SoakSites.NameOf));

    private static string ValueOf(Answer answer) => answer.Json.GetProperty("value").GetString()!;

    private async Task<bool> TryCreateAsync(int[] group)
    {
        var (number, begun) = (clients.NextNumber(), Interlocked.Increment(ref _moment));
        var key = $"tally-{number}";
        sites.History.OnAsked(number, key, [.. group.Select(SoakSites.NameOf)]);
        var body = JsonSerializer.Serialize(new { key, value = number });
        var answer = await clients.TryAsync(1, HttpMethod.Post, $"/v1/things?op={number}", ScopeOf(group), body);
        if (clients.Tell(number, key, answer) != Told.Accepted) return false;
        _tallies.Add(new Tally(key, $"/v1/things/{NumbersSites.MetaIdOf(answer!)}", group));
        _heard.Enqueue(new Heard(key, new TallyDeed(TallyAct.Make, number), begun, number, Interlocked.Increment(ref _moment)));
        return true;
    }

    private async Task WorkAsync(int site, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var tally = _tallies[random.Next(_tallies.Count)];
            await (random.Next(6) switch
            {
                0 => ChangeAsync(site, tally, TallyAct.Put),
                1 => ChangeAsync(site, tally, TallyAct.Append),
                2 => SwapAsync(site, random.Next(1, sites.Count + 1), tally),
                _ => ReadAsync(site, tally),
            });
            await Task.Delay(random.Next(100), CancellationToken.None);
        }
    }

    private async Task<Answer?> ReadAsync(int site, Tally tally)
    {
        var begun = Interlocked.Increment(ref _moment);
        var answer = await clients.TryAsync(site, HttpMethod.Get, tally.Path, tally.Scope, null);
        if (answer is not { Status: 200 or 404 }) return null;
        var output = answer.Status == 200 ? ValueOf(answer) : TallyJudge.No;
        _heard.Enqueue(new Heard(tally.Key, new TallyDeed(TallyAct.Read), begun, output, Interlocked.Increment(ref _moment)));
        sites.Note(tally.Key, $"{SoakSites.NameOf(site)} shows {output}");
        return answer;
    }

    private async Task SwapAsync(int site, int readAt, Tally tally)
    {
        if (await ReadAsync(readAt, tally) is { Status: 200 } read)
            await ChangeAsync(site, tally, TallyAct.Swap, ValueOf(read), ("If-Match", read.Fields["ETag"]));
    }

    private async Task ChangeAsync(int site, Tally tally, TallyAct act, string expected = "", params (string, string)[] headers)
    {
        var (number, begun) = (clients.NextNumber(), Interlocked.Increment(ref _moment));
        sites.History.OnAsked(number, tally.Key, [.. tally.Sites.Select(SoakSites.NameOf)]);
        var (method, path, body) = act == TallyAct.Append
            ? (HttpMethod.Post, $"{tally.Path}/append", JsonSerializer.Serialize(new { n = number }))
            : (HttpMethod.Put, tally.Path, JsonSerializer.Serialize(new { key = tally.Key, value = number }));
        var answer = await clients.TryAsync(site, method, $"{path}?op={number}", tally.Scope, body, headers);
        var isAccepted = clients.Tell(number, tally.Key, answer) == Told.Accepted;
        if (isAccepted) Interlocked.Increment(ref _accepted);
        var output = isAccepted ? ValueOf(answer!) : answer is { Status: 404 or 412 } ? TallyJudge.No : null;
        _heard.Enqueue(new Heard(tally.Key, new TallyDeed(act, number, expected), begun, output, Interlocked.Increment(ref _moment)));
        sites.Note(tally.Key, $"{act} {number} {expected} at {SoakSites.NameOf(site)}: {answer?.Status} {output}");
    }
}
