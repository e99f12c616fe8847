using Cheops.Agent.Health;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;

namespace Cheops.Agent.Replication.Status;

/// <summary>Says which members lack replicas because they have lost data, and not because something has bypassed their agents.</summary>
internal sealed class LossReader
{
    /// <summary>How many of a group's latest lapses are looked up.</summary>
    private const int LapsesMax = 8;

    /// <summary>How long after a loss its first findings may come.</summary>
    private static readonly TimeSpan Aftermath = TimeSpan.FromMinutes(10);

    private readonly ReplicationContext _context;
    private readonly GroupRegistry _groups;
    private readonly ResourceIndex _index;
    private Noticed? _own;

    private sealed record Noticed(DataLoss Loss, long At);

    public LossReader(ReplicationContext context, GroupRegistry groups, ResourceIndex index)
    {
        (_context, _groups, _index) = (context, groups, index);
        var ofRecords = index.Any ? DataLoss.Older : DataLoss.Lost;
        context.Events.Subscribe<DataAreOlder>(_ => _own = new(DataLoss.Older, context.Time.GetTimestamp()));

        // What a site lacks after its return need not come from an earlier snapshot.
        context.Events.Subscribe<SiteIsBack>(_ => _own = _own is { Loss: DataLoss.Older } ? null : _own);
        context.Events.Subscribe<RecordsAreLost>(_ => _own = new(ofRecords, context.Time.GetTimestamp()));
    }

    /// <summary>Sets <see cref="MemberVitals.Loss"/>. The members must have their findings.</summary>
    public void AddTo(Dictionary<string, MemberVitals> members)
    {
        foreach (var member in members.Values.Where(static one => one.Differing > 0))
        {
            if (_groups.All.Any(group => group.Sites.Contains(member.Site) && LacksLostReplica(group, member.Site)))
                member.Loss = DataLoss.Lost;
        }

        if (_own is not { } own || !members.TryGetValue(_context.Site, out var self)) return;
        if (self.Differing + self.Failed.Count > 0) self.Loss = own.Loss;
        else if (_context.Time.GetElapsedTime(own.At) > Aftermath) Interlocked.CompareExchange(ref _own, null, own);
    }

    // Such a lapse is finished at once, so only the group's history has it.
    private bool LacksLostReplica(ISiteGroup group, string site) => group.Traits.HasOneOrder
        && group.History().Where(one => one.Origin == site && Lapses.KindOf(one) == LapseKind.Missing).TakeLast(LapsesMax)
            .Any(lapse => _index.Find(group.Id, lapse.Key)?.LocalIds.ContainsKey(site) == false);
}
