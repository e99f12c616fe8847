namespace Cheops.Proto.Scopes;

/// <summary>The labels of a site, or those that a scope asks for. Each key has one value. Immutable, compared by value.</summary>
public sealed record Labels
{
    /// <summary>Most labels of a site, or in one word of a scope.</summary>
    public const int CountMax = 16;

    /// <summary>Most characters of <see cref="ToString"/>.</summary>
    public const int LengthMax = CountMax * ((2 * Bounds.SiteNameLengthMax) + 2);

    private readonly string[] _pairs;

    private Labels(string[] pairs) => _pairs = pairs;

    /// <summary>No labels.</summary>
    public static Labels None { get; } = new([]);

    /// <summary>Whether there are none.</summary>
    public bool IsEmpty => _pairs.Length == 0;

    /// <summary>Each label as <c>KEY=VALUE</c>, in ordinal order.</summary>
    public IReadOnlyList<string> Pairs => _pairs;

    /// <summary>The value of a key; null for none.</summary>
    public string? this[string key] => Array.Find(_pairs, pair => HasKey(pair, key))?[(key.Length + 1)..];

    /// <summary>Whether these have each of some other labels.</summary>
    public bool Include(Labels required) => Array.TrueForAll(required._pairs, pair => Array.IndexOf(_pairs, pair) >= 0);

    /// <summary>Reads what <see cref="ToString"/> has written; null for anything else.</summary>
    public static Labels? Parse(string text) => None.TryChange(text, out var labels) is null && labels.ToString() == text ? labels : null;

    /// <summary>Applies <c>KEY=VALUE,…</c>, in which <c>KEY=</c> removes a label.</summary>
    /// <returns>What is wrong with the text, for a person; null for nothing.</returns>
    public string? TryChange(string changes, out Labels changed)
    {
        changed = this;
        var (pairs, keys) = (new List<string>(_pairs), new List<string>());
        foreach (var change in changes.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            if (change.Split('=', StringSplitOptions.TrimEntries) is not [var key, var value] || !ScopeParser.IsName(key))
                return "a label is KEY=VALUE, and its key is a letter, then letters, digits, '_', '.' or '-'";
            if (value.Length > Bounds.SiteNameLengthMax || !value.All(ScopeScanner.IsNameCharacter))
                return $"the value of {key} may have at most {Bounds.SiteNameLengthMax} letters, digits, '_', '.' or '-'";
            if (key == "wave" && value is not ("" or [>= '1' and <= '9']))
                return "the waves are 1 to 9, and sites without one are the last";
            if (keys.Contains(key)) return $"{key} is given twice, and a site has one value for it";
            keys.Add(key);
            pairs.RemoveAll(pair => HasKey(pair, key));
            if (value.Length > 0) pairs.Add($"{key}={value}");
            if (pairs.Count > CountMax || keys.Count > 2 * CountMax) return $"a site has at most {CountMax} labels";
        }

        pairs.Sort(StringComparer.Ordinal);
        changed = pairs.Count == 0 ? None : new([.. pairs]);
        return null;
    }

    /// <inheritdoc/>
    public bool Equals(Labels? other) => other is not null && _pairs.AsSpan().SequenceEqual(other._pairs);

    /// <inheritdoc/>
    public override int GetHashCode() => _pairs.Length == 0 ? 0 : HashCode.Combine(_pairs[0], _pairs[^1]);

    /// <summary>The canonical text: the pairs with commas between.</summary>
    public override string ToString() => string.Join(',', _pairs);

    private static bool HasKey(string pair, string key) =>
        pair.Length > key.Length && pair[key.Length] == '=' && pair.StartsWith(key, StringComparison.Ordinal);
}
