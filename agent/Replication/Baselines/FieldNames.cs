namespace Cheops.Agent.Replication.Baselines;

/// <summary>A field's name is 4 bytes: the FNV-1a of its path. Names are stored, and are the same at all sites.</summary>
internal static class FieldNames
{
    private const uint Root = 2166136261, Prime = 16777619;

    public static uint Of(string path)
    {
        var name = Root;
        foreach (var letter in path) name = unchecked((name ^ letter) * Prime);
        return name;
    }

    /// <summary>The names of the document, of each field above a path, and of the path itself, each with its path's length.</summary>
    public static Steps Along(string path) => new(path);

    /// <summary>The outermost of some names that a path is at or below; null for none.</summary>
    public static uint? Covering(string path, Predicate<uint> isAmong)
    {
        foreach (var (name, _) in Along(path))
        {
            if (isAmong(name)) return name;
        }

        return null;
    }

    /// <summary>Goes along a path without allocating.</summary>
    public struct Steps(string path)
    {
        public (uint Name, int Length) Current { get; private set; } = (Root, -1);

        public readonly Steps GetEnumerator() => this;

        public bool MoveNext()
        {
            var (name, at) = Current;
            if (at == path.Length) return false;
            if (at >= 0) name = unchecked((name ^ path[at]) * Prime);
            for (at++; at < path.Length && path[at] != '/'; at++) name = unchecked((name ^ path[at]) * Prime);
            Current = (name, at);
            return true;
        }
    }
}
