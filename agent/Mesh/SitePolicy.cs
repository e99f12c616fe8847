using System.Collections.Immutable;
using System.Text;

namespace Cheops.Agent.Mesh;

/// <summary>What an operator allows other sites here: <c>CHEOPS_ALLOW</c>, <c>CHEOPS_FOREIGN_USERS</c> and <c>CHEOPS_ADMINS</c>.</summary>
/// <remarks>Only requests that cross a link are judged. A service's calls to other services of its site count as that site's own.</remarks>
public sealed record SitePolicy
{
    /// <summary>The defaults: every site may do everything.</summary>
    public static SitePolicy Open { get; } = new();

    /// <summary>The rules of the services without a variable of their own; null when all sites may write.</summary>
    public ImmutableDictionary<string, string>? Rules { get; init; }

    /// <summary>The services with a variable of their own, and their rules. Each rule is a name or pattern, and a word of access.</summary>
    public ImmutableDictionary<string, ImmutableDictionary<string, string>?> ServiceRules { get; init; } =
        ImmutableDictionary<string, ImmutableDictionary<string, string>?>.Empty;

    /// <summary>Whether <see cref="ServiceRules"/> has every service of this site.</summary>
    public bool HasRulesForEach { get; init; }

    /// <summary>The services to which the users of other sites are asserted with a prefix.</summary>
    public ImmutableArray<string> Prefixed { get; init; } = [];

    /// <summary>The sites whose invitations and removals count here; null for those that may write to every service.</summary>
    public IReadOnlyCollection<string>? Admins { get; init; }

    /// <summary>The services with <c>CHEOPS_USERS</c>, and what their files have.</summary>
    public ImmutableDictionary<string, StandInTable> StandIns { get; init; } = ImmutableDictionary<string, StandInTable>.Empty;

    /// <summary>The services of <see cref="StandIns"/>, as heartbeats carry them.</summary>
    public string UserServices => StandIns.IsEmpty ? "" : string.Join(',', StandIns.Keys.Order(StringComparer.Ordinal));

    /// <summary>Whether some site may do less than write.</summary>
    public bool Narrows => Rules is not null || !ServiceRules.IsEmpty;

    /// <summary>The sites that the settings name, without patterns.</summary>
    public IEnumerable<string> Named => ServiceRules.Values.Append(Rules).SelectMany(static rules => rules?.Keys ?? [])
        .Where(static site => !site.EndsWith('*')).Concat(Admins ?? []).Distinct();

    /// <summary>What another site may do here.</summary>
    /// <param name="site">The site.</param>
    /// <param name="isProven">Whether its link proves its name. Another site could take any name that fits a pattern.</param>
    public Grant GrantTo(string site, bool isProven)
    {
        if (!Narrows) return Grant.All;
        var (levels, most, others) = (Grant.All.Levels, Access.None, AccessOf(Rules, site, isProven));
        foreach (var (service, rules) in ServiceRules)
        {
            var access = AccessOf(rules, site, isProven);
            (levels, most) = (levels.Add(service, Grant.WordOf(access)), access > most ? access : most);
        }

        // A rule that holds for none of this site's services must not let a site into its groups.
        var grant = new Grant(levels.Add(Grant.Others, Grant.WordOf(HasRulesForEach && most < others ? most : others)));
        return grant.Least == Access.Write ? Grant.All : grant;
    }

    /// <summary>Whether another site's invitations and removals count here.</summary>
    /// <param name="site">The site.</param>
    /// <param name="isProven">Whether its link proves its name.</param>
    public bool Honours(string site, bool isProven) =>
        Admins?.Contains(site) ?? (!Narrows || GrantTo(site, isProven).Least == Access.Write);

    /// <summary>What other sites may do at a service, for a person.</summary>
    public string Describe(string service) => ServiceRules.GetValueOrDefault(service, Rules) is { } rules
        ? $"allows {string.Join(", ", rules.Keys.Order(StringComparer.Ordinal).Select(site => $"{site}={rules[site]}"))}"
            + ", and nothing to unmatched sites"
        : "all sites may write";

    /// <summary>The rules of <c>CHEOPS_ALLOW</c> as heartbeats carry them.</summary>
    /// <param name="unproven">The sites whose links do not prove their names. Each gets a rule, so that no pattern matches it.</param>
    public string WriteRules(IEnumerable<string> unproven)
    {
        var text = new StringBuilder(HasRulesForEach ? "! " : "");
        Write(Grant.Others, Rules);
        foreach (var (service, rules) in ServiceRules) Write(service, rules);
        return text.ToString().TrimEnd();

        void Write(string service, ImmutableDictionary<string, string>? rules)
        {
            text.Append(service).Append(':');
            foreach (var site in rules is null ? [] : unproven) rules = rules!.SetItem(site, rules.GetValueOrDefault(site, "none"));
            foreach (var (site, word) in rules ?? Grant.All.Levels) text.Append(site).Append('=').Append(word).Append(',');
            (text[^1] == ',' ? text.Remove(text.Length - 1, 1) : text).Append(' ');
        }
    }

    /// <summary>Reads what <see cref="WriteRules"/> wrote, and passes over what it does not understand.</summary>
    public static SitePolicy ReadRules(string text)
    {
        var policy = Open;
        foreach (var part in text.Split(' '))
        {
            if (part == "!") policy = policy with { HasRulesForEach = true };
            if (part.Split(':') is not [var service, var list]) continue;
            var rules = list.Length == 0 ? null : Grant.All.Levels;
            foreach (var rule in list.Split(','))
            {
                if (rule.Split('=') is [var site, var word]) rules = rules!.SetItem(site, word);
            }

            policy = service == Grant.Others
                ? policy with { Rules = rules }
                : policy with { ServiceRules = policy.ServiceRules.SetItem(service, rules) };
        }

        return policy;
    }

    // A name comes before a pattern, a longer pattern before a shorter one.
    private static Access AccessOf(ImmutableDictionary<string, string>? rules, string site, bool isProven)
    {
        if (rules is null) return Access.Write;
        rules.TryGetValue(site, out var word);
        for (var length = site.Length; word is null && isProven && length >= 0; length--) rules.TryGetValue(site[..length] + "*", out word);
        return Grant.Parse(word ?? "") ?? Access.None;
    }
}
