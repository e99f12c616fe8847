using System.Collections.Immutable;

namespace Cheops.Agent.Settings;

/// <summary>Where traces go, and which. No record, so that it never prints its secrets.</summary>
internal sealed class TraceSettings
{
    public required UpstreamAddress Collector { get; init; }

    /// <summary>The path and query of exports. The query may hold a key.</summary>
    public required string Target { get; init; }

    /// <summary>The header lines of exports, each with its CR LF. They are secret.</summary>
    public string Headers { get; init; } = "";

    public UpstreamTlsSettings Tls { get; init; } = new();

    public bool IsJson { get; init; }

    public bool IsCompressed { get; init; }

    /// <summary>The time of one attempt to export a batch.</summary>
    public required int TimeoutMs { get; init; }

    /// <summary>The time after which a batch is given up.</summary>
    public required int BatchTimeoutMs { get; init; }

    /// <summary>How long a span waits for its batch to fill.</summary>
    public required int DelayMs { get; init; }

    public required int QueueSize { get; init; }

    public required int BatchSize { get; init; }

    /// <summary>The share of traces that are recorded, from 0 to 1.</summary>
    public double Ratio { get; init; } = 1;

    /// <summary>Whether a caller's decision comes before <see cref="Ratio"/>.</summary>
    public bool FollowsParent { get; init; } = true;

    /// <summary>The administrator's attributes of the resource. The last of a name counts.</summary>
    public ImmutableArray<NamedValue> Resource { get; init; } = [];

    /// <summary>The collector's URL as people may see it.</summary>
    public string Url => $"{Collector}{Target.Split('?')[0]}";

    /// <summary>A text that differs where settings do. It is secret.</summary>
    public string Fingerprint => string.Join(
        '\n',
        (object[])
        [
            Collector, Target, Headers, Tls, IsJson, IsCompressed, TimeoutMs, BatchTimeoutMs, DelayMs, QueueSize, BatchSize, Ratio,
            FollowsParent, .. Resource.Select(static one => $"{one.Name}={one.Value}"),
        ]);
}

/// <summary>A member of a list such as <c>a=1,b=2</c>.</summary>
internal sealed class NamedValue(string name, string value)
{
    public string Name => name;

    public string Value => value;
}
