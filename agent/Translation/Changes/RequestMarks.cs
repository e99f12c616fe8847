using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Text;

namespace Cheops.Agent.Translation.Changes;

/// <summary>
/// Finds the marks by which a request says that it changes nothing (<see cref="ResourceProfile.Never"/>), or that its new resource stays at
/// one site (<see cref="ResourceProfile.StaysHere"/>).
/// </summary>
public static class RequestMarks
{
    /// <summary>Whether a body has a mark that says that the request changes nothing.</summary>
    public static bool AnyIn(ResourceProfile resource, ReadOnlyMemory<byte> body) => AnyIn(resource, resource.Never, body);

    /// <summary>Whether a JSON or binary body has one of the marks. In a list, any element counts.</summary>
    public static bool AnyIn(ResourceProfile resource, ImmutableArray<RequestMark> marks, ReadOnlyMemory<byte> body)
    {
        // Few JSON bodies contain the last name of any mark, so most need no parsing.
        if (resource.Rules.BinaryFormatOf(body.Span) is null && !marks.Any(MayBeIn)) return false;
        var reader = new MarkReader(resource.Rules, marks);
        reader.Feed(body.Span);
        return reader.HasAny || marks.Any(mark => mark is { Field: { } field, Value: null } && Names(body, field));

        bool MayBeIn(RequestMark mark) =>
            mark.Field is { } field && body.Span.IndexOf(Encoding.UTF8.GetBytes(field.Segments.Last(name => name != FieldPath.Each))) >= 0;
    }

    private static bool Names(ReadOnlyMemory<byte> body, FieldPath field)
    {
        try
        {
            using var document = JsonDocument.Parse(body, new JsonDocumentOptions { MaxDepth = Proto.Bounds.JsonDepthMax });
            var element = document.RootElement;
            return field.Segments.All(name => element.ValueKind == JsonValueKind.Object && element.TryGetProperty(name, out element));
        }
        catch (JsonException)
        {
            return false;
        }
    }

    /// <summary>Whether a query, without its question mark, has a mark that says that the request changes nothing.</summary>
    public static bool AnyIn(ResourceProfile resource, string query) => AnyIn(resource.Never, query);

    /// <summary>Whether a query, without its question mark, has one of the marks.</summary>
    public static bool AnyIn(ImmutableArray<RequestMark> marks, string query) =>
        query.Length > 0 && !marks.IsEmpty && query.Split('&').Any(parameter =>
        {
            var at = parameter.IndexOf('=', StringComparison.Ordinal);
            var (name, value) = at >= 0 ? (parameter[..at], parameter[(at + 1)..]) : (parameter, "");
            return marks.Any(mark => mark.Field is null && mark.Name == Decoded(name) && (mark.Value ?? Decoded(value)) == Decoded(value));
        });

    private static string Decoded(string text)
    {
        var bytes = Encoding.UTF8.GetBytes(text);
        return Encoding.UTF8.GetString(PercentEncoding.Decode(bytes, new byte[bytes.Length]));
    }
}
