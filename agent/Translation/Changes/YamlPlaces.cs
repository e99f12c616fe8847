using System.Collections.Immutable;
using System.Text;
using System.Text.Unicode;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Cheops.Agent.Translation.Changes;

/// <summary>Finds the scalars of given fields in a YAML body in memory, so that an edit touches nothing else.</summary>
internal static class YamlPlaces
{
    private const int DepthMax = 128;

    /// <summary>The places in the first document, in its order; null when the body is not YAML in UTF-8.</summary>
    /// <remarks>Fields are named by members alone. A place includes the scalar's quotes, and its tag or anchor.</remarks>
    public static List<ValuePlace>? In(ReadOnlySpan<byte> body, ImmutableArray<FieldPath> fields)
    {
        if (!Utf8.IsValid(body)) return null;
        var mark = body.StartsWith(Encoding.UTF8.Preamble) ? Encoding.UTF8.Preamble.Length : 0;
        var (text, places) = (Encoding.UTF8.GetString(body[mark..]), new List<ValuePlace>());
        try
        {
            using var reader = new StringReader(text);
            var parser = new Parser(reader);
            while (parser.MoveNext() && parser.Current is StreamStart or DocumentStart)
            {
                // Skip to the document's content.
            }

            Find(parser, [.. fields], 0, places);
        }
        catch (Exception e) when (e is YamlException or InvalidOperationException or FormatException)
        {
            return null;
        }

        // The parser counts characters.
        return places.ConvertAll(place => place with { Start = OffsetOf(place.Start), End = OffsetOf(place.End) });

        int OffsetOf(int index) => mark + Encoding.UTF8.GetByteCount(text.AsSpan(0, index));
    }

    // Reads to the end of the parser's current node, which the first 'depth' segments of each of the fields lead to.
    private static void Find(Parser parser, FieldPath[] fields, int depth, List<ValuePlace> places)
    {
        if (depth > DepthMax) throw new FormatException("it is nested too deeply");
        switch (parser.Current)
        {
            case Scalar scalar when Array.Find(fields, one => one.Segments.Length == depth) is { } field:
                places.Add(new ValuePlace(field, (int)scalar.Start.Index, (int)scalar.End.Index));
                break;
            case SequenceStart:
                while (Next(parser) is not SequenceEnd) Find(parser, [], depth + 1, places);
                break;
            case MappingStart:
                while (Next(parser) is not MappingEnd)
                {
                    var name = (parser.Current as Scalar)?.Value ?? throw new FormatException("a key is not a string");
                    Next(parser);
                    var inside = Array.FindAll(fields, one => one.Segments.Length > depth && one.Segments[depth] == name);
                    Find(parser, inside, depth + 1, places);
                }

                break;
        }
    }

    private static ParsingEvent Next(Parser parser) => parser.MoveNext() ? parser.Current! : throw new FormatException("it ends too early");
}
