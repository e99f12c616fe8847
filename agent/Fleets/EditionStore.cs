using Cheops.Agent.Fleets.State;
using Cheops.Store;

namespace Cheops.Agent.Fleets;

/// <summary>The objects of one fleet's editions at this site, each in a file.</summary>
internal sealed class EditionStore(SmallFiles files)
{
    private const string Prefix = "o";

    private readonly Lock _gate = new();
    private readonly HashSet<ObjectHash> _stored =
        [.. files.Names.Where(static name => name.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(static name => ObjectHash.Parse(name.AsSpan(1)))];

    private readonly Dictionary<ObjectHash, Edition> _whole = [];

    /// <summary>Told when an object has changed on the disk. It then counts as lacking.</summary>
    public Action Damaged { get; set; } = static () => { };

    /// <exception cref="IOException">It is not durable.</exception>
    public ObjectHash Put(ReadOnlySpan<byte> bytes)
    {
        var hash = ObjectHash.Of(bytes);
        if (Has(hash)) return hash;
        files.Write(Prefix + hash, bytes);
        lock (_gate) _stored.Add(hash);
        return hash;
    }

    /// <summary>Stores an edition whose contents are stored, and returns the hash of its root.</summary>
    public ObjectHash Put(Edition edition) => EditionFormat.Write(edition).ConvertAll(part => Put(part))[^1];

    /// <summary>Null when this site lacks it.</summary>
    public byte[]? Read(ObjectHash hash)
    {
        if (!Has(hash)) return null;
        var bytes = files.Read(Prefix + hash);
        if (ObjectHash.Of(bytes) == hash) return bytes;
        lock (_gate)
        {
            if (!_stored.Remove(hash)) return null;
            _whole.Clear();
        }

        Damaged();
        return null;
    }

    /// <summary>An edition with all its contents; null while this site lacks any of it.</summary>
    public Edition? Find(ObjectHash root) => Look(root, out _);

    /// <summary>The objects that are to be fetched next for an edition; none when it is whole.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    public List<ObjectHash> Lacking(ObjectHash root) =>
        Look(root, out var lacking) is not null || lacking.Count > 0
            ? lacking
            : throw new IOException("the edition is malformed, or comes from a newer version of Cheops: upgrade this site");

    /// <summary>An edition's entries, whether or not their contents are there; null while a part is lacking.</summary>
    public Edition? Outline(ObjectHash root) => root.IsNone ? Edition.Empty : PartsOf(root) is { } parts ? ReadParts(parts) : null;

    /// <summary>Removes all objects but those of some editions, and some contents.</summary>
    public void KeepOnly(IReadOnlyCollection<ObjectHash> roots, IEnumerable<ObjectHash> contents)
    {
        HashSet<ObjectHash> kept = [.. roots, .. contents];
        foreach (var root in roots)
        {
            kept.UnionWith(PartsOf(root) ?? []);
            kept.UnionWith((Find(root) ?? Outline(root))?.Entries.Select(static entry => entry.Content) ?? []);
        }

        List<ObjectHash> dropped;
        lock (_gate)
        {
            dropped = [.. _stored.Where(hash => !kept.Contains(hash))];
            _stored.ExceptWith(dropped);
            foreach (var hash in dropped) _whole.Remove(hash);
        }

        foreach (var hash in dropped) files.Remove(Prefix + hash);
    }

    private bool Has(ObjectHash hash)
    {
        lock (_gate) return _stored.Contains(hash);
    }

    private ObjectHash[]? PartsOf(ObjectHash root) => Read(root) is { } bytes ? EditionFormat.PartsOf(bytes) : null;

    private Edition? ReadParts(ObjectHash[] parts) => EditionFormat.Read(parts.Select(part => Read(part) ?? []));

    private Edition? Look(ObjectHash root, out List<ObjectHash> lacking)
    {
        lacking = [];
        if (root.IsNone) return Edition.Empty;
        lock (_gate)
        {
            if (_whole.TryGetValue(root, out var known)) return known;
        }

        var parts = PartsOf(root);
        var edition = parts is not null && Array.TrueForAll(parts, Has) ? ReadParts(parts) : null;
        var wanted = edition?.Entries.Select(static entry => entry.Content) ?? parts ?? [root];
        lacking = [.. wanted.Where(hash => !Has(hash)).Distinct()];
        if (edition is null || lacking.Count > 0) return null;
        lock (_gate) return _whole[root] = edition;
    }
}
