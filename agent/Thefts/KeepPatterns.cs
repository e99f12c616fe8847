using Cheops.Agent.Membership.State;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Thefts;

/// <summary>The sites that a person keeps: names, patterns that end in <c>*</c>, and exceptions that begin with <c>!</c>.</summary>
internal sealed class KeepPatterns(string text)
{
    private readonly string[] _words = text.Split([',', ' '], StringSplitOptions.RemoveEmptyEntries);

    public bool Includes(string site) => _words.Any(word => !word.StartsWith('!') && SiteNames.Fits(site, word))
        && !_words.Any(word => word.StartsWith('!') && SiteNames.Fits(site, word[1..]));

    /// <summary>What is wrong with a word; null for nothing. A misspelt one would suspend a good site, or keep a thief's.</summary>
    /// <param name="known">The names that a word may mean.</param>
    public string? MistakeAmong(IReadOnlyCollection<string> known)
    {
        foreach (var word in _words.Select(static one => one.StartsWith('!') ? one[1..] : one))
        {
            if (!ScopeParser.IsName(word) && !SiteNames.IsPattern(word))
                return $"'{Shown.Of(word)}' is neither a site's name nor a pattern such as 'shop-*'";
            if (!known.Any(site => SiteNames.Fits(site, word))) return $"'{word}' matches no site";
        }

        return null;
    }
}
