using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Fleets.State;

/// <summary>Chooses the sites of a fleet by their labels. Compared by its canonical text.</summary>
internal sealed record Selector
{
    public const int LengthMax = Labels.LengthMax;

    private const string Forms = "a condition is KEY=VALUE, KEY!=VALUE, 'KEY in (ONE,OTHER)' or 'KEY notin (ONE,OTHER)'";

    private readonly ImmutableArray<Term> _terms;
    private readonly string _text;

    private Selector(IEnumerable<Term> terms)
    {
        _terms = [.. terms.DistinctBy(static term => term.ToString()).OrderBy(static term => term.ToString(), StringComparer.Ordinal)];
        _text = string.Join(',', _terms);
        Required = Labels.None.TryChange(string.Join(',', _terms.Where(static term => term.IsPlain)), out var labels) is null
            ? labels
            : Labels.None;
    }

    private sealed record Term(string Key, bool IsNegated, string[] Values)
    {
        public bool IsPlain => !IsNegated && Values.Length == 1;

        public override string ToString() => Values is [var only]
            ? $"{Key}{(IsNegated ? "!=" : "=")}{only}"
            : $"{Key} {(IsNegated ? "notin" : "in")} ({string.Join(',', Values)})";
    }

    /// <summary>The labels that every chosen site has.</summary>
    public Labels Required { get; }

    /// <summary>Whether <see cref="Required"/> says it all, which is the only form that earlier agents know.</summary>
    public bool IsPlain => _terms.Length == Required.Pairs.Count;

    public static Selector Of(Labels labels) =>
        new(labels.Pairs.Select(static pair => pair.Split('=')).Select(static pair => new Term(pair[0], false, [pair[1]])));

    /// <summary>Reads conditions with commas between them, as Kubernetes writes them.</summary>
    /// <returns>What is wrong with the text, for a person; null for nothing.</returns>
    public static string? TryParse(string text, out Selector selector)
    {
        selector = Of(Labels.None);
        if (text.Length > LengthMax) return $"the conditions have more than {LengthMax} characters";
        var terms = new List<Term>();
        foreach (var condition in Split(text))
        {
            if (TermOf(condition) is not { } term) return $"'{Printable.Line(condition)}' is not understood: {Forms}";
            if (term.Values.Select(value => Labels.None.TryChange($"{term.Key}={value}", out _)).OfType<string>().FirstOrDefault()
                is { } mistake)
            {
                return mistake;
            }

            if (!term.IsNegated && terms.Exists(other => other.Key == term.Key && !other.IsNegated))
                return $"a site has one value for {term.Key}. For one of several values, write '{term.Key} in (ONE,OTHER)'";
            terms.Add(term);
        }

        selector = new(terms);

        // A site gets a fleet's secrets only by a label that an admin has given it.
        return terms.Count > Labels.CountMax || selector._text.Length > LengthMax ? $"a fleet has at most {Labels.CountMax} conditions"
            : terms.TrueForAll(static term => term.IsNegated) ? "name at least one label that the sites have, such as kind=shop"
            : null;
    }

    /// <summary>Reads what <see cref="ToString"/> has written; null for anything else.</summary>
    public static Selector? Parse(string text) => TryParse(text, out var selector) is null ? selector : null;

    /// <remarks>A site without a key has none of its values, so it meets a negated condition.</remarks>
    public bool Matches(Labels labels) =>
        _terms.All(term => (labels[term.Key] is { } value && term.Values.Contains(value)) != term.IsNegated);

    public bool Equals(Selector? other) => _text == other?._text;

    public override int GetHashCode() => _text.GetHashCode(StringComparison.Ordinal);

    public override string ToString() => _text;

    private static IEnumerable<string> Split(string text)
    {
        for (var (at, from, depth) = (0, 0, 0); at <= text.Length; at++)
        {
            if (at < text.Length && (text[at] != ',' || depth > 0))
            {
                depth += text[at] switch { '(' => 1, ')' => -1, _ => 0 };
                continue;
            }

            if (text[from..at].Trim() is { Length: > 0 } condition) yield return condition;
            from = at + 1;
        }
    }

    private static Term? TermOf(string condition)
    {
        if (condition.Split('(', StringSplitOptions.TrimEntries) is [var before, [.. var list, ')']]
            && before.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [var name, ("in" or "notin") and var word])
        {
            return Make(name, word == "notin", list.Split(',', StringSplitOptions.TrimEntries));
        }

        return condition.Split('=', StringSplitOptions.TrimEntries) is [var key, var value]
            ? Make(key is [.. var bare, '!'] ? bare.TrimEnd() : key, key.EndsWith('!'), [value])
            : null;

        static Term? Make(string key, bool isNegated, string[] values) =>
            !ScopeParser.IsName(key) || values.Any(static value => value.Length == 0 || value.AsSpan().ContainsAny(',', '='))
                ? null
                : new(key, isNegated, [.. values.Distinct().Order(StringComparer.Ordinal)]);
    }
}
