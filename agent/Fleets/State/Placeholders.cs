using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>
/// Replaces <c>${site}</c> and <c>${labels.KEY}</c> in the strings of an override's value. <c>$${</c> stands for <c>${</c>.
/// </summary>
/// <param name="site">The site's name.</param>
/// <param name="labels">Its labels.</param>
internal sealed class Placeholders(string site, Labels labels)
{
    private const string LabelPrefix = "labels.";

    /// <summary>The first placeholder that is none of the two, for a person; null for none.</summary>
    public string? Unknown { get; private set; }

    /// <summary>The first label that the site lacks; null for none.</summary>
    public string? Lacking { get; private set; }

    /// <summary>A copy of a value with the placeholders replaced. The names of members stay.</summary>
    public JsonNode? Fill(JsonNode? value) => value switch
    {
        JsonObject members => new JsonObject(members.Select(one => KeyValuePair.Create(one.Key, Fill(one.Value)))),
        JsonArray list => new JsonArray([.. list.Select(Fill)]),
        JsonValue text when text.GetValueKind() == JsonValueKind.String => JsonValue.Create(Fill(text.GetValue<string>())),
        _ => value?.DeepClone(),
    };

    private string Fill(string text)
    {
        var (filled, from) = (new StringBuilder(), 0);
        while (text.IndexOf("${", from, StringComparison.Ordinal) is >= 0 and var at)
        {
            if (at > from && text[at - 1] == '$')
            {
                filled.Append(text, from, at - from).Append('{');
                from = at + 2;
                continue;
            }

            var end = text.IndexOf('}', at);
            filled.Append(text, from, at - from).Append(ValueOf(end < 0 ? text[at..] : text[at..(end + 1)]));
            from = end < 0 ? text.Length : end + 1;
        }

        return filled.Append(text, from, text.Length - from).ToString();
    }

    private string? ValueOf(string placeholder)
    {
        var name = placeholder is [_, _, .. var inner, '}'] ? inner : "";
        if (name == "site") return site;
        if (name.StartsWith(LabelPrefix, StringComparison.Ordinal) && name[LabelPrefix.Length..] is var key && ScopeParser.IsName(key))
        {
            if (labels[key] is null) Lacking ??= key;
            return labels[key];
        }

        Unknown ??= Printable.Line(Quotes.Cut(placeholder, Bounds.SiteNameLengthMax));
        return null;
    }
}
