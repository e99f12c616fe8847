using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>The creates whose names a preflight has just found free here. Their POST needs no second read.</summary>
internal sealed class FreeNames(TimeProvider time)
{
    private const int CountMax = 4_096;

    private readonly ExpiringMap<OperationId, bool> _creates = new(CountMax, TimeSpan.FromMilliseconds(Bounds.FollowFreshMs), time);

    public void Note(OperationId create) => _creates.Set(create, true);

    /// <summary>Whether a create's name was free. It holds for one attempt.</summary>
    public bool Take(OperationId create) => _creates.Find(create) && _creates.Remove(create);
}
