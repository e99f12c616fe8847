using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Steps;

/// <summary>Reports the deleted resources that a restored snapshot has brought back.</summary>
/// <remarks>
/// Only a site itself ends the fact of its replica. So a transfer that ends one shows a deletion that this site has executed and
/// forgotten. Its request is pruned by then, and a user may have made the resource anew, so a person decides.
/// </remarks>
internal sealed class RevivedReplicas(StepParts parts)
{
    /// <summary>Most resources that the incident names. The log has all.</summary>
    private const int NamedMax = 3;

    /// <summary>Applies a transfer, under the group's lock.</summary>
    public bool Watch(Func<bool> apply)
    {
        List<ReplicantRecord>? ended = null;
        Action<RecordSlot, Fact?, Fact?> note = (_, former, now) =>
        {
            if (now is null && former is Replica { Replicant.IsTerminating: false } own && own.Site == parts.Site)
                (ended ??= []).Add(own.Replicant);
        };
        parts.Store.FactChanged += note;
        try
        {
            return apply();
        }
        finally
        {
            parts.Store.FactChanged -= note;
            if (ended is not null && parts.Store.Remaining.Contains(parts.Site)) _ = ReportAsync(ended).IgnoringErrors();
        }
    }

    private async Task ReportAsync(List<ReplicantRecord> ended)
    {
        // The transfer may have only replaced the fact, and another group may have the replicant by now.
        await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowFreshMs), parts.Context.Time, parts.Context.Closing);
        var revived = new List<ReplicantKey>();
        foreach (var record in ended.DistinctBy(static one => one.Key))
        {
            if (parts.Shared.Index.Find(record.Key)?.LocalIds.ContainsKey(parts.Site) == true || !await MayExistAsync(record)) continue;
            revived.Add(record.Key);
            var path = record.Key.ItemPath(record.LocalIds[parts.Site]);
            parts.Context.Events.Publish(new ReplicaRemark(record.Key, $"a restore may have brought {path} back at {parts.Site}"));
        }

        if (revived.Count == 0) return;
        var more = revived.Count > NamedMax ? $" and {revived.Count - NamedMax} more, which the log names" : "";
        parts.Context.Events.Publish(new DataDamaged(
            $"{parts.Site} was restored, and may again have resources that were deleted since: "
            + $"{string.Join(", ", revived.Take(NamedMax))}{more}. "
            + $"They are not replicated. If the other sites lack them, delete them at {parts.Site}"));
    }

    private async Task<bool> MayExistAsync(ReplicantRecord record)
    {
        if (!record.LocalIds.ContainsKey(parts.Site) || record.OutlivesDeletionAt(parts.Site)) return false;
        using var documents = parts.Context.Documents.Open();
        try
        {
            return !(await parts.Documents.ReadAnyhowAsync(record, null)).IsGone;
        }
        catch (IOException)
        {
            return true;
        }
    }
}
