using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>
/// The operations whose last request this site's service has refused with 401. Unless that passes soon, they need a person.
/// </summary>
internal sealed class UnauthorizedOperations(TimeProvider time)
{
    /// <summary>Most operations that are remembered.</summary>
    private const int OperationsMax = 4_096;

    /// <summary>A service that has just started may refuse every credential for a moment.</summary>
    private const int PassingMaxMs = 4_000;

    private readonly ExpiringMap<OperationId, long> _since = new(OperationsMax, TimeSpan.MaxValue, time);

    /// <summary>Takes the status of a request's response.</summary>
    public void Note(OperationId id, int status)
    {
        if (status == 401 && !Has(id)) _since.Set(id, time.GetTimestamp());
        else if (status != 401 && _since.MayHaveAny) _since.Remove(id);
    }

    public bool Has(OperationId id) => _since.TryGet(id, out _);

    public bool IsLasting(OperationId id) =>
        _since.TryGet(id, out var since) && time.GetElapsedTime(since).TotalMilliseconds >= PassingMaxMs;
}
