using System.Collections.Immutable;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Translation.Documents;

/// <summary>
/// The paths of fields: JSON Pointers (RFC 6901) with four more kinds of segment. <c>~kNAME=JSON</c> is the element of a list with that
/// key, <c>~o</c> is the order of a list, <c>~e</c> says that a list or an object is empty, and <c>~pTEXT</c> is what no document shows.
/// </summary>
internal static class FieldPointer
{
    public const string Order = "/~o";

    public const string Empty = "/~e";

    /// <summary>The member in which a document has the parts and states that the profile's <c>copy</c> describes.</summary>
    public const string PartsMember = "cheops:parts";

    /// <summary>The path of a profile's field that leads through no list.</summary>
    public static string Of(FieldPath field) => field.Segments.Aggregate("", Member);

    public static string Member(string path, string name) => $"{path}/{Escape(name)}";

    public static string ElementSegment(string key, JsonNode value) => $"~k{Escape(key)}={Escape(value.ToJsonString())}";

    /// <summary>The path for a name, or for a path below the item. That keeps its levels, since a PUT replaces what is below it.</summary>
    public static string Opaque(string name) => "/~p" + (name.StartsWith('/')
        ? "~1" + string.Join('/', name[1..].Split('/').Select(Escape))
        : Escape(name));

    public static bool IsOpaque(string path) => path.StartsWith("/~p", StringComparison.Ordinal);

    public static bool IsPart(string path) => IsBelow(path, "/" + PartsMember);

    public static bool IsElement(string segment) => segment.StartsWith("~k", StringComparison.Ordinal);

    /// <summary>The name of the key in an element's segment, and its JSON text.</summary>
    public static string[] KeyOf(string segment) => Unescape(segment[2..]).Split('=', 2) is [_, _] key ? key : ["", "null"];

    public static string[] Segments(string path) => path.Split('/')[1..];

    /// <summary>The names and indexes in a plain JSON Pointer.</summary>
    public static string[] Names(string path) => Array.ConvertAll(Segments(path), Unescape);

    public static string Parent(string path) => path[..Math.Max(0, path.LastIndexOf('/'))];

    /// <summary>The lists through whose elements a path leads.</summary>
    public static IEnumerable<string> ListsAbove(string path)
    {
        for (var at = 0; (at = path.IndexOf("/~k", at + 1, StringComparison.Ordinal)) > 0;) yield return path[..at];
    }

    public static bool IsInElement(string path) => path.Contains("/~k", StringComparison.Ordinal);

    public static string LastSegment(string path) => path[(path.LastIndexOf('/') + 1)..];

    public static string LastName(string path) => Unescape(LastSegment(path));

    public static bool IsBelow(string path, string above) =>
        path.Length > above.Length && path[above.Length] == '/' && path.StartsWith(above, StringComparison.Ordinal);

    /// <summary>Whether a path leads through a member of an object at another, and not through a list there.</summary>
    public static bool IsInMemberOf(string path, string above) =>
        IsBelow(path, above) && path.AsSpan(above.Length + 1) is not ['~', 'k' or 'o' or 'e', ..];

    public static bool IsWithin(string path, string above) => path == above || IsBelow(path, above);

    public static bool Overlap(string one, string other) => IsWithin(one, other) || IsBelow(other, one);

    /// <summary>Whether a path is at or below one of a profile's fields.</summary>
    public static bool IsAmong(string path, ImmutableArray<FieldPath> fields)
    {
        foreach (var field in fields)
        {
            if (IsAtOrBelow(path, field)) return true;
        }

        return false;
    }

    private static bool IsAtOrBelow(string path, FieldPath field)
    {
        var start = path.IndexOf('/', StringComparison.Ordinal) + 1;
        foreach (var wanted in field.Segments)
        {
            if (start == 0) return false;
            var end = path.IndexOf('/', start);
            var segment = path.AsSpan(start, (end < 0 ? path.Length : end) - start);
            if (!FieldPath.Covers(wanted, segment.Contains('~') ? Unescape(segment.ToString()) : segment)) return false;
            start = end + 1;
        }

        return true;
    }

    /// <summary>A path for people, such as <c>spec.containers[name=web].image</c>.</summary>
    public static string Display(string path)
    {
        if (IsOpaque(path)) return path.Length == 3 ? "(content)" : Unescape(path[3..]);

        var text = new StringBuilder();
        foreach (var segment in Segments(path).AsSpan(IsPart(path) ? 1 : 0))
        {
            text.Append(IsElement(segment) && KeyOf(segment) is var key ? $"[{key[0]}={JsonTree.TextOf(Field.Parse(key[1]))}]"
                : segment.Contains('.', StringComparison.Ordinal) ? $"['{Unescape(segment)}']"
                : text.Length == 0 ? Unescape(segment)
                : $".{Unescape(segment)}");
        }

        return text.ToString();
    }

    public static string Unescape(string segment) => !segment.Contains('~', StringComparison.Ordinal)
        ? segment
        : segment.Replace("~1", "/", StringComparison.Ordinal).Replace("~0", "~", StringComparison.Ordinal);

    private static string Escape(string name) => !name.AsSpan().ContainsAny('~', '/')
        ? name
        : name.Replace("~", "~0", StringComparison.Ordinal).Replace("/", "~1", StringComparison.Ordinal);
}
