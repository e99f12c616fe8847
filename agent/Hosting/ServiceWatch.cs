using System.Collections.Immutable;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Support;

namespace Cheops.Agent.Hosting;

/// <summary>
/// Looks every few seconds whether this site's services can be reached, and publishes which cannot, with the reason. A service that
/// answers requests is not bothered; else a connection is made and closed. Only where connections are taken and no request ends is
/// one more request sent, to tell a service that stands still from clients that wait for news.
/// </summary>
/// <remarks>That request is <c>HEAD /</c>, at most every 30 s to a service that responds. Heartbeats carry what is found.</remarks>
internal sealed class ServiceWatch : IAsyncDisposable
{
    /// <summary>Milliseconds between two looks whether this site's services can be reached.</summary>
    private const int ServiceLookMs = 3_000;

    private const int ReasonLengthMax = 128;

    // Long waits are what some services are for: one that has answered is not asked again at each look.
    private static readonly TimeSpan AnsweredKept = TimeSpan.FromSeconds(30);

    private readonly ImmutableArray<Watched> _services;
    private readonly IServiceClient _client;
    private readonly TimeProvider _time;
    private readonly Action<ImmutableDictionary<string, string>> _publish;
    private readonly CancellationTokenSource _ending = new();
    private ImmutableDictionary<string, string> _troubles = ImmutableDictionary<string, string>.Empty;
    private Task _running = Task.CompletedTask;

    /// <summary>Prepares a watch.</summary>
    /// <param name="services">The services.</param>
    /// <param name="connect">Gives what connects to one.</param>
    /// <param name="client">Asks them.</param>
    /// <param name="time">The clock.</param>
    /// <param name="publish">Takes all services that do not answer, whenever that has changed.</param>
    public ServiceWatch(
        IEnumerable<LocalService> services, Func<string, ConnectAsync> connect, IServiceClient client, TimeProvider time,
        Action<ImmutableDictionary<string, string>> publish)
    {
        _services = [.. services.Select(service => new Watched(service, connect(service.Name)))];
        (_client, _time, _publish) = (client, time, publish);
    }

    private sealed class Watched(LocalService service, ConnectAsync connect)
    {
        public string Name => service.Name;

        public ConnectAsync Connect => connect;

        public long Ended { get; set; }

        /// <summary>Of <see cref="Ended"/>, those without a server error, which may be the agent's own timeout.</summary>
        public long Served { get; set; }

        public long? AnsweredAt { get; set; }

        /// <summary>Whether it has not answered the watch's last request. Clients that give up waiting do not end that.</summary>
        public bool Hangs { get; set; }

        public bool HasWaiting => service.Counters.Active > 0;

        public long EndedUpTo(int statusClass) => Enumerable.Range(1, statusClass).Sum(service.Counters.Answered);
    }

    /// <summary>Begins to look.</summary>
    public void Start() => _running = RunAsync();

    private async Task RunAsync()
    {
        try
        {
            while (true)
            {
                var found = await Task.WhenAll(_services.Select(async service => (service.Name, Reason: await LookAsync(service))));
                var troubles = found.Where(one => one.Reason.Length > 0)
                    .ToImmutableDictionary(one => one.Name, one => one.Reason[..Math.Min(one.Reason.Length, ReasonLengthMax)]);
                if (troubles.Count != _troubles.Count || troubles.Any(one => _troubles.GetValueOrDefault(one.Key) != one.Value))
                    _publish(_troubles = troubles);
                await Task.Delay(TimeSpan.FromMilliseconds(ServiceLookMs), _time, _ending.Token);
            }
        }
        catch (OperationCanceledException) when (_ending.IsCancellationRequested)
        {
            // The agent ends.
        }
    }

    // Why a service does not answer; empty when it does.
    private async Task<string> LookAsync(Watched service)
    {
        var (ended, served) = (service.Ended, service.Served);
        (service.Ended, service.Served) = (service.EndedUpTo(5), service.EndedUpTo(4));
        if (service.Served != served) service.Hangs = false;
        if (service.Ended != ended && !service.Hangs) return "";
        using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(Timeouts.ServiceLookMs), _time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _ending.Token);
        try
        {
            await (await service.Connect(false, either.Token)).DisposeAsync();
            var isQuiet = !service.HasWaiting || (service.AnsweredAt is { } at && _time.GetElapsedTime(at) < AnsweredKept);
            if (isQuiet && !service.Hangs) return "";
            service.Hangs = true;
            await _client.CallAsync(new ServiceRequest(service.Name, "HEAD", "/"), either.Token).WaitAsync(either.Token);
            (service.AnsweredAt, service.Hangs) = (_time.GetTimestamp(), false);
            return "";
        }
        catch (IOException e)
        {
            service.Hangs = false;
            return e.Message;
        }
        catch (OperationCanceledException) when (!_ending.IsCancellationRequested)
        {
            return $"no response within {Timeouts.ServiceLookMs / 1000} s";
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _ending.CancelAsync();
        await _running;
        _ending.Dispose();
    }
}
