using System.Text.Json;
using Cheops.Agent.Api;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Reference;

/// <summary>Holds real responses to the OpenAPI document. Unlike a client, it accepts no member that a schema does not name.</summary>
internal static class ApiConformance
{
    private static readonly JsonElement Document = JsonElement.Parse(OpenApiDocument.Text);

    /// <summary>Whether the response is from a route, and not the error for a path or method that the API lacks.</summary>
    public static bool IsServed(ApiAnswer response) => response.Problem?.Kind is not ("not-found" or "method-not-allowed");

    public static ApiAnswer Checked(HttpMethod method, string target, ApiAnswer response)
    {
        var (verb, path) = (method.ToString().ToUpperInvariant(), target.Split('?')[0]);
        if (!IsServed(response)) return response;
        var route = ApiRoutes.Find(verb, path);
        Assert.True(route is not null, $"ApiRoutes lacks {verb} {path}, which gets {response.Status} {response.Problem?.Kind}");

        var responses = Document.GetProperty("paths").GetProperty(route.Path).GetProperty(verb.ToLowerInvariant()).GetProperty("responses");
        var described = Resolved(responses.TryGetProperty($"{response.Status}", out var own) ? own : responses.GetProperty("default"));
        var type = response.MediaType.Split(';')[0];
        Assert.True(described.GetProperty("content").TryGetProperty(type, out var media), $"{verb} {path}: {response.Status} {type}");
        if (!type.EndsWith("json", StringComparison.Ordinal)) return response;
        var errors = string.Join(", ", Errors(JsonElement.Parse(response.Body.Span), media.GetProperty("schema"), "$"));
        Assert.True(errors.Length == 0, $"{verb} {path}: {errors}");
        return response;
    }

    private static JsonElement Resolved(JsonElement node) => node.TryGetProperty("$ref", out var target)
        ? target.GetString()!.Split('/').Skip(1).Aggregate(Document, (parent, name) => parent.GetProperty(name))
        : node;

    private static IEnumerable<string> Errors(JsonElement value, JsonElement schema, string at)
    {
        schema = Resolved(schema);
        if (schema.TryGetProperty("anyOf", out var choices))
            return choices.EnumerateArray().Select(choice => Errors(value, choice, at).ToList()).MinBy(errors => errors.Count)!;
        return (schema.GetProperty("type").GetString(), value.ValueKind) switch
        {
            ("object", JsonValueKind.Object) => MemberErrors(value, schema, at),
            ("array", JsonValueKind.Array) => value.EnumerateArray().SelectMany(one => Errors(one, schema.GetProperty("items"), at + "[]")),
            ("integer", JsonValueKind.Number) when value.TryGetInt64(out _) => [],
            ("string", JsonValueKind.String) or ("number", JsonValueKind.Number) or ("null", JsonValueKind.Null) => [],
            ("boolean", JsonValueKind.True or JsonValueKind.False) => [],
            var (type, kind) => [$"{at} is {kind}, not {type}"],
        };
    }

    private static IEnumerable<string> MemberErrors(JsonElement value, JsonElement schema, string at)
    {
        if (schema.TryGetProperty("additionalProperties", out var each))
            return value.EnumerateObject().SelectMany(member => Errors(member.Value, each, $"{at}.{member.Name}"));
        var missing = schema.GetProperty("required").EnumerateArray().Where(name => !value.TryGetProperty(name.GetString()!, out _));
        return missing.Select(name => $"{at}.{name} is missing").Concat(value.EnumerateObject().SelectMany(member =>
            schema.GetProperty("properties").TryGetProperty(member.Name, out var own)
                ? Errors(member.Value, own, $"{at}.{member.Name}")
                : [$"{at}.{member.Name} is not described"]));
    }
}
