using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Cheops.Agent.Profiles.Inference;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;
using YamlDotNet.RepresentationModel;

namespace Cheops.Agent.Cli.Named;

/// <summary>A YAML file of a client as it stands there: its text, what that says, and from where to where each part reaches.</summary>
internal sealed class YamlText
{
    // What !!str stands for.
    private static readonly TagName TextTag = new("tag:yaml.org,2002:str");

    private readonly Dictionary<(YamlNodeType Kind, long Start), long> _ends;

    private YamlText(string text, YamlMappingNode root) => (Text, Root, _ends) = (text, root, EndsIn(text));

    public string Text { get; }

    public YamlMappingNode Root { get; }

    /// <summary>Reads one.</summary>
    /// <exception cref="FormatException">It is no YAML, or no mapping; the message says where.</exception>
    public static YamlText Parse(string text)
    {
        if (text.Replace("\r\n", "", StringComparison.Ordinal).Contains('\r', StringComparison.Ordinal))
            throw new FormatException("its lines end with CR alone; save it with LF, as Linux does");
        try
        {
            var stream = new YamlStream();
            using var reader = new StringReader(text);
            stream.Load(reader);
            return stream.Documents switch
            {
                [] => new YamlText(text, []),
                [{ RootNode: YamlMappingNode root }] => new YamlText(text, root),
                [_] => throw new FormatException("it holds no fields, such as 'name: value'"),
                _ => throw new FormatException("it holds several documents, of which clients read one"),
            };
        }
        catch (YamlException e)
        {
            throw new FormatException(
                YamlJson.SlipIn(text) ?? $"it is not YAML at line {e.Start.Line}, column {e.Start.Column}: {e.Message}", e);
        }
        catch (InvalidOperationException e)
        {
            throw new FormatException(YamlJson.SlipIn(text) ?? "it is not YAML", e);
        }
    }

    /// <summary>Where a part ends: behind its last character, before comments and spaces that follow.</summary>
    public int EndOf(YamlNode node) => (int)_ends.GetValueOrDefault((node.NodeType, node.Start.Index), node.End.Index);

    /// <summary>Whether a list or mapping stands in brackets, as in JSON.</summary>
    public bool IsInBrackets(YamlNode node) => (int)node.Start.Index < Text.Length && Text[(int)node.Start.Index] is '[' or '{';

    /// <summary>The beginning of the next line.</summary>
    public int LineAfter(int at) =>
        at > 0 && Text[at - 1] == '\n' ? at : Text.IndexOf('\n', at) is >= 0 and var end ? end + 1 : Text.Length;

    /// <summary>The beginning of the line.</summary>
    public int LineOf(int at) => at == 0 ? 0 : Text.LastIndexOf('\n', at - 1) + 1;

    /// <summary>The value of a field, also when <c>&lt;&lt;: *other</c> brings it; null for none.</summary>
    public static YamlNode? ValueOf(YamlNode? mapping, string field)
    {
        if (mapping is not YamlMappingNode fields) return null;
        return OwnValueOf(fields, field) ?? OwnValueOf(fields, "<<") switch
        {
            YamlSequenceNode several => several.Select(one => ValueOf(one, field)).FirstOrDefault(one => one is not null),
            var merged => ValueOf(merged, field),
        };
    }

    /// <summary>The value of a field that the mapping has itself; null for none.</summary>
    public static YamlNode? OwnValueOf(YamlMappingNode mapping, string field) =>
        mapping.Children.TryGetValue(new YamlScalarNode(field), out var value) ? value : null;

    /// <summary>The value of a field that is a text; empty for none.</summary>
    public static string TextOf(YamlNode? mapping, string field) =>
        ValueOf(mapping, field) is YamlScalarNode scalar && !IsNull(scalar) ? scalar.Value! : "";

    /// <summary>The value of a field that is a list; empty for none.</summary>
    public static IEnumerable<YamlNode> ListOf(YamlNode? mapping, string field) => ValueOf(mapping, field) as YamlSequenceNode ?? [];

    /// <summary>Whether a value says that there is none.</summary>
    public static bool IsNull(YamlNode node) =>
        node is YamlScalarNode { Style: ScalarStyle.Plain or ScalarStyle.Any, Value: null or "" or "~" or "null" or "Null" or "NULL" };

    /// <summary>What an entry of a list is called: an entry that is a text, by itself.</summary>
    public static string NameOf(YamlNode entry) => entry is YamlScalarNode scalar ? scalar.Value ?? "" : TextOf(entry, "name");

    /// <summary>A text that no reader of YAML takes for a number, a time or a truth.</summary>
    public static YamlScalarNode Scalar(string value) => new(value)
    {
        Style = value.Length > 3 && char.IsAsciiLetter(value[0])
            && value.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '.' or '+' or '/' or '@')
            && value.ToLowerInvariant() is not ("true" or "false" or "null")
            ? ScalarStyle.Plain : ScalarStyle.DoubleQuoted,
    };

    /// <summary>
    /// The same again, for another place; what it refers to by <c>*name</c> is in it. No tag is: quotes tell a text from all else.
    /// </summary>
    public static YamlNode Copy(YamlNode node)
    {
        switch (node)
        {
            case YamlScalarNode scalar:
                return new YamlScalarNode(scalar.Value)
                {
                    Style = scalar.Tag.IsEmpty ? scalar.Style : scalar.Tag == TextTag ? ScalarStyle.DoubleQuoted : ScalarStyle.Plain,
                };
            case YamlSequenceNode sequence:
                return new YamlSequenceNode(sequence.Select(Copy));
            default:
                var copy = new YamlMappingNode();
                foreach (var (key, value) in ((YamlMappingNode)node).Children) copy.Add(Copy(key), Copy(value));
                return copy;
        }
    }

    /// <summary>Writes a list or mapping in lines of their own.</summary>
    /// <param name="node">What to write.</param>
    /// <param name="indent">The spaces before each line.</param>
    public static string InLines(YamlNode node, int indent)
    {
        using var text = new StringWriter(CultureInfo.InvariantCulture) { NewLine = "\n" };
        new YamlStream(new YamlDocument(node))
            .Save(new Emitter(text, new EmitterSettings(2, int.MaxValue, false, 1024)), assignAnchors: false);
        var lines = text.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line != "...");
        return string.Concat(lines.Select(line => $"{new string(' ', indent)}{line}\n"));
    }

    /// <summary>Writes a part as JSON, which may stand wherever brackets do.</summary>
    public static string InBrackets(YamlNode node) => node switch
    {
        YamlSequenceNode sequence => $"[{string.Join(", ", sequence.Select(InBrackets))}]",
        YamlMappingNode mapping =>
            $"{{{string.Join(", ", mapping.Children.Select(field => $"{InBrackets(field.Key)}: {InBrackets(field.Value)}"))}}}",
        YamlScalarNode { Style: ScalarStyle.Plain, Value: "true" or "false" } truth => truth.Value!,
        _ => $"\"{JsonEncodedText.Encode(((YamlScalarNode)node).Value ?? "", JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"",
    };

    // The parser tells where lists and mappings begin, and where texts and brackets end.
    private static Dictionary<(YamlNodeType, long), long> EndsIn(string text)
    {
        var ends = new Dictionary<(YamlNodeType, long), long>();
        var open = new Stack<(YamlNodeType Kind, long Start)>();
        var end = 0L;
        using var reader = new StringReader(text);
        for (var parser = new Parser(reader); parser.MoveNext();)
        {
            var current = parser.Current!;
            switch (current)
            {
                case MappingStart or SequenceStart:
                    open.Push((current is MappingStart ? YamlNodeType.Mapping : YamlNodeType.Sequence, current.Start.Index));
                    break;
                case MappingEnd or SequenceEnd:
                    var ended = open.Pop();

                    // Of brackets, the parser tells the last one's own place.
                    if (text[(int)ended.Start] is '[' or '{') end = current.End.Index + 1;
                    ends[ended] = end;
                    break;
                case YamlDotNet.Core.Events.Scalar or AnchorAlias:
                    end = Math.Max(end, current.End.Index);
                    break;
            }
        }

        return ends;
    }
}
