using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Raises an incident for the deleted resources that this site may still have, after its removal or a restore.</summary>
/// <remarks>The deletion's request is not kept, and users may have gone on with the resource here. So a person decides.</remarks>
internal sealed class LeftoverReplicas(ReplicationContext context, ResourceIndex index, LocalInstance instance)
{
    /// <summary>Most resources that one incident names. The log has all.</summary>
    private const int NamedMax = 3;

    private readonly Lock _gate = new();
    private List<ReplicaLeftOver> _noted = [];

    /// <summary>Notes a replica for the next report. The caller may hold a group's lock.</summary>
    public void Note(ReplicaLeftOver leftover)
    {
        lock (_gate)
        {
            _noted.Add(leftover);
            if (_noted.Count > 1) return;
        }

        _ = ReportAsync().IgnoringErrors();
    }

    private async Task ReportAsync()
    {
        // The group may have only replaced its record, or another group may get the replicant.
        await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowFreshMs), context.Time, context.Closing);
        List<ReplicaLeftOver> noted;
        lock (_gate)
        {
            noted = _noted;
            _noted = [];
        }

        foreach (var ofCause in noted.DistinctBy(static one => one.Replicant.Key).GroupBy(static one => one.WasRemoved))
            await ReportAsync(ofCause.Select(static one => one.Replicant), wasRemoved: ofCause.Key);
    }

    private async Task ReportAsync(IEnumerable<ReplicantRecord> ended, bool wasRemoved)
    {
        var site = context.Site;
        var left = new List<ReplicantKey>();
        foreach (var record in ended)
        {
            if (!await MayExistAsync(record)) continue;
            left.Add(record.Key);
            var path = record.Key.ItemPath(record.LocalIds[site]);
            context.Events.Publish(new ReplicaRemark(record.Key, $"it was deleted, but {path} may still exist at {site}"));
        }

        if (left.Count == 0) return;
        var cause = wasRemoved
            ? "may still have resources that were deleted while it was removed or restricted"
            : "was restored, and may again have resources that were deleted since";
        var more = left.Count > NamedMax ? $" and {left.Count - NamedMax} more, which the log names" : "";
        context.Events.Publish(new DataDamaged(
            $"{site} {cause}: {string.Join(", ", left.Take(NamedMax))}{more}. "
            + $"They are not replicated. If the other sites lack them or have created them again, delete them at {site}"
            + " before a repair, which would adopt an equal one"));
    }

    private async Task<bool> MayExistAsync(ReplicantRecord record)
    {
        var key = record.Key;
        if (record.LocalIds.GetValueOrDefault(context.Site) is not { } localId || record.OutlivesDeletionAt(context.Site)) return false;
        if (index.Find(key)?.LocalIds.ContainsKey(context.Site) == true) return false;
        if (ReplicaContents.WhyNoPath(localId) is not null) return true;
        try
        {
            var read = instance.Operations.Read(Principal.Operator(key.Service, context.ProfileOf(key)), key, record.Resource);
            var reply = await instance.Reader.GetAsync(
                read, key.ItemPath(localId), ReadOptions.WithFallback | ReadOptions.Outline, context.Closing);
            return reply.Response is not { Status: 404 or 410 };
        }
        catch (IOException)
        {
            return true;
        }
    }
}
