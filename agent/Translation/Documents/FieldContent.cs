using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Documents;

/// <summary>As much of a value as <see cref="FieldOwnership"/> looks at. The default value stands for none.</summary>
/// <param name="Kind">Its type.</param>
/// <param name="Text">The text of a string or of a number; null for any other value.</param>
internal readonly record struct FieldContent(JsonValueKind Kind, string? Text = null)
{
    public static FieldContent Of(JsonNode? value) => Of(value?.GetValueKind() ?? JsonValueKind.Null, value, JsonTree.TextOf);

    public static FieldContent Of(JsonElement value) => Of(value.ValueKind, value, static scalar => scalar.ToString());

    /// <summary>The content of a field, which is not parsed: a string keeps its escapes.</summary>
    public static FieldContent Of(Field field) => field.Content switch
    {
        null or "null" => new(JsonValueKind.Null),
        "true" => new(JsonValueKind.True),
        "false" => new(JsonValueKind.False),
        ['"', .. var text, '"'] => new(JsonValueKind.String, text),
        ['[', ..] => new(JsonValueKind.Array),
        ['{', ..] => new(JsonValueKind.Object),
        var number => new(JsonValueKind.Number, number),
    };

    private static FieldContent Of<T>(JsonValueKind kind, T value, Func<T, string> textOf)
    {
        try
        {
            return new(kind, kind is JsonValueKind.String or JsonValueKind.Number ? textOf(value) : null);
        }
        catch (InvalidOperationException)
        {
            // A string with half of a surrogate pair has no text.
            return new(kind);
        }
    }
}
