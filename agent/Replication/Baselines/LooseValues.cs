using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;

namespace Cheops.Agent.Replication.Baselines;

/// <summary>
/// The values in a list of objects, or in XML, each as a field that is present or absent. A service may reorder such a whole, and add
/// elements and members of its own, so a value has no fixed place there. What a user wrote must still be somewhere in it.
/// </summary>
/// <remarks>
/// A path is that of the whole, <c>~v</c>, the element's name if it has one, the members, and the value's hash.
/// That hash has no key. A value is watched only where a request wrote it, so a service's own elements, such as a zone's serial number,
/// raise no alarm.
/// </remarks>
internal sealed class LooseValues
{
    /// <summary>Most values of a document. A larger one has none.</summary>
    public const int ValuesMax = 32_768;

    /// <summary>Most characters in all their paths.</summary>
    private const int PathsLengthMax = 4 * 1024 * 1024;

    private const string Mark = "~v", NameMember = "name";

    private readonly Dictionary<string, Leaf> _leaves = new(StringComparer.Ordinal);
    private long _pathsLength;

    private bool IsFull => _leaves.Count > ValuesMax || _pathsLength > PathsLengthMax;

    /// <summary>Those of a document's lists.</summary>
    public static IReadOnlyCollection<Leaf> In(JsonObject document)
    {
        if (!HasLists(document)) return [];
        var values = new LooseValues();
        values.AddListsIn("", document);
        return values.IsFull ? [] : values._leaves.Values;
    }

    /// <summary>Those of a representation that is XML, HTML or a JSON list.</summary>
    public static IReadOnlyCollection<Leaf> In(ReadOnlySpan<byte> representation)
    {
        var (values, whole) = (new LooseValues(), FieldPointer.Opaque(""));
        if (JsonTree.TryParse(representation) is JsonArray list) values.AddElements(whole, list);
        else values.AddMarkup(whole + Mark, Encoding.UTF8.GetString(representation));
        return values.IsFull ? [] : values._leaves.Values;
    }

    public static bool IsLoose(string path) => path.Contains(Mark, StringComparison.Ordinal);

    /// <summary>The path of the whole that a value is in; any other path as it is.</summary>
    public static string WholeOf(string path) => path.IndexOf(Mark, StringComparison.Ordinal) is >= 0 and var at ? path[..at] : path;

    /// <summary>The path of the member that has a value, as if the list had keys; any other path as it is.</summary>
    public static string MemberOf(string path) =>
        IsLoose(path) && FieldPointer.LastSegment(path) is ['~', 'v', ..] ? Unmarked(FieldPointer.Parent(path)) : Unmarked(path);

    private static string Unmarked(string path) => path.Replace(Mark, "", StringComparison.Ordinal);

    private static bool HasLists(JsonObject members)
    {
        for (var at = 0; at < members.Count; at++)
        {
            if (members.GetAt(at).Value is var value && (value is JsonArray || (value is JsonObject inner && HasLists(inner)))) return true;
        }

        return false;
    }

    private void AddListsIn(string path, JsonObject members)
    {
        foreach (var (name, value) in members)
        {
            if (IsFull || value is not (JsonObject or JsonArray and [JsonObject, ..])) continue;
            _pathsLength += path.Length + name.Length;
            if (value is JsonArray list) AddElements(FieldPointer.Member(path, name), list);
            else AddListsIn(FieldPointer.Member(path, name), value.AsObject());
        }
    }

    private void AddElements(string whole, JsonArray list)
    {
        foreach (var element in list.TakeWhile(_ => !IsFull))
        {
            var named = (element as JsonObject)?[NameMember] is JsonValue name ? $"/{FieldPointer.ElementSegment(NameMember, name)}" : "";
            Add(whole + Mark + named, "", element);
        }
    }

    private void Add(string path, string name, JsonNode? node)
    {
        _pathsLength += path.Length;
        if (IsFull) return;
        if (node is JsonObject members)
        {
            foreach (var member in members.TakeWhile(_ => !IsFull)) Add(FieldPointer.Member(path, member.Key), member.Key, member.Value);
        }
        else if (node is JsonArray list)
        {
            foreach (var element in list) Add(path, name, element);
        }
        else if (node is not null && JsonTree.TextOf(node) is { Length: > 0 } text)
        {
            path += $"/{Mark}{FieldNames.Of(text).ToString("x", CultureInfo.InvariantCulture)}";
            _leaves[path] = new(path, Field.Quote(text), FieldOwnership.Of(name, FieldContent.Of(node)).IsAny(Leaf.OwnSigns));
        }
    }

    // No parser is needed, and HTML has none: a text belongs to the tag before it. Prefixes of namespaces are a writer's choice.
    private void AddMarkup(string path, string markup)
    {
        foreach (var piece in markup.Split('<').TakeWhile(_ => !IsFull))
        {
            if (piece.Split('>', 2) is not [[not ('/' or '?' or '!'), ..] tag, var text]) continue;
            var name = tag.Split([' ', '\t', '\r', '\n', '/'], 2)[0].Split(':')[^1];
            AddText(path, name, text);
            var quoted = tag.Replace('\'', '"').Split('"');
            for (var at = 1; at < quoted.Length && !IsFull; at += 2)
            {
                var attribute = quoted[at - 1].Split((char[])[' ', '\t', '\r', '\n'])[^1].TrimEnd('=');
                if (!attribute.StartsWith("xmlns", StringComparison.Ordinal))
                    AddText(FieldPointer.Member(path, name), attribute, quoted[at]);
            }
        }
    }

    private void AddText(string path, string name, string text) =>
        Add(FieldPointer.Member(path, name), name, WebUtility.HtmlDecode(text.Trim()));
}
