using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Status;

/// <summary>
/// A group outlives its replicants, and one without any needs nobody. So a group in trouble needs one replicant as its example. The scan
/// ends when all have one, and an example serves for as long as it fits.
/// </summary>
/// <param name="context">The site.</param>
/// <param name="index">Its replicants.</param>
/// <param name="emptyFor">For how long a group in which a scan has found none is not searched again.</param>
internal sealed class GroupExamples(ReplicationContext context, ResourceIndex index, TimeSpan emptyFor)
{
    /// <summary>After a scan, the next one waits for a millisecond per this many replicants.</summary>
    private const int ScannedPerMs = 10;

    private Dictionary<GroupId, ReplicantKey> _examples = [];
    private Dictionary<GroupId, long> _emptyAt = [];
    private long _scannedAt;
    private int _scanKeptMs;

    /// <summary>An example for each of some groups that has a replicant which fits.</summary>
    public IReadOnlyDictionary<GroupId, ReplicantKey> Find(IEnumerable<GroupId> groups, Predicate<ReplicantRecord> fits)
    {
        var examples = new Dictionary<GroupId, ReplicantKey>();
        var emptyAt = new Dictionary<GroupId, long>();
        var wanted = new HashSet<GroupId>();
        foreach (var id in groups)
        {
            if (_examples.TryGetValue(id, out var key) && index.Find(id, key) is { } record && fits(record)) examples[id] = key;
            else if (_emptyAt.TryGetValue(id, out var at) && context.Time.GetElapsedTime(at) < emptyFor) emptyAt[id] = at;
            else wanted.Add(id);
        }

        _examples = examples;
        _emptyAt = emptyAt;
        if (wanted.Count > 0 && context.Time.GetElapsedTime(_scannedAt).TotalMilliseconds >= _scanKeptMs) Scan(wanted, fits);
        return examples;
    }

    private void Scan(HashSet<GroupId> wanted, Predicate<ReplicantRecord> fits)
    {
        // A scan writes first, and the status must neither wait for that nor fail with it.
        if (context.Disk.State is DiskState.Stalled or DiskState.Failed) return;
        var count = 0;
        index.Visit(record =>
        {
            if (wanted.Contains(record.Group) && fits(record) && wanted.Remove(record.Group)) _examples[record.Group] = record.Key;
            count++;
            return wanted.Count > 0;
        });
        _scannedAt = context.Time.GetTimestamp();
        _scanKeptMs = count / ScannedPerMs;
        foreach (var id in index.Expected.IsRecovering ? [] : wanted) _emptyAt[id] = _scannedAt;
    }
}
