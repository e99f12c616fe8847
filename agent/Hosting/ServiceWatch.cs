using System.Collections.Immutable;
using Cheops.Agent.Calls.Sites;

namespace Cheops.Agent.Hosting;

/// <summary>
/// Runs a <see cref="ServiceProbe"/> for each of this site's services, and publishes which do not respond, with the reason.
/// </summary>
/// <param name="services">The services.</param>
/// <param name="time">The clock.</param>
/// <param name="publish">Takes all services that do not respond, whenever that has changed. A heartbeat then tells other sites.</param>
internal sealed class ServiceWatch(
    IEnumerable<LocalService> services, TimeProvider time, Action<ImmutableDictionary<string, string>> publish) : IAsyncDisposable
{
    private const int ReasonLengthMax = 128;

    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _ending = new();
    private ImmutableDictionary<string, string> _troubles = ImmutableDictionary<string, string>.Empty;
    private Task _running = Task.CompletedTask;

    /// <summary>Begins to look.</summary>
    public void Start() => _running = Task.WhenAll(services.OrderBy(service => service.Name, StringComparer.Ordinal).Select(RunAsync));

    // Each has its own loop, so that one that hangs delays no news of another.
    private async Task RunAsync(LocalService service)
    {
        var probe = new ServiceProbe(service, time);
        try
        {
            while (true)
            {
                await probe.LookAsync(_ending.Token);
                Publish(service.Name, probe.Trouble[..Math.Min(probe.Trouble.Length, ReasonLengthMax)]);
                await probe.PauseAsync(_ending.Token);
            }
        }
        catch (OperationCanceledException) when (_ending.IsCancellationRequested)
        {
            // The agent ends.
        }
    }

    private void Publish(string service, string reason)
    {
        lock (_gate)
        {
            if (_troubles.GetValueOrDefault(service, "") == reason) return;
            publish(_troubles = reason.Length > 0 ? _troubles.SetItem(service, reason) : _troubles.Remove(service));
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
