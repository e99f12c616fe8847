using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Merging.Records;
using Cheops.Agent.Replication.Merging.Storage;
using Cheops.Agent.Replication.Merging.Sync;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Merging.Moves;

/// <summary>Removes sites from one group, and takes them back. Any site does so alone, and tells the others when it reaches them.</summary>
/// <remarks>
/// Each site has an epoch, which is odd while it is removed. The highest wins. The others drop what they have all carried out, so a site
/// that comes back cannot repeat that. It is brought to the merged documents instead.
/// Its own changes are merged then. It may keep its replicas of resources that were deleted meanwhile, and lacks those that were created
/// meanwhile until a repair.
/// </remarks>
/// <param name="context">The site.</param>
/// <param name="store">The group.</param>
/// <param name="peers">Its other sites.</param>
/// <param name="onChanged">Told under the group's lock that the remaining sites are others.</param>
internal sealed class Roster(ReplicationContext context, RecordStore store, ImmutableArray<PeerSync> peers, Action onChanged)
{
    // The sites that were told the present epochs.
    private Dictionary<string, Told> _told = new(StringComparer.Ordinal);
    private Task _telling = Task.CompletedTask;

    private sealed record Told(string Incarnation, VersionVector Seen, bool Agrees);

    public RecordStore Store => store;

    /// <summary>The sites that are not removed. <see cref="RecordStore.Remaining"/> has this site even when it is.</summary>
    public ImmutableArray<string> Remaining => IsOut(store.Site) ? store.Remaining.Remove(store.Site) : store.Remaining;

    /// <summary>What is wrong with the membership, for a person; null for nothing.</summary>
    public string? Problem => IsOut(store.Site) ? $"{store.Site} was removed from the group"
        : store.Read(() => store.Remaining.FirstOrDefault(site => _told.GetValueOrDefault(site) is { Agrees: false })) is { } refusing
            ? $"{refusing} and {store.Site} disagree on the removal of a site (CHEOPS_ADMINS)"
        : null;

    /// <summary>Whether this site has been removed, and is not yet brought to the merged documents.</summary>
    public bool IsAway => store.MendedEpoch != EpochOf(store.Site);

    public bool IsOut(string site) => EpochOf(site) % 2 == 1;

    /// <summary>Removes one of the group's sites, or takes it back.</summary>
    public void Set(string site, bool isOut) => store.Transact(() => Raise(site, EpochOf(site) + (IsOut(site) == isOut ? 0 : 1)));

    public EntryWriter Write(EntryWriter writer)
    {
        foreach (var epoch in store.Epochs) writer.Small(epoch);
        return writer.Put(store.Seen);
    }

    /// <summary>Takes what another site has written, as far as this site honours it.</summary>
    /// <exception cref="IOException">It is malformed.</exception>
    public void Read(string from, ReadOnlyMemory<byte> bytes, bool isResponse)
    {
        var epochs = new int[store.Sites.Length];
        var reader = new EntryReader(bytes);
        for (var at = 0; at < epochs.Length; at++) epochs[at] = reader.Small();
        var seen = FactFormat.ReadVector(ref reader);
        foreach (var epoch in epochs) reader.Require(epoch is >= 0 and < int.MaxValue / 2);
        if (!reader.IsWhole) throw new IOException($"the roster of {from} is malformed");

        store.Transact(() =>
        {
            var mayRemove = context.Mesh.Honours(from) && !IsOut(from);
            for (var at = 0; at < epochs.Length; at++)
            {
                if (epochs[at] % 2 == 0 || mayRemove || store.Sites[at] == from) Raise(store.Sites[at], epochs[at]);
            }

            var agrees = epochs.AsSpan().SequenceEqual(store.Epochs);
            if (isResponse || agrees) _told[from] = new(StatusIfUp(from)?.Incarnation ?? "", seen, agrees);
        });
    }

    /// <summary>Makes the next tick tell a site again.</summary>
    public void Retell(string site)
    {
        lock (store.Gate) _told.Remove(site);
    }

    public void Tick()
    {
        if (!store.Epochs.AsSpan().ContainsAnyExcept(0)) return;
        if (_telling.IsCompleted) _telling = TellAsync();
        store.Transact(MendIfBack);
    }

    /// <summary>Tells the sites that are up and have not heard. One that is not reached is told at a later tick.</summary>
    public async Task TellAsync()
    {
        foreach (var site in store.Sites)
        {
            var (status, before) = (StatusIfUp(site), _told);
            var told = store.Read(() => before.GetValueOrDefault(site));
            if (status is null || (told is not null && (status.Incarnation is "" || status.Incarnation == told.Incarnation))) continue;
            await RosterCalls.ExchangeAsync(context, site, this).IgnoringErrors();
            if (before != _told) Retell(site);
        }
    }

    /// <inheritdoc cref="ISiteGroup.ReadmitAsync"/>
    public async Task<ImmutableArray<(string Site, string Reason)>> ReadmitAsync()
    {
        if (Remaining.Length == store.Sites.Length) return [];
        var left = ImmutableArray.CreateBuilder<(string, string)>();
        foreach (var site in store.Sites.Where(IsOut))
        {
            var reason = context.Mesh.WhyNotAmong(null, site, store.Remaining)
                ?? (StatusIfUp(site) is not null || (site == store.Site && Up().Length > 0) ? null : $"{site} is down");
            if (reason is not null)
            {
                left.Add((site, reason));
                continue;
            }

            // A site with new data would take the next change for one that it may have carried out before.
            Set(site, isOut: false);
            await TellAsync();
            await FlushAsync(peers.RemoveAll(peer => site != store.Site && peer.Site != site));
        }

        return left.ToImmutable();
    }

    /// <summary>Removes this site, once another has all its changes.</summary>
    /// <returns>Why it has not left; empty when it has.</returns>
    public async Task<string> LeaveAsync()
    {
        if (IsOut(store.Site) || store.Remaining.Length == 1) return "";
        var others = peers.RemoveAll(peer => IsOut(peer.Site));
        if (store.SlotCount > 0 && !await FlushAsync(others))
            return $"{string.Join(" &~ ", store.Sites)}: no other site is known to have all changes of {store.Site}";

        // A change may have come meanwhile. From now on none does.
        Set(store.Site, isOut: true);
        await FlushAsync(others);
        await store.SyncAsync();
        await TellAsync();
        return "";
    }

    // Whether one of some sites has all that this one has now, after a while at most.
    private async Task<bool> FlushAsync(ImmutableArray<PeerSync> to)
    {
        var seen = store.Seen;
        for (var waitedMs = 0; !to.Any(peer => peer.Seen.Covers(seen)); waitedMs += Bounds.FollowPauseMinMs)
        {
            if (waitedMs >= context.TimeoutMs(Timeouts.MergeFlushMs, 4) || !to.Any(peer => StatusIfUp(peer.Site) is not null))
                return false;
            lock (store.Gate)
            {
                foreach (var peer in to) peer.Hasten();
            }

            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), context.Time, context.Closing);
        }

        return true;
    }

    private int EpochOf(string site) => store.Epochs[store.Sites.IndexOf(site)];

    private ImmutableArray<string> Up() => store.Remaining.RemoveAll(site => StatusIfUp(site) is null);

    private SiteStatus? StatusIfUp(string site) => context.Mesh.WhyNotAmong(null, site, [store.Site]) is not null ? null
        : context.Mesh.Sites.FirstOrDefault(known => known is { IsSelf: false, State: SiteState.Up } && known.Name == site);

    private void Raise(string site, int epoch)
    {
        if (epoch <= EpochOf(site)) return;
        store.Epochs[store.Sites.IndexOf(site)] = epoch;
        store.Remaining = store.Sites.RemoveAll(one => one != store.Site && IsOut(one));
        _told = new(StringComparer.Ordinal);
        peers.FirstOrDefault(peer => peer.Site == site)?.Forget();
        store.SaveGroup();
        onChanged();
        foreach (var slot in store.Slots)
        {
            RecordPruning.Prune(slot.Record, store.Remaining);
            store.SaveRecord(slot, isChanged: true);
        }
    }

    private void MendIfBack()
    {
        if (IsOut(store.Site) || !IsAway || Up() is not { IsEmpty: false } up) return;
        if (!up.All(site => _told.GetValueOrDefault(site) is { } told && store.Seen.Covers(told.Seen))) return;
        foreach (var slot in store.Borrowing([.. store.Slots]))
        {
            store.Edit(slot.Key, edit =>
            {
                // Of a replicant that was deleted meanwhile, no request may be left. Its replica is then the site's own.
                if (edit.Record.LiveReplicaOf(store.Site) is not null)
                {
                    edit.Mark(Deviation.Stale | Deviation.Reordered | Deviation.Yields);
                }
                else if (!slot.IsWorking && edit.Replica is { Replicant.IsTerminating: false } left)
                {
                    edit.Replica = null;
                    context.Events.Publish(new ReplicaLeftOver(left.Replicant, WasRemoved: true));
                }
            });
        }

        store.MendedEpoch = EpochOf(store.Site);
        store.SaveGroup();
        context.Events.Publish(new SiteIsBack(store.Sites));
    }
}
