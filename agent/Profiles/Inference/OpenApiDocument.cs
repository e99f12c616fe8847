using System.Text.Json;
using Cheops.Agent.Translation.Documents;

namespace Cheops.Agent.Profiles.Inference;

/// <summary>A member of a body.</summary>
/// <param name="Name">Its name.</param>
/// <param name="Type">Its JSON type, or the reference of its schema; empty when the document does not say.</param>
/// <param name="Alias">Its name in the service's own code, by which paths may know it; empty for none.</param>
/// <param name="IsReadOnly">Whether only the service sets it.</param>
internal sealed record ApiField(string Name, string Type, string Alias, bool IsReadOnly);

/// <summary>The schema of a body.</summary>
/// <param name="Name">Its reference, or that of a list's elements; empty for a schema that is written in place.</param>
/// <param name="IsList">Whether the body is an array.</param>
/// <param name="Fields">The members of the body, or of its elements.</param>
/// <param name="Required">The names of those that it must have.</param>
internal sealed record ApiBody(string Name, bool IsList, List<ApiField> Fields, List<string> Required)
{
    /// <summary>The member of a name; null for none.</summary>
    public ApiField? Field(string name) => Fields.Find(field => field.Name == name);
}

/// <summary>A variable of a path, as the document describes it. What it does not say is empty.</summary>
internal sealed record ApiVariable(string Name, string Type, string Format, string Description);

/// <summary>Reads an OpenAPI 3 or Swagger 2 document, and hides their differences.</summary>
internal sealed class OpenApiDocument
{
    // References may form a ring.
    private const int ReferencesMax = 8;

    private static readonly string[] Successes = ["201", "200", "202", "2XX", "2xx", "default"];

    private readonly JsonElement _root;

    /// <summary>Reads a document's paths.</summary>
    /// <exception cref="FormatException">It has none, or does not say where they begin.</exception>
    public OpenApiDocument(JsonElement root)
    {
        _root = root;
        if (Member(root, "paths") is not { ValueKind: JsonValueKind.Object } paths)
            throw new FormatException("the document has no 'paths': it is not an OpenAPI document");
        Base = BaseOf(root);
        foreach (var path in paths.EnumerateObject())
        {
            if (path.Name.StartsWith('/')) Paths.Add(new ApiPath(path.Name, Follow(path.Value)));
        }
    }

    /// <summary>What all paths begin with, without a slash at its end.</summary>
    public string Base { get; }

    /// <summary>The paths in the document's order.</summary>
    public List<ApiPath> Paths { get; } = [];

    /// <summary>A member of an object; null when either is not there.</summary>
    public static JsonElement? Member(JsonElement? of, string name) =>
        of is { ValueKind: JsonValueKind.Object } element && element.TryGetProperty(name, out var member) ? member : null;

    /// <summary>Whether an operation may respond with a status code.</summary>
    public static bool Responds(ApiPath path, string method, string status) =>
        Member(Member(path.Operation(method), "responses"), status) is not null;

    /// <summary>The body of an operation's successful response; one without fields when the document describes none.</summary>
    public ApiBody ResponseOf(ApiPath? path, string method)
    {
        var responses = Member(path?.Operation(method), "responses");
        foreach (var status in Successes)
        {
            if (SchemaIn(Follow(Member(responses, status))) is { } schema) return BodyOf(schema);
        }

        return BodyOf(null);
    }

    /// <summary>The body of an operation's request; one without fields when the document describes none.</summary>
    public ApiBody RequestOf(ApiPath? path, string method) =>
        BodyOf(SchemaIn(Follow(Member(path?.Operation(method), "requestBody")) ?? ParameterOf(path, method, "body", null)));

    /// <summary>The variable in which a path ends.</summary>
    public ApiVariable VariableOf(ApiPath path)
    {
        var name = path.Segments[^1][1..^1];
        foreach (var method in ApiPath.Methods)
        {
            if (ParameterOf(path, method, "path", name) is not { } parameter) continue;
            var schema = Follow(Member(parameter, "schema")) ?? parameter;
            return new ApiVariable(name, Text(schema, "type"), Text(schema, "format"), Text(parameter, "description"));
        }

        return new ApiVariable(name, "", "", "");
    }

    private static string Text(JsonElement? of, string name) =>
        Member(of, name) is { ValueKind: JsonValueKind.String } text ? text.GetString()! : "";

    private static string BaseOf(JsonElement root)
    {
        var text = Text(root, "basePath");
        if (text.Contains('{', StringComparison.Ordinal))
            throw new FormatException($"the basePath {text} is a template; take the document that the service serves, or write the path");
        if (text.Length > 0 && text[0] != '/') text = "/" + text;
        if (Member(root, "servers") is { ValueKind: JsonValueKind.Array } servers && servers.GetArrayLength() > 0
            && Member(servers[0], "url") is { ValueKind: JsonValueKind.String } url)
        {
            text = WithDefaults(url.GetString()!, Member(servers[0], "variables"));
            if (text.StartsWith("//", StringComparison.Ordinal)) text = "http:" + text;
            if (Uri.TryCreate(text, UriKind.Absolute, out var absolute) && absolute.Scheme is "http" or "https")
                text = absolute.AbsolutePath;
        }

        text = text.TrimEnd('/');
        return text.StartsWith('/') ? text : "";
    }

    // A server's URL may have variables, each with the value that holds unless somebody chooses another.
    private static string WithDefaults(string url, JsonElement? variables)
    {
        for (var at = url.IndexOf('{', StringComparison.Ordinal); at >= 0; at = url.IndexOf('{', at))
        {
            var end = url.IndexOf('}', at);
            var name = end < 0 ? url[at..] : url[(at + 1)..end];
            var usual = Member(Member(variables, name), "default");
            if (end < 0 || usual is not { ValueKind: JsonValueKind.String or JsonValueKind.Number } value
                || value.ToString().Contains('{', StringComparison.Ordinal))
            {
                throw new FormatException(
                    $"the server's URL {url} has the variable '{name}' without a default; write the URL of the service at servers[0].url");
            }

            url = string.Concat(url.AsSpan(0, at), value.ToString(), url.AsSpan(end + 1));
        }

        return url;
    }

    // OpenAPI 3 has a schema for each media type, Swagger 2 one for the body.
    private static JsonElement? SchemaIn(JsonElement? body)
    {
        if (Member(body, "schema") is { } schema) return schema;
        if (Member(body, "content") is not { ValueKind: JsonValueKind.Object } content) return null;
        foreach (var type in content.EnumerateObject())
        {
            var isJson = type.Name.Contains("json", StringComparison.OrdinalIgnoreCase) || type.Name == "*/*";
            if (isJson && Member(type.Value, "schema") is { } inner) return inner;
        }

        return null;
    }

    // An operation's own parameters come before those of its path.
    private JsonElement? ParameterOf(ApiPath? path, string method, string place, string? name)
    {
        return path?.Operation(method) is { } operation ? In(operation) ?? In(path.Operations) : null;

        JsonElement? In(JsonElement? owner)
        {
            if (Member(owner, "parameters") is not { ValueKind: JsonValueKind.Array } parameters) return null;
            foreach (var written in parameters.EnumerateArray())
            {
                var parameter = Follow(written);
                if (Text(parameter, "in") == place && (name is null || Text(parameter, "name") == name)) return parameter;
            }

            return null;
        }
    }

    private ApiBody BodyOf(JsonElement? schema)
    {
        var elements = Member(Follow(schema), "items");
        var body = new ApiBody(Text(elements ?? schema, "$ref"), elements is not null, [], []);
        Collect(elements ?? schema, body, [], depth: 0);
        return body;
    }

    private void Collect(JsonElement? schema, ApiBody body, HashSet<string> seen, int depth)
    {
        if (schema is null || depth > ReferencesMax) return;
        if (Text(schema, "$ref") is { Length: > 0 } reference)
        {
            if (seen.Add(reference)) Collect(Resolve(reference), body, seen, depth + 1);
            return;
        }

        if (Member(schema, "allOf") is { ValueKind: JsonValueKind.Array } all)
        {
            foreach (var part in all.EnumerateArray()) Collect(part, body, seen, depth + 1);
        }

        if (Member(schema, "required") is { ValueKind: JsonValueKind.Array } required)
        {
            foreach (var name in required.EnumerateArray()) body.Required.Add(name.ToString());
        }

        if (Member(schema, "properties") is not { ValueKind: JsonValueKind.Object } properties) return;
        foreach (var property in properties.EnumerateObject())
        {
            if (body.Field(property.Name) is not null) continue;
            var type = Text(Follow(property.Value), "type");
            if (type is "" or "object") type = Text(property.Value, "$ref");
            var isReadOnly = Member(property.Value, "readOnly") is { ValueKind: JsonValueKind.True };
            body.Fields.Add(new ApiField(property.Name, type, Text(property.Value, "x-go-name"), isReadOnly));
        }
    }

    // What stands in a document's components may itself refer to another one there.
    private JsonElement? Follow(JsonElement? element)
    {
        for (var steps = 0; steps < ReferencesMax && Text(element, "$ref") is { Length: > 0 } reference; steps++)
            element = Resolve(reference);
        return element;
    }

    private JsonElement? Resolve(string reference)
    {
        if (!reference.StartsWith("#/", StringComparison.Ordinal)) return null;
        JsonElement? at = _root;
        foreach (var name in FieldPointer.Names(Uri.UnescapeDataString(reference[1..]))) at = Member(at, name);
        return at;
    }
}
