using System.Collections.Concurrent;
using System.Text;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Watching;
using Cheops.Proto.Links;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Triggers;

/// <summary>The collections that have replicas at this site, and the way from an id in one of them to its replicant.</summary>
internal sealed class ReplicaCollections(ReplicationContext context, ResourceIndex index, ReplicaViewer viewer)
{
    /// <summary>Most collections. The replicas of further ones have only their single reads.</summary>
    private const int CountMax = 4_096;

    private readonly ConcurrentDictionary<CollectionKey, ReplicaCollection> _all = new();
    private readonly ShownCount _shown = new();
    private int _changes;
    private int _watchable;

    /// <summary>Whether any is at a service that has watches.</summary>
    public bool HasWatchable => Volatile.Read(ref _watchable) > 0;

    /// <summary>Counts the collections that have come and gone.</summary>
    public int Changes => Volatile.Read(ref _changes);

    /// <summary>In an order that is the same in each process, as a simulated seed needs it.</summary>
    public List<ReplicaCollection> All =>
    [
        .. _all.Values.OrderBy(static one => one.Key.Service, StringComparer.Ordinal)
            .ThenBy(static one => one.Key.Path, StringComparer.Ordinal).ThenBy(static one => one.Key.Reader),
    ];

    public ReplicaCollection? Find(CollectionKey key) => _all.GetValueOrDefault(key);

    /// <summary>The id under which a list has this site's replica; null when it has none, or one at an unknown path.</summary>
    public string? IdOf(ReplicantRecord record) =>
        !record.IsTerminating && record.AddressAt(context.Site) is { HasIdInPath: true } address ? address.Id : null;

    /// <summary>The collection of a replica; null when it is new and there is no room, or when no list can have the replica.</summary>
    public ReplicaCollection? FindOrAdd(ReplicantRecord record, int census, bool isFromStart)
    {
        if (KeyOf(record) is not { } key) return null;
        if (Find(key) is { } known) return known;
        var profile = context.ProfileOf(record.Key);
        if (_all.Count >= CountMax || profile.UnsafeReads.Paths.Any(path => path.Has(Encoding.UTF8.GetBytes(key.Path)))) return null;
        var added = new ReplicaCollection(key, record, new(_shown))
        {
            Metadata = profile.Lists.Events?.Metadata,
            IsFromStart = isFromStart,
            Census = census,
        };
        if (!_all.TryAdd(key, added)) return Find(key);
        if (added.Metadata is not null) Interlocked.Increment(ref _watchable);
        Interlocked.Increment(ref _changes);
        return added;
    }

    public void Remove(ReplicaCollection collection)
    {
        _all.TryRemove(collection.Key, out _);
        collection.Shown.Close();
        if (collection.Metadata is not null) Interlocked.Decrement(ref _watchable);
        Interlocked.Increment(ref _changes);
    }

    /// <summary>The replicant whose replica has an id in a collection; null for any other resource, such as another tenant's.</summary>
    public ReplicantRecord? ReplicaIn(ReplicaCollection collection, string id)
    {
        context.Closing.ThrowIfCancellationRequested();
        var record = index.Store.AtItem(collection.Key.Service, IndexKeys.ItemPath(collection.Sample.Key, id));
        return record is not null && IdOf(record) == id && KeyOf(record) == collection.Key ? record : null;
    }

    /// <summary>As whom a collection is read; null when its sample has gone with its tenant, until the next census.</summary>
    public DecodedOperation? ReaderOf(ReplicaCollection collection) => collection.Reader ??=
        collection.Sample is var sample && KeyOf(sample) == collection.Key ? ReplicaContents.AsCopy(viewer.AsOperator(sample)) : null;

    private CollectionKey? KeyOf(ReplicantRecord record)
    {
        // The GET of such a kind's collection is no list of its items.
        if (context.ResourceOf(record) is not { HasNoItems: false, HasSlashes: false, IsVerbatim: false, About: null, Upload: null })
            return null;
        if (IdOf(record) is null || context.CollectionOf(record.Key) is not { Length: > 0 } path) return null;
        var user = Principal.HasOperators(context.ProfileOf(record.Key)) ? "" : string.Join('\n', record.UserGroups.Prepend(record.User));
        byte[] reader = [.. Encoding.UTF8.GetBytes(user), .. index.Store.Tenants.Of(record.Key)];
        return new(record.Key.Service, path, reader.Length == 0 ? 0 : Digests.Of(reader));
    }
}
