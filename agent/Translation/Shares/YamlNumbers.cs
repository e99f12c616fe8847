using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using Cheops.Agent.Translation.Json;
using YamlDotNet.Core;
using YamlDotNet.Core.Events;

namespace Cheops.Agent.Translation.Shares;

/// <summary>Changes integers in a YAML document, and keeps all else as it was written.</summary>
internal static class YamlNumbers
{
    private const int DepthMax = 128;

    private sealed record Found(FieldPath Field, int At, string Number);

    /// <summary>Changes the numbers in fields that are named by members alone. A body that is not YAML in UTF-8 stays unchanged.</summary>
    public static ReadOnlyMemory<byte> Change(
        ReadOnlyMemory<byte> yaml, ImmutableArray<FieldPath> fields, Func<FieldPath, long, long> change)
    {
        var text = Encoding.UTF8.GetString(yaml.Span);
        var found = new List<Found>();
        try
        {
            using var reader = new StringReader(text);
            var parser = new Parser(reader);
            while (parser.MoveNext() && parser.Current is StreamStart or DocumentStart)
            {
                // Skip to the document's content.
            }

            Find(parser, "", fields, found, depth: 0);
        }
        catch (Exception e) when (e is YamlException or InvalidOperationException or FormatException)
        {
            // The service will report the malformed document itself.
            return yaml;
        }

        var changed = new StringBuilder(text);
        foreach (var (field, at, number) in found.OrderByDescending(static one => one.At))
        {
            var value = change(field, long.Parse(number, CultureInfo.InvariantCulture));
            changed.Remove(at, number.Length).Insert(at, value.ToString(CultureInfo.InvariantCulture));
        }

        return Encoding.UTF8.GetBytes(changed.ToString());
    }

    // Searches the parser's current node.
    private static void Find(Parser parser, string path, ImmutableArray<FieldPath> fields, List<Found> found, int depth)
    {
        if (depth > DepthMax) throw new FormatException("it is nested too deeply");
        switch (parser.Current)
        {
            case Scalar { IsPlainImplicit: true } scalar
                when fields.FirstOrDefault(one => path == "/" + string.Join('/', one.Segments)) is { } field && IsNumber(scalar.Value):
                found.Add(new Found(field, (int)scalar.Start.Index, scalar.Value));
                break;
            case SequenceStart:
                while (Next(parser) is not SequenceEnd) Find(parser, "", fields, found, depth + 1);
                break;
            case MappingStart:
                while (Next(parser) is not MappingEnd)
                {
                    var name = (parser.Current as Scalar)?.Value ?? throw new FormatException("a key is no text");
                    Next(parser);
                    Find(parser, depth == 0 || path.Length > 0 ? $"{path}/{name}" : "", fields, found, depth + 1);
                }

                break;
        }
    }

    private static ParsingEvent Next(Parser parser) => parser.MoveNext() ? parser.Current! : throw new FormatException("it ends too early");

    // A leading zero would make it an octal number.
    private static bool IsNumber(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out _) && (text.Length == 1 || text[0] != '0');
}
