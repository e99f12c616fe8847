namespace Cheops.Agent.Health;

/// <summary>Follows alerts over time as Prometheus does: one fires when it has held for its rule's time, and is resolved once.</summary>
/// <param name="fired">Told of each alert that begins to fire.</param>
/// <param name="resolved">Told of each fired alert that holds no more.</param>
internal sealed class AlertTracker(Action<Alert> fired, Action<Alert> resolved)
{
    private Dictionary<string, Held> _held = [];

    private sealed class Held(TimeSpan since)
    {
        public TimeSpan Since => since;

        public Alert? Fired { get; set; }
    }

    /// <summary>Takes the alerts that hold now.</summary>
    /// <param name="alerts">All of them.</param>
    /// <param name="now">The time by a clock that nobody sets.</param>
    public void Observe(List<Alert> alerts, TimeSpan now)
    {
        var (before, held) = (_held, _held = []);
        foreach (var alert in alerts)
        {
            var key = $"{alert.Rule.Name} {alert.Series}";
            var one = held[key] = before.Remove(key, out var known) ? known : new(now);
            if (one.Fired is null && (now - one.Since).TotalMinutes >= alert.Rule.ForMinutes) fired(one.Fired = alert);
        }

        // An alert that has given way to another about the same series, as a low disk does to a full one, ends with that one.
        foreach (var (key, gone) in before)
        {
            if (gone.Fired is not { } alert) continue;
            if (alerts.Exists(other => other.Rule.Gauge == alert.Rule.Gauge && other.Series == alert.Series && other.IsWorseThan(alert)))
                held[key] = gone;
            else
                resolved(alert);
        }
    }
}
