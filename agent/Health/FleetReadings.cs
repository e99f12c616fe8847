using Cheops.Agent.Api.Contracts;

namespace Cheops.Agent.Health;

/// <summary>Counts a fleet's sites for a gauge. The detail of a count names a few of them.</summary>
internal static class FleetReadings
{
    private const int NamedMax = 3;

    public static IEnumerable<Reading> OfSites(FleetInfo fleet)
    {
        var waves = fleet.Waves ?? [];
        yield return Of("ready", waves.Sum(static wave => wave.Ready));
        yield return Of("working", waves.Sum(static wave => wave.Working));
        yield return Of("failed", waves.Sum(static wave => wave.Failed));
        yield return Of("differs", waves.Sum(static wave => wave.Differs));
        yield return Of("not heard", waves.Sum(static wave => wave.NotHeard));

        Reading Of(string state, long others)
        {
            var named = (fleet.Sites ?? []).Prepend(fleet.Here!).Where(site => site.State == state).Select(static site => site.Site);
            var count = others + (fleet.Here!.State == state ? 1 : 0);
            return new(count, new(Gauges.Fleet, fleet.Name), new(Gauges.State, state.Replace(' ', '-')))
            {
                Detail = string.Join(", ", named.Take(NamedMax)) + (count > NamedMax ? " and others" : ""),
            };
        }
    }
}
