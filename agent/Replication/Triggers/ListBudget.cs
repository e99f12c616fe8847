using System.Collections.Concurrent;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>Keeps the agent's lists to 2 % of each service's time: one request at a time, and 49 times as long a pause after it.</summary>
/// <remarks>The lists that begin watches come first. The periodic lists pause for those too, but not the other way round.</remarks>
internal sealed class ListBudget(TimeProvider time)
{
    private const int TimesAsLong = 50;

    /// <summary>How far the lists that begin watches may run ahead of their pauses. All need one after a restart of the service.</summary>
    private static readonly TimeSpan WatchCredit = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan BusyPause = TimeSpan.FromMilliseconds(50);

    private readonly ConcurrentDictionary<string, Account> _accounts = new(StringComparer.Ordinal);
    private readonly long _origin = time.GetTimestamp();

    private sealed class Account
    {
        public bool IsBusy { get; set; }

        /// <summary>When the pauses for all lists end.</summary>
        public TimeSpan PaidAt { get; set; }

        public TimeSpan WatchesPaidAt { get; set; }
    }

    private TimeSpan Now => time.GetElapsedTime(_origin);

    /// <summary>Runs a request in its turn, and charges its time.</summary>
    /// <param name="service">The service.</param>
    /// <param name="isOfWatch">Whether a watch waits for it.</param>
    /// <param name="request">The request. Its time is bounded, and so is the wait.</param>
    /// <param name="cancellation">Ends the wait.</param>
    public async Task RunAsync(string service, bool isOfWatch, Func<Task> request, CancellationToken cancellation)
    {
        var account = _accounts.GetOrAdd(service, static _ => new());
        while (WaitFor(account, isOfWatch) is { } wait) await Task.Delay(wait, time, cancellation);
        var begun = Now;
        try
        {
            await request();
        }
        finally
        {
            lock (account)
            {
                account.PaidAt = Charged(account.PaidAt);
                if (isOfWatch) account.WatchesPaidAt = Charged(account.WatchesPaidAt);
                account.IsBusy = false;
            }
        }

        TimeSpan Charged(TimeSpan paidAt) => (paidAt > begun ? paidAt : begun) + ((Now - begun) * TimesAsLong);
    }

    // Null when the caller has its turn.
    private TimeSpan? WaitFor(Account account, bool isOfWatch)
    {
        lock (account)
        {
            var left = (isOfWatch ? account.WatchesPaidAt - WatchCredit : account.PaidAt) - Now;
            if (left > TimeSpan.Zero) return TimeSpan.FromMilliseconds(Math.Ceiling(left.TotalMilliseconds));
            if (account.IsBusy) return BusyPause;
            account.IsBusy = true;
            return null;
        }
    }
}
