using System.Text.Json.Nodes;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;

namespace Cheops.Agent.Replication.Documents;

/// <summary>
/// Lets parts and states merge like fields: a flavor's extra specs, an image's tags, its being deactivated. Each element is one value, and
/// the profile's <c>copy</c> has the requests that write it.
/// </summary>
internal static class PartFields
{
    /// <summary>The value of <see cref="FieldPointer.PartsMember"/>.</summary>
    public static JsonObject Of(DocumentShape shape, ResourceContent content)
    {
        var all = new JsonObject();
        foreach (var part in shape.Parts)
        {
            // An element is known by the members that its removal names.
            var key = part.Fields.RemoveAll(name => !part.Remove.Any(request => Names(request, name)));
            var elements = new JsonObject();
            foreach (var element in content.ElementsOf(part))
            {
                var kept = new JsonObject();
                foreach (var (name, value) in element)
                {
                    if (part.Fields.Any(field => field.Split('.')[0] == name) || part.Add.Any(request => Names(request, name)))
                        kept[name] = value?.DeepClone();
                }

                var names = (key.IsEmpty ? part.Fields : key).Select(name => element[name] ?? JsonTree.At(element, name.Split('.')));
                elements[string.Join(',', names.Select(JsonTree.TextOf))] = new JsonArray(kept.DeepClone(), null);
            }

            if (elements.Count > 0) all[part.Name] = elements;
        }

        foreach (var state in shape.Kind.Copy.States.Where(state => content.Has(state.Value))) all[state.Value.Value] = true;
        return all;
    }

    /// <summary>The element in a part's value. It stands in a list beside a null, so that it is one field.</summary>
    public static JsonNode? ElementIn(JsonNode? value) => value is JsonArray and [JsonObject element, null] ? element : value;

    /// <summary>A content with the parts and states of a document, and all else as in a replica's.</summary>
    public static ResourceContent Wanted(DocumentShape shape, ResourceContent own, JsonObject document)
    {
        var (wanted, parts) = (ResourceContent.Of("{}"u8), document[FieldPointer.PartsMember] as JsonObject ?? []);
        foreach (var part in shape.Kind.Copy.Parts)
        {
            var elements = new JsonArray();
            foreach (var (_, value) in parts[part.Name] as JsonObject ?? []) elements.Add(ElementIn(value)?.DeepClone());
            foreach (var element in shape.Parts.Contains(part) ? [] : own.ElementsOf(part)) elements.Add(element.DeepClone());
            wanted.AddElements(part with { Elements = null }, elements);
        }

        foreach (var state in shape.Kind.Copy.States.Where(state => parts.ContainsKey(state.Value.Value)))
            DocumentEditor.Put(wanted.Item, FieldPointer.Of(state.Value.Field), state.Value.Value);
        return wanted;
    }

    private static bool Names(RequestTemplate request, string member) =>
        (request.Target + request.Body).Contains($"{{{member}}}", StringComparison.Ordinal);
}
