using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>One word of a text in some elements of a list that each site counts for itself, such as a serial number.</summary>
/// <param name="When">The value that such an element has.</param>
/// <param name="Field">The text, within the element.</param>
/// <param name="Number">The word's place, from 1 on. Spaces separate words.</param>
public sealed record SiteWord(FieldValue When, FieldPath Field, int Number)
{
    private const string Mask = "*";

    // No comparison and no request names this member.
    private const string Hidden = "cheops:word";

    /// <summary>Reads the member <c>siteWord</c>; null when there is none, or a mistake in it.</summary>
    internal static SiteWord? Read(ProfileObject orders)
    {
        if (orders.Object("siteWord") is not { } word) return null;
        var when = word.Each("when", FieldValue.Parse, "a field with a value, such as type=SOA").FirstOrDefault();
        var (field, number) = (word.Each("field", FieldPath.Parse, ResourceReader.AField).FirstOrDefault(), word.Count("number"));
        word.Done();
        if (when is not null && field is not null && number is not null) return new(when, field, number.Value);
        word.Mistake(word.Path, "it needs 'when', 'field' and 'number'");
        return null;
    }

    /// <summary>Masks the word in an element, which keeps it aside.</summary>
    public void Hide(JsonObject element)
    {
        if (Replace(element, Mask) is { } word and not Mask) element[Hidden] = word;
    }

    /// <summary>A masked element with the word of the element that it replaces, else with its own, else with a first number.</summary>
    public JsonObject Reveal(JsonObject element, JsonObject? replaced)
    {
        var revealed = element.DeepClone().AsObject();
        Replace(revealed, (replaced?[Hidden] ?? element[Hidden]) is { } word ? JsonTree.TextOf(word) : "1");
        return revealed;
    }

    // Returns the word that was there; null for none.
    private string? Replace(JsonObject element, string word)
    {
        if (JsonTree.TextOf(JsonTree.At(element, When.Field.Segments)) != When.Value) return null;
        string? former = null;
        foreach (var text in JsonTree.AllAt(element, Field.Segments).OfType<JsonValue>().ToList())
        {
            var words = JsonTree.TextOf(text).Split(' ');
            if (words.Length < Number) continue;
            (former, words[Number - 1]) = (words[Number - 1], word);
            JsonNode replacement = string.Join(' ', words);
            if (text.Parent is JsonArray list) list[text.GetElementIndex()] = replacement;
            else text.Parent![text.GetPropertyName()] = replacement;
        }

        return former;
    }
}
