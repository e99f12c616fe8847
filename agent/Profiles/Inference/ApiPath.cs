using System.Text.Json;

namespace Cheops.Agent.Profiles.Inference;

/// <summary>One path of an OpenAPI document, with its operations.</summary>
internal sealed class ApiPath
{
    /// <summary>The methods that matter to a profile; all but the first change something.</summary>
    public static readonly string[] Methods = ["get", "post", "put", "patch", "delete"];

    /// <summary>A path as the document has it. <paramref name="operations"/> is null for one that the document only names.</summary>
    public ApiPath(string text, JsonElement? operations)
    {
        (Text, Operations) = (text, operations);
        Segments = text.TrimEnd('/').Split('/')[1..];
        Shape = string.Concat(Segments.Select(static segment => IsVariable(segment) ? "/{}" : "/" + segment));
        Words = [.. Segments.Where(static segment => !IsVariable(segment))];
    }

    /// <summary>The path as the document has it.</summary>
    public string Text { get; }

    /// <summary>The object with its operations.</summary>
    public JsonElement? Operations { get; }

    /// <summary>Its segments.</summary>
    public string[] Segments { get; }

    /// <summary>Its segments that are no variables.</summary>
    public string[] Words { get; }

    /// <summary>The path without the names of its variables and a trailing slash: paths of one shape are the same to a service.</summary>
    public string Shape { get; }

    /// <summary>The shape of the path above.</summary>
    public string Above => Shape[..Math.Max(0, Shape.LastIndexOf('/'))];

    /// <summary>Its trailing slash; empty for none.</summary>
    public string Slash => Text.EndsWith('/') ? "/" : "";

    /// <summary>Whether its last segment is a variable.</summary>
    public bool EndsInVariable => Segments.Length > 0 && IsVariable(Segments[^1]);

    /// <summary>The names of its variables.</summary>
    public List<string> Variables => [.. Segments.Where(IsVariable).Select(static segment => segment[1..^1])];

    /// <summary>Whether any of its operations changes something.</summary>
    public bool Changes => Methods.Skip(1).Any(Has);

    /// <summary>Whether the document advises against all of its operations.</summary>
    public bool IsDeprecated => Methods.Any(Has) && Methods.Where(Has).All(method =>
        OpenApiDocument.Member(Operation(method), "deprecated") is { ValueKind: JsonValueKind.True });

    /// <summary>Whether a profile can have it: a variable such as that of <c>{sha}.{format}</c> does not fill its segment.</summary>
    public bool IsTemplate => Words.Length > 0 && Segments.Length - Words.Length < PathMatch.VariableCountMax
        && PathTemplate.Parse("/" + string.Join('/', Words), out _) is { Variables.IsEmpty: true } && !Words.Contains("");

    /// <summary>Whether a segment is one variable and nothing else.</summary>
    public static bool IsVariable(string segment) => segment is ['{', _, .., '}'] && segment.IndexOf('{', 1) < 0;

    /// <summary>The operation of a method in lower case; null for none.</summary>
    public JsonElement? Operation(string method) =>
        OpenApiDocument.Member(Operations, method) is { ValueKind: JsonValueKind.Object } operation ? operation : null;

    /// <summary>Whether it has an operation of a method in lower case.</summary>
    public bool Has(string method) => Operation(method) is not null;

    /// <summary>Whether it continues another path.</summary>
    public bool IsBelow(ApiPath other) => Shape.StartsWith(other.Shape + "/", StringComparison.Ordinal);

    /// <summary>The path as a profile writes it. <paramref name="nameOf"/> names the variables by their index.</summary>
    public string Template(Func<int, string> nameOf)
    {
        var index = 0;
        return string.Concat(Segments.Select(segment => IsVariable(segment) ? $"/{{{nameOf(index++)}}}" : "/" + segment)) + Slash;
    }
}
