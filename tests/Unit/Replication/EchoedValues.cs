using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Api;
using Cheops.Agent.Health;
using Cheops.Agent.Logging;
using Cheops.Proto;
using Cheops.Tests.Unit.Collaboration;
using Microsoft.Extensions.Logging;

namespace Cheops.Tests.Unit.Replication;

/// <summary>A value that services repeat in their errors, and the judge of all outputs that must lack it.</summary>
internal static class EchoedValues
{
    public const string Secret = "pw-7c41d09e5b";

    /// <summary>A word of the service's own, which stands for any value that no request of the test has.</summary>
    public const string Stored = "zq-stored";

    private static readonly string[] Spellings =
        [Stored, Secret[3..9], Convert.ToBase64String(Encoding.ASCII.GetBytes(Secret))[..12], "%70w-7c", "\\u0070w-7c"];

    /// <summary>The body of a refusal with every spelling, also in the members that usually name a reason.</summary>
    public static string Refusal => new JsonObject
    {
        ["message"] = $"password: {Secret.ToUpperInvariant()}, {string.Join(", ", Spellings)}",
        ["reason"] = "Invalid",
        ["code"] = Secret,
        ["field"] = Stored,
    }.ToJsonString();

    /// <summary>A site's lines as the log has them, with those of failed requests.</summary>
    public static string LogOf(SimulatedSites.Site site)
    {
        var log = new Lines();
        foreach (var line in site.Warnings) log.Event(LogLevel.Warning, "Notice", line);
        foreach (var problem in site.Failures) RequestLog.Failed(log, problem, "PUT"u8, "/"u8, "");
        return log.Text.ToString();
    }

    /// <summary>Judges a site's log, incidents, alerts and metrics.</summary>
    public static void AssertNoneAt(SimulatedSites.Site site, TimeProvider time)
    {
        var vitals = new Vitals(site.Name, time.GetUtcNow(), TimeSpan.FromSeconds(3))
        {
            Readiness = new(true, ["shop"], false),
            Replication = site.Replication!.Vitals.Read(),
        };
        var metrics = new MetricsWriter();
        Gauges.Write(metrics, vitals);
        AssertNoneIn(LogOf(site));
        AssertNoneIn(string.Join('\n', site.Incidents.All));
        AssertNoneIn(string.Join('\n', AlertRules.Holding(vitals).Select(static alert => alert.Text)));
        AssertNoneIn(Encoding.UTF8.GetString(metrics.Written.Span));
    }

    public static void AssertNoneIn(string output) =>
        Assert.False(Spellings.Any(one => output.Contains(one, StringComparison.OrdinalIgnoreCase)), output);

    /// <summary>An entitled reader gets the service's text, and no marks.</summary>
    public static void AssertShownIn(string output) =>
        Assert.True(output.Contains(Stored, StringComparison.Ordinal) && !Quotes.AreIn(output), output);

    // The agent's own logger writes on a thread, which simulated time forbids.
    private sealed class Lines : ILogger
    {
        public StringBuilder Text { get; } = new();

        public IDisposable? BeginScope<TState>(TState state) where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            Text.Append(new LineFormat(forJournal: true).Format(
                default, logLevel, "", "", formatter(state, exception), state as IEnumerable<KeyValuePair<string, object?>>, exception));
    }
}
