namespace Cheops.Agent.Hosting.Lifecycle;

/// <summary>
/// Has the service manager wait for a start that takes long, as long as it gets on: whatever is recovered reports its steps here, and
/// only while some come is more time asked for. One that hangs is ended by the manager as always.
/// </summary>
internal sealed class LongStart : IDisposable
{
    private static readonly TimeSpan Every = TimeSpan.FromSeconds(5);

    // How long a start that has outlasted the unit's own time may make no step.
    private static readonly TimeSpan More = TimeSpan.FromSeconds(30);

    private readonly ServiceManager _manager;
    private readonly string _site;
    private readonly ITimer _timer;
    private long _steps;
    private long _told;

    /// <summary>Begins with the start.</summary>
    /// <param name="manager">The manager.</param>
    /// <param name="site">This site.</param>
    /// <param name="time">The clock.</param>
    public LongStart(ServiceManager manager, string site, TimeProvider time)
    {
        (_manager, _site) = (manager, site);
        _timer = time.CreateTimer(static start => ((LongStart)start!).Tell(), this, Every, Every);
    }

    /// <summary>Something more was recovered; from any thread.</summary>
    public void Step() => Interlocked.Increment(ref _steps);

    private void Tell()
    {
        var steps = Interlocked.Read(ref _steps);
        if (Interlocked.Exchange(ref _told, steps) != steps) _manager.Extend(More, $"{_site}: loading its data");
    }

    /// <summary>Ends with the start.</summary>
    public void Dispose() => _timer.Dispose();
}
