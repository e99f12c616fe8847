using System.Runtime.ExceptionServices;
using Cheops.Tests.Simulation;
using Cheops.Tests.Simulation.Worlds;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Running;

/// <summary>
/// Runs a test on the simulation's <see cref="Scheduler"/>: on one thread, in an order that the seed decides. Time moves only when
/// nothing else can run. The test fails when something of it runs on another thread, and when it can never finish.
/// </summary>
internal sealed class SimulatedTime
{
    private const long StepsMax = 20_000_000;

    // It flows with every await and every work item, so it also sees what leaves the scheduler and never comes back.
    private static readonly AsyncLocal<SimulatedTime?> Ambient = new(static change => change.CurrentValue?.OnEntered());

    private readonly Scheduler _scheduler = new(new Random(Seed), isInstant: true);
    private readonly Life _life;
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly List<(TaskCompletionSource Woken, Task? Sooner)> _waiting = [];
    private volatile string? _stray;

    public SimulatedTime()
    {
        _life = new Life(_scheduler, 1, "the test");
        Clock = new LifeClock(_scheduler, _life);
    }

    public static int Seed { get; } = TestSeed.Value;

    /// <summary>The scheduler's own clock: it goes to its next timer whenever nothing else can run.</summary>
    public TimeProvider Clock { get; }

    private static SimulatedTime Current => Ambient.Value
        ?? throw new InvalidOperationException("this runs in simulated time only: give the test's class [InSimulatedTime]");

    /// <summary>A clock that stands still until the test moves it, so that no time-out does what the product should do at once.</summary>
    public static FakeTimeProvider NewClock()
    {
        _ = Current;
        return new FakeTimeProvider();
    }

    /// <summary>Completes when nothing else can run, or when <paramref name="sooner"/> has completed.</summary>
    public static Task IdleAsync(Task? sooner = null)
    {
        var woken = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        Current._waiting.Add((woken, sooner));
        return woken.Task;
    }

    /// <summary>Lets time pass in steps; before each and after the last, everything runs that can.</summary>
    public static async Task PassAsync(FakeTimeProvider clock, int ms, int stepMs)
    {
        await IdleAsync();
        for (var left = ms; left > 0; left -= stepMs)
        {
            clock.Advance(TimeSpan.FromMilliseconds(Math.Min(left, stepMs)));
            await IdleAsync();
        }
    }

    /// <summary>Runs everything that can run while time stands still; then it must be so.</summary>
    public static async Task SettleAsync(Func<bool> holds, string what)
    {
        await IdleAsync();
        Assert.True(holds(), $"nothing can run any more, and it is not so: {what}");
    }

    /// <summary>Runs a test to its end, which it must reach within <paramref name="limit"/> of <see cref="Clock"/>.</summary>
    public void Run(Func<Task> body, TimeSpan limit)
    {
        var before = Ambient.Value;
        Ambient.Value = this;
        try
        {
            Exception? broken = null;
            var task = BrokenInvariants.Told(thrown => broken ??= thrown, () => Drive(body, _scheduler.Now + limit.Ticks));
            if (broken is not null) ExceptionDispatchInfo.Throw(broken);
            if (!task.IsCompleted || _stray is not null) FailIfEscaped(waitMs: 500);
            FailIfEscaped(waitMs: 0);
            Assert.True(task.IsCompleted, $"the test can never finish: nothing can run, and no time is left to pass (seed {Seed})");
            task.GetAwaiter().GetResult();
        }
        finally
        {
            Ambient.Value = before;
        }
    }

    private Task Drive(Func<Task> body, long end)
    {
        var task = _life.Make(body);
        while (!task.IsCompleted && _stray is null && _scheduler.Escape is null)
        {
            if (_scheduler.Steps > StepsMax) Assert.Fail($"the test is not over after {StepsMax} steps (seed {Seed})");
            var done = _waiting.FindIndex(static one => one.Sooner is { IsCompleted: true });
            if (done >= 0) Wake(done);
            else if (_scheduler.Next(_scheduler.Now)) continue;
            else if (_waiting.Count > 0) Wake(0);
            else if (!_scheduler.Next(end)) break;
        }

        return task;
    }

    // One at a time: whoever is woken may move a clock, and then it is not idle for the others.
    private void Wake(int at)
    {
        var (woken, _) = _waiting[at];
        _waiting.RemoveAt(at);
        woken.SetResult();
    }

    private void OnEntered()
    {
        if (Environment.CurrentManagedThreadId != _thread) _stray ??= $"something ran on another thread\n{Environment.StackTrace}";
    }

    // Only a test that fails anyway waits: what has left tells best where it was when it comes back.
    private void FailIfEscaped(int waitMs)
    {
        SpinWait.SpinUntil(() => _scheduler.Escape is not null, waitMs);
        if ((_scheduler.Escape ?? _stray) is { } escape) Assert.Fail($"the scheduler was left (seed {Seed}): {escape}");
    }
}
