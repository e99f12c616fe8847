using Cheops.Agent.Mesh;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Identity;

/// <summary>
/// Reads the file of <c>CHEOPS_USERS</c>. Each line has a user, perhaps a role, perhaps the word <c>all</c>, and a header:
/// <c>Site1:alice role=dev all Authorization: Bearer …</c>.
/// </summary>
/// <remarks>A mistake has its line's number, and quotes nothing: a secret may stand anywhere in a line that is wrong.</remarks>
internal static class StandInFile
{
    /// <summary>Bytes of the file.</summary>
    internal const int SizeMax = 4 * 1024 * 1024;

    /// <summary>Characters of one line.</summary>
    internal const int LineLengthMax = 16 * 1024;

    private const int MistakesMax = 10;
    private const string Example = "Site1:alice Authorization: Bearer TOKEN";

    /// <summary>Reads a file that only its owner may use; null when it has <paramref name="mistakes"/>.</summary>
    public static StandInTable? Read(string file, out List<string> mistakes)
    {
        if (CredentialFile.ReadText(file, SizeMax, out var unread) is not { } text)
        {
            mistakes = [unread];
            return null;
        }

        var table = Parse(text, out mistakes);
        mistakes = mistakes.ConvertAll(mistake => $"{file}, {mistake}");
        return table;
    }

    /// <summary>Reads a file's text; null when it has <paramref name="mistakes"/>.</summary>
    public static StandInTable? Parse(string text, out List<string> mistakes)
    {
        var (lines, number) = (new Dictionary<(string Site, string Name, string Role), StandIn>(), 0);
        mistakes = [];
        using var reader = new StringReader(text);

        // Text that is copied from a web page has no-break spaces.
        while (mistakes.Count < MistakesMax && reader.ReadLine()?.Replace('\u00A0', ' ').Trim() is { } line)
        {
            number++;
            if (line is not ("" or ['#', ..]) && Add(line, lines) is { } mistake) mistakes.Add($"line {number}: {mistake}");
        }

        return mistakes.Count == 0 ? new(lines) : null;
    }

    // Returns what is wrong; null for nothing.
    private static string? Add(string line, Dictionary<(string Site, string Name, string Role), StandIn> lines)
    {
        if (line.Length > LineLengthMax) return $"it has more than {LineLengthMax} characters";
        if (line.Split(':', 2) is not [var site, var rest] || !(site == StandIn.AnySite || ScopeParser.IsName(site)))
            return $"expected a site's name or *, a colon, the user's name, and a header, as in: {Example}";

        var (name, afterName) = FirstName(rest);
        if (name == "*") return "* stands only for the site; give each user a line";
        if (!NamedUser.IsName(name))
            return $"expected a name of at most {NamedUser.NameSizeMax} bytes right after the colon, in double quotes if it has spaces";

        var hasRole = afterName.StartsWith(NamedUser.RolePrefix, StringComparison.OrdinalIgnoreCase);
        var (role, credential) = hasRole ? FirstName(afterName[NamedUser.RolePrefix.Length..]) : ("", afterName);
        if (hasRole && (role == "*" || !NamedUser.IsName(role)))
            return $"expected the name of one role right after '{NamedUser.RolePrefix}', in double quotes if it has spaces";

        var (word, afterWord) = FirstWord(credential);
        var servesAll = word.Equals("all", StringComparison.OrdinalIgnoreCase);
        if (WithoutComment(servesAll ? afterWord : credential).Split(':', 2, StringSplitOptions.TrimEntries) is not [var header, var secret]
            || !CredentialNames.Has(header) || !ServiceCredential.TryParse($"{header}: {secret}", [], out _, out _))
        {
            return $"expected 'all' or nothing after the name, and then a header that holds a credential, in plain ASCII, as in: {Example}";
        }

        return lines.TryAdd((site, name, role), new(header, secret, servesAll))
            ? null
            : "an earlier line has the same user; keep one of them";
    }

    private static (string Name, string After) FirstName(string text) => text.StartsWith('"') ? Quoted(text) : FirstWord(text);

    private static (string Word, string After) FirstWord(string text) =>
        text.AsSpan().IndexOfAny(' ', '\t') is >= 0 and var end ? (text[..end], text[end..].TrimStart()) : (text, "");

    private static (string Word, string After) Quoted(string text) =>
        text.IndexOf('"', 1) is > 0 and var end && FirstWord(text[(end + 1)..]) is ("", var after) ? (text[1..end], after) : ("", "");

    private static string WithoutComment(string text) => text.Replace('\t', ' ').Split(" #", 2)[0];
}
