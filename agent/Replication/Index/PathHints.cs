using System.Collections.Concurrent;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Index;

/// <summary>Where a replicant may be although a path is none of its aliases. A hint proves nothing: a read of the service does.</summary>
/// <remarks>
/// The hints are in memory only, since they depend on the present profiles. After a start, one scan restores them.
/// <c>PathSpellings</c> and <c>SuspectPaths</c> read a resource whose path is no alias of the index, and only where a hint suggests a
/// replicant.
/// </remarks>
internal sealed class PathHints(string site, ProfileSet profiles, bool isComplete)
{
    /// <summary>Most ids, paths with capitals, and collections from before a change of the profile that are kept in memory.</summary>
    private const int PathHintsMax = 16_384;

    /// <summary>Most collections that are kept for one id.</summary>
    private const int CollectionsOfIdMax = 8;

    private readonly ConcurrentDictionary<string, string> _withCapitals = new(StringComparer.OrdinalIgnoreCase);
    private readonly ConcurrentDictionary<string, string> _earlier = new();

    // By the hash of a service and an id, the collections that have a replica with that id.
    private readonly Dictionary<long, string[]> _ids = [];
    private readonly Dictionary<string, string[]> _collections = [];
    private readonly Lock _scan = new();
    private volatile bool _isComplete = isComplete;
    private volatile bool _hasAny;

    /// <summary>Whether there may be a hint; false is certain. It never blocks.</summary>
    public bool MayHaveAny => _hasAny || !_isComplete;

    public CollectionHints Collections { get; } = new();

    /// <summary>Whether a service may have <see cref="Collections"/>; false is certain. It never blocks.</summary>
    public bool MayHaveCollections(string service) => !_isComplete || Collections.HasAny(service);

    /// <summary>Whether the id of any replica is kept. It never blocks.</summary>
    public bool MayHaveIds => _ids.Count > 0;

    public bool MayHaveId(string service, string id) => CollectionsWith(service, id).Length > 0;

    /// <summary>The collections that may have a replica whose path ends in an id here.</summary>
    public string[] CollectionsWith(string service, string id)
    {
        lock (_ids) return _ids.GetValueOrDefault(HashOf(service, id), []);
    }

    /// <summary>Adds the hints of the records from before the start, unless that is done.</summary>
    public void Complete(ReplicantStore store)
    {
        if (_isComplete) return;
        lock (_scan)
        {
            if (_isComplete) return;
            store.Visit(
                record =>
                {
                    Add(record, mayPredateProfile: true);
                    return true;
                },
                withFleets: true);
            _isComplete = true;
        }
    }

    /// <summary>The path of a replicant that has capitals, and differs from a normalized path in case at most; null for none.</summary>
    public string? WithCapitals(string service, string path) => _withCapitals.TryGetValue(service + path, out var found) ? found : null;

    /// <summary>Whether a collection may have replicants whose ids were found by another profile than the present one.</summary>
    public bool HasEarlier(string service, string collection) => _earlier.ContainsKey(service + collection);

    public void Add(ReplicantRecord record, bool mayPredateProfile)
    {
        var key = record.Key;
        var kind = profiles.For(key.Service).Resources.GetValueOrDefault(record.Resource);
        if (kind is null || (mayPredateProfile && DependsOnIdField(kind, record))) Put(_earlier, key.Service, key.Collection);

        if (kind is not { Traits.NamesAllSiteFields: true } && record.AddressAt(site) is { } address)
        {
            Collections.Add(key, address);

            // Clients know a replicant by its meta-id.
            if (address is { Kind: not AddressKind.Elsewhere, Id: not "" })
            {
                AddId(key, address.Id);
                AddId(key, key.MetaId);
            }
        }

        // The parts of a replicant are found through it, so those that have no name of their own need no hint.
        var hasCapitals = key.MetaId.AsSpan().ContainsAnyInRange('A', 'Z') || key.Collection.AsSpan().ContainsAnyInRange('A', 'Z');
        if (hasCapitals && !IdShape.IsUnique(key.MetaId)) Put(_withCapitals, key.Service, key.ItemPath());
    }

    public void Remove(ReplicantRecord record)
    {
        var key = record.Key;
        if (record.AddressAt(site) is { } address) RemoveId(key, address.Id);
        RemoveId(key, key.MetaId);
        Collections.Remove(key);
        if (_hasAny && WithCapitals(key.Service, key.ItemPath()) == key.ItemPath())
            _withCapitals.TryRemove(key.Service + key.ItemPath(), out _);
    }

    private static long HashOf(string service, string id) => ((long)FieldNames.Of(service) << 32) | FieldNames.Of(id);

    // The ids of one collection share its name.
    private void AddId(ReplicantKey key, string id)
    {
        lock (_ids)
        {
            var (hash, known) = (HashOf(key.Service, id), CollectionsWith(key.Service, id));
            if (known.Contains(key.Collection) || known.Length == CollectionsOfIdMax || (known is [] && _ids.Count >= PathHintsMax)) return;
            if (_collections.Count >= PathHintsMax) _collections.Clear();
            if (!_collections.TryGetValue(key.Collection, out var alone)) _collections[key.Collection] = alone = [key.Collection];
            _ids[hash] = known is [] ? alone : [.. known, .. alone];
        }
    }

    private void RemoveId(ReplicantKey key, string id)
    {
        lock (_ids)
        {
            if (_ids.Remove(HashOf(key.Service, id), out var collections)
                && Array.FindAll(collections, other => other != key.Collection) is [_, ..] others)
            {
                _ids[HashOf(key.Service, id)] = others;
            }
        }
    }

    // A record does not say from which field its ids are. A name that all sites have, or a UUID, is the id by any profile that fits.
    private static bool DependsOnIdField(ResourceProfile kind, ReplicantRecord record) =>
        kind.Id is { } field
        && record.LocalIds.Values.Any(id => id != record.Key.MetaId && !(IdShape.IsUnique(id) && field.Segments[^1] is "id" or "uuid"));

    private void Put(ConcurrentDictionary<string, string> hints, string service, string path)
    {
        if (!hints.ContainsKey(service + path) && hints.Count < PathHintsMax) hints[service + path] = path;
        _hasAny = true;
    }
}
