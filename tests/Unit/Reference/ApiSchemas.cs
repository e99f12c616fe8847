using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Cheops.Agent.Api.Contracts;

namespace Cheops.Tests.Unit.Reference;

/// <summary>JSON schemas of the API's records, from the serializer's own metadata and the records' documentation comments.</summary>
internal sealed class ApiSchemas
{
    private static readonly Dictionary<string, XElement?> Summaries = XDocument
        .Load(Path.ChangeExtension(typeof(ApiBody).Assembly.Location, "xml"), LoadOptions.PreserveWhitespace).Descendants("member")
        .Where(member => member.Attribute("name")!.Value.Contains(typeof(ApiBody).Namespace!, StringComparison.Ordinal))
        .ToDictionary(member => member.Attribute("name")!.Value, member => member.Element("summary"));

    private static readonly Dictionary<Type, string> Primitives = new()
    {
        [typeof(string)] = "string",
        [typeof(bool)] = "boolean",
        [typeof(long)] = "integer",
        [typeof(double)] = "number",
    };

    /// <summary>The schema of each record that was referred to, by its name.</summary>
    public SortedDictionary<string, JsonObject> Named { get; } = new(StringComparer.Ordinal);

    public static JsonObject Reference(string name) => new() { ["$ref"] = $"#/components/schemas/{name}" };

    public JsonObject Of(Type type)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if (Primitives.TryGetValue(type, out var primitive)) return new() { ["type"] = primitive };
        if (type == typeof(DateTimeOffset)) return new() { ["type"] = "string", ["format"] = "date-time" };
        if (type == typeof(SecondsAgo)) return OrNull(Of(typeof(double)));
        var info = ApiJsonContext.Default.GetTypeInfo(type)!;
        if (info.Kind == JsonTypeInfoKind.Enumerable) return new() { ["type"] = "array", ["items"] = Of(info.ElementType!) };
        if (info.Kind == JsonTypeInfoKind.Dictionary)
            return new() { ["type"] = "object", ["additionalProperties"] = Of(info.ElementType!) };
        if (Named.TryAdd(type.Name, Described(new() { ["type"] = "object" }, $"T:{type.FullName}"))) AddMembers(Named[type.Name], info);
        return Reference(type.Name);
    }

    private void AddMembers(JsonObject schema, JsonTypeInfo info)
    {
        var (members, required) = (new JsonObject(), new JsonArray());
        foreach (var member in info.Properties)
        {
            var property = (PropertyInfo)member.AttributeProvider!;
            var ignored = property.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition;
            var value = ignored == JsonIgnoreCondition.Never ? OrNull(Of(member.PropertyType)) : Of(member.PropertyType);
            members[member.Name] = Described(value, $"P:{property.DeclaringType!.FullName}.{property.Name}");
            if (ignored == JsonIgnoreCondition.Never || (ignored is null && !member.IsGetNullable)) required.Add((JsonNode)member.Name);
        }

        (schema["properties"], schema["required"]) = (members, required);
    }

    private static JsonObject OrNull(JsonObject schema) =>
        new() { ["anyOf"] = new JsonArray(schema, new JsonObject { ["type"] = "null" }) };

    private static JsonObject Described(JsonObject schema, string id)
    {
        if (Summaries.GetValueOrDefault(id) is { } summary)
            schema["description"] = Regex.Replace(string.Concat(summary.Nodes().Select(Markdown)), @"\s+", " ").Trim();
        return schema;
    }

    private static string Markdown(XNode node) => node switch
    {
        XElement element when element.Attribute("cref") is { } see =>
            $"`{JsonNamingPolicy.CamelCase.ConvertName(see.Value.Split('.')[^1])}`",
        XElement element => $"`{element.Value}`",
        _ => ((XText)node).Value,
    };
}
