namespace Cheops.Agent.Settings;

/// <summary>Splits a variable whose entries have scopes.</summary>
internal static class ScopeEntries
{
    /// <summary>The entries between commas. Commas stand in scopes, too, but only within brackets.</summary>
    public static List<string> Split(string text)
    {
        var (entries, start, depth) = (new List<string>(), 0, 0);
        for (var i = 0; i <= text.Length; i++)
        {
            if (i < text.Length && (text[i] != ',' || depth > 0))
            {
                depth += text[i] is '(' or '{' ? 1 : text[i] is ')' or '}' ? -1 : 0;
                continue;
            }

            entries.Add(text[start..i].Trim());
            start = i + 1;
        }

        return entries;
    }
}
