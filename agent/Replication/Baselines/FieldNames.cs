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
    public static IEnumerable<(uint Name, int Length)> Along(string path)
    {
        var name = Root;
        for (var at = 0; at < path.Length; at++)
        {
            if (path[at] == '/') yield return (name, at);
            name = unchecked((name ^ path[at]) * Prime);
        }

        yield return (name, path.Length);
    }

    /// <summary>The outermost of some names that a path is at or below; null for none.</summary>
    public static uint? Covering(string path, Predicate<uint> isAmong)
    {
        foreach (var (name, _) in Along(path))
        {
            if (isAmong(name)) return name;
        }

        return null;
    }
}
