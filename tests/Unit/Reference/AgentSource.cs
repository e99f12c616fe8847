using System.Text.RegularExpressions;

namespace Cheops.Tests.Unit.Reference;

/// <summary>The agent's source, for names that no table of the product lists.</summary>
internal static class AgentSource
{
    /// <summary>The text of each file, by its path below <c>agent</c>.</summary>
    public static Dictionary<string, string> Files { get; } = Read(Path.Combine(Releases.Repository, "agent"));

    /// <summary>The first group of each match, in order and once.</summary>
    public static string[] Find(string pattern, IEnumerable<string> texts) =>
    [
        .. texts.SelectMany(text => Regex.Matches(text, pattern)).Select(one => one.Groups[1].Value).Distinct()
            .Order(StringComparer.Ordinal),
    ];

    private static Dictionary<string, string> Read(string root) => Directory.EnumerateFiles(root, "*.cs", SearchOption.AllDirectories)
        .Select(path => Path.GetRelativePath(root, path)).Where(path => path.Split('/')[0] is not ("bin" or "obj"))
        .ToDictionary(path => path, path => File.ReadAllText(Path.Combine(root, path)));
}
