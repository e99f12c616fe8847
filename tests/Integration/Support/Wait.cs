using System.Runtime.CompilerServices;
using Cheops.Agent.Support;

namespace Cheops.Tests.Integration.Support;

/// <summary>Lets the tests pass on a starved machine, where a process may stand still for seconds.</summary>
internal static class Wait
{
    /// <summary>How long anything is awaited. Only a test that fails waits so long.</summary>
    public const int MaxMs = 180_000;

    /// <inheritdoc cref="MaxMs"/>
    public static readonly TimeSpan Max = TimeSpan.FromMilliseconds(MaxMs);

    /// <summary>Awaits a condition.</summary>
    /// <param name="more">What else a failure tells.</param>
    public static async Task Until(Func<Task<bool>> condition, string what, Func<string>? more = null)
    {
        for (var end = Environment.TickCount64 + MaxMs; !await condition(); await Task.Delay(20))
        {
            if (Environment.TickCount64 >= end) Assert.Fail($"in vain: {what}\n{more?.Invoke()}");
        }
    }

    /// <inheritdoc cref="Until(Func{Task{bool}}, string, Func{string})"/>
    public static Task Until(Func<bool> condition, string what, Func<string>? more = null) =>
        Until(() => Task.FromResult(condition()), what, more);

    // The links in this process would otherwise take each other for down after 3 s. Unit tests check that bound.
    [ModuleInitializer]
    internal static void LengthenTimeouts() => Environment.SetEnvironmentVariable(Timeouts.SlackVariable, "20000");
}
