using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Reconciliation;

namespace Cheops.Agent.Replication.Checking;

/// <summary>The state of one site's replica, as lists and <c>check</c> show it. It is pure.</summary>
/// <remarks>
/// The finding says which sites are wrong, as it does for alerts and repairs. A comparison of all fields adds what no baseline watches.
/// It holds all sites against this one, and so shows nothing of the others while this one is wrong.
/// </remarks>
internal static class ReplicaStatus
{
    /// <param name="site">The site.</param>
    /// <param name="compared">What a comparison of all fields has found there; null for nothing.</param>
    /// <param name="finding">The finding on the replicant; null for none.</param>
    /// <param name="self">This site.</param>
    public static ReplicaCheck? Of(string site, ReplicaCheck? compared, Finding? finding, string self)
    {
        if (finding is null || compared is { State: ReplicaState.Behind or ReplicaState.Awaited or ReplicaState.Missing }) return compared;
        var at = DateTimeOffset.FromUnixTimeMilliseconds(finding.SinceUnixMs);
        if (!finding.HasCulprit && compared is not null) return compared;
        if (finding.Missing.Contains(site)) return new(site, ReplicaState.Missing, "not found") { At = at };
        if (finding.Differing.Contains(site))
            return compared is { State: ReplicaState.Differs } ? compared : new(site, ReplicaState.Differs, finding.Fields) { At = at };
        return finding.IsWrong(self) && compared is { State: ReplicaState.Differs }
            ? new(site, ReplicaState.Same) { At = compared.At }
            : compared;
    }
}
