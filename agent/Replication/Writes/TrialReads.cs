using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles.Observed;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Writes;

/// <summary>The reads with which <c>cheops profile try</c> looks at a write, as the write's user.</summary>
internal sealed class TrialReads(ReplicationContext context, WriteContext write, Observation seen)
{
    private const int ReadTimeMaxMs = 10_000;

    private const int PauseMs = 100;

    public string Here => context.Site;

    /// <summary>Reads a path. A client that ends its paths in a slash has a service that may need one.</summary>
    public async Task<ObservedRead> ReadAsync(string site, string path) =>
        await ReadExactlyAsync(site, path) is var read
            && (ServiceStatus.IsRedirect(read.Status) || (read.Status == 404 && seen.Path[^1] == '/'))
            ? await ReadExactlyAsync(site, $"{path}/")
            : read;

    /// <summary>Looks again and again, until the result is final or the time is over, and returns the last result.</summary>
    public async Task<T> UntilAsync<T>(int waitMs, Func<Task<T>> look, Func<T, bool> isFinal)
    {
        var start = context.Time.GetTimestamp();
        while (true)
        {
            var result = await look();
            if (isFinal(result) || context.Time.GetElapsedTime(start).TotalMilliseconds >= waitMs) return result;
            await Task.Delay(TimeSpan.FromMilliseconds(PauseMs), context.Time);
        }
    }

    private async Task<ObservedRead> ReadExactlyAsync(string site, string path)
    {
        var target = Encoding.ASCII.GetBytes(path);
        if (seen.Profile.UnsafeReads.Paths.Any(changing => changing.Has(target))) return ObservedRead.None;
        var question = new Question(target) { TimeMaxMs = ReadTimeMaxMs };
        using var asked = new AskedSite(site, await write.SiteClient!.AskAsync(write.Request, site, question));
        var status = asked.HasResponse ? asked.Outcome.Status : 0;
        if (status is not (200 or 404)) return new(status, default);
        var body = HeldBody.Of(asked.Call);
        await body.FillAsync(Bounds.BodyMemorySizeMax);
        return new(status, body.HasEnded ? body.Held.ToArray() : default)
        {
            Total = PageNumbers.TotalIn(body),
            HasNextPage = HeaderLines.ValueOf(body.Headers.Span, "Link").Contains("next", StringComparison.Ordinal),
        };
    }
}
