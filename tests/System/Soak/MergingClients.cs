using System.Collections.Concurrent;
using System.Text.Json;
using Cheops.Tests.Simulation.Checkers;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System.Soak;

/// <summary>A client at every site that creates, changes and deletes things of <c>&amp;~</c>, which all sites have.</summary>
internal sealed class MergingClients(SoakSites sites, SoakClients clients)
{
    // Few, so that changes of different sites meet.
    private const int LiveMax = 6;

    private readonly string[] _names = [.. Enumerable.Range(1, sites.Count).Select(SoakSites.NameOf)];
    private readonly ConcurrentDictionary<string, string> _live = new();
    private readonly ConcurrentQueue<Change> _changes = new();
    private long _accepted;

    // Each site has one client, so its changes are in their order.
    private sealed record Change(string Number, string Key, int Site, HttpMethod Method, Told Told);

    /// <summary>How many changes were accepted.</summary>
    public long Accepted => Interlocked.Read(ref _accepted);

    /// <summary>Works until it is told to stop; what is under way is finished.</summary>
    public Task WorkAsync(int seed, CancellationToken stop) =>
        Task.WhenAll(Enumerable.Range(1, sites.Count).Select(site => WorkAsync(site, new Random(seed + (site * 10) + 6), stop)));

    /// <summary>The promises that are broken, of the things whose create was acknowledged. All must have come to rest.</summary>
    public IEnumerable<Violation> Judge()
    {
        var history = sites.MergedHistory;
        var lost = new List<Violation>();
        foreach (var changes in _changes.GroupBy(change => change.Key).Where(changes => changes.First().Told == Told.Accepted))
        {
            for (var site = 1; site <= sites.Count; site++)
            {
                string[] values = [.. sites.Of(site).Things.Where(thing => thing.Key == changes.Key).Select(thing => thing.Value)];
                history.OnRest(SoakSites.NameOf(site), changes.Key, values.Length == 0 ? null : string.Join(" and ", values));
                if (WhyWrong([.. changes], values) is { } why)
                    lost.Add(new Violation("nothing acknowledged is lost", $"{changes.Key} at {SoakSites.NameOf(site)} {why}"));
            }
        }

        return [.. Check.RefusedNowhere(history), .. Check.Converged(history), .. lost];
    }

    private static string? WhyWrong(Change[] changes, string[] values)
    {
        if (values.Length > 1) return $"exists {values.Length} times";
        if (values is not [var value])
        {
            var mayBeDeleted = changes.Any(change => change.Method == HttpMethod.Delete && change.Told != Told.Refused);
            return mayBeDeleted ? null : "is gone, and nobody has deleted it";
        }

        // Of changes that have met, any may win. A change never wins over a later one that was made on top of it.
        var at = Array.FindIndex(changes, change => change.Number == value);
        if (at < 0) return $"has the value {value}, which nobody gave it";
        var later = changes.Skip(at + 1).FirstOrDefault(change =>
            change.Told == Told.Accepted && change.Method == HttpMethod.Put && (at == 0 || change.Site == changes[at].Site));
        return later is null ? null : $"is as before {later.Number}, and as after {value}";
    }

    private async Task WorkAsync(int site, Random random, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            var (live, number) = (_live.ToArray(), clients.NextNumber());
            if (live.Length < LiveMax)
            {
                await SendAsync(site, number, HttpMethod.Post, SoakSites.MergedPrefix + number, "/v1/things");
            }
            else
            {
                var (key, path) = live[random.Next(live.Length)];
                var isDeleted = random.Next(15) == 0 && _live.TryRemove(key, out _);

                // Some stay, so that their last values are judged.
                var isLeft = random.Next(15) == 0 && _live.TryRemove(key, out _);
                if (!isLeft) await SendAsync(site, number, isDeleted ? HttpMethod.Delete : HttpMethod.Put, key, path);
            }

            await Task.Delay(random.Next(400), CancellationToken.None);
        }
    }

    private async Task SendAsync(int site, string number, HttpMethod method, string key, string path)
    {
        sites.MergedHistory.OnAsked(number, key, _names);
        var body = method == HttpMethod.Delete ? null : JsonSerializer.Serialize(new { key, value = number });
        var answer = await clients.TryAsync(site, method, $"{path}?op={number}", string.Join(" &~ ", _names), body);
        var told = SoakClients.ToldBy(answer);
        sites.MergedHistory.OnTold(number, told);
        sites.Note(key, $"{method} {number} at {SoakSites.NameOf(site)}: {answer?.Status} {answer?.Site}");
        _changes.Enqueue(new Change(number, key, site, method, told));
        if (told != Told.Accepted) return;
        Interlocked.Increment(ref _accepted);
        if (method == HttpMethod.Post) _live[key] = $"{path}/{NumbersSites.MetaIdOf(answer!)}";
    }
}
