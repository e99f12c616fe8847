using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>The names that a read before their create has just found free here. The POST that takes one needs no second read.</summary>
internal sealed class FreeNames(TimeProvider time)
{
    private const int CountMax = 4_096;

    private readonly ExpiringMap<ReplicantKey, bool> _names = new(CountMax, TimeSpan.FromMilliseconds(Bounds.FollowFreshMs), time);

    public void Note(ReplicantKey name) => _names.Set(name, true);

    /// <summary>A name is read again. The earlier create may have been refused, and a user may have taken the name since.</summary>
    public void Forget(ReplicantKey name) => _names.Remove(name);

    /// <summary>Whether a name was free. It holds for one attempt.</summary>
    public bool Take(ReplicantKey name) => _names.Find(name) && _names.Remove(name);
}
