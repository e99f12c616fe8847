using System.Globalization;
using Cheops.Tests.System.Harness;

namespace Cheops.Tests.System;

/// <summary>The tests of wrong clocks prove something only if <see cref="FakeClock"/> changes the wall clock, and nothing else.</summary>
public sealed class FakeClockTests : IDisposable
{
    // The runtime waits in this way for its timers, and for locks and events with a time-out.
    private const string Source = """
        #include <errno.h>
        #include <pthread.h>
        #include <stdio.h>
        #include <time.h>
        int main(void) {
            pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
            pthread_condattr_t monotonic;
            pthread_cond_t never;
            struct timespec deadline, now;
            int result;
            pthread_condattr_init(&monotonic);
            pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
            pthread_cond_init(&never, &monotonic);
            clock_gettime(CLOCK_MONOTONIC, &deadline);
            deadline.tv_sec += 2;
            deadline.tv_nsec = 0;
            pthread_mutex_lock(&mutex);
            while ((result = pthread_cond_timedwait(&never, &mutex, &deadline)) == 0) {}
            clock_gettime(CLOCK_MONOTONIC, &now);
            printf("%s %ld", result == ETIMEDOUT && now.tv_sec >= deadline.tv_sec ? "waited" : "early", (long)time(NULL));
        }
        """;

    private readonly string _directory = Places.NewDirectory();

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("-300d", -300)]
    [InlineData("+300d", 300)]
    public async Task A_timed_wait_lasts_until_its_deadline_under_a_wrong_clock(string offset, int days)
    {
        var program = Path.Combine(_directory, "wait");
        (await Commands.RunAsync(["clang", "-pthread", "-o", program, "-x", "c", "-"], input: Source)).Succeeded();

        var words = (await Commands.RunAsync([program], FakeClock.With(offset).ToDictionary())).Succeeded().Output.Split(' ');

        Assert.Equal("waited", words[0]);
        var seen = DateTimeOffset.FromUnixTimeSeconds(long.Parse(words[1], CultureInfo.InvariantCulture));
        Assert.Equal(days, Math.Round((seen - DateTimeOffset.UtcNow).TotalDays));
    }
}
