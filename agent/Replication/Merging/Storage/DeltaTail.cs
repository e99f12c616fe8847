using Cheops.Agent.Replication.Merging.Records;

namespace Cheops.Agent.Replication.Merging.Storage;

/// <summary>The newest deltas of a group, in the order in which this site has applied them, for the sites that lack them.</summary>
internal sealed class DeltaTail(int sizeMax)
{
    // Those before the first are dropped, and their places are given back now and then.
    private readonly List<Kept?> _deltas = [];
    private int _first;
    private int _size;
    private long _placesGivenBack;

    // A site that lacks any of these needs whole records.
    private VersionVector _dropped = VersionVector.Empty;

    /// <summary>How many deltas were ever added.</summary>
    public long AddedCount => _placesGivenBack + _deltas.Count;

    private sealed record Kept(Dot Dot, ReadOnlyMemory<byte> Bytes, bool MayLackSeal);

    /// <summary>How far one site has been found to have the deltas, so that each transfer does not look at them all again.</summary>
    public sealed class Bookmark
    {
        public VersionVector Seen { get; set; } = VersionVector.Empty;

        public long Passed { get; set; }
    }

    /// <param name="dot">The delta's.</param>
    /// <param name="bytes">The delta.</param>
    /// <param name="mayLackSeal">Whether a request in it may lack the credentials of some site.</param>
    public void Add(Dot dot, ReadOnlyMemory<byte> bytes, bool mayLackSeal)
    {
        _deltas.Add(new(dot, bytes, mayLackSeal));
        _size += bytes.Length;
        if (_size > sizeMax) DropWhile(_ => _size > sizeMax);
    }

    /// <summary>Notes what this site has got without its deltas.</summary>
    public void Skip(VersionVector missed) => _dropped = _dropped.With(missed);

    /// <summary>Whether it has all deltas that a site lacks.</summary>
    public bool Reaches(VersionVector seen) => seen.Covers(_dropped);

    public void DropWhile(Func<Dot, bool> isDropped)
    {
        for (; _first < _deltas.Count && _deltas[_first] is { } oldest && isDropped(oldest.Dot); _deltas[_first++] = null)
            (_dropped, _size) = (_dropped.With(oldest.Dot), _size - oldest.Bytes.Length);
        if (2 * _first < _deltas.Count) return;
        _deltas.RemoveRange(0, _first);
        (_placesGivenBack, _first) = (_placesGivenBack + _first, 0);
    }

    /// <summary>The deltas that a site lacks; null when the tail does not reach back.</summary>
    /// <param name="seen">What the site has.</param>
    /// <param name="bookmark">That site's; null for none.</param>
    /// <param name="mayLackSeals">False if each of their requests has the credentials of all sites.</param>
    public List<ReadOnlyMemory<byte>>? Since(VersionVector seen, Bookmark? bookmark, out bool mayLackSeals)
    {
        if (mayLackSeals = !seen.Covers(_dropped)) return null;
        var at = bookmark is not null && seen.Covers(bookmark.Seen) ? (int)Math.Max(_first, bookmark.Passed - _placesGivenBack) : _first;
        while (at < _deltas.Count && seen.Covers(_deltas[at]!.Dot)) at++;
        if (bookmark is not null) (bookmark.Seen, bookmark.Passed) = (seen, _placesGivenBack + at);
        var lacking = new List<ReadOnlyMemory<byte>>();
        for (; at < _deltas.Count; at++)
        {
            if (_deltas[at] is not { } delta || seen.Covers(delta.Dot)) continue;
            lacking.Add(delta.Bytes);
            mayLackSeals |= delta.MayLackSeal;
        }

        return lacking;
    }
}
