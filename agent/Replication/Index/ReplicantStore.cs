using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Identity;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Store.Table;

namespace Cheops.Agent.Replication.Index;

/// <summary>
/// Stores the records of replicants in this site's table, with the aliases by which they are found. <see cref="IndexKeys"/> has the layout.
/// </summary>
/// <remarks>
/// Readers take no lock. A path is looked up as a local id first, since a resource that exists here owns its name. An alias leaves
/// <c>I</c> only after it is under <c>M</c>, and readers try the two in that order, so they never miss it in between.
/// A 201 with the number of a replica shows that the service counts anew (<c>NoteCreated</c>). That replica is then verified like those of
/// a restored site.
/// </remarks>
internal sealed class ReplicantStore(
    string site, ProfileSet profiles, IReplicantTable table, UnverifiedReplicas unverified, Keyring keyring) : IReplicaIds
{
    private const int KeyOnStackMax = 512;

    private static readonly (char ByPath, char ByResource) OfMetaIds = ('M', 'm'), OfLocalIds = ('L', 'l');

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? AliasTarget;

    // The flags under T, C and U that this process has written. They are never removed.
    private readonly ConcurrentDictionary<string, bool> _flagged = new();

    private readonly StoredRecords _records = new(site, table);

    public ReplicaNotes Notes => LazyInitializer.EnsureInitialized(ref field, () => new(site, this, _records, table));

    public DividedContainers Containers { get; } = new(profiles, table);

    public RunTable Runs { get; } = new(site, profiles, table);

    /// <summary>Whether a container may be unconfirmed at some site; false is certain.</summary>
    public bool MayHaveUnconfirmed => table.MayHold(IndexKeys.Unconfirmed);

    /// <summary>The groups whose records are mirrored from their protocol's own storage. The <see cref="Gate"/> guards it.</summary>
    public HashSet<GroupId> MirroredGroups { get; } = [];

    public Reliances Reliances => field ??= new(profiles, table, this);

    public ReplicaTenants Tenants => field ??= new(site, table, this, keyring);

    public PathHints Hints { get; } = new(site, profiles, isComplete: table.Count == 0);

    /// <summary>Told of each record that is stored, under the <see cref="Gate"/>.</summary>
    public event Action<ReplicantRecord>? Writing;

    /// <summary>Held while records change. Groups apply their entries concurrently, and a moving replicant is in two of them.</summary>
    public Lock Gate { get; } = new();

    /// <summary>Whether a replica may be terminating; false is certain.</summary>
    public bool MayHaveTerminating => table.MayHold(IndexKeys.Terminating);

    // In the order in which a path is looked up.
    private static ReadOnlySpan<byte> PathSpaces => "LIM"u8;

    private static ReadOnlySpan<byte> MetaIdSpaces => "IM"u8;

    // ---- look-ups by key and by path ----

    /// <summary>Finds a replicant in one group.</summary>
    public ReplicantRecord? Find(GroupId group, ReplicantKey key) => Read(ReplicantRecord.TableKey(group, key));

    /// <summary>Finds a replicant in whichever group it is now.</summary>
    public ReplicantRecord? Find(ReplicantKey key) => AtItemByMetaId(key.Service, IndexKeys.ItemPath(key, key.MetaId));

    /// <summary>Whether <see cref="Find(ReplicantKey)"/> leads to a record that exists, without reading it. False says nothing.</summary>
    public bool IsFoundByKey(ReplicantRecord record)
    {
        var alias = IndexKeys.Path(' ', record.Key.Service, IndexKeys.ItemPath(record.Key, record.Key.MetaId));
        var target = EmptyTarget();
        foreach (var space in alias.Length <= Bounds.TableKeySizeMax ? MetaIdSpaces : [])
        {
            alias[0] = space;
            if (table.MayHold(alias) && table.TryGet(alias, target))
                return target.WrittenSpan.SequenceEqual(ReplicantRecord.TableKey(record.Group, record.Key));
        }

        return false;
    }

    /// <summary>Visits all replicants until the visitor returns false.</summary>
    /// <remarks>A fleet's resources are in no group, so they are left out unless they are asked for.</remarks>
    public void Visit(Func<ReplicantRecord, bool> visitor, bool withFleets = false) => VisitValues((_, value) =>
        StoredRecords.RecordIn(value.ToArray()) is not { } record || (record.Operator == Operation.OfFleet && !withFleets)
            || visitor(record));

    /// <inheritdoc cref="StoredRecords.Visit"/>
    public void VisitValues(TableVisitor visitor) => _records.Visit(visitor);

    /// <summary>Scans the whole table for the replicants that pass a filter.</summary>
    public List<ReplicantRecord> FindAll(Func<ReplicantRecord, bool> filter)
    {
        var found = new List<ReplicantRecord>();
        Visit(record =>
        {
            if (filter(record)) found.Add(record);
            return true;
        });
        return found;
    }

    /// <summary>Whether a replicant may be at an item's path; false is certain.</summary>
    public bool MayBeAt(string service, ReadOnlySpan<byte> item)
    {
        var size = 2 + service.Length + item.Length;
        if (size > Bounds.TableKeySizeMax) return false;
        var rented = size > KeyOnStackMax ? ArrayPool<byte>.Shared.Rent(size) : null;
        var key = rented is null ? stackalloc byte[KeyOnStackMax] : rented;
        IndexKeys.WritePath(key, 'I', service, item);
        var mayHold = HasAny(service) ? table.MayHoldAny(key[..size], PathSpaces) : table.MayHold(key[..size]);
        if (rented is not null) ArrayPool<byte>.Shared.Return(rented);
        return mayHold || MayBeAtCommonPath(service, item);
    }

    /// <summary>The replicant that an item's path means here. This site's local ids take precedence over meta-ids.</summary>
    public ReplicantRecord? AtItem(string service, ReadOnlySpan<byte> item) => AtAnyParents(PathSpaces, service, item);

    /// <summary>The replicant whose meta-id is in an item's path.</summary>
    public ReplicantRecord? AtItemByMetaId(string service, ReadOnlySpan<byte> item) => AtPath(MetaIdSpaces, service, item);

    /// <summary>Whether a path may lead through a replica by its local id; false is certain.</summary>
    public bool MayHaveLocalParent(string service, ReadOnlySpan<byte> path)
    {
        if (!HasAny(service) || path.Length > KeyOnStackMax - 2 - service.Length) return false;
        Span<byte> key = stackalloc byte[KeyOnStackMax];
        IndexKeys.WritePath(key, 'L', service, path);
        for (var end = path.LastIndexOf((byte)'/'); end > 0; end = path[..end].LastIndexOf((byte)'/'))
        {
            if (table.MayHold(key[..(2 + service.Length + end)])) return true;
        }

        return false;
    }

    /// <inheritdoc/>
    /// <remarks>A replica that is elsewhere under a name keeps that path. A name means the same at every site, unlike a number.</remarks>
    public string MetaPathOf(string service, string path)
    {
        if (!MayHaveLocalParent(service, Encoding.UTF8.GetBytes($"{path}/"))) return path;
        var above = "";
        foreach (var segment in path.Split('/').Skip(1))
        {
            above = $"{above}/{segment}";
            if (AtExactPath("L"u8, service, Encoding.UTF8.GetBytes(above)) is not { } record) continue;
            if (record.AddressAt(site)?.Kind != AddressKind.Elsewhere || IdShape.Of(segment) != IdKind.Name) above = record.Key.ItemPath();
        }

        return above;
    }

    /// <inheritdoc/>
    public string? CollectionOfReplicaAt(string service, string path) => AtItem(service, Encoding.UTF8.GetBytes(path))?.Key.Collection;

    /// <summary>Whether a service or a collection may have a replicant whose path is not known at some site; false is certain.</summary>
    public bool MayHaveUncertain(string service, string collection = "") =>
        HasAny(service) && IndexKeys.Uncertain(service, collection) is { Length: <= Bounds.TableKeySizeMax } key && table.MayHold(key);

    /// <summary>Finds such a replicant by its meta-id or its id here, if that is unique.</summary>
    public ReplicantRecord? UncertainById(string service, string id) => Resolve(IndexKeys.Id('u', service, "", Encoding.UTF8.GetBytes(id)));

    /// <summary>The path that stands for all paths of one resource, such as its API versions; null when it has only one.</summary>
    public byte[]? CommonPathOf(string service, ReadOnlySpan<byte> path) =>
        profiles.For(service).Paths is var paths && paths.Has(PathFeatures.SeveralPaths) ? CommonPath.Of(paths.Match(path)) : null;

    /// <summary>The sites that have, or had, shares of a service's resources.</summary>
    public string[] SitesWithShares(string service)
    {
        var sites = new ArrayBufferWriter<byte>(128);
        return table.TryGet(IndexKeys.Divided(service), sites) ? Encoding.ASCII.GetString(sites.WrittenSpan).Split(',') : [];
    }

    private bool MayBeAtCommonPath(string service, ReadOnlySpan<byte> item)
    {
        if (CommonPathOf(service, item) is not { } common) return false;
        var key = IndexKeys.Path('I', service, common);
        return HasAny(service) ? table.MayHoldAny(key, PathSpaces) : table.MayHold(key);
    }

    // Keys have meta-ids for their parents, and a client may name a parent by its id here.
    private ReplicantRecord? AtAnyParents(ReadOnlySpan<byte> spaces, string service, ReadOnlySpan<byte> item)
    {
        if (AtPath(spaces, service, item) is { } record) return record;
        if (!MayHaveLocalParent(service, item)) return null;
        var slash = item.LastIndexOf((byte)'/');
        var above = Encoding.UTF8.GetBytes(MetaPathOf(service, Encoding.UTF8.GetString(item[..slash])));
        return AtPath(spaces, service, [.. above, .. item[slash..]]);
    }

    private ReplicantRecord? AtPath(ReadOnlySpan<byte> spaces, string service, ReadOnlySpan<byte> item)
    {
        if (AtExactPath(spaces, service, item) is { } record) return record;
        return CommonPathOf(service, item) is { } common ? AtExactPath(spaces, service, common) : null;
    }

    private ReplicantRecord? AtExactPath(ReadOnlySpan<byte> spaces, string service, ReadOnlySpan<byte> item)
    {
        var alias = IndexKeys.Path(' ', service, item);
        foreach (var space in spaces)
        {
            alias[0] = space;
            if (Resolve(alias) is { } record && (space != 'L' || !IsFormerPath(record, item))) return record;
        }

        return null;
    }

    // The alias of a lost replica stays when the site gets a new one. The service may give the former id to another resource.
    private bool IsFormerPath(ReplicantRecord record, ReadOnlySpan<byte> item) =>
        record.LocalIds.TryGetValue(site, out var localId)
        && !IndexKeys.ItemPath(record.Key, localId).AsSpan().EndsWith(item[item.LastIndexOf((byte)'/')..]);

    private ReplicantRecord? Resolve(ReadOnlySpan<byte> alias)
    {
        if (alias.Length > Bounds.TableKeySizeMax || !table.MayHold(alias)) return null;
        var recordKey = EmptyTarget();
        if (!table.TryGet(alias, recordKey)) return null;
        if (Read(recordKey.WrittenSpan) is { } record) return record;

        // The record has just moved to another group, or is gone. Under the lock, alias and record agree.
        lock (Gate)
        {
            recordKey.Clear();
            return table.TryGet(alias, recordKey) ? Read(recordKey.WrittenSpan) : null;
        }
    }

    private static ArrayBufferWriter<byte> EmptyTarget()
    {
        (AliasTarget ??= new(128)).ResetWrittenCount();
        return AliasTarget;
    }

    private ReplicantRecord? Read(ReadOnlySpan<byte> recordKey) => _records.Read(recordKey);

    // ---- look-ups by id ----

    /// <inheritdoc/>
    public bool HasAny(string service)
    {
        if (table.Count == 0 || service.Length > Bounds.SiteNameLengthMax) return false;
        Span<byte> key = stackalloc byte[1 + Bounds.SiteNameLengthMax];
        key[0] = (byte)'T';
        return table.MayHold(key[..(1 + Encoding.ASCII.GetBytes(service, key[1..]))]);
    }

    /// <inheritdoc/>
    public bool TryToLocal(string service, string resource, ReadOnlySpan<byte> metaId, out string localId)
    {
        localId = ByMetaId(service, resource, metaId) is { } record ? AddressByProfile(record)?.ToString() ?? "" : "";
        return localId.Length > 0;
    }

    /// <inheritdoc/>
    public bool TryToMeta(string service, string resource, ReadOnlySpan<byte> localId, out string metaId)
    {
        metaId = ByLocalId(service, resource, localId)?.Key.MetaId ?? "";
        return metaId.Length > 0;
    }

    /// <inheritdoc/>
    public bool TryToMetaInPath(string service, string resource, ReadOnlySpan<byte> segment, out string metaId)
    {
        var record = ByLocalId(service, resource, segment);
        metaId = record?.AddressAt(site) is { HasIdInPath: true } ? record.Key.MetaId : "";
        return metaId.Length > 0;
    }

    /// <inheritdoc/>
    public bool NoteCreated(ReplicantKey created, string localId, ReadOnlyMemory<byte> headers)
    {
        if (IdShape.Of(localId) != IdKind.Number || AtItem(created.Service, IndexKeys.ItemPath(created, localId)) is not { } record)
            return false;
        if (!HasOtherId(record) || record.LocalIds[site] != localId || record.Key.MetaId == created.MetaId) return false;

        // Each tenant may count its own ids.
        if (Tenants.NamesOther(record.Key, headers)) return true;
        try
        {
            unverified.Add(new(record.Key, record.Group, record.Resource, "", Suspicion.Created));
        }
        catch (TableException)
        {
            // The resource exists all the same, and its client must learn of it. A check shows the replica as different.
        }

        return true;
    }

    /// <summary>Finds, by its meta-id, a replicant whose replica here has another id.</summary>
    public ReplicantRecord? ByMetaId(string service, string resource, ReadOnlySpan<byte> id) => ById(OfMetaIds, service, resource, id);

    /// <summary>Finds a replicant by the id of its replica here, where that differs from the meta-id.</summary>
    public ReplicantRecord? ByLocalId(string service, string resource, ReadOnlySpan<byte> id) => ById(OfLocalIds, service, resource, id);

    /// <summary>Finds a replicant that has a replica here, by its meta-id or by the id in that replica's body.</summary>
    public ReplicantRecord? WithId(ReplicantKey key)
    {
        var id = Encoding.UTF8.GetBytes(key.MetaId);
        var record = ByLocalId(key.Service, key.Collection, id) ?? Find(key);

        // An id that ends no path is kept under its kind.
        if (record is null && profiles.For(key.Service).Paths.Match(IndexKeys.ItemPath(key, "-")) is { Kind: PathKind.Item } item)
            record = ByLocalId(key.Service, item.Resource!.Name, id) is { } other && other.Key.Collection == key.Collection ? other : null;
        return record?.LocalIds.ContainsKey(site) == true ? record : null;
    }

    /// <inheritdoc/>
    public string ResourceOf(ReplicantKey key, string resource, string id) =>
        profiles.For(key.Service).Resources.GetValueOrDefault(resource) is not { } kind
        || kind.Collection.IsConvention || (kind.HasParents && !IdShape.IsUnique(id))
            ? key.Collection
            : resource;

    /// <summary>Whether a path may be a collection that has the flag <c>C</c> of <see cref="IndexKeys"/>; false is certain.</summary>
    public bool IsCollection(string service, ReadOnlySpan<byte> path) => table.MayHold(IndexKeys.Collection(service, path));

    private ReplicantRecord? ById((char ByPath, char ByResource) spaces, string service, string resource, ReadOnlySpan<byte> id)
    {
        if (id.IsEmpty || id.Length > Bounds.LocalIdSizeMax) return null;
        var collection = CollectionOf(service, resource);
        if (collection is not null && Resolve(IndexKeys.Item(spaces.ByPath, service, collection, id)) is { } record && Has(record, id))
            return record;
        return Resolve(IndexKeys.Id(spaces.ByResource, service, resource, id)) is { } found && Has(found, id) ? found : null;

        // An alias may be that of a lost replica, or of a path that ends in something else than the id.
        bool Has(ReplicantRecord candidate, ReadOnlySpan<byte> wanted) =>
            spaces == OfMetaIds || AddressByProfile(candidate)?.Id == Encoding.UTF8.GetString(wanted);
    }

    // The field that a profile names as the id is the one that ends the path. A replica from before that profile has another on record.
    private ReplicaAddress? AddressByProfile(ReplicantRecord record) =>
        record.AddressAt(site) is { Kind: AddressKind.Elsewhere, Detail: var path } address
        && profiles.For(record.Key.Service).Paths.Match(Encoding.UTF8.GetBytes(path)) is { Kind: PathKind.Item, Resource.Id: not null }
            ? address with { Id = Uri.UnescapeDataString(path[(path.LastIndexOf('/') + 1)..]) }
            : record.AddressAt(site);

    // The one collection that holds all resources of a kind; null where their paths differ in more than the id.
    private string? CollectionOf(string service, string resource)
    {
        if (resource.StartsWith('/')) return resource;
        var kind = profiles.For(service).Resources.GetValueOrDefault(resource);
        return kind is { Collection.Variables.IsEmpty: true } ? kind.Collection.Text.TrimEnd('/') : null;
    }

    // ---- changes ----

    /// <summary>
    /// Adds the aliases by common path to the records of an earlier agent, which wrote none. It scans the table once, and again only if
    /// the table was full.
    /// </summary>
    public void AddCommonPaths()
    {
        if (table.Count == 0 || table.MayHold(IndexKeys.CommonPathsAdded)) return;
        var kinds = profiles.ServiceNames.SelectMany(service => profiles.For(service).Resources.Values);
        if (!kinds.Any(static kind => kind.HasSeveralPaths)) return;

        var found = FindAll(record =>
            profiles.For(record.Key.Service).Resources.GetValueOrDefault(record.Resource) is { HasSeveralPaths: true });
        lock (Gate)
        {
            try
            {
                foreach (var scanned in found)
                {
                    if (Find(scanned.Group, scanned.Key) is { } record) Write(record, updatesAliases: true);
                }

                table.Put(IndexKeys.CommonPathsAdded, [1]);
            }
            catch (TableException e) when (e.Error == TableError.Full)
            {
                // Until there is room, these replicants are found by their own paths alone.
            }
        }
    }

    /// <summary>Stores a record, under the <see cref="Gate"/>. Its aliases depend on this site's local id alone.</summary>
    /// <param name="record">The record.</param>
    /// <param name="updatesAliases">Whether its aliases are written too.</param>
    /// <param name="mayWait">Whether an open create has made the change. <see cref="Flush"/> must follow when that is finished.</param>
    public void Write(ReplicantRecord record, bool updatesAliases, bool mayWait = false)
    {
        Writing?.Invoke(record);

        // A record that waits in memory comes last. On a full disk it would else be found while its aliases are missing.
        if (!mayWait) _records.Put(record, Find);
        WriteAround(record, updatesAliases);
        if (mayWait) _records.Put(record, Find, mayWait);
    }

    private void WriteAround(ReplicantRecord record, bool updatesAliases)
    {
        var recordKey = ReplicantRecord.TableKey(record.Group, record.Key);
        if (record.Shares.Length > 0) AddSitesWithShares(record);
        if (IsUncertain(record)) FlagUncertain(record.Key, recordKey);
        var kind = profiles.For(record.Key.Service).Resources.GetValueOrDefault(record.Resource);
        if (kind.IsContainer() && record.LocalIds.Keys.Any(record.IsUnconfirmedAt)) table.Put(IndexKeys.Unconfirmed, [1]);
        if (kind is { Runs: true } && !record.IsTerminating && record.LocalIds.TryGetValue(site, out var localId))
            Runs.Begin(record, record.CreatedBy, localId, record.Identities.GetValueOrDefault(site, ""));
        if (!updatesAliases) return;
        Hints.Add(record, mayPredateProfile: false);
        if (Containers.IsContainer(record)) Containers.Set(record.Key, isListed: true);
        if (HasOtherId(record)) Flag(IndexKeys.Service(record.Key.Service), recordKey);
        if (HasOtherId(record) || IsByConvention(record))
            Flag(IndexKeys.Collection(record.Key.Service, Encoding.ASCII.GetBytes(record.Key.Collection)), recordKey);
        foreach (var alias in AliasesOf(record))
        {
            if (!IsTakenByReplica(alias, recordKey, record)) table.Put(alias, recordKey);
        }

        if (HasOtherId(record)) ReleasePath('I', record.Key, recordKey);
    }

    /// <summary>Stores a record with another local id, under the <see cref="Gate"/>. Readers find it by its meta-id throughout.</summary>
    public void Replace(ReplicantRecord former, ReplicantRecord record)
    {
        Write(record, updatesAliases: true);
        var (recordKey, aliases) = (ReplicantRecord.TableKey(record.Group, record.Key), AliasesOf(record).ToArray());
        foreach (var alias in AliasesOf(former))
        {
            if (!aliases.Any(kept => kept.AsSpan().SequenceEqual(alias))) Release(alias, recordKey);
        }
    }

    /// <summary>Stores a record alone, under the <see cref="Gate"/>. Its aliases may stay: each look-up checks for a replica.</summary>
    public void Update(ReplicantRecord record) => _records.Put(record, Find);

    /// <summary>Gives the table the record of a create that is finished, since no start applies its entries again.</summary>
    public void Flush(GroupId group, ReplicantKey key)
    {
        lock (Gate) _records.Flush(group, key);
    }

    /// <summary>Gives the table the records of open creates too, for the sake of their notes, and drops unused ones from memory.</summary>
    public void Tidy()
    {
        try
        {
            _records.Age();
            lock (Gate) _records.Flush();
        }
        catch (TableException e) when (e.Error == TableError.Full)
        {
            // The log has them.
        }
    }

    /// <summary>Stores a record as terminating, under the <see cref="Gate"/>.</summary>
    public void MarkTerminating(ReplicantRecord record)
    {
        table.Put(IndexKeys.Terminating, [1]);
        Update(record with { IsTerminating = true });
    }

    /// <summary>Removes a record with its aliases, under the <see cref="Gate"/>.</summary>
    public void Remove(GroupId group, ReplicantKey key)
    {
        var recordKey = ReplicantRecord.TableKey(group, key);
        if (Read(recordKey) is not { } record) return;
        foreach (var alias in AliasesOf(record)) Release(alias, recordKey);

        // Agents of the earlier releases kept every local id under its kind, whatever its parents.
        if (HasOtherId(record))
            Release(IndexKeys.Id('l', key.Service, record.Resource, Encoding.UTF8.GetBytes(record.LocalIds[site])), recordKey);

        // The replica may have had another id for a while, or none.
        foreach (var space in MetaIdSpaces) ReleasePath((char)space, key, recordKey);
        _records.Remove(group, key);

        // A replay of an earlier replicant of the name has taken the aliases of one that no log brings again.
        foreach (var other in MirroredGroups)
        {
            if (other != group && Find(other, key) is { } later && Find(key) is null) Write(later, updatesAliases: true);
        }

        // A replicant that has only moved to another group stays listed.
        if (Find(key) is not null) return;
        Hints.Remove(record);
        if (Containers.IsContainer(record)) Containers.Set(key, isListed: false);
        Reliances.Remove(key);
        Tenants.Remove(record);
    }

    /// <summary>Removes a record whose aliases lead to another group's record by now, under the <see cref="Gate"/>.</summary>
    public void RemoveRecordOnly(GroupId group, ReplicantKey key) => _records.Remove(group, key);

    private void AddSitesWithShares(ReplicantRecord record)
    {
        var service = record.Key.Service;
        var known = SitesWithShares(service);
        string[] all = [.. known.Union(Division.Parse(record.Shares)?.Sites ?? [])];
        if (all.Length > known.Length) table.Put(IndexKeys.Divided(service), Encoding.ASCII.GetBytes(string.Join(',', all)));
    }

    private void FlagUncertain(ReplicantKey key, byte[] recordKey)
    {
        Flag(IndexKeys.Service(key.Service), recordKey);
        Flag(IndexKeys.Uncertain(key.Service, ""), recordKey);
        Flag(IndexKeys.Uncertain(key.Service, key.Collection), recordKey);
    }

    private void Flag(byte[] flag, byte[] recordKey)
    {
        var name = Encoding.Latin1.GetString(flag);
        if (_flagged.ContainsKey(name)) return;
        table.Put(flag, recordKey);

        // The cache is set last: on a full disk the write fails, and the entry is applied again.
        _flagged.TryAdd(name, true);
    }

    private static bool IsUncertain(ReplicantRecord record)
    {
        foreach (var (_, id) in record.LocalIds)
        {
            if (ReplicaAddress.Parse(id).IsUncertain) return true;
        }

        return false;
    }

    private bool IsByConvention(ReplicantRecord record) =>
        profiles.For(record.Key.Service).Resources.GetValueOrDefault(record.Resource) is { Collection.IsConvention: true };

    // ---- aliases ----

    private bool HasOtherId(ReplicantRecord record) => record.LocalIds.TryGetValue(site, out var localId) && localId != record.Key.MetaId;

    private IEnumerable<byte[]> AliasesOf(ReplicantRecord record)
    {
        foreach (var alias in OwnAliasesOf(record))
        {
            yield return alias;
            if (CommonAlias(record.Key.Service, alias) is { } common) yield return common;
        }
    }

    private IEnumerable<byte[]> OwnAliasesOf(ReplicantRecord record)
    {
        var (service, metaId) = (record.Key.Service, record.Key.MetaId);
        if (!HasOtherId(record))
        {
            yield return IndexKeys.Path('I', service, IndexKeys.ItemPath(record.Key, metaId));
            yield break;
        }

        var address = ReplicaAddress.Parse(record.LocalIds[site]);
        yield return IndexKeys.Path('M', service, IndexKeys.ItemPath(record.Key, metaId));
        if (address.Kind != AddressKind.Unknown)
            yield return IndexKeys.Path('L', service, IndexKeys.ItemPath(record.Key, address.ToString()));
        foreach (var id in address.IsUncertain ? (string[])[metaId, address.Id] : [])
        {
            if (IdShape.IsUnique(id)) yield return IndexKeys.Id('u', service, "", Encoding.UTF8.GetBytes(id));
        }

        // Each key costs memory, so an id gets an alias of its own only where its path cannot be derived.
        if (IdAlias('m', record, metaId, isInPath: true) is { } byMetaId) yield return byMetaId;
        if (IdAlias('l', record, address.Id, address.HasIdInPath) is { } byLocalId) yield return byLocalId;
    }

    private byte[]? IdAlias(char space, ReplicantRecord record, string id, bool isInPath)
    {
        var (service, resource) = (record.Key.Service, ResourceOf(record.Key, record.Resource, id));
        var isDerived = isInPath && CollectionOf(service, resource) == record.Key.Collection;
        return isDerived || id.Length == 0 ? null : IndexKeys.Id(space, service, resource, Encoding.UTF8.GetBytes(id));
    }

    private byte[]? CommonAlias(string service, byte[] alias)
    {
        if (!PathSpaces.Contains(alias[0])) return null;
        var common = CommonPathOf(service, alias.AsSpan(2 + service.Length));
        return common is null ? null : IndexKeys.Path((char)alias[0], service, common);
    }

    // A replicant without a replica here must not take the alias of one that has a replica.
    private bool IsTakenByReplica(byte[] alias, byte[] recordKey, ReplicantRecord record)
    {
        if (record.LocalIds.ContainsKey(site) || !table.MayHold(alias)) return false;
        var target = EmptyTarget();
        return table.TryGet(alias, target) && !target.WrittenSpan.SequenceEqual(recordKey)
            && Read(target.WrittenSpan)?.LocalIds.ContainsKey(site) == true;
    }

    // Another group may have a replicant of the same name, and the alias may lead to that one by now.
    private void Release(byte[] alias, byte[] recordKey)
    {
        var target = EmptyTarget();
        if (table.MayHold(alias) && table.TryGet(alias, target) && target.WrittenSpan.SequenceEqual(recordKey)) table.Remove(alias);
    }

    private void ReleasePath(char space, ReplicantKey key, byte[] recordKey)
    {
        var alias = IndexKeys.Path(space, key.Service, IndexKeys.ItemPath(key, key.MetaId));
        Release(alias, recordKey);
        if (CommonAlias(key.Service, alias) is { } common) Release(common, recordKey);
    }
}
