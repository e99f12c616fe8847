using System.Collections.Concurrent;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;

namespace Cheops.Agent.Replication.Needs;

/// <summary>Decides whether a lookup waits long for another site's service. A service that hangs must not hold up every request.</summary>
/// <remarks>
/// The long wait is 20 s, for a need that the service requires and for <c>deep</c>. The short one is 3 s. A site that has not responded by
/// then counts as down.
/// </remarks>
internal sealed class LookupPatience(ReplicationContext context)
{
    /// <summary>How long lookups of needs use the short timeout for a site's service, after the long one has expired.</summary>
    internal const int LookupPatiencePauseMs = 300_000;

    // When a long wait last ended without a result, by site and service.
    private readonly ConcurrentDictionary<string, long> _failedAt = new(StringComparer.Ordinal);

    /// <summary>False while the site reports the service as failing, and for a while after a long wait has brought no result.</summary>
    public bool MayWaitFor(string site, string service) => context.Mesh.Sites.Named(site)?.Troubles.ContainsKey(service) == false
        && (!_failedAt.TryGetValue($"{site} {service}", out var at) || MsSince(at) > LookupPatiencePauseMs);

    /// <summary>Takes in the end of a lookup.</summary>
    /// <param name="seen">Its result.</param>
    /// <param name="service">The service.</param>
    /// <param name="waitedSince">The timestamp of its start, if it was allowed to wait long; else null.</param>
    public void Note(ReplicaObservation seen, string service, long? waitedSince)
    {
        var key = $"{seen.Site} {service}";
        if (seen.Condition != ReplicaCondition.Unknown) _failedAt.TryRemove(key, out _);
        else if (waitedSince is { } begun && MsSince(begun) > Timeouts.ProbeMs) _failedAt[key] = context.Time.GetTimestamp();
    }

    private double MsSince(long timestamp) => context.Time.GetElapsedTime(timestamp).TotalMilliseconds;
}
