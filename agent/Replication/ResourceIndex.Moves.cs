using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication;

internal sealed partial class ResourceIndex
{
    /// <summary>The replicant of that name, in whichever group it is now; null when it is not known.</summary>
    public ReplicantRecord? Find(ReplicantKey key) => Names.AtItemByMetaId(key.Service, IndexKeys.ItemPath(key, key.MetaId));

    /// <summary>Keeps the marks of a replicant that has come to a group, or left it.</summary>
    public void Marked(GroupId group, ReplicantMoves moves)
    {
        _notes.Keep(group, moves);
        LeaveOutFormer(group, moves.Key);
    }

    // After a start, a replica may have been noted in the group after before it was known again that its site was left out of that.
    private void LeaveOutFormer(GroupId from, ReplicantKey key)
    {
        lock (Names.Gate)
        {
            if (Find(key) is not { } record || record.Group == from || _notes.SitesMovedTo(from, key, record.Group) is not { } sites) return;
            string[] former = [.. record.LocalIds.Keys.Where(one => !sites.Contains(one))];
            if (former.Length > 0) Names.Write(ReplicantRecord.TableKey(record.Group, key), record with { LocalIds = record.LocalIds.RemoveRange(former) }, namesChange: false);
        }
    }

    /// <summary>Takes a replicant in that has come from another group, unless it is known to have moved on since.</summary>
    public void Opened(GroupId group, ReplicantRecord record, GroupId from)
    {
        lock (Names.Gate) Open(group, record, from);
        if (record.Shares.Length > 0) Interlocked.Increment(ref _dividedMoves);
    }

    private void Open(GroupId group, ReplicantRecord record, GroupId from)
    {
        var before = BeforeMove(Newest(from, record.Key) ?? Find(group, record.Key), record);
        var isSame = before is not null && before.CreatedBy == record.CreatedBy;
        if (isSame && before!.Moves > record.Moves)
        {
            // It had left the group that it came from before it moved on.
            if (Find(from, record.Key) is { } left && left.CreatedBy == record.CreatedBy && left.Moves < record.Moves) Names.Remove(from, record.Key);
            return;
        }

        var ids = isSame ? record.LocalIds.SetItems(before!.LocalIds.Where(id => sitesOf(group).Contains(id.Key) && (id.Key == site || !record.LocalIds.ContainsKey(id.Key)))) : record.LocalIds;

        // After a start, what was made in the group before once this one was deleted may be known already: the name is its.
        var isOfLater = from != group && !isSame && Find(from, record.Key) is { } later && later.CreatedUnixMs > record.CreatedUnixMs;
        Names.Write(ReplicantRecord.TableKey(group, record.Key), WithOwn(record with { Group = group, LocalIds = ids }, before), namesChange: !isOfLater);
        if (from != group && !isOfLater) table.Remove(ReplicantRecord.TableKey(from, record.Key));
    }

    // What was deleted here, and is not gone yet, is not what its site gets now that it is one of the replicant's again.
    private ReplicantRecord? BeforeMove(ReplicantRecord? own, ReplicantRecord told) => own is { IsEnding: true } && own.CreatedBy == told.CreatedBy && own.Moves < told.Moves
        ? own with { LocalIds = own.LocalIds.Remove(site), Sameness = own.Sameness.Remove(site), IsEnding = false }
        : own;

    /// <summary>Lets go of a replicant in the group that it has left for another one of this site, which has taken it in before.</summary>
    public void HandedOver(GroupId from, GroupId to, ReplicantKey key)
    {
        lock (Names.Gate)
        {
            // What names it is never gone in between: a change that came in then would be carried out here alone.
            if (Find(from, key) is not { } left) return;
            if (Find(to, key) is { } record)
            {
                // A site that has lost its data may learn from the first log only now what an earlier replicant of the name has left here.
                var isLeftHere = record.Earlier is null && record.CreatedBy == left.CreatedBy && !record.LocalIds.ContainsKey(site);
                Names.Write(ReplicantRecord.TableKey(to, key), isLeftHere ? record with { Earlier = left.Earlier } : record, namesChange: true);
            }

            Gone(from, key);
        }
    }

    // Of a group that is not open yet the marks may tell.
    private bool MayBeOf(GroupId group, string one, GroupId from, ReplicantKey key)
    {
        var known = sitesOf(group);
        return GroupId.Of(known.AsSpan()) == group ? known.Contains(one) : _notes.SitesMovedTo(from, key, group)?.Contains(one) != false;
    }

    // The table may be ahead of one group's entries and behind another's while they are applied again.
    private ReplicantRecord? Newest(GroupId group, ReplicantKey key) => (Find(group, key), Find(key)) switch
    {
        ({ } here, { } named) => named.Moves > here.Moves ? named : here,
        var (here, named) => here ?? named,
    };
}
