using System.Text;

namespace Cheops.Agent.Profiles;

/// <summary>
/// A path under which every site has something of its own, such as its version: what several sites have there is never joined.
/// </summary>
/// <param name="Template">The path, or the one above it.</param>
/// <param name="IsTree">Whether all below it is meant, too.</param>
public sealed record SitePath(PathTemplate Template, bool IsTree)
{
    private const string Below = "/*";

    /// <summary>Reads a path such as <c>/apis/{group}</c>, or <c>/openapi/*</c> with all below it; null when it is none.</summary>
    public static SitePath? Parse(string text)
    {
        var isTree = text.EndsWith(Below, StringComparison.Ordinal);
        return PathTemplate.Parse(isTree ? text[..^Below.Length] : text, out _) is { ManyAt: < 0, EndsInMany: false } template
            ? new SitePath(template, isTree)
            : null;
    }

    /// <summary>Whether a path, without its query, is one of these.</summary>
    public bool Has(ReadOnlySpan<byte> path)
    {
        if (path.Length > 1 && path[^1] == '/') path = path[..^1];
        foreach (var segment in Template.Segments)
        {
            if (path.IsEmpty) return false;
            var rest = path[1..];
            var length = rest.IndexOf((byte)'/') is >= 0 and var slash ? slash : rest.Length;
            if (length == 0 || (segment != PathTemplate.VariableSegment && !IsSame(rest[..length], segment))) return false;
            path = rest[length..];
        }

        return path.IsEmpty || IsTree;
    }

    private static bool IsSame(ReadOnlySpan<byte> bytes, string text) =>
        bytes.Length == text.Length && Encoding.ASCII.GetString(bytes) == text;
}
