using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System.Applications;

/// <summary>
/// Waits as <see cref="Wait"/> does, and asks less often: a question costs a process or a request to a Python service, which would take
/// the processor from the work that is awaited.
/// </summary>
internal static class Poll
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(150);

    public static Task UntilAsync(string what, Func<Task<bool>> holds, TimeSpan? most = null, Func<string>? more = null) => Wait.UntilAsync(
        what,
        async () =>
        {
            if (await holds()) return true;
            await Task.Delay(Pause);
            return false;
        },
        most,
        more);
}
