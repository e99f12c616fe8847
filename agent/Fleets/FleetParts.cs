using Cheops.Agent.Settings;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>What the fleets of one site are made from.</summary>
internal sealed class FleetParts
{
    public string Site => Trust.Site;

    public required IFleetTrust Trust { get; init; }

    public required IFleetLinks Links { get; init; }

    public required IFleetResources Resources { get; init; }

    public required IFleetContents Contents { get; init; }

    public required LabelBook Labels { get; init; }

    /// <summary>The files of a folder. The one without a name has the heads.</summary>
    public required Func<string, SmallFiles> Files { get; init; }

    public required TimeProvider Time { get; init; }

    public required Func<long> Random { get; init; }

    public Func<string, DriftMode> DriftOf { get; init; } = static _ => DriftMode.Report;

    /// <summary>Whether the agent has started as a member without data, as after <c>cheops restore</c>.</summary>
    public bool HasBegunEmpty { get; init; }

    /// <summary>Whether the agent has seen that its data are a copy.</summary>
    public bool IsCopy { get; init; }

    /// <summary>Writes a line to the log.</summary>
    public required Action<string> Tell { get; init; }

    /// <summary>Writes a warning to the log.</summary>
    public required Action<string> Warn { get; init; }

    /// <summary>Keeps in the status what may have cost a write.</summary>
    public required Action<string> RaiseIncident { get; init; }

    public CancellationToken Closing { get; init; }

    public long NowUnixMs => Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The time in this site's zone.</summary>
    public DateTime LocalNow => Time.GetLocalNow().DateTime;

    public bool HasPassed(long timestamp, int ms) => Time.GetElapsedTime(timestamp).TotalMilliseconds >= ms;
}
