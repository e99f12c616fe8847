namespace Cheops.Tests.Simulation.Worlds;

/// <summary>How a site's service treats requests while it is sick.</summary>
internal sealed class ServiceCondition(TimeProvider clock, Random chance)
{
    private const int SlowMinMs = 1_000, SlowMaxMs = 2_000;

    private readonly List<Action> _taken = [];

    /// <summary>Null while the service is healthy.</summary>
    public Ailment? Ailment { get; private set; }

    public void Begin(Ailment ailment) => Ailment = ailment;

    /// <summary>A service that has hung gets to the requests that it took, before any new one. Their senders may be long gone.</summary>
    public void End()
    {
        Ailment = null;
        foreach (var resume in _taken.ToArray()) resume();
        _taken.Clear();
    }

    /// <summary>The response to a request; null for a dropped connection.</summary>
    /// <param name="isWrite">Whether the request needs room.</param>
    /// <param name="execute">Executes it.</param>
    public async Task<(int Status, string Body)?> RespondAsync(bool isWrite, Func<(int Status, string Body)> execute)
    {
        switch (Ailment)
        {
            case Worlds.Ailment.Hanging:
                var response = new TaskCompletionSource<(int, string)?>();
                _taken.Add(() => response.SetResult(chance.Next(2) == 0 ? execute() : null));
                return await response.Task;
            case Worlds.Ailment.Slow:
                await Task.Delay(TimeSpan.FromMilliseconds(chance.Next(SlowMinMs, SlowMaxMs)), clock);
                return execute();
            case Worlds.Ailment.Full when isWrite:
                return (chance.Next(2) == 0 ? 500 : 507, """{"error":"no space left on device"}""");
            case Worlds.Ailment.Failing:
                return (chance.Next(4) switch { 0 => 502, 1 => 503, _ => 500 }, """{"error":"failed"}""");
            default:
                return execute();
        }
    }
}
