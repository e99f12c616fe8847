using System.Collections.Immutable;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>
/// The replicas that a client's read has just found equal at all sites. The patch that the client makes of one needs no second comparison.
/// </summary>
internal sealed class EqualReplicas(TimeProvider time)
{
    private const int CountMax = 16, SizeMax = 64 * 1024;

    private readonly ExpiringMap<ReplicantKey, Found> _found = new(CountMax, TimeSpan.FromMilliseconds(Bounds.FollowFreshMs), time);

    private sealed record Found(ImmutableArray<string> Sites, ServiceReply Read);

    /// <param name="key">The replicant, at the path that was read.</param>
    /// <param name="sites">The sites that were compared.</param>
    /// <param name="read">The reply of this site's service.</param>
    public void Note(ReplicantKey key, ImmutableArray<string> sites, ServiceReply read)
    {
        if (read.Response?.Body.Length <= SizeMax) _found.Set(key, new(sites, read));
    }

    /// <summary>A replica is read again, and may differ by now.</summary>
    public void Forget(ReplicantKey key) => _found.Remove(key);

    /// <summary>The read of a replica that was equal at some sites; null for none. It holds for one write.</summary>
    public ServiceReply? Take(ReplicantKey key, ImmutableArray<string> sites) =>
        _found.Find(key) is { } found && _found.Remove(key) && sites.All(found.Sites.Contains) ? found.Read : null;
}
