using System.Text;
using System.Text.RegularExpressions;
using Cheops.Agent.Api;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Health;
using Cheops.Agent.Hosting;
using Cheops.Agent.Interception;
using Cheops.Agent.Requests;
using Cheops.Proto.Http;
using Cheops.Tests.Unit.Health;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Reference;

internal sealed record ServedMetric(string Name, string Type, string[] Labels, string Help);

/// <summary>What <c>/metrics</c> of a whole agent serves. The labels of metrics without a sample there come from fuller states.</summary>
internal static class ServedMetrics
{
    public static async Task<ServedMetric[]> ReadAsync()
    {
        await using var agent = new LoneAgent();
        var served = Encoding.UTF8.GetString(agent.Api.Answer(HttpMethod.Get, "/metrics"u8).Body.Span);
        var samples = served + string.Concat(FullerStates().Select(TextOf));
        return
        [
            .. Regex.Matches(served, @"^# HELP (\w+) (.*)\n# TYPE \w+ (\w+)$", RegexOptions.Multiline).Select(one => one.Groups)
                .Select(one => new ServedMetric(one[1].Value, one[3].Value, LabelsOf(one[1].Value, samples), one[2].Value))
                .OrderBy(metric => metric.Name, StringComparer.Ordinal),
        ];
    }

    private static string[] LabelsOf(string name, string samples)
    {
        var lines = Regex.Matches(samples, $"^{name}(_count)?[{{ ].*", RegexOptions.Multiline);
        if (lines.Count > 0)
            return [.. lines.SelectMany(line => Regex.Matches(line.Value, @"\w+(?=="")")).Select(one => one.Value).Distinct()];

        // Only an agent that runs has links.
        Assert.StartsWith("cheops_link_", name, StringComparison.Ordinal);
        return [Gauges.Peer];
    }

    private static IEnumerable<Action<MetricsWriter>> FullerStates()
    {
        var (counters, calls) = (new InterceptionCounters(), new CallCounters(TimeProvider.System));
        counters.Refused(HttpRefusal.InvalidChunkSize);
        counters.RequestBegun(HttpMethod.Get, isSecure: false);
        counters.Durations.Add(HttpMethod.Get, isSecure: false, 200, TimeSpan.Zero);
        calls.Sent("shop", "Site2").Durations.Add(HttpMethod.Get, isSecure: false, 200, TimeSpan.Zero);
        yield return metrics => InterceptionMetrics.Write(metrics, [new("shop", counters)]);
        yield return metrics => CollaborationMetrics.Write(metrics, new PlanCounters(), calls, null);
        foreach (var vitals in AlertRuleTests.Samples) yield return metrics => Gauges.Write(metrics, vitals);
    }

    private static string TextOf(Action<MetricsWriter> write)
    {
        var metrics = new MetricsWriter();
        write(metrics);
        return Encoding.UTF8.GetString(metrics.Written.Span);
    }
}
