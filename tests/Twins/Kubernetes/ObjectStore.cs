using System.Globalization;
using System.Text.Json.Nodes;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>Where an object is stored. The resource is a <see cref="ResourceType.FullName"/>.</summary>
internal readonly record struct ObjectKey(string Resource, string Namespace, string Name)
{
    /// <summary>Lists are in the ordinal order of this text.</summary>
    public string Position => $"{Namespace}/{Name}";
}

/// <summary>One revision of the store. A create has no object before it, and a deletion none after it.</summary>
internal sealed record StoreChange(long Revision, ObjectKey Key, JsonObject? Before, JsonObject? After);

/// <summary>What etcd is to the real server: objects and their history under one counter. Nobody changes a stored object.</summary>
internal sealed class ObjectStore(long firstRevision)
{
    private readonly OrderedDictionary<ObjectKey, JsonObject> _objects = [];
    private readonly List<StoreChange> _history = [];

    public long Revision => firstRevision + _history.Count;

    /// <summary>The oldest revision from which clients can still list or watch.</summary>
    public long Oldest { get; private set; }

    /// <summary>The keys, in the order of creation.</summary>
    public ObjectKey[] Keys => [.. _objects.Keys];

    public JsonObject? Find(ObjectKey key) => _objects.GetValueOrDefault(key);

    public IEnumerable<JsonObject> All(ResourceType type) =>
        _objects.Where(one => one.Key.Resource == type.FullName).Select(one => one.Value);

    /// <summary>The objects as they were at a revision, in the order of lists.</summary>
    public IEnumerable<(ObjectKey Key, JsonObject Item)> At(long revision) =>
        from change in _history.TakeWhile(change => change.Revision <= revision).Reverse().DistinctBy(change => change.Key)
            .OrderBy(change => change.Key.Position, StringComparer.Ordinal)
        where change.After is not null
        select (change.Key, change.After!);

    public IEnumerable<StoreChange> After(long revision) => _history.Where(change => change.Revision > revision);

    /// <summary>Stores an object, and gives it the new revision as its <c>resourceVersion</c>.</summary>
    public JsonObject Put(ObjectKey key, JsonObject item)
    {
        item.Metadata()["resourceVersion"] = (Revision + 1).ToString(CultureInfo.InvariantCulture);
        _history.Add(new(Revision + 1, key, Find(key), item));
        return _objects[key] = item;
    }

    public void Remove(ObjectKey key)
    {
        if (_objects.Remove(key, out var last)) _history.Add(new(Revision + 1, key, last, null));
    }

    public void Compact() => Oldest = Revision;
}
