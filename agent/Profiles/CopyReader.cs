using System.Collections.Immutable;
using System.Text.Json;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Profiles;

/// <summary>Reads the member <c>copy</c> of a resource.</summary>
/// <remarks>
/// <code>
/// copy    = { "refused"?: text, "refusedWith"?: [field=value], "fields"?: [field], "compares"?: [field], "headers"?: { name: text },
///             "holdsData"?: flag, "user"?: field,
///             "parts"?: { name: part }, "states"?: { field=value: { "enter": [request], "leave": [request] } } }
/// part    = { "read"?: target, "when"?: field=value, "elements"?: field, "fields": [name], "resource"?: name,
///             "add"?: [request], "remove"?: [request] }
/// request = "METHOD target" | { "send": "METHOD target", "body"?: any, "unless"?: name=value }
/// </code>
/// </remarks>
internal static class CopyReader
{
    private const string ANamedField = "a field by names alone, such as flavor.name";
    private const string AValue = "a field with a value, such as status=closed";
    private const string ATarget = "a path that begins with / or with {item}, such as {item}/members";

    /// <returns>Null when the resource has no such member.</returns>
    public static CopyProfile? Read(ProfileObject resource, CopyProfile defaults, List<ProfileMistake> mistakes)
    {
        if (resource.Object("copy") is not { } document) return null;
        var copy = new CopyProfile
        {
            Refused = document.Text("refused") ?? "",
            RefusedWith = document.Each("refusedWith", FieldValue.Parse, AValue),
            HoldsData = document.Has("holdsData") ? document.Flag("holdsData") : defaults.HoldsData is false ? false : null,
            Fields = document.Each("fields", NamedField, ANamedField),
            Compares = document.Each("compares", NamedField, ANamedField),
            Headers = ReadHeaders(document.Object("headers")),
            User = One(document, "user", NamedField, ANamedField),
            Parts = [.. ObjectsIn(document, "parts", mistakes).Select(part => ReadPart(part.Key, part.Value, mistakes))],
            States =
            [
                .. ObjectsIn(document, "states", mistakes)
                    .Select(state => ReadState(state.Key, state.Value, mistakes)).OfType<StateProfile>(),
            ],
        };
        document.Done();
        return copy;
    }

    private static Dictionary<string, ProfileObject> ObjectsIn(ProfileObject document, string member, List<ProfileMistake> mistakes)
    {
        var objects = new Dictionary<string, ProfileObject>();
        foreach (var (name, value, path) in document.Object(member)?.Members ?? []) objects[name] = new(value, path, mistakes);
        return objects;
    }

    private static string ReadHeaders(ProfileObject? headers)
    {
        var lines = "";
        foreach (var (name, element, path) in headers?.Members ?? [])
        {
            if (headers!.TextOf(element, path) is not { } value) continue;
            if (name.Length > 0 && name.All(static c => c == '-' || char.IsAsciiLetterOrDigit(c)) && value.All(IsPrintable))
                lines += $"{name}: {value}\r\n";
            else
                headers.Mistake(path, "a header has a name of letters, digits and dashes, and a value of printable ASCII");
        }

        return lines;
    }

    private static PartProfile ReadPart(string name, ProfileObject document, List<ProfileMistake> mistakes)
    {
        var part = new PartProfile(
            name,
            One(document, "read", static text => Request($"GET {text}"), ATarget),
            One(document, "elements", NamedField, ANamedField),
            document.Texts("fields"),
            ReadRequests(document, "add", mistakes),
            ReadRequests(document, "remove", mistakes))
        {
            When = One(document, "when", FieldValue.Parse, AValue),
            Resource = document.Text("resource") ?? "",
        };
        if (part.Fields.IsEmpty) document.Mistake(document.Path, "'fields' is missing: the members of an element that are compared");
        if (!document.Has("read") && !document.Has("elements")) document.Mistake(document.Path, "'read' or 'elements' is missing");
        document.Done();
        return part;
    }

    private static StateProfile? ReadState(string name, ProfileObject document, List<ProfileMistake> mistakes)
    {
        var (enter, leave) = (ReadRequests(document, "enter", mistakes), ReadRequests(document, "leave", mistakes));
        document.Done();
        if (FieldValue.Parse(name) is { } value) return new(value, enter, leave);
        document.Mistake(document.Path, $"'{name}' is not {AValue}");
        return null;
    }

    private static ImmutableArray<RequestTemplate> ReadRequests(ProfileObject document, string member, List<ProfileMistake> mistakes)
    {
        var requests = ImmutableArray.CreateBuilder<RequestTemplate>();
        if (!document.Has(member)) return [];
        var (value, path) = (ValueOf(document, member), document.PathOf(member));
        var count = value.ValueKind == JsonValueKind.Array ? value.GetArrayLength() : -1;
        for (var at = 0; at < Math.Abs(count); at++)
        {
            if (ReadRequest(document, count < 0 ? value : value[at], count < 0 ? path : $"{path}[{at}]", mistakes) is { } request)
                requests.Add(request);
        }

        return requests.ToImmutable();
    }

    private static RequestTemplate? ReadRequest(ProfileObject owner, JsonElement element, string path, List<ProfileMistake> mistakes)
    {
        var document = element.ValueKind == JsonValueKind.Object ? new ProfileObject(element, path, mistakes) : null;
        var line = document is null ? owner.TextOf(element, path) : document.Text("send", required: true);
        var request = line is null ? null : Request(line);
        if (line is not null && request is null) owner.Mistake(path, $"'{line}' is not a method and {ATarget}");
        if (document is null) return request;

        var body = document.Has("body") ? ValueOf(document, "body").GetRawText() : "";
        if (body.Length > 0 && JsonTree.TryParse(System.Text.Encoding.UTF8.GetBytes(body)) is null)
            document.Mistake(document.PathOf("body"), "a body is plain JSON, without comments and trailing commas");
        var unless = One(document, "unless", FieldValue.Parse, AValue);
        document.Done();
        return request is null ? null : request with { Body = body, Unless = unless };
    }

    private static RequestTemplate? Request(string line) =>
        line.Split(' ') is [{ Length: > 0 } method, var target] && method.All(char.IsAsciiLetterUpper) && target.All(IsPrintable)
        && (target.StartsWith('/') || target.StartsWith(RequestTemplate.Item, StringComparison.Ordinal))
            ? new(method, target, "", null)
            : null;

    private static JsonElement ValueOf(ProfileObject document, string member)
    {
        foreach (var (name, value, _) in document.Members)
        {
            if (name == member) return value;
        }

        return default;
    }

    private static T? One<T>(ProfileObject document, string member, Func<string, T?> parse, string expected) where T : class
    {
        if (document.Text(member) is not { } text) return null;
        var value = parse(text);
        if (value is null) document.Mistake(document.PathOf(member), $"'{text}' is not {expected}");
        return value;
    }

    private static FieldPath? NamedField(string text) =>
        FieldPath.Parse(text) is { } field && !field.Segments.Any(name => name == FieldPath.Each || FieldPath.IsFamily(name))
            ? field
            : null;

    private static bool IsPrintable(char c) => c is >= ' ' and <= '~';
}
