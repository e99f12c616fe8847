using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Agent.Transport;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Known;

/// <summary>
/// Tells other sites what this one has that they are to know (<see cref="KnownThings"/>): 1. the states of all; 2. those that the other site asks for, since it
/// does not have them so. What is not among the first is gone. As only the site itself changes what lives there, nothing has to be agreed on.
/// </summary>
internal sealed class KnownNews : IAgentService, IDisposable
{
    private static readonly CallLimits Limits = new(Bounds.KnownStatesSizeMax, Bounds.KnownTellTimeMaxMs);

    private readonly IMesh _mesh;
    private readonly KnownThings _things;
    private readonly AgentClient _client;
    private readonly TimeProvider _time;
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Listener> _listeners = new(StringComparer.Ordinal);
    private readonly ITimer _timer;
    private long _lookedAt;

    /// <summary>Begins to tell.</summary>
    /// <param name="mesh">The other sites.</param>
    /// <param name="things">What is known.</param>
    /// <param name="deadlines">Where the time to answer is counted.</param>
    /// <param name="time">The clock.</param>
    public KnownNews(IMesh mesh, KnownThings things, Deadlines deadlines, TimeProvider time)
    {
        (_mesh, _things, _time) = (mesh, things, time);
        _client = new AgentClient(Name, Limits, mesh, deadlines);
        var period = TimeSpan.FromMilliseconds(Bounds.HeartbeatMs);
        _lookedAt = time.GetTimestamp();
        _timer = time.CreateTimer(static state => ((KnownNews)state!).Tick(), this, period, period);
    }

    /// <inheritdoc/>
    public string Name => "cheops.known";

    // What a site was told: nothing to begin with.
    private sealed class Listener
    {
        public long Told { get; set; }

        public long At { get; set; }

        public bool HasFailed { get; set; }

        // Whether it may know something that is gone.
        public bool HasSome { get; set; } = true;

        public Task<bool> Turn { get; set; } = Task.FromResult(true);
    }

    /// <summary>Tells a site what it does not know yet.</summary>
    /// <returns>Whether it knows all.</returns>
    public Task<bool> TellAsync(string to)
    {
        lock (_gate)
        {
            if (!_listeners.TryGetValue(to, out var listener)) _listeners[to] = listener = new Listener();
            return listener.Turn = TellNextAsync(to, listener, listener.Turn);
        }
    }

    private void Tick()
    {
        var sites = _mesh.Sites;
        if (_time.GetElapsedTime(_lookedAt) > TimeSpan.FromMilliseconds(Bounds.KnownTellAgainMs))
        {
            // What was deleted is gone by now, and sites that were removed tell nothing more.
            _lookedAt = _time.GetTimestamp();
            var ended = _time.GetUtcNow().ToUnixTimeMilliseconds() - Bounds.KnownEndingKeepMs;
            foreach (var over in _things.All.Where(thing => (thing.IsEnding && thing.HeardUnixMs < ended) || sites.All(site => site.Name != thing.Site)).ToArray()) _things.Remove(over);
        }

        if (_things.Version == 0) return;
        foreach (var other in sites)
        {
            if (other.IsSelf) continue;
            lock (_gate)
            {
                var listener = _listeners.GetValueOrDefault(other.Name);

                // Whoever was away may have lost what it was told.
                if (other.State != SiteState.Up && listener is not null) (listener.Told, listener.HasFailed) = (0, false);
                if (other.State != SiteState.Up || listener is { Turn.IsCompleted: false }) continue;
                var pause = listener is { HasFailed: true } ? Bounds.KnownRetryMs : listener?.Told == _things.Version ? Bounds.KnownTellAgainMs : 0;
                if (listener is not null && _time.GetElapsedTime(listener.At) < TimeSpan.FromMilliseconds(pause)) continue;
                if (listener is not null) listener.Told = 0;
            }

            _ = TellAsync(other.Name);
        }
    }

    private async Task<bool> TellNextAsync(string to, Listener listener, Task<bool> before)
    {
        await before.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var version = _things.Version;
        if (listener.Told == version) return true;
        var isTold = await TryTellAsync(to, listener);
        lock (_gate) (listener.Told, listener.At, listener.HasFailed) = (isTold ? version : 0, _time.GetTimestamp(), !isTold);
        return isTold;
    }

    private async Task<bool> TryTellAsync(string to, Listener listener)
    {
        var own = _things.Own.Where(thing => thing.Others.Contains(to)).ToArray();
        if (own.Length == 0 && (listener.At == 0 || !listener.HasSome)) return true;
        listener.HasSome = true;
        try
        {
            var wanted = await AskAsync(to, "/states", Encoding.ASCII.GetBytes(string.Join('\n', own.Select(static thing => thing.State))));
            var states = Encoding.ASCII.GetString(wanted.Span).Split('\n');
            foreach (var thing in own.Where(thing => states.Contains(thing.State)))
                await AskAsync(to, "/thing", (thing with { Others = [], Text = _things.TextOf(thing) }).Write());
            listener.HasSome = own.Length > 0;
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private async Task<ReadOnlyMemory<byte>> AskAsync(string to, string path, ReadOnlyMemory<byte> told)
    {
        var answer = await _client.PostAsync(to, path, told);
        return answer.Status == 200 ? answer.Body : throw new IOException($"{to} does not take what it is told");
    }

    // ---- what others tell ---------------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public async ValueTask ServeAsync(Exchange exchange)
    {
        await Scheduling.Yield();
        var from = exchange.Origin.Link!.FromSite;
        var isOfStates = exchange.Path.SequenceEqual("/states"u8);
        ReadOnlyMemory<byte> told;
        try
        {
            told = await exchange.Body.ReadAllAsync(Bounds.KnownStatesSizeMax);
        }
        catch (IOException)
        {
            exchange.NoteClientGone();
            return;
        }

        var answer = isOfStates ? Compare(from, Encoding.ASCII.GetString(told.Span).Split('\n', StringSplitOptions.RemoveEmptyEntries)) : "";
        if (!isOfStates && KnownThing.Read(told) is { } thing && thing.Site == from) _things.Put(thing);
        await exchange.RespondAsync(200, "text/plain", Encoding.ASCII.GetBytes(answer));
    }

    // Lets go of what is gone, and says what it does not have as it is now.
    private string Compare(string from, string[] states)
    {
        var names = states.Select(static state => state.Split(' ')[0]).ToHashSet(StringComparer.Ordinal);
        var known = _things.All.Where(thing => thing.Site == from).ToArray();
        foreach (var gone in known.Where(thing => !names.Contains(thing.Name))) _things.Remove(gone);
        return string.Join('\n', states.Except(known.Select(static thing => thing.State)));
    }

    /// <summary>Tells nothing more.</summary>
    public void Dispose() => _timer.Dispose();
}
