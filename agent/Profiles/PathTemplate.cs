using System.Collections.Immutable;

namespace Cheops.Agent.Profiles;

/// <summary>
/// A path with variables, such as <c>/api/v1/namespaces/{namespace}/pods/{id}</c>. A variable stands for exactly one
/// segment that is not empty; <c>{name+}</c> for one or more. That is allowed once before a literal, and once at the end.
/// A last <c>{id}</c> may have a format suffix: <c>/issues/{id}.json</c>.
/// </summary>
public sealed record PathTemplate
{
    private const int LengthMax = 512;

    private PathTemplate(string text, ImmutableArray<string> segments, ImmutableArray<string> variables) =>
        (Text, Segments, Variables) = (text, segments, variables);

    /// <summary>The template as written.</summary>
    public string Text { get; }

    /// <summary>Its segments; a variable is <c>{}</c>.</summary>
    public ImmutableArray<string> Segments { get; }

    /// <summary>The names of its variables in order.</summary>
    public ImmutableArray<string> Variables { get; }

    /// <summary>Whether it stands for any collection at any depth, as the plain REST profile has it.</summary>
    public bool IsConvention => ManyAt == 0;

    /// <summary>The index of the segment that stands for one or more; -1 for none.</summary>
    public int ManyAt { get; private init; } = -1;

    /// <summary>Whether its last variable takes the rest of a path, slashes included.</summary>
    public bool EndsInMany { get; private init; }

    /// <summary>What follows its last variable in the same segment, such as <c>.json</c>; empty for nothing.</summary>
    public string Suffix { get; private init; } = "";

    /// <summary>What a variable is in <see cref="Segments"/>.</summary>
    public const string VariableSegment = "{}";

    /// <summary>Reads a template.</summary>
    /// <param name="text">The text.</param>
    /// <param name="mistake">What is wrong with it; null when nothing is.</param>
    public static PathTemplate? Parse(string text, out string? mistake)
    {
        mistake = null;
        if (text.Length < 2 || text[0] != '/' || text.Length > LengthMax)
            mistake = $"a path starts with '/' and has 2 to {LengthMax} characters";
        var segments = ImmutableArray.CreateBuilder<string>();
        var variables = ImmutableArray.CreateBuilder<string>();
        var (manyAt, endsInMany) = (-1, false);
        var written = mistake is null ? text[1..].TrimEnd('/').Split('/') : [];
        var suffix = text.EndsWith('/') || written is not [.., var last] ? "" : SuffixOf(last);
        if (suffix.Length > 0) written[^1] = written[^1][..^suffix.Length];
        foreach (var segment in written)
        {
            var isLast = segments.Count > 0 && segments.Count == written.Length - 1;
            mistake ??= CheckSegment(segment, mayBeMany: manyAt < 0 || isLast, variables);
            if (segment.EndsWith("+}", StringComparison.Ordinal)) (manyAt, endsInMany) = isLast ? (manyAt, true) : (segments.Count, false);
            segments.Add(segment.StartsWith('{') ? VariableSegment : segment);
        }

        if (manyAt > 0 && segments[manyAt + 1] == VariableSegment)
            mistake ??= $"'{text.Split('/')[manyAt + 1]}' is not allowed there: a literal segment must mark where the variable ends";
        if (variables.Count > PathMatch.VariableCountMax)
            mistake ??= $"at most {PathMatch.VariableCountMax} variables";
        return mistake is not null ? null : new PathTemplate(text, segments.ToImmutable(), variables.ToImmutable())
        {
            ManyAt = manyAt,
            EndsInMany = endsInMany,
            Suffix = suffix,
        };
    }

    /// <inheritdoc/>
    public bool Equals(PathTemplate? other) => other is not null && Text == other.Text;

    /// <inheritdoc/>
    public override int GetHashCode() => Text.GetHashCode(StringComparison.Ordinal);

    /// <summary>The template as written.</summary>
    public override string ToString() => Text;

    private static string SuffixOf(string segment) =>
        segment.Split("{id}") is ["", ['.', _, ..] suffix] && suffix.All(static c => char.IsAsciiLetterOrDigit(c) || c == '.')
            ? suffix
            : "";

    private static string? CheckSegment(string segment, bool mayBeMany, ImmutableArray<string>.Builder variables)
    {
        if (!segment.StartsWith('{'))
        {
            return segment.Length > 0 && segment is not ("." or "..") && segment.All(IsPathCharacter)
                ? null
                : $"'{segment}' is not a path segment (letters, digits and -._~!$&'()*+,;=:@) or a variable such as {{id}}";
        }

        var name = segment.EndsWith('}') ? segment[1..^1] : "";
        if (mayBeMany && name.EndsWith('+'))
            name = name[..^1];
        if (name.Length == 0 || !char.IsAsciiLetter(name[0]) || !name.All(c => char.IsAsciiLetterOrDigit(c) || c == '_'))
            return $"'{segment}' is not a variable; a variable is written {{name}} and fills a whole segment, "
                + "except for a suffix as in {id}.json";
        if (variables.Contains(name))
            return $"the variable '{name}' occurs twice";
        variables.Add(name);
        return null;
    }

    // pchar of RFC 3986 section 3.3 without percent-encoding.
    private static bool IsPathCharacter(char c) =>
        char.IsAsciiLetterOrDigit(c) || "-._~!$&'()*+,;=:@".Contains(c, StringComparison.Ordinal);
}
