using System.Collections.Immutable;

namespace Cheops.Agent.Mesh;

/// <summary>What an operator allows other sites here: <c>CHEOPS_ALLOW</c>, <c>CHEOPS_FOREIGN_USERS</c> and <c>CHEOPS_ADMINS</c>.</summary>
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

    /// <summary>Whether some site may do less than write.</summary>
    public bool Narrows => Rules is not null || !ServiceRules.IsEmpty;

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

    // A name comes before a pattern, a longer pattern before a shorter one.
    private static Access AccessOf(ImmutableDictionary<string, string>? rules, string site, bool isProven)
    {
        if (rules is null) return Access.Write;
        rules.TryGetValue(site, out var word);
        for (var length = site.Length; word is null && isProven && length >= 0; length--) rules.TryGetValue(site[..length] + "*", out word);
        return Grant.Parse(word ?? "") ?? Access.None;
    }
}
