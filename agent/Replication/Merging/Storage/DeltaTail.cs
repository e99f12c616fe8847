using Cheops.Agent.Replication.Merging.Records;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>The newest deltas of a group, in the order in which this site has applied them, for the sites that lack them.</summary>
internal sealed class DeltaTail(int sizeMax)
{
    private readonly Queue<Kept> _deltas = new();
    private int _size;

    // A site that lacks any of these needs whole records.
    private VersionVector _dropped = VersionVector.Empty;

    private sealed record Kept(Dot Dot, ReadOnlyMemory<byte> Bytes, bool MayLackSeal);

    /// <param name="dot">The delta's.</param>
    /// <param name="bytes">The delta.</param>
    /// <param name="mayLackSeal">Whether a request in it may lack the credentials of some site.</param>
    public void Add(Dot dot, ReadOnlyMemory<byte> bytes, bool mayLackSeal)
    {
        _deltas.Enqueue(new(dot, bytes, mayLackSeal));
        _size += bytes.Length;
        if (_size > sizeMax) DropWhile(_ => _size > sizeMax);
    }

    /// <summary>Whether each request that a site lacks is known to have the credentials of all sites.</summary>
    public bool AreSealedForAll(VersionVector seen) =>
        seen.Covers(_dropped) && !_deltas.Any(delta => delta.MayLackSeal && !seen.Covers(delta.Dot));

    /// <summary>Notes what this site has got without its deltas.</summary>
    public void Skip(VersionVector missed) => _dropped = _dropped.With(missed);

    public void DropWhile(Func<Dot, bool> isDropped)
    {
        while (_deltas.TryPeek(out var oldest) && isDropped(oldest.Dot))
            (_dropped, _size) = (_dropped.With(oldest.Dot), _size - _deltas.Dequeue().Bytes.Length);
    }

    /// <summary>The deltas that a site lacks; null when the tail does not reach back.</summary>
    public List<ReadOnlyMemory<byte>>? Since(VersionVector seen)
    {
        if (!seen.Covers(_dropped)) return null;

        var lacking = new List<ReadOnlyMemory<byte>>();
        foreach (var delta in _deltas)
        {
            if (!seen.Covers(delta.Dot)) lacking.Add(delta.Bytes);
        }

        return lacking;
    }
}
