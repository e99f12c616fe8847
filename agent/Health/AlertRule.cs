using System.Globalization;
using Cheops.Proto;

namespace Cheops.Agent.Health;

/// <summary>How an <see cref="AlertRule"/> compares a sample with its threshold.</summary>
internal enum Breach
{
    Above,
    Below,
    Equal,

    /// <summary>The absolute value is above the threshold.</summary>
    Beyond,
}

/// <summary>An alert's words for a person.</summary>
/// <param name="Summary">What is wrong, and where.</param>
/// <param name="Advice">What to do about it.</param>
/// <param name="Commands">The commands for that, quoted for a shell.</param>
internal sealed record AlertText(string Summary, string Advice, params string[] Commands);

/// <summary>A sample for which a rule holds.</summary>
internal sealed record Alert(AlertRule Rule, Reading Reading)
{
    /// <summary>The event that it follows from; null for none.</summary>
    public SiteEvent? Cause { get; init; }

    /// <summary>With a cause it has that event's advice, since its own would treat a symptom.</summary>
    public AlertText Text => field ??= Withheld(
        Cause is null ? Rule.Describe(Reading) : new(Rule.Describe(Reading).Summary, Cause.Advice, Cause.Commands));

    public bool Is(Gauge gauge) => ReferenceEquals(Rule.Gauge, gauge);

    public bool Is(Gauge gauge, string site) => Is(gauge) && Reading.Site == site;

    /// <summary>Whether it passes on an alert that another site has of itself.</summary>
    public bool IsReportOf(string site, string name) => Is(Gauges.MemberAlerts, site) && Reading[Gauges.Alert] == name;

    public bool IsWorseThan(Alert other) => Rule.IsCritical && !other.Rule.IsCritical;

    /// <summary>The same for all alerts about one series of one gauge.</summary>
    public string Series => $"{Rule.Gauge.Name} {string.Join(' ', Array.ConvertAll(Reading.Labels, static label => label.Value))}";

    private static AlertText Withheld(AlertText text) => text with { Summary = Quotes.Withheld(text.Summary) };
}

/// <summary>A threshold on one gauge. It is so simple that the agent and Prometheus cannot come to different results.</summary>
/// <param name="Name">The name of the alert in Prometheus, and of its event in the log.</param>
/// <param name="Topic">The subject under which the dashboard shows it.</param>
/// <param name="Gauge">The metric.</param>
/// <param name="Breach">The comparison.</param>
/// <param name="Threshold">What the samples are compared with.</param>
internal sealed record AlertRule(string Name, string Topic, Gauge Gauge, Breach Breach, long Threshold)
{
    /// <summary>Whether changes are refused or lost until a person acts. Other alerts are warnings.</summary>
    public bool IsCritical { get; init; }

    /// <summary>
    /// What the sites of its groups are told, where only the site itself can see it; else empty. It has no changing numbers.
    /// </summary>
    public string Shared { get; init; } = "";

    /// <summary>Only samples with this label <c>state</c> count; empty for all.</summary>
    public string State { get; init; } = "";

    /// <summary>For how long the rule must hold before Prometheus notifies and the log has a line. A status shows it at once.</summary>
    public int ForMinutes { get; init; }

    public required Func<Reading, AlertText> Describe { get; init; }

    public string Severity => IsCritical ? "critical" : "warning";

    /// <summary>The rule in PromQL.</summary>
    public string Expression
    {
        get
        {
            var series = State.Length > 0 ? $"{Gauge.Name}{{{Gauges.State}=\"{State}\"}}" : Gauge.Name;
            return Breach switch
            {
                Breach.Above => $"{series} > ",
                Breach.Below => $"{series} < ",
                Breach.Equal => $"{series} == ",
                _ => $"abs({series}) > ",
            } + Threshold.ToString(CultureInfo.InvariantCulture);
        }
    }

    public bool HoldsFor(Reading reading) => (State.Length == 0 || reading[Gauges.State] == State) && Breach switch
    {
        Breach.Above => reading.Value > Threshold,
        Breach.Below => reading.Value < Threshold,
        Breach.Equal => reading.Value == Threshold,
        _ => Math.Abs(reading.Value) > Threshold,
    };
}
