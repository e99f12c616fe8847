using Cheops.Agent.Replication.Merging.Records;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>The newest deltas of a group, in the order in which this site has applied them, for the sites that lack them.</summary>
internal sealed class DeltaTail(int sizeMax)
{
    private readonly Queue<Kept> _deltas = new();
    private int _size;

    // A site that lacks any of these needs whole records.
    private VersionVector _dropped = VersionVector.Empty;

    private sealed record Kept(Dot Dot, ReadOnlyMemory<byte> Bytes);

    public void Add(Dot dot, ReadOnlyMemory<byte> bytes)
    {
        _deltas.Enqueue(new(dot, bytes));
        _size += bytes.Length;
        DropWhile(_ => _size > sizeMax);
    }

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
