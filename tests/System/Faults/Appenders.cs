using System.Collections.Concurrent;
using Cheops.Tests.System.Harness;
using Cheops.Tests.System.Replication;

namespace Cheops.Tests.System.Faults;

/// <summary>One request that appends a token to a thing, and its response; null for none.</summary>
internal sealed record Appended(int Site, string Key, string Token, Answer? Answer);

/// <summary>A client at each site for each thing. Each appends tokens of its own, one after the other, until it is stopped.</summary>
internal sealed class Appenders : IAsyncDisposable
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentQueue<Appended> _all = [];
    private readonly Task _running;
    private volatile bool _stops;
    private int _tokens;

    /// <summary>Starts them.</summary>
    /// <param name="sites">The sites.</param>
    /// <param name="things">The meta-id of each thing, by its key.</param>
    public Appenders(NumbersSites sites, IReadOnlyDictionary<string, string> things) => _running = Task.WhenAll(
        from site in Enumerable.Range(1, sites.Mesh.Sites.Count)
        from thing in things
        select AppendAsync(site, sites.Mesh[site].Of(NumbersSites.Service), thing.Key, thing.Value));

    public IReadOnlyCollection<Appended> All => _all;

    public int AcknowledgedAt(int site, string key) => _all.Count(one => one.Site == site && one.Key == key && one.Answer?.Status == 200);

    // Operations show the target, so each names its token.
    private async Task AppendAsync(int site, Uri listener, string key, string metaId)
    {
        while (!_stops)
        {
            var token = $"t{Interlocked.Increment(ref _tokens)}";
            Answer? answer = null;
            try
            {
                answer = await Client.PostAsync(listener, $"/v1/things/{metaId}/append?token={token}", $$"""{"n":"{{token}}"}""");
            }
            catch (Exception e) when (e is HttpRequestException or TaskCanceledException)
            {
                // It may have been executed or not.
            }

            _all.Enqueue(new(site, key, token, answer));
            await Task.Delay(Pause);
        }
    }

    /// <summary>Stops them, and waits for their last responses.</summary>
    public async ValueTask DisposeAsync()
    {
        _stops = true;
        await _running;
    }
}
