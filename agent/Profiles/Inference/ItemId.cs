namespace Cheops.Agent.Profiles.Inference;

/// <summary>Finds the field whose value ends an item's path. Many services have an <c>id</c> that their paths do not use.</summary>
internal static class ItemId
{
    private static readonly string[] Numbers = ["number", "index", "iid"];
    private static readonly string[] Names = ["name", "username", "login", "slug"];

    /// <summary>The field of <paramref name="body"/> that a variable stands for; null when the document does not tell.</summary>
    /// <param name="variable">The last variable of the item's path.</param>
    /// <param name="word">The last word of the item's path, such as <c>orders</c>.</param>
    /// <param name="body">The body of the resource.</param>
    /// <param name="request">The body of its create.</param>
    /// <param name="usual">The fields in which ids usually are.</param>
    public static ApiField? Find(ApiVariable variable, string word, ApiBody body, ApiBody request, string[] usual)
    {
        var name = Plain(variable.Name);
        var own = body.Fields.Find(field => usual.Contains(field.Name));

        // A variable that only names the kind, as in /pets/{pet}, says nothing of fields.
        var isOfKind = AreSameWord(name, Plain(word));
        if (!isOfKind && (Called(name) ?? body.Fields.Find(field => Plain(field.Alias) == name)) is { } called) return called;

        var said = variable.Description.Split(" of ")[0];
        said = Plain(said.StartsWith("the ", StringComparison.OrdinalIgnoreCase) ? said[4..] : said);
        if (name.EndsWith("id", StringComparison.Ordinal) || name == "pk" || said == "id") return own;
        if (Numbers.Any(number => name.EndsWith(number, StringComparison.Ordinal))) return First(Numbers);
        if (said != "name" && Called(said) is { } described) return described;
        var isText = variable.Type == "string" && variable.Format != "uuid";
        var isName = name.EndsWith("name", StringComparison.Ordinal) || said.EndsWith("name", StringComparison.Ordinal);
        return isName || (isText && own?.Type is null or "integer") ? First(Names) ?? Called(name) : own ?? Called(name);

        ApiField? Called(string plain) => plain.Length == 0 ? null : body.Fields.Find(field => Plain(field.Name) == plain);

        // Of several names, the client has chosen the one that its request has.
        ApiField? First(string[] names)
        {
            var fields = names.Select(Called).OfType<ApiField>().ToList();
            return fields.Find(field => request.Required.Contains(field.Name)) ?? fields.FirstOrDefault();
        }
    }

    /// <summary>Whether two words are the same, or one is the plural of the other.</summary>
    public static bool AreSameWord(string one, string other) => one == other || IsPlural(one, other) || IsPlural(other, one);

    private static bool IsPlural(string plural, string singular) =>
        plural == singular + "s" || plural == singular + "es" || (singular.EndsWith('y') && plural == singular[..^1] + "ies");

    private static string Plain(string name) => string.Concat(name.Where(char.IsLetterOrDigit)).ToLowerInvariant();
}
