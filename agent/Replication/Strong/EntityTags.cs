using System.Buffers;

namespace Cheops.Agent.Replication.Strong;

/// <summary>Makes entity tags that mean the same at every site.</summary>
/// <remarks>
/// A tag with a hash stays as it is, since clients may compare it with their data. Any other one gets the replicant's version appended. It
/// may be a counter or a time, and one site's outdated value may be another's current one.
/// A tag with a version never gets a 304. A current tag may still get 412: after a move, while the only site with that hash is down, or
/// at a site that has caught up beside a witness older than 0.2.0.
/// </remarks>
internal static class EntityTags
{
    private const string Mark = "cheops-";
    private const int HashDigitsMin = 32;

    private static readonly SearchValues<char> OfVersions = SearchValues.Create("0123456789abcdef.");

    /// <summary>The tag that clients get for a service's own, which may be empty.</summary>
    public static string For(string own, string version) => HasHash(own) ? own
        : own.Length == 0 ? $"\"{Mark}{version}\""
        : $"\"{Opaque(own)}-{Mark}{version}\"";

    /// <summary>Whether the value of an <c>If-Match</c> has tags, and is no star or condition of the service's own making.</summary>
    public static bool AreIn(string condition) => condition.EndsWith('"') || condition.Contains(Mark, StringComparison.Ordinal);

    /// <summary>Whether any tag of an <c>If-Match</c> has a hash, and so may be another site's without saying it.</summary>
    public static bool HasHash(string tags)
    {
        var digits = 0;
        foreach (var character in tags)
        {
            digits = char.IsAsciiHexDigit(character) ? digits + 1 : 0;
            if (digits == HashDigitsMin) return true;
        }

        return false;
    }

    /// <summary>The version in an <c>If-Match</c> with one tag; null when it has none, or several tags.</summary>
    public static string? VersionIn(string condition)
    {
        var at = condition.LastIndexOf(Mark, StringComparison.Ordinal);
        if (at < 0 || condition.Contains(',', StringComparison.Ordinal)) return null;
        var version = condition[(at + Mark.Length)..].TrimEnd('"');
        return version.Length > 0 && !version.AsSpan().ContainsAnyExcept(OfVersions) ? version : null;
    }

    /// <summary>Whether an <c>If-Match</c> holds for a replica, given its service's own tag and its version.</summary>
    public static bool Match(string condition, string own, string version)
    {
        foreach (var tag in condition.Split(',', StringSplitOptions.TrimEntries))
        {
            if (VersionIn(tag) is { } named ? named == version : own.Length > 0 && Uncoded(tag) == Uncoded(own)) return true;
        }

        return false;
    }

    private static string Opaque(string tag) => (tag.StartsWith("W/", StringComparison.Ordinal) ? tag[2..] : tag).Trim('"');

    // Servers mark the tag of a compressed response, and the agent reads uncompressed.
    private static string Uncoded(string tag) => Opaque(tag).Replace("-gzip", "", StringComparison.Ordinal);
}
