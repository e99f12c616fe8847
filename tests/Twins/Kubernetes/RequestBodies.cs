using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Applications.Kubernetes;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace Cheops.Tests.Twins.Kubernetes;

/// <summary>Decodes the bodies of writes by their media types.</summary>
internal static class RequestBodies
{
    /// <summary>The object of a POST or PUT. Of one in protobuf only the names are read.</summary>
    public static JsonObject ObjectOf(KubeRequest request) => request.ContentType switch
    {
        KubeRequest.Json or "" => Parse<JsonObject>(request.Body),
        KubeRequest.Protobuf => NamesOf(KubernetesObject.Read(Encoding.Latin1.GetBytes(request.Body))!),
        _ => throw Unsupported(),
    };

    /// <summary>What a PATCH makes of a document. Strategic patches and applies merge as merge patches do: they replace lists.</summary>
    public static JsonObject Patched(KubeRequest request, ResourceType type, JsonObject document) => request.ContentType switch
    {
        KubeRequest.JsonPatch => Patches.ApplyJsonPatch(document, Parse<JsonArray>(request.Body)),
        KubeRequest.MergePatch => Patches.Merge(document, Parse<JsonObject>(request.Body)),
        KubeRequest.StrategicPatch when !type.Has(Traits.Custom) => Patches.Merge(document, Parse<JsonObject>(request.Body)),
        KubeRequest.ApplyPatch => Patches.Merge(document, ManifestOf(request)),
        _ => throw Unsupported(),
    };

    /// <summary>The object of a server-side apply.</summary>
    public static JsonObject ManifestOf(KubeRequest request)
    {
        if (request.Query("fieldManager").Length == 0)
            throw StatusException.Of(422, "fieldManager: Required value: is required for apply patch");
        var yaml = new YamlStream();
        yaml.Load(new StringReader(request.Body));

        // Through text, so that its numbers can be read as any type.
        return Parse<JsonObject>(JsonOf(yaml.Documents[0].RootNode)!.ToJsonString());
    }

    private static T Parse<T>(string body)
        where T : JsonNode
    {
        try
        {
            return JsonNode.Parse(body) as T ?? throw StatusException.Of(400, "the body has another shape than its media type");
        }
        catch (JsonException e)
        {
            throw StatusException.Of(400, e.Message);
        }
    }

    private static StatusException Unsupported() => StatusException.Of(415, "the body of the request was in an unknown format");

    private static JsonObject NamesOf(KubernetesObject head) =>
        new() { ["metadata"] = new JsonObject { ["name"] = head.Name, ["generateName"] = head.GenerateName } };

    private static JsonNode? JsonOf(YamlNode node) => node switch
    {
        YamlMappingNode map => new JsonObject(map.Select(member => KeyValuePair.Create($"{member.Key}", JsonOf(member.Value)))),
        YamlSequenceNode list => new JsonArray([.. list.Select(JsonOf)]),
        YamlScalarNode { Style: ScalarStyle.Plain, Value: { } plain } => ValueOf(plain),
        _ => ((YamlScalarNode)node).Value,
    };

    private static JsonNode? ValueOf(string plain)
    {
        if (plain is "" or "~" or "null") return null;
        if (bool.TryParse(plain, out var truth)) return truth;
        return long.TryParse(plain, CultureInfo.InvariantCulture, out var number) ? number : plain;
    }
}
