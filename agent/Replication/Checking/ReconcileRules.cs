using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Settings;
using Cheops.Agent.Support;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Checking;

/// <summary>What the <see cref="Reconciler"/> may have to do for a replicant.</summary>
internal enum ReconcileStep
{
    /// <summary>Read this site's replica, and hold it against its baseline.</summary>
    Observe,

    /// <summary>Compare the sites' replicas, and record the verdict.</summary>
    Compare,

    /// <summary>Have this site's wrong replica repaired, as <c>CHEOPS_DRIFT</c> says.</summary>
    Repair,

    /// <summary>Find out whether this site's replica has a change that was given up.</summary>
    VerifyGivenUp,

    /// <summary>Ask a site again that has refused a replica or a change.</summary>
    RetryRefused,

    /// <summary>Retry a refused change once its dependencies have arrived.</summary>
    AwaitDependencies,

    /// <summary>Verify a replica that is known to have missed an operation. Later operations wait for that.</summary>
    VerifyLapsed,

    /// <summary>Verify any other replica of a site that was restored.</summary>
    VerifyRestored,

    /// <summary>Have the share of a verified replica executed again. That waits for other sites.</summary>
    RestoreShare,

    /// <summary>Find out whether a fleet's workload is still available.</summary>
    WatchWorkload,
}

/// <summary>When a step runs.</summary>
/// <param name="FirstPauseMs">The pause before its first attempt.</param>
/// <param name="Pauses">The pauses between its attempts.</param>
/// <param name="RunningMax">Most replicants for which it runs at a time.</param>
/// <param name="PerTickMax">Most replicants for which it begins in one heartbeat.</param>
internal sealed record StepSchedule(int FirstPauseMs, Backoff Pauses, int RunningMax = 1, int PerTickMax = int.MaxValue)
{
    /// <summary>Whether it runs beside a replicant's other steps. Operations wait for it, and a repair waits for operations.</summary>
    public bool RunsBeside { get; init; }
}

/// <summary>What an observation of this site's replica has shown, as far as the next step depends on it.</summary>
internal readonly record struct ObservedFacts
{
    /// <inheritdoc cref="Observation.IsSuspect"/>
    public bool IsSuspect { get; init; }

    /// <summary>Whether the baseline may lack an operation, so that leaving it means little.</summary>
    public bool IsUnsure { get; init; }

    public bool HasFinding { get; init; }

    /// <summary>Whether the finding names this site.</summary>
    public bool IsNamed { get; init; }

    /// <summary>Whether only a comparison can check the replica, as when it has no baseline.</summary>
    public bool NeedsComparison { get; init; }

    /// <summary>Whether a routine comparison would cost traffic on a metered link outside its hourly turn.</summary>
    public bool SavesTraffic { get; init; }
}

/// <summary>The decisions of the <see cref="Reconciler"/>. It is pure.</summary>
internal static class ReconcileRules
{
    /// <summary>
    /// How long a suspicion must stand before it can become a finding. A service may finish in that time what it has accepted.
    /// </summary>
    public const int SuspicionMs = 5_000;

    /// <summary>How long further changes of a replicant can put its comparison off, unless its service is still working on them.</summary>
    public const int PutOffMaxMs = 2 * SuspicionMs;

    /// <summary>How long a replica is wrong before it is repaired, and the pause between two repairs.</summary>
    public const int RepairPauseMs = 30_000;

    /// <summary>The pause before a replica is first verified after a change was given up. A failing service may recover in it.</summary>
    public const int GivenUpPauseMs = 30_000;

    private const int RefusedPauseMs = 10_000;

    /// <summary>The pause between two reads of a workload. With the heartbeats on its way, its report then takes less than 15 s.</summary>
    private const int WorkloadPauseMs = 8_000;

    /// <summary>Most observations and most comparisons that are under way, and that begin in one heartbeat.</summary>
    private const int ChecksMax = 10;

    public static StepSchedule ScheduleOf(ReconcileStep step) => step switch
    {
        ReconcileStep.Observe => new(0, new(Bounds.HeartbeatMs, Bounds.SamplePauseMs), ChecksMax, ChecksMax),
        ReconcileStep.Compare => new(SuspicionMs, new(SuspicionMs / 2, Bounds.SamplePauseMs), ChecksMax, ChecksMax),
        ReconcileStep.Repair => new(0, new(RepairPauseMs, Bounds.RestTalkMs)),
        ReconcileStep.VerifyGivenUp => new(GivenUpPauseMs, new(GivenUpPauseMs, 600_000)),
        ReconcileStep.RetryRefused => new(RefusedPauseMs, new(RefusedPauseMs, Bounds.RestTalkMs)),
        ReconcileStep.AwaitDependencies => new(0, new(Bounds.HeartbeatMs, Bounds.NeedPauseMaxMs)),
        ReconcileStep.VerifyLapsed or ReconcileStep.VerifyRestored or ReconcileStep.RestoreShare =>
            new(0, Backoff.Constant(Bounds.HeartbeatMs / 2)) { RunsBeside = true },
        ReconcileStep.WatchWorkload => new(WorkloadPauseMs, new(WorkloadPauseMs, Bounds.RestTalkMs), ChecksMax) { RunsBeside = true },
        _ => throw new ArgumentOutOfRangeException(nameof(step)),
    };

    /// <summary>The pause before the comparison that an observation calls for; null when it calls for none.</summary>
    /// <remarks>
    /// A replica that equals its baseline costs no traffic between sites. A comparison that may end a finding need not wait.
    /// </remarks>
    public static int? PauseBeforeComparison(ObservedFacts facts)
    {
        var isNews = facts.IsSuspect != facts.IsNamed && !facts.IsUnsure;
        if (isNews && facts.IsSuspect) return SuspicionMs;

        var isRoutine = (facts.HasFinding || facts.IsSuspect || facts.NeedsComparison) && !facts.SavesTraffic;
        return !isNews && !isRoutine ? null : facts.HasFinding ? 0 : SuspicionMs;
    }

    /// <summary>Whether a site has its replica repaired by itself. A finding without a culprit may be a client's deletion.</summary>
    public static bool IsRepairDue(Finding finding, string site, DriftMode mode, long nowUnixMs) =>
        mode == DriftMode.Repair && finding.IsWrong(site) && finding.Other.Length > 0 && finding.SinceUnixMs <= nowUnixMs - RepairPauseMs;
}
