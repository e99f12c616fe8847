using System.Buffers;
using System.Text;
using System.Text.Json;
using Cheops.Proto;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Cheops.Agent.Profiles.Inference;

/// <summary>
/// Turns a YAML document into JSON: what OpenAPI documents are made of (texts, true and false, lists, mappings), with anchors and merge
/// keys.
/// </summary>
/// <remarks>Numbers become texts: nobody here counts with them, and <c>1.10</c> stays what it was.</remarks>
internal sealed class YamlJson
{
    private const int DepthMax = 128;
    private const string MergeKey = "<<";

    private readonly Parser _parser;
    private readonly Dictionary<AnchorName, object?> _anchors = [];

    private YamlJson(TextReader text) => _parser = new Parser(text);

    /// <summary>Converts a document.</summary>
    /// <param name="yaml">The document in UTF-8; of several in one file, the first.</param>
    /// <exception cref="FormatException">It is not YAML, or too large; the message names the line.</exception>
    public static ReadOnlyMemory<byte> Convert(ReadOnlyMemory<byte> yaml)
    {
        var written = Encoding.UTF8.GetString(yaml.Span);
        try
        {
            using var text = new StringReader(written);
            var root = new YamlJson(text).ReadDocument();
            var buffer = new ArrayBufferWriter<byte>(yaml.Length + 1024);
            using var json = new Utf8JsonWriter(buffer, new JsonWriterOptions { MaxDepth = 2 * DepthMax });
            Write(json, root, depth: 0);
            json.Flush();
            return buffer.WrittenMemory;
        }
        catch (YamlException e)
        {
            throw new FormatException(
                SlipIn(written) ?? $"the document is not YAML at line {e.Start.Line}, column {e.Start.Column}: {e.Message}", e);
        }
        catch (InvalidOperationException e)
        {
            // So the parser says of some texts that it cannot read on.
            throw new FormatException(SlipIn(written) ?? "the document is not YAML", e);
        }
    }

    /// <summary>
    /// The slip in a text that is not YAML, in words for its writer; null for another mistake. What cannot be seen on a screen, or comes
    /// along
    /// when text is copied, the parser finds in another place than the reader would.
    /// </summary>
    internal static string? SlipIn(string yaml)
    {
        foreach (var (index, line) in yaml.Split('\n').Index())
        {
            var text = line.TrimStart(' ');
            if (text.StartsWith('\t') && text.Trim().Length > 0) return $"line {index + 1} is indented with a tab; YAML takes spaces only";
            if (text.Contains('\u00A0', StringComparison.Ordinal))
                return $"line {index + 1} has a no-break space, which YAML treats as a letter; use an ordinary space";
            if (text.StartsWith("```", StringComparison.Ordinal)) return $"line {index + 1} is a Markdown code fence; remove it";
        }

        return null;
    }

    private object? ReadDocument()
    {
        while (Next() is StreamStart or DocumentStart)
        {
            // Only what stands in the document counts.
        }

        return _parser.Current is StreamEnd or DocumentEnd ? null : ReadNode(depth: 0);
    }

    private ParsingEvent Next() => _parser.MoveNext() ? _parser.Current! : throw new FormatException("the document ends too early");

    // Of the event that is current: a text, a list, a dictionary, true, false or null.
    private object? ReadNode(int depth)
    {
        if (depth > DepthMax)
            throw new FormatException($"the document is nested deeper than {DepthMax} levels at line {_parser.Current!.Start.Line}");
        if (_parser.Current is AnchorAlias alias)
            return _anchors.TryGetValue(alias.Value, out var known)
                ? known
                : throw new FormatException($"line {alias.Start.Line} refers to *{alias.Value}, which is not defined before it");
        // The parser leaves out nodes of some texts, such as a key after a tab.
        if (_parser.Current is not NodeEvent { Anchor: var anchor })
            throw new FormatException($"the document is not YAML at line {_parser.Current?.Start.Line}");
        var node = _parser.Current switch
        {
            Scalar scalar => ValueOf(scalar),
            SequenceStart => ReadList(depth),
            _ => ReadMapping(depth),
        };
        if (!anchor.IsEmpty) _anchors[anchor] = node;
        return node;
    }

    private static object? ValueOf(Scalar scalar) => !scalar.IsPlainImplicit ? scalar.Value : scalar.Value switch
    {
        "" or "~" or "null" or "Null" or "NULL" => null,
        "true" or "True" or "TRUE" => true,
        "false" or "False" or "FALSE" => false,
        var text => text,
    };

    private List<object?> ReadList(int depth)
    {
        var list = new List<object?>();
        while (Next() is not SequenceEnd) list.Add(ReadNode(depth + 1));
        return list;
    }

    private Dictionary<string, object?> ReadMapping(int depth)
    {
        var mapping = new Dictionary<string, object?>();
        while (Next() is not MappingEnd)
        {
            if (_parser.Current is not Scalar key)
                throw new FormatException($"line {_parser.Current!.Start.Line} has a key that is not a string");
            Next();
            if (!mapping.TryAdd(key.Value, ReadNode(depth + 1)))
                throw new FormatException($"line {key.Start.Line}: '{key.Value}' occurs twice");
        }

        // What the mapping says itself comes before what is merged into it, and the first merged before the next.
        if (!mapping.Remove(MergeKey, out var merged)) return mapping;
        foreach (var other in (merged as List<object?> ?? [merged]).OfType<Dictionary<string, object?>>())
        {
            foreach (var (name, value) in other) mapping.TryAdd(name, value);
        }

        return mapping;
    }

    // Aliases of aliases may come to any size.
    private static void Write(Utf8JsonWriter json, object? node, int depth)
    {
        if (json.BytesCommitted + json.BytesPending > 2L * Bounds.OpenApiSizeMax || depth > DepthMax)
            throw new FormatException("the document's aliases (*name) make it too large");
        switch (node)
        {
            case null: json.WriteNullValue(); break;
            case bool truth: json.WriteBooleanValue(truth); break;
            case string text: json.WriteStringValue(text); break;
            case List<object?> list:
                json.WriteStartArray();
                foreach (var one in list) Write(json, one, depth + 1);
                json.WriteEndArray();
                break;
            case Dictionary<string, object?> mapping:
                json.WriteStartObject();
                foreach (var (name, value) in mapping)
                {
                    json.WritePropertyName(name);
                    Write(json, value, depth + 1);
                }

                json.WriteEndObject();
                break;
        }
    }
}
