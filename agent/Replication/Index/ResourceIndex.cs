using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Identity;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>Finds the replicant that a path means at this site. Changes of records are passed on to <see cref="RecordUpdater"/>.</summary>
/// <remarks>
/// A path names a replicant only where this site has its replica, or is still to create it. A site has no replica when the create was
/// refused, failed or was skipped there, or when the replica is gone. The path then means the site's own resource.
/// </remarks>
internal sealed class ResourceIndex : IReplicantIndex
{
    private const int PathOnStackMax = 512;

    private readonly string _site;
    private readonly ProfileSet _profiles;
    private readonly IReplicantTable _table;
    private readonly IGroupProgress _groups;
    private readonly RecordUpdater _updater;
    private int _takenAlong;
    private int _mirrored;

    public ResourceIndex(string site, ProfileSet profiles, IReplicantTable table, IGroupProgress groups, Keyring? keyring = null)
    {
        (_site, _profiles, _table, _groups) = (site, profiles, table, groups);
        Unverified = new UnverifiedReplicas(table);
        Handovers = new HandoverGate(table);
        Kept = new KeptReplicas(site, table);
        Skipped = new SkippedChanges(table);
        Differences = new DifferenceTable(table, keyring ??= Keyring.InMemory());
        Store = new ReplicantStore(site, profiles, table, Unverified, keyring);
        Sweep = new SweepOrder(table, Store);
        Expected = new ExpectedReplicants(profiles);
        _updater = new RecordUpdater(site, Store, new GroupNotes(table), groups);
    }

    public ReplicantStore Store { get; }

    public ExpectedReplicants Expected { get; }

    public UnverifiedReplicas Unverified { get; }

    public KeptReplicas Kept { get; }

    public SkippedChanges Skipped { get; }

    public DifferenceTable Differences { get; }

    public HandoverGate Handovers { get; }

    public ReplicaNotes Notes => Store.Notes;

    public SweepOrder Sweep { get; }

    /// <summary>Counts the changes of the table that no replay of a log would make again.</summary>
    public int UnloggedChanges =>
        Differences.Changes + Unverified.Changes + Store.Runs.Changes + Handovers.Changes + Store.Reliances.Changes + _takenAlong
        + Notes.Tally.Changes + Store.Tenants.Changes;

    /// <summary>Whether the table may hold a replicant; false is certain.</summary>
    public bool Any => _table.Count > 0;

    /// <summary>Counts the changes of the table that no entry of a Raft log stands for. A checkpoint gives back their disk.</summary>
    public int Rewrites => _mirrored + Notes.Changes + Sweep.Changes;

    /// <inheritdoc cref="ReplicantStore.MayHaveTerminating"/>
    public bool MayHaveTerminating => Store.MayHaveTerminating;

    /// <inheritdoc cref="RecordUpdater.RebalanceCauses"/>
    public int RebalanceCauses => _updater.RebalanceCauses;

    // ---- look-ups by path ----

    /// <inheritdoc/>
    public bool MayName(string service, ReadOnlySpan<byte> path)
    {
        var isRecovered = Expected.IsRecovered;
        if (_table.Count == 0 && isRecovered) return false;
        var item = ItemOf(service, Normalized(path, stackalloc byte[PathOnStackMax]));
        if (item.IsEmpty) return false;
        if (!isRecovered && Expected.MayBeAt(service, item)) return true;
        return Store.MayBeAt(service, item) || Store.MayHaveLocalParent(service, item);
    }

    /// <inheritdoc/>
    public Replicant? Find(string service, ReadOnlySpan<byte> path)
    {
        var item = ItemOf(service, Normalized(path, stackalloc byte[PathOnStackMax]));
        return !item.IsEmpty && Store.AtItem(service, item) is { } record && IsNamedHere(ref record) ? ToReplicant(record) : null;
    }

    /// <summary>Whether a path may be below a replicant, or be a collection with replicants; false is certain. It never blocks.</summary>
    public bool MayBeNested(string service, ReadOnlySpan<byte> path)
    {
        var normalized = Normalized(path, stackalloc byte[PathOnStackMax]).TrimEnd((byte)'/');
        var match = _profiles.For(service).Paths.Match(normalized);
        if (match.Kind is PathKind.None or PathKind.Action) return false;
        for (var above = ItemAbove(service, normalized); !above.IsEmpty; above = ItemAbove(service, above))
        {
            if (Store.MayBeAt(service, above)) return true;
        }

        return match.Kind == PathKind.Convention && Store.IsCollection(service, normalized);
    }

    /// <summary>Whether a path may be a collection with replicants that no profile describes; false is certain.</summary>
    public bool MayBeCollection(string service, ReadOnlySpan<byte> path) =>
        Store.IsCollection(service, Encoding.UTF8.GetBytes(AddressOf(service, path)));

    /// <summary>The nearest replicant that a path is below; null for none. What is in a container, such as a namespace, is not.</summary>
    public Replicant? FindAbove(string service, ReadOnlySpan<byte> path) => FindAbove(service, path, isDirect: false);

    /// <summary>The item right above a path, if it is a replicant. What is below a site's own item is that site's own.</summary>
    public Replicant? FindParent(string service, ReadOnlySpan<byte> path) => FindAbove(service, path, isDirect: true);

    /// <summary>The nearest replicant above a path with meta-ids of which this site has no replica, or none yet; null for none.</summary>
    public ReplicantRecord? FindLackingAbove(string service, ReadOnlySpan<byte> path)
    {
        var normalized = Normalized(path, stackalloc byte[PathOnStackMax]).TrimEnd((byte)'/');
        for (var above = ItemAbove(service, normalized); !above.IsEmpty; above = ItemAbove(service, above))
        {
            if (Store.AtItemByMetaId(service, above) is { LocalIds.IsEmpty: false } record && !record.LocalIds.ContainsKey(_site))
                return record;
        }

        return null;
    }

    private Replicant? FindAbove(string service, ReadOnlySpan<byte> path, bool isDirect)
    {
        var normalized = Normalized(path, stackalloc byte[PathOnStackMax]).TrimEnd((byte)'/');
        for (var above = ItemAbove(service, normalized); !above.IsEmpty; above = ItemAbove(service, above))
        {
            if (Store.AtItem(service, above) is { } record && IsNamedHere(ref record)) return ToReplicant(record);
            if (isDirect) break;
        }

        return null;
    }

    private ReadOnlySpan<byte> ItemAbove(string service, ReadOnlySpan<byte> path)
    {
        var paths = _profiles.For(service).Paths;
        while (!(path = path[..Math.Max(0, path.LastIndexOf((byte)'/'))]).IsEmpty)
        {
            if (paths.KindOfItemAt(path) is { Contains: "", HoldsOthers: false, HasSlashes: false }) break;
        }

        return path;
    }

    /// <summary>Finds a replicant only by its meta-id, because a local id means nothing to another site.</summary>
    public ReplicantRecord? FindByMetaId(string service, ReadOnlySpan<byte> path)
    {
        var item = ItemOf(service, Normalized(path, stackalloc byte[PathOnStackMax]));
        if (item.IsEmpty || Store.AtItemByMetaId(service, item) is not { } record || !IsNamedHere(ref record)) return null;
        return item.SequenceEqual(IndexKeys.ItemPath(record.Key, record.Key.MetaId)) ? record : null;
    }

    /// <summary>Finds, by its meta-id, a replicant that other sites have, and that this site neither has nor will get.</summary>
    public ReplicantRecord? FindMissingHere(string service, ReadOnlySpan<byte> path)
    {
        var item = Any ? ItemOf(service, Normalized(path, stackalloc byte[PathOnStackMax])) : default;
        if (item.IsEmpty || Store.AtItemByMetaId(service, item) is not { LocalIds.IsEmpty: false } record) return null;
        return IsNamedHere(ref record) ? null : record;
    }

    /// <summary>Finds a replicant that is missing here only if its sites are exactly those of a scope.</summary>
    public ReplicantRecord? FindMissingHere(string service, ReadOnlySpan<byte> path, ImmutableArray<string> sites) =>
        FindMissingHere(service, path) is { } record && record.Group == GroupId.Of(sites.AsSpan(), record.Operator) ? record : null;

    /// <inheritdoc/>
    public bool IsStrongElsewhere(string service, ReadOnlySpan<byte> path) => FindMissingHere(service, path)?.Operator == Operation.Strong;

    /// <inheritdoc/>
    public IEnumerable<string> SitesInstead(string service, ReadOnlySpan<byte> path) => FindMissingHere(service, path)?.LocalIds.Keys ?? [];

    /// <inheritdoc/>
    public bool IsUnderWay(string service, ReadOnlySpan<byte> path) =>
        Find(service, path) is { Record: { } record } && _groups.IsChanging(record);

    /// <summary>The replicant that a request's path may name once the index has recovered; null for none.</summary>
    public Expectation? ExpectedAt(string service, ReadOnlySpan<byte> path)
    {
        var item = ItemOf(service, Normalized(path, stackalloc byte[PathOnStackMax]));
        return item.IsEmpty ? null : Expected.At(service, item);
    }

    /// <summary>The path by which a request's item or collection is known in all API versions; its own if it has no other.</summary>
    public string AddressOf(string service, ReadOnlySpan<byte> path)
    {
        var normalized = Normalized(path, stackalloc byte[PathOnStackMax]);
        var withMetaIds = Encoding.UTF8.GetBytes(Store.MetaPathOf(service, Encoding.UTF8.GetString(normalized).TrimEnd('/')));
        return Encoding.UTF8.GetString(Store.CommonPathOf(service, withMetaIds) ?? withMetaIds);
    }

    /// <summary>The <see cref="AddressOf"/> the collection in which a replicant is made.</summary>
    public string CollectionAddressOf(ReplicantKey key) => AddressOf(
        key.Service,
        Encoding.UTF8.GetBytes(ResourcePaths.CollectionOf(_profiles.For(key.Service).Paths, key.Collection) ?? key.Collection));

    /// <summary>The replicants in a request's collection, ordered by meta-id. It scans the whole table, so it is for rare use.</summary>
    /// <param name="service">The service.</param>
    /// <param name="path">The collection's path.</param>
    /// <param name="withNested">Whether those of the collections below that path count too.</param>
    public ImmutableArray<Replicant> ListCollection(string service, ReadOnlySpan<byte> path, bool withNested = false)
    {
        var collection = AddressOf(service, path);
        var below = collection + "/";
        var found = new List<ReplicantRecord>();
        Visit(record =>
        {
            var key = record.Key;
            var isInCollection = key.Service == service && CollectionAddressOf(key) is var address
                && (address == collection || (withNested && address.StartsWith(below, StringComparison.Ordinal)));
            if (isInCollection && IsNamedHere(ref record)) found.Add(record);
            return true;
        });
        return [.. found.OrderBy(record => record.Key.MetaId, StringComparer.Ordinal).Select(ToReplicant)];
    }

    private static ReadOnlySpan<byte> Normalized(ReadOnlySpan<byte> path, Span<byte> buffer)
    {
        if (PathNormalizer.IsPlain(path)) return path;
        var size = PathNormalizer.SizeMax(path.Length);
        return PathNormalizer.Normalize(path, size <= buffer.Length ? buffer : new byte[size]);
    }

    // The path up to the item's id, without an action below it. It is empty when the path names no item.
    private ReadOnlySpan<byte> ItemOf(string service, ReadOnlySpan<byte> path)
    {
        var match = _profiles.For(service).Paths.Match(path);
        return match.Kind switch
        {
            // With its last slash, such a path names another resource.
            PathKind.Item when match.Resource!.HasSlashes && path[^1] == '/' => default,
            PathKind.Item or PathKind.Convention => path[..^(match.Suffix.Length + (path.Length > 1 && path[^1] == '/' ? 1 : 0))],
            PathKind.Action => path[..(path.Length - match.Action.Length - (path[^1] == '/' && match.Action[^1] != '/' ? 1 : 0))],
            _ => default,
        };
    }

    private bool IsNamedHere(ref ReplicantRecord record)
    {
        if (record.LocalIds.ContainsKey(_site) || IsAwaitedHere(record)) return true;

        // The replica may have been created between the two checks. The table then has it by now.
        if (Find(record.Group, record.Key) is not { } current || !current.LocalIds.ContainsKey(_site)) return false;
        record = current;
        return true;
    }

    public Replicant ToReplicant(ReplicantRecord record) =>
        new(record.Key.MetaId, (ReplicationOperator)record.Operator, _groups.SitesOf(record.Group), record)
        {
            IsNeverCopied = _profiles.For(record.Key.Service).Resources.GetValueOrDefault(record.Resource) is { WhyNeverCopied: not "" },
        };

    // ---- look-ups by key and by service ----

    /// <inheritdoc cref="ReplicantStore.Find(GroupId, ReplicantKey)"/>
    public ReplicantRecord? Find(GroupId group, ReplicantKey key) => Store.Find(group, key);

    /// <inheritdoc cref="ReplicantStore.Find(ReplicantKey)"/>
    public ReplicantRecord? Find(ReplicantKey key) => Store.Find(key);

    /// <inheritdoc cref="ReplicantStore.Visit"/>
    public void Visit(Func<ReplicantRecord, bool> visitor) => Store.Visit(visitor);

    /// <summary>The replicants whose numbers are divided. It scans the whole table.</summary>
    public List<ReplicantRecord> AllDivided() => Store.FindAll(static record => record.Shares.Length > 0);

    /// <inheritdoc cref="IGroupProgress.IsAwaitedHere"/>
    public bool IsAwaitedHere(ReplicantRecord record) => _groups.IsAwaitedHere(record);

    /// <summary>Whether a resource of some kind may still exist for a while after its deletion.</summary>
    public bool EndsLater(ReplicantKey key, string resource) =>
        _profiles.For(key.Service).Resources.GetValueOrDefault(resource) is { EndsLater: true };

    /// <summary>The replica that an earlier replicant of the same name has left at a site, as a record of its own; null for none.</summary>
    public static ReplicantRecord? EarlierIn(ReplicantRecord record, string site) => record.Earlier is not { } earlier ? null : record with
    {
        CreatedBy = earlier.CreatedBy,
        LocalIds = record.LocalIds.Clear().Add(site, earlier.LocalId),
        Identities = record.Identities.Clear().Add(site, earlier.Identity),
        IsTerminating = earlier.IsTerminating,
        Earlier = null,
    };

    /// <inheritdoc/>
    public bool HasDivided(string service) => Any && _table.MayHold(IndexKeys.Divided(service));

    /// <inheritdoc/>
    public IReadOnlyCollection<string> SitesWithShares(string service) => Store.SitesWithShares(service);

    /// <inheritdoc/>
    public bool HasPlaces(string service) => Store.Containers.HasAny(service);

    /// <inheritdoc/>
    public IReadOnlyCollection<string> PlacesOf(string service) => Store.Containers.PathsOf(service);

    // ---- changes ----

    /// <inheritdoc cref="RecordUpdater.Create"/>
    public void Create(
        GroupId group, OperationView create, string atSite, string localId, string identity = "", bool followsDeletion = false) =>
        _updater.Create(group, create, atSite, localId, identity, followsDeletion);

    /// <inheritdoc cref="RecordUpdater.AddReplica"/>
    public void AddReplica(
        GroupId group, OperationView create, string atSite, string localId, string identity = "", long? reportedAt = null,
        Func<ReplicantRecord, bool>? isEarlier = null) =>
        _updater.AddReplica(group, create, atSite, localId, identity, reportedAt, isEarlier ?? (static _ => false));

    /// <inheritdoc cref="RecordUpdater.ReplaceReplica"/>
    public void ReplaceReplica(GroupId group, OperationView change, string atSite, string localId, long? reportedAt)
    {
        var changesId = _profiles.For(change.Key.Service).Resources.GetValueOrDefault(change.Resource) is { ChangesId: true };
        _updater.ReplaceReplica(group, change.Key, atSite, localId, changesId, reportedAt);
    }

    /// <inheritdoc cref="RecordUpdater.Adopt"/>
    public void Adopt(GroupId group, ReplicantRecord record) => _updater.Adopt(group, record);

    /// <inheritdoc cref="RecordUpdater.Import"/>
    /// <summary>Stores a record whose truth is in its protocol's own storage; with null, removes it.</summary>
    public void Mirror(GroupId group, ReplicantKey key, ReplicantRecord? record)
    {
        lock (Store.Gate)
        {
            Store.MirroredGroups.Add(group);
            var former = Store.Find(group, key);

            // In a handover two groups have the replicant. The new one has its paths from when it has this site's replica.
            if (record is not null && Store.Find(key) is { } other && other.Group != group
                && (other.CreatedBy == record.CreatedBy || Handovers.Find(key) is not null)
                && (other.Moves > record.Moves || (other.LocalIds.ContainsKey(_site) && !record.LocalIds.ContainsKey(_site))))
            {
                record = null;
            }

            // A replica in a deleted container is terminating by the index's word alone.
            if (former is { IsTerminating: true } && former.CreatedBy == record?.CreatedBy && record.LocalIds.ContainsKey(_site))
                record = record with { IsTerminating = true };

            if (record is null) Store.Remove(group, key);
            else if (former is null) Store.Write(record, updatesAliases: true);
            else Store.Replace(former, record);
            if (record is { IsTerminating: true }) Store.MarkTerminating(record);
            _mirrored++;
        }
    }

    public void Import(ReplicantRecord record) => _updater.Import(record);

    /// <inheritdoc cref="RecordUpdater.RememberIdentity"/>
    public void RememberIdentity(GroupId group, ReplicantKey key, OperationId createdBy, string identity, bool isConfirmed = false) =>
        _updater.RememberIdentity(group, key, createdBy, identity, isConfirmed);

    /// <inheritdoc cref="RecordUpdater.ChangeIdentity"/>
    public void ChangeIdentity(
        GroupId group, ReplicantKey key, string atSite, string identity, long? reportedAt, Func<ReplicantRecord, bool> isEarlier) =>
        _updater.ChangeIdentity(group, key, atSite, identity, reportedAt, isEarlier);

    /// <inheritdoc cref="RecordUpdater.ForgetIdentities"/>
    public void ForgetIdentities(ReplicantRecord seen, string[] sites) => _updater.ForgetIdentities(seen, sites);

    /// <inheritdoc cref="RecordUpdater.Confirm"/>
    public void Confirm(GroupId group, ConfirmedEntry confirmed) => _updater.Confirm(group, confirmed);

    /// <inheritdoc cref="RecordUpdater.NoteVersion"/>
    public void NoteVersion(GroupId group, ReplicantKey key, long version) => _updater.NoteVersion(group, key, version);

    /// <inheritdoc cref="RecordUpdater.Divide"/>
    public void Divide(GroupId group, OperationView change) => _updater.Divide(group, change);

    /// <inheritdoc cref="RecordUpdater.DropReplica"/>
    public void DropReplica(
        GroupId group, ReplicantKey key, string atSite, Func<ReplicantRecord, bool> isEarlier, bool isTerminating = false) =>
        _updater.DropReplica(group, key, atSite, isEarlier, isTerminating);

    /// <inheritdoc cref="RecordUpdater.MarkTerminating"/>
    public void MarkTerminating(GroupId group, ReplicantKey key, OperationId createdBy) => _updater.MarkTerminating(group, key, createdBy);

    /// <summary>Marks a replica as terminating since its container is deleted. Its own group's log says nothing of that.</summary>
    public void MarkTakenAlong(ReplicantRecord record)
    {
        _updater.MarkTerminating(record.Group, record.Key, record.CreatedBy);
        Interlocked.Increment(ref _takenAlong);
    }

    /// <inheritdoc cref="RecordUpdater.RemoveTerminated"/>
    public void RemoveTerminated(GroupId group, ReplicantKey key, OperationId createdBy) =>
        _updater.RemoveTerminated(group, key, createdBy);

    /// <inheritdoc cref="RecordUpdater.Remove"/>
    public void Remove(GroupId group, ReplicantKey key) => _updater.Remove(group, key);

    /// <inheritdoc cref="RecordUpdater.SaveMoves"/>
    public void SaveMoves(GroupId group, ReplicantMoves moves) => _updater.SaveMoves(group, moves);

    /// <inheritdoc cref="RecordUpdater.MoveIn"/>
    public void MoveIn(GroupId group, ReplicantRecord record, GroupId from, bool wasRemoved = false) =>
        _updater.MoveIn(group, record, from, wasRemoved);

    /// <inheritdoc cref="RecordUpdater.HandOver"/>
    public void HandOver(GroupId from, GroupId to, ReplicantKey key) => _updater.HandOver(from, to, key);
}
