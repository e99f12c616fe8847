using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Health;
using Cheops.Proto.Http;

namespace Cheops.Agent.Hosting;

/// <summary>Keeps an <see cref="ErrorStreak"/> for each of this site's services.</summary>
internal sealed class ServiceStreaks(IEnumerable<LocalService> services, TimeProvider time)
{
    private readonly (LocalService Service, ErrorStreak Streak)[] _streaks =
        [.. services.OrderBy(static one => one.Name, StringComparer.Ordinal).Select(static one => (one, new ErrorStreak()))];

    /// <summary>The services, in ordinal order.</summary>
    public ServiceVitals[] Read()
    {
        lock (_streaks) return Array.ConvertAll(_streaks, one => VitalsOf(one.Service, one.Streak));
    }

    private ServiceVitals VitalsOf(LocalService service, ErrorStreak streak)
    {
        var (errors, others) = (0L, 0L);
        foreach (var series in service.Sent?.Durations.All ?? [])
        {
            if (series.Code is { } code ? code == GrpcCode.Unavailable : ErrorStreak.IsError(series.Status)) errors += series.Count;
            else if (series is { Code: not null } or { Status: > 0 and < 500 }) others += series.Count;
        }

        return new(service.Name, streak.Observe(errors, others, time.GetElapsedTime(0)));
    }
}
