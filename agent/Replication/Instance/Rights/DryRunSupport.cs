using System.Collections.Immutable;
using System.Text.Json;

namespace Cheops.Agent.Replication.Instance.Rights;

/// <summary>The requests for which a service's OpenAPI document lists the dry-run parameter.</summary>
internal sealed class DryRunSupport
{
    // DELETE is left out: Kubernetes ignores the query of a DELETE that has a body, and would execute it.
    private static readonly string[] Methods = ["post", "put", "patch"];

    private readonly ImmutableArray<(string Method, string[] Segments)> _requests;

    private DryRunSupport(ImmutableArray<(string Method, string[] Segments)> requests) => _requests = requests;

    public static DryRunSupport None { get; } = new([]);

    /// <summary>Reads an OpenAPI document of version 2 or 3. Any other text lists no request.</summary>
    public static DryRunSupport Parse(ReadOnlyMemory<byte> document, string parameter)
    {
        try
        {
            using var json = JsonDocument.Parse(document);
            var root = json.RootElement;
            if (Member(root, "paths") is not { ValueKind: JsonValueKind.Object } paths) return None;
            return new DryRunSupport(
            [
                .. from path in paths.EnumerateObject()
                   from method in Methods
                   where Member(path.Value, method) is { } request
                       && (Lists(root, request, parameter) || Lists(root, path.Value, parameter))
                   select (method, path.Name.Split('/')),
            ]);
        }
        catch (JsonException)
        {
            return None;
        }
    }

    /// <summary>Whether a request can be dry-run. The path has no query.</summary>
    public bool Supports(string method, string path)
    {
        var segments = path.TrimEnd('/').Split('/');
        return _requests.Any(request =>
            request.Method.Equals(method, StringComparison.OrdinalIgnoreCase) && Matches(request.Segments, segments));
    }

    private static bool Matches(string[] template, string[] segments) =>
        template.Length == segments.Length
        && template.Zip(segments).All(static pair => pair.First == pair.Second || (pair.First.StartsWith('{') && pair.Second.Length > 0));

    private static bool Lists(JsonElement root, JsonElement owner, string parameter) =>
        Member(owner, "parameters") is { ValueKind: JsonValueKind.Array } parameters
        && parameters.EnumerateArray().Any(listed =>
            Member(Dereference(root, listed), "name") is { ValueKind: JsonValueKind.String } name && name.ValueEquals(parameter));

    // A parameter that many requests share is defined once, and they refer to it.
    private static JsonElement? Dereference(JsonElement root, JsonElement element)
    {
        if (Member(element, "$ref") is not { ValueKind: JsonValueKind.String } reference) return element;
        JsonElement? at = root;
        foreach (var name in reference.GetString()!.Split('/').Skip(1)) at = Member(at, name);
        return at;
    }

    private static JsonElement? Member(JsonElement? element, string name) =>
        element is { ValueKind: JsonValueKind.Object } owner && owner.TryGetProperty(name, out var member) ? member : null;
}
