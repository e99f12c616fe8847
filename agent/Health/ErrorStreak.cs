namespace Cheops.Agent.Health;

/// <summary>
/// Counts the server errors with which one service has responded since its last other response. It works on samples of totals, so that it
/// costs a request nothing. Errors in one sample with another response do not count, since their order is unknown.
/// </summary>
internal sealed class ErrorStreak
{
    /// <summary>For how long a service's server errors count after the last one.</summary>
    private const int ErrorStreakKeptMs = 5 * 60_000;

    private long _others;
    private long _errors;
    private long _errorsBefore;
    private TimeSpan _lastError;

    /// <summary>Whether a status says that the service is failing. 501 and 505 only refuse a kind of request.</summary>
    public static bool IsError(int status) => status is >= 500 and not (501 or 505);

    /// <summary>The streak's length. It ends after a while without requests too, since nothing else would end it.</summary>
    /// <param name="errors">The total of server errors.</param>
    /// <param name="others">The total of other responses.</param>
    /// <param name="now">A monotonic time.</param>
    public long Observe(long errors, long others, TimeSpan now)
    {
        if (others != _others) _errorsBefore = errors;
        else if (errors != _errors) _lastError = now;
        else if ((now - _lastError).TotalMilliseconds > ErrorStreakKeptMs) _errorsBefore = errors;
        (_errors, _others) = (errors, others);
        return errors - _errorsBefore;
    }
}
