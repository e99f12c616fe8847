namespace Cheops.Agent.Profiles;

/// <summary>A path with its match, which is found once, at the first use. Safe from any thread.</summary>
public sealed class MatchedPath(PathMatcher paths, byte[] path)
{
    private LazyMatch _match;

    /// <summary>The path, without a query.</summary>
    public ReadOnlySpan<byte> Bytes => path;

    /// <summary>What the path names.</summary>
    public PathMatch Match => _match.Of(paths, path);

    /// <summary>What a path of the same service names. Code that derives paths from this one mostly arrives at this one.</summary>
    public PathMatch MatchOf(ReadOnlySpan<byte> other) => other.SequenceEqual(path) ? _match.Of(paths, other) : paths.Match(other);
}

/// <summary>The match of one path, as a field of the path's owner. The owner resets it to the default when the path changes.</summary>
/// <remarks>Threads that race store the same offsets, and the matcher last.</remarks>
internal struct LazyMatch
{
    private PathMatch.Offsets _offsets;
    private volatile PathMatcher? _matcher;

    public PathMatch Of(PathMatcher paths, ReadOnlySpan<byte> path)
    {
        if (_matcher == paths) return _offsets.In(path);

        var match = paths.Match(path);
        _offsets = match.Detach();
        _matcher = paths;
        return match;
    }
}
