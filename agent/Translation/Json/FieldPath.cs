using System.Collections.Immutable;

namespace Cheops.Agent.Translation.Json;

/// <summary>
/// Names a field of a JSON body: names joined by dots, each optionally followed by <c>[]</c> for every element of an
/// array, such as <c>spec.volumes[].configMap.name</c>. A name with dots stands in brackets and quotes, such as
/// <c>metadata.labels['example.org/name']</c>. One that ends in <c>*</c> stands for all that begin so: <c>os_glance_*</c>.
/// </summary>
/// <param name="Text">The path as written.</param>
/// <param name="Segments">Names, and <see cref="Each"/> for every element.</param>
public sealed record FieldPath(string Text, ImmutableArray<string> Segments)
{
    /// <summary>The segment that stands for every element of an array. No field can be named so.</summary>
    public const string Each = "[]";

    private const int LengthMax = 256;

    /// <summary>Parses a path; null when it is malformed.</summary>
    public static FieldPath? Parse(string text)
    {
        if (text.Length is 0 or > LengthMax)
            return null;
        var segments = ImmutableArray.CreateBuilder<string>();
        for (var at = 0; at < text.Length;)
        {
            var isFirst = at == 0;
            if (text.AsSpan(at).StartsWith(Each) && !isFirst)
            {
                segments.Add(Each);
                at += Each.Length;
            }
            else if (text.AsSpan(at).StartsWith("['") && !isFirst)
            {
                // Search after the opening quote: in ['] one quote would otherwise count as both.
                var end = text.IndexOf("']", at + 2, StringComparison.Ordinal);
                var name = end < 0 ? "" : text[(at + 2)..end];
                if (name is "" or Each || name.Any(c => c is '\'' or < ' '))
                    return null;
                segments.Add(name);
                at = end + 2;
            }
            else
            {
                if (!isFirst && text[at++] != '.')
                    return null;
                var end = text.AsSpan(at).IndexOfAny('.', '[') is >= 0 and var length ? at + length : text.Length;
                var name = text[at..end];
                var stem = IsFamily(name) ? name[..^1] : name;
                if (stem.Length == 0 || !stem.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '$' or '@' or ':' or '/'))
                    return null;
                segments.Add(name);
                at = end;
            }
        }

        return new FieldPath(text, segments.ToImmutable());
    }

    /// <summary>Whether a name ends in <c>*</c>, and so matches every name with that prefix.</summary>
    public static bool IsFamily(string name) => name.Length > 1 && name[^1] == '*';

    /// <summary>Whether a segment matches a member's name.</summary>
    public static bool Covers(string segment, ReadOnlySpan<char> name) =>
        name.SequenceEqual(segment) || segment == Each
        || (IsFamily(segment) && name.StartsWith(segment.AsSpan(0, segment.Length - 1), StringComparison.Ordinal));

    /// <inheritdoc/>
    public bool Equals(FieldPath? other) => other is not null && Text == other.Text;

    /// <inheritdoc/>
    public override int GetHashCode() => Text.GetHashCode(StringComparison.Ordinal);

    /// <summary>The path as written.</summary>
    public override string ToString() => Text;
}

/// <summary>A field with a string value.</summary>
public sealed record FieldValue(FieldPath Field, string Value)
{
    /// <summary>Parses <c>field=value</c>; null when it is malformed.</summary>
    public static FieldValue? Parse(string text) =>
        text.IndexOf('=', StringComparison.Ordinal) is > 0 and var equals && equals < text.Length - 1
        && FieldPath.Parse(text[..equals]) is { } field
            ? new FieldValue(field, text[(equals + 1)..])
            : null;
}
