namespace Cheops.Agent.Translation.Ids;

/// <summary>What the name of a member says of the id in it, where no profile does: <c>user_id</c> names an item of <c>/users</c>.</summary>
public static class IdNames
{
    /// <summary>The most words of a name that may together name a collection, as in <c>new_line_item_id</c>.</summary>
    private const int NounWordsMax = 3;

    // What members call a person by a role, and what collections call all people.
    private static readonly string[] Roles = Array.ConvertAll(
        ["owner", "author", "creator", "assignee", "assignedto", "createdby", "manager", "member", "reporter", "reviewer", "watcher"],
        Stem);

    private static readonly string[] People = ["user", "person", "account"];

    /// <summary>Whether a name's words end in one for an id, as those of <c>ownerId</c> and <c>tag_ids</c> do.</summary>
    internal static bool IsId(List<string> words) => words is [.., var last] && IsIdWord(last);

    /// <summary>Whether a name is nothing but a word for an id, as <c>@id</c> and <c>uid</c> are.</summary>
    public static bool IsBare(string name) => IsBare(WordsOf(name));

    /// <inheritdoc cref="IsBare(string)"/>
    internal static bool IsBare(List<string> words) => words is [var only] && IsIdWord(only);

    /// <summary>Whether a member of an item may have the item's own id: <c>@id</c>, or <c>folderID</c> in <c>/folders</c>.</summary>
    public static bool IsOwn(string name, string collection) => WordsOf(name) is [.., var last] words && IsIdWord(last)
        && (words.Count == 1 || Stem(string.Concat(words[..^1])) == NounOf(collection));

    /// <summary>What a collection's last segment has in common with the names of members that refer to its items.</summary>
    public static string NounOf(string collection) =>
        Stem(string.Concat(WordsOf(WithoutSuffix(collection[(collection.LastIndexOf('/') + 1)..]))));

    /// <summary>The <see cref="NounOf"/> each collection to which a member may refer.</summary>
    /// <param name="words">The <see cref="WordsOf"/> the member's name.</param>
    /// <param name="isList">Whether it has a list. A plural with one number, such as <c>"users": 3</c>, is a count.</param>
    internal static IEnumerable<string> NounsOf(List<string> words, bool isList)
    {
        if (words is not [.., var last]) return [];
        var isCount = !isList && last.EndsWith('s') && !last.EndsWith("ss", StringComparison.Ordinal);
        var nouns = !IsIdWord(last) ? isCount ? [] : [Stem(string.Concat(words))]
            : Enumerable.Range(1, Math.Min(NounWordsMax, words.Count - 1)).Select(count => Stem(string.Concat(words[^(count + 1)..^1])));
        return nouns.SelectMany(static noun => Roles.Contains(noun) ? People.Prepend(noun) : [noun]);
    }

    /// <summary>The format suffix of a path, as in <c>/users.json</c>; empty for none.</summary>
    public static string SuffixOf(string path) => path.EndsWith(".json", StringComparison.Ordinal) ? ".json" : "";

    /// <summary>A path without its <see cref="SuffixOf"/>.</summary>
    public static string WithoutSuffix(string path) => path[..^SuffixOf(path).Length];

    /// <summary>The path of an item without a profile. What <c>/tags.json</c> makes is at <c>/tags/ID.json</c>.</summary>
    public static string ItemPathOf(string collection, string id) =>
        $"{WithoutSuffix(collection)}/{Uri.EscapeDataString(id)}{SuffixOf(collection)}";

    /// <summary>The words of a name, in lower case. One ends at a separator, or before a capital that follows a small letter.</summary>
    public static List<string> WordsOf(string name)
    {
        var (words, start) = (new List<string>(), 0);
        for (var at = 0; at <= name.Length; at++)
        {
            var isPart = at < name.Length && char.IsLetterOrDigit(name[at]);
            if (at > start && (!isPart || (char.IsUpper(name[at]) && !char.IsUpper(name[at - 1]))))
            {
                words.Add(name[start..at].ToLowerInvariant());
                start = at;
            }

            if (!isPart) start = at + 1;
        }

        return words;
    }

    private static bool IsIdWord(string word) => word.TrimEnd('s') is "id" or "uid" or "uuid" or "guid" or "pk";

    // The singular and the plural of a noun have the same stem.
    private static string Stem(string noun) =>
        noun == "people" ? "person" : noun.TrimEnd('s', 'e') is [.. var start, 'i' or 'y'] ? $"{start}y" : noun.TrimEnd('s', 'e');
}
