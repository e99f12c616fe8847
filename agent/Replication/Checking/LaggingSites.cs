using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>
/// Says whether an operation on another replicant may explain a difference. A deletion takes other resources along, and any change may
/// alter one, so a site that has not executed it yet differs for a while.
/// </summary>
internal sealed class LaggingSites(ReplicationContext context, GroupRegistry groups)
{
    /// <summary>An operation that is younger cannot have caused a suspicion that has stood for five seconds.</summary>
    public const int AgeMinMs = 3_000;

    /// <summary>How long a site's lag behind a deletion keeps a finding back. After that the lag has an alert of its own.</summary>
    private const int DeletionPatienceMs = 300_000;

    /// <summary>The same for other operations, which rarely alter another replica.</summary>
    private const int PatienceMs = 30_000;

    private readonly Lock _gate = new();
    private List<OperationView> _open = [];
    private long? _listedAt;

    /// <summary>Whether one of some sites lacks such an operation.</summary>
    /// <param name="key">The replicant that differs.</param>
    /// <param name="sites">The sites that were compared.</param>
    /// <param name="isMissing">Whether a replica is gone.</param>
    public bool MayExplain(ReplicantKey key, IReadOnlyCollection<string> sites, bool isMissing)
    {
        // The oldest counts, or new operations behind a blocked one would keep a finding back for ever.
        var (now, all) = (context.Time.GetUtcNow().ToUnixTimeMilliseconds(), OpenOf(key, sites).ToList());
        var lagMs = all.Count == 0 ? 0 : now - all.Min(static open => open.AtUnixMs);
        return all.Exists(open => IsRelated(open, key, isMissing)
            || (now - open.AtUnixMs >= AgeMinMs && lagMs < (open.Kind == OperationKind.Delete ? DeletionPatienceMs : PatienceMs)));
    }

    /// <summary>
    /// The same for a site that could compare with no other. Its own operations may wait for days, so only related ones count.
    /// </summary>
    public bool MayExplainAlone(ReplicantKey key, IReadOnlyCollection<string> sites, bool isMissing) =>
        OpenOf(key, sites).Any(open => IsRelated(open, key, isMissing));

    private static bool IsRelated(OperationView open, ReplicantKey key, bool isMissing) =>
        isMissing ? open.Kind == OperationKind.Delete : FieldPointer.IsBelow(open.Target, key.ItemPath());

    // Listing holds the groups' locks, so a long list serves for longer.
    private IEnumerable<OperationView> OpenOf(ReplicantKey key, IReadOnlyCollection<string> sites)
    {
        lock (_gate)
        {
            if (_listedAt is not { } at || context.Time.GetElapsedTime(at).TotalMilliseconds >= _open.Count / 10)
            {
                _open = [.. groups.All.Where(static group => group.OpenCount > 0)
                    .SelectMany(static group => group.Open(static one => !one.IsFinished))];
                _listedAt = context.Time.GetTimestamp();
            }

            return _open.Where(open => open.Key.Service == key.Service && open.Key != key && sites.Any(open.IsOpenAt));
        }
    }
}
