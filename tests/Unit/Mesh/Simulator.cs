namespace Cheops.Tests.Unit.Mesh;

/// <summary>
/// Runs asynchronous code in <see cref="SimulatedTime"/>, with a clock that goes on by itself whenever nothing else can run. The same
/// seed gives the same run.
/// </summary>
internal sealed class Simulator
{
    private readonly SimulatedTime _simulated = new();

    public TimeProvider Time => _simulated.Clock;

    public DateTimeOffset Now => Time.GetUtcNow();

    /// <summary>Runs <paramref name="body"/> to its end, which it must reach within <paramref name="limit"/> of simulated time.</summary>
    public void Run(Func<Task> body, TimeSpan? limit = null) => _simulated.Run(body, limit ?? TimeSpan.FromMinutes(10));

    public Task Wait(TimeSpan time) => Task.Delay(time, Time);

    public async Task Until(Func<bool> condition)
    {
        while (!condition()) await Wait(TimeSpan.FromMilliseconds(1));
    }
}
