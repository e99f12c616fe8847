using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>Changes the records of replicants as the entries of their groups are applied.</summary>
/// <remarks>
/// Every change is idempotent, whatever was applied before it in any group. After a start the table is as old as its last checkpoint,
/// and the groups apply their entries again in any order among each other. An entry that a full table refused is applied again too.
/// </remarks>
internal sealed class RecordUpdater(string site, ReplicantStore store, GroupNotes notes, IGroupProgress groups)
{
    private static readonly ImmutableSortedDictionary<string, string> NoSites =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);

    private int _rebalanceCauses;

    /// <summary>Counts the changes that may need rebalancing: a divided replicant has other replicas, or a share was taken over.</summary>
    public int RebalanceCauses => Volatile.Read(ref _rebalanceCauses);

    // ---- creation ----

    /// <summary>Records a new replicant with the replica of its deciding site.</summary>
    /// <remarks><paramref name="followsDeletion"/> says that this site has yet to delete the replica of an earlier replicant.</remarks>
    public void Create(GroupId group, OperationView create, string atSite, string localId, string identity, bool followsDeletion)
    {
        if (identity == ServiceResult.OfOtherTenant) return;
        lock (store.Gate)
        {
            var existing = store.Find(group, create.Key);
            if (Newest(group, create.Key) is { Moves: > 0 } moved && moved.CreatedBy == create.Id) return;

            // A PUT that entered where the replicant was not known yet has created nothing, so the replicas keep their ids.
            if (existing is { IsTerminating: false } && create.Method != "POST" && !followsDeletion)
            {
                var changed = existing with { Shares = Division.Changed(existing.Shares, create.Shares) };

                // The deciding site lets no PUT change an operator. So the record is of a deleted replicant that lingers here.
                if (create.Operator != existing.Operator)
                    changed = changed with { Operator = create.Operator, Shares = create.Shares, Version = 0 };
                if (atSite == site) store.Runs.Begin(changed, create.Makes, localId, identity);
                store.Write(WithReplica(changed, atSite, localId, identity), updatesAliases: atSite == site);
                return;
            }

            // At this place in the log the site's replica is the earlier one, even if a table that is ahead has it under this create.
            var isReplay = existing is not null && existing.CreatedBy == create.Id && !followsDeletion;
            var created = new ReplicantRecord
            {
                Key = create.Key,
                Resource = create.Resource,
                Group = group,
                Operator = create.Operator,
                Shares = create.Shares,
                CreatedBy = create.Id,
                CreatedUnixMs = create.AtUnixMs,
                Method = create.Method,
                User = create.User,
                UserGroups = create.UserGroups,
                LocalIds = isReplay ? existing!.LocalIds : NoSites,
                Identities = isReplay ? existing!.Identities : NoSites,
                Earlier = isReplay ? existing!.Earlier : EarlierOf(existing),
            };
            var isOpen = existing is null && !create.IsFinished;
            store.Write(WithReplica(created, atSite, localId, identity), updatesAliases: true, mayWait: isOpen);
        }
    }

    /// <summary>Records the id of a site's replica.</summary>
    /// <remarks>
    /// A site reads the logs of its groups in any order, so a report can be outdated. <paramref name="reportedAt"/> is the index of the
    /// report's entry. It is null for a replica that this site has just created, whose id the site needs for the operations that follow.
    /// <paramref name="isEarlier"/> is as for <see cref="DropReplica"/>.
    /// </remarks>
    public void AddReplica(
        GroupId group, OperationView create, string atSite, string localId, string identity, long? reportedAt,
        Func<ReplicantRecord, bool> isEarlier)
    {
        if (identity == ServiceResult.OfOtherTenant || create.IsInOtherTenant) return;
        lock (store.Gate)
        {
            if (Newest(group, create.Key) is not { } record) return;
            if (atSite == site) store.Runs.Begin(record, create.Makes, localId, identity);
            var replaces = record.LocalIds.TryGetValue(atSite, out var known) && known != localId;
            if (replaces && reportedAt is { } index && !notes.CanBeNewer(group, index, atSite, record)) return;

            // A PUT may have found the replicant there, and has then made a replica of that.
            var isOfRecord = record.CreatedBy == create.Makes
                || (create.Method != "POST" && (record.Group == group || record.Moves > 0) && !isEarlier(record));

            // A replica that was created late belongs to the group that the replicant has moved to, if its site is a member.
            var isOpen = record.Group == group && !create.IsFinished;
            if (isOfRecord && (record.Group == group || MayBeMember(record.Group, atSite, group, create.Key)))
                store.Write(WithReplica(record, atSite, localId, identity), updatesAliases: atSite == site, mayWait: isOpen);
            else if (record.CreatedBy != create.Makes && atSite == site && !record.LocalIds.ContainsKey(site))
                store.Write(record with { Earlier = new EarlierReplica(create.Makes, localId, identity) }, updatesAliases: false);
        }
    }

    /// <summary>Records that an existing resource becomes a replicant, or that sites which lost their replicas get new ones.</summary>
    public void Adopt(GroupId group, ReplicantRecord record)
    {
        lock (store.Gate)
        {
            var existing = Newest(group, record.Key);
            if (record.LocalIds.IsEmpty)
            {
                // A record without replicas ends the replicant.
                if (existing?.CreatedBy == record.CreatedBy && existing.Moves <= record.Moves) store.Remove(group, record.Key);
                return;
            }

            if (existing is not null && existing.CreatedBy == record.CreatedBy)
            {
                // The replicant has moved on since.
                if (existing.Moves > record.Moves) return;
                record = record with { Version = existing.Version };

                // The identity and the state of a lost replica say nothing of the new one.
                if (!record.LocalIds.ContainsKey(site))
                    existing = existing with { Identities = existing.Identities.Remove(site), IsTerminating = false };
            }

            store.Write(WithLocalState(record with { Group = group }, existing), updatesAliases: true);
        }

        if (record.Shares.Length > 0) Interlocked.Increment(ref _rebalanceCauses);
    }

    /// <summary>Stores a record from a snapshot.</summary>
    public void Import(ReplicantRecord record)
    {
        lock (store.Gate)
        {
            var existing = WithoutFormerReplica(store.Find(record.Group, record.Key), record);
            store.Write(WithLocalState(record, existing), updatesAliases: true);
        }
    }

    // ---- changes ----

    /// <summary>Records the identity by which this site's replica differs from other resources of its name.</summary>
    public void RememberIdentity(GroupId group, ReplicantKey key, OperationId createdBy, string identity, bool isConfirmed)
    {
        lock (store.Gate)
        {
            if (store.Find(group, key) is not { } record || record.CreatedBy != createdBy || !record.LocalIds.ContainsKey(site)) return;
            if (record.IsAdoptedAt(site) && !isConfirmed) identity = Adoptions.Marked(identity);
            store.Update(record with { Identities = record.Identities.SetItem(site, identity) });
        }
    }

    /// <summary>Records the identity that a change has given a site's replica. Its mark stays.</summary>
    /// <remarks>The last parameters are as for <see cref="AddReplica"/>.</remarks>
    public void ChangeIdentity(
        GroupId group, ReplicantKey key, string atSite, string identity, long? reportedAt, Func<ReplicantRecord, bool> isEarlier)
    {
        lock (store.Gate)
        {
            if (Newest(group, key) is not { } record) return;
            if (isEarlier(record))
            {
                if (atSite != site || record.Earlier is not { } earlier) return;
                store.Update(record with { Earlier = earlier with { Identity = ResourceIdentity.WithMarkOf(earlier.Identity, identity) } });
            }
            else if (record.LocalIds.ContainsKey(atSite) && (reportedAt is not { } index || notes.CanBeNewer(group, index, atSite, record)))
            {
                var marked = ResourceIdentity.WithMarkOf(record.Identities.GetValueOrDefault(atSite, ""), identity);
                store.Update(record with { Identities = record.Identities.SetItem(atSite, marked) });
            }
        }
    }

    /// <summary>Forgets the identities of some sites' replicas.</summary>
    public void ForgetIdentities(ReplicantRecord seen, string[] sites)
    {
        lock (store.Gate)
        {
            if (store.Find(seen.Group, seen.Key) is not { } record) return;
            var unchanged = sites.Where(one => record.Identities.GetValueOrDefault(one) == seen.Identities[one]);
            store.Update(record with { Identities = record.Identities.RemoveRange(unchanged) });
        }
    }

    /// <summary>Ends the mark of a container at another site, or takes the digest that the site has made of its identity.</summary>
    /// <remarks>No entry confirms this site's: a leader could make it up. A digest of the same key may be a later replica's.</remarks>
    public void Confirm(GroupId group, ConfirmedEntry confirmed)
    {
        lock (store.Gate)
        {
            if (confirmed.Site == site || Newest(group, confirmed.Key) is not { } record) return;
            var isRenewed = record.Identities.TryGetValue(confirmed.Site, out var known)
                && IdentityDigests.Supersedes(confirmed.Identity, known);
            if (isRenewed || record.OutlivesDeletionAt(confirmed.Site))
                store.Update(record with { Identities = record.Identities.SetItem(confirmed.Site, confirmed.Identity) });
        }
    }

    /// <summary>Records the id that a change has given a site's replica. What has the former id is the site's own from now on.</summary>
    /// <remarks>The same id confirms a provisional tie. <paramref name="reportedAt"/> is as for <see cref="AddReplica"/>.</remarks>
    public void ReplaceReplica(GroupId group, ReplicantKey key, string atSite, string localId, bool changesId, long? reportedAt)
    {
        lock (store.Gate)
        {
            if (Newest(group, key) is not { } record || !record.LocalIds.TryGetValue(atSite, out var known)) return;
            if (reportedAt is { } index && !notes.CanBeNewer(group, index, atSite, record)) return;
            if (known != localId && changesId) store.Replace(record, WithReplica(record, atSite, localId, ServiceResult.Given));
            else if (known == localId && record.IsProvisionalAt(atSite)) store.Update(record.TiedAt(atSite));
        }
    }

    /// <summary>Records how an operation has divided a replicant's numbers.</summary>
    public void Divide(GroupId group, OperationView change)
    {
        if (Division.ParseChange(change.Shares) is { Away.IsEmpty: false }) Interlocked.Increment(ref _rebalanceCauses);
        lock (store.Gate)
        {
            if (Newest(group, change.Key) is { Shares.Length: > 0 } record && record.Group == group)
                store.Update(record with { Shares = Division.Changed(record.Shares, change.Shares) });
        }
    }

    /// <summary>Records the version that an accepted operation under <c>&amp;&amp;</c> gives its replicant.</summary>
    public void NoteVersion(GroupId group, ReplicantKey key, long version)
    {
        lock (store.Gate)
        {
            if (store.Find(group, key) is { } record && record.Version < version) store.Update(record with { Version = version });
        }
    }

    // ---- deletion ----

    /// <summary>Records that a site has no replica, or none any more.</summary>
    /// <remarks>
    /// <paramref name="isEarlier"/> says whether the report is about an earlier replicant of the name than the record's. Such a replica
    /// stays on record if it <paramref name="isTerminating"/>, since a later change may be the one that lets its deletion end.
    /// </remarks>
    public void DropReplica(GroupId group, ReplicantKey key, string atSite, Func<ReplicantRecord, bool> isEarlier, bool isTerminating)
    {
        lock (store.Gate)
        {
            if (store.Find(group, key) is not { } record) return;
            if (isEarlier(record))
            {
                var left = isTerminating && record.Earlier is { } earlier ? earlier with { IsTerminating = true } : null;
                if (atSite == site) store.Update(record with { Earlier = left });
            }
            else if (record.LocalIds.ContainsKey(atSite))
            {
                store.Update(record with
                {
                    LocalIds = record.LocalIds.Remove(atSite),
                    Identities = record.Identities.Remove(atSite),
                    IsTerminating = record.IsTerminating && atSite != site,
                });
            }

            if (record.Shares.Length > 0) Interlocked.Increment(ref _rebalanceCauses);
        }
    }

    /// <summary>Records that this site's replica was deleted, and still exists.</summary>
    public void MarkTerminating(GroupId group, ReplicantKey key, OperationId createdBy)
    {
        lock (store.Gate)
        {
            if (store.Find(group, key) is { } record && record.CreatedBy == createdBy) store.MarkTerminating(record);
        }
    }

    /// <summary>Removes a replicant whose terminating replica is gone, unless it was created anew meanwhile.</summary>
    public void RemoveTerminated(GroupId group, ReplicantKey key, OperationId createdBy)
    {
        lock (store.Gate)
        {
            if (store.Find(group, key) is { IsTerminating: true } record && record.CreatedBy == createdBy) store.Remove(group, key);
        }
    }

    /// <summary>Removes a replicant from a group.</summary>
    public void Remove(GroupId group, ReplicantKey key)
    {
        lock (store.Gate) store.Remove(group, key);
    }

    // ---- moves ----

    /// <summary>Stores the marks of a replicant that has come to a group, or has left it.</summary>
    public void SaveMoves(GroupId group, ReplicantMoves moves)
    {
        notes.SaveMoves(group, moves);

        // After a start, the next group's record may have got a replica before the marks showed again that its site was left out.
        lock (store.Gate)
        {
            if (store.Find(moves.Key) is not { } record || record.Group == group) return;
            if (notes.SitesMovedTo(group, moves.Key, record.Group) is not { } sites) return;
            string[] leftOut = [.. record.LocalIds.Keys.Where(holder => !sites.Contains(holder))];
            if (leftOut.Length > 0) store.Write(record with { LocalIds = record.LocalIds.RemoveRange(leftOut) }, updatesAliases: false);
        }
    }

    /// <summary>Records a replicant that has come from another group, unless it is known to have moved on since.</summary>
    /// <param name="group">The group that it has come to.</param>
    /// <param name="record">The replicant.</param>
    /// <param name="from">The group that it has left.</param>
    /// <param name="wasRemoved">Whether this site was removed from that group, which its own log of it does not say.</param>
    public void MoveIn(GroupId group, ReplicantRecord record, GroupId from, bool wasRemoved)
    {
        lock (store.Gate) StoreMoved(group, record, from, wasRemoved);
        if (record.Shares.Length > 0) Interlocked.Increment(ref _rebalanceCauses);
    }

    /// <summary>Removes a replicant from the group that it has left for another group of this site, which has recorded it before.</summary>
    public void HandOver(GroupId from, GroupId to, ReplicantKey key)
    {
        // The aliases are rewritten before the old record goes. A write that found no alias would be executed at this site alone.
        lock (store.Gate)
        {
            if (store.Find(from, key) is not { } left) return;
            if (store.Find(to, key) is { } record)
            {
                // A site that has lost its data may learn only now, from the first log, of the replica of an earlier replicant.
                var inheritsEarlier = record.Earlier is null && record.CreatedBy == left.CreatedBy && !record.LocalIds.ContainsKey(site);
                store.Write(inheritsEarlier ? record with { Earlier = left.Earlier } : record, updatesAliases: true);
            }

            store.Remove(from, key);
        }
    }

    private void StoreMoved(GroupId group, ReplicantRecord record, GroupId from, bool wasRemoved)
    {
        var key = record.Key;
        var existing = WithoutFormerReplica(Newest(from, key) ?? store.Find(group, key), record);
        var isSame = existing is not null && existing.CreatedBy == record.CreatedBy;
        if (isSame && existing!.Moves > record.Moves)
        {
            // The replicant has moved on. A record that predates this move is out of date in the group that it came from.
            if (store.Find(from, key) is { } left && left.CreatedBy == record.CreatedBy && left.Moves < record.Moves)
                store.Remove(from, key);
            return;
        }

        // The id of a site that was removed may mean another resource at the machine that has its name now.
        var removed = notes.RemovedFrom(from)?.Keys ?? [];
        if (wasRemoved) removed = removed.Append(site);
        if (isSame) existing = existing! with { LocalIds = existing.LocalIds.RemoveRange(removed) };

        var localIds = !isSame ? record.LocalIds : record.LocalIds.SetItems(existing!.LocalIds.Where(replica =>
            groups.SitesOf(group).Contains(replica.Key) && (replica.Key == site || !record.LocalIds.ContainsKey(replica.Key))));

        // After a start, the former group may have a later replicant of the name already. The aliases then stay with that one.
        var isNameReused = from != group && !isSame && store.Find(from, key) is { } later
            && (later.CreatedUnixMs > record.CreatedUnixMs || later.Operator == Operation.Mergeable);
        store.Write(WithLocalState(record with { Group = group, LocalIds = localIds }, existing), updatesAliases: !isNameReused);
        if (from != group && !isNameReused) store.RemoveRecordOnly(from, key);
    }

    // The sites of a group that is not open yet are known only from the marks.
    private bool MayBeMember(GroupId group, string candidate, GroupId from, ReplicantKey key)
    {
        var sites = groups.SitesOf(group);
        return GroupId.Of(sites.AsSpan()) == group
            ? sites.Contains(candidate)
            : notes.SitesMovedTo(from, key, group)?.Contains(candidate) != false;
    }

    // While entries are applied again, the table may be ahead of one group's log and behind another's.
    private ReplicantRecord? Newest(GroupId group, ReplicantKey key) =>
        store.Find(group, key) is not { } inGroup ? store.Find(key)
        : !store.IsFoundByKey(inGroup) && store.Find(key) is { } byPath && byPath.Moves > inGroup.Moves ? byPath
        : inGroup;

    // ---- merging records ----

    private ReplicantRecord WithReplica(ReplicantRecord record, string atSite, string localId, string identity) => record with
    {
        LocalIds = record.LocalIds.SetItem(atSite, localId),
        Identities = identity.Length > 0 && !IsConfirmed(record, atSite, identity)
            ? record.Identities.SetItem(atSite, identity)
            : record.Identities,
        Earlier = atSite == site ? null : record.Earlier,
        IsTerminating = atSite != site && record.IsTerminating,
    };

    // An entry that is applied again, or another site's record, must not undo a person's confirmation here.
    private bool IsConfirmed(ReplicantRecord own, string atSite, string identity) =>
        atSite == site && (Containers.IsMarked(identity) || Adoptions.IsMarked(identity))
        && own.LocalIds.ContainsKey(site) && own.Identities.GetValueOrDefault(site) == Containers.Unmarked(identity);

    // A site that is added again gets a new replica. The terminating one from its former membership is not that replica.
    private ReplicantRecord? WithoutFormerReplica(ReplicantRecord? own, ReplicantRecord received) =>
        own is { IsTerminating: true } && own.CreatedBy == received.CreatedBy && own.Moves < received.Moves
            ? own with { LocalIds = own.LocalIds.Remove(site), Identities = own.Identities.Remove(site), IsTerminating = false }
            : own;

    // A record from another site lacks what only this site knows: an earlier replica, the terminating state, and perhaps the identity.
    private ReplicantRecord WithLocalState(ReplicantRecord received, ReplicantRecord? existing)
    {
        if (existing is null) return received;
        if (existing.CreatedBy != received.CreatedBy)
            return received with { Earlier = received.LocalIds.ContainsKey(site) ? null : EarlierOf(existing) };
        return received with
        {
            Earlier = existing.Earlier,
            IsTerminating = existing.IsTerminating,
            Identities = existing.Identities.TryGetValue(site, out var identity)
                && (!received.Identities.TryGetValue(site, out var told) || IsConfirmed(existing, site, told)
                    || (existing.OutlivesDeletionAt(site) && Containers.Unmarked(identity) == told))
                ? received.Identities.SetItem(site, identity)
                : received.Identities,
        };
    }

    // An operation concerns the resource of the last create before it in the log. So the replica of the replicant that had the name
    // before stays on record while this site still has operations on it.
    private EarlierReplica? EarlierOf(ReplicantRecord? previous) =>
        previous is not null && previous.LocalIds.TryGetValue(site, out var localId)
            ? new EarlierReplica(previous.CreatedBy, localId, previous.Identities.GetValueOrDefault(site, ""))
            {
                IsTerminating = previous.IsTerminating,
            }
            : previous?.Earlier;
}
