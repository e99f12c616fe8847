using System.Collections.Immutable;

namespace Cheops.Agent.Mesh;

/// <summary>What requests that entered at another site may do at a service. A greater value includes the smaller ones.</summary>
public enum Access
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>Read, without upgrades, proxies and credentials.</summary>
    Read,

    /// <summary>Everything that the service allows the user.</summary>
    Write,
}

/// <summary>What one site allows one other site, by service.</summary>
/// <param name="levels">The word of each service that has a variable of its own, and of <see cref="Others"/>. Empty allows all.</param>
public sealed class Grant(ImmutableDictionary<string, string> levels)
{
    /// <summary>The key that stands for the services without a variable of their own.</summary>
    public const string Others = "*";

    /// <summary>The variable that narrows a grant.</summary>
    public const string Variable = "CHEOPS_ALLOW";

    /// <summary>What a site allows unless its operator narrows it.</summary>
    public static Grant All { get; } = new(ImmutableDictionary<string, string>.Empty);

    /// <summary>As heartbeats carry it.</summary>
    public ImmutableDictionary<string, string> Levels => levels;

    /// <summary>The access to the service that allows most.</summary>
    public Access Most => (Access)levels.Keys.Append(Others).Max(service => (int)Of(service));

    /// <summary>The access to the service that allows least.</summary>
    public Access Least => (Access)levels.Keys.Append(Others).Min(service => (int)Of(service));

    /// <summary>The access to one service. A word of a later version counts as none.</summary>
    public Access Of(string service) =>
        levels.IsEmpty || !(levels.TryGetValue(service, out var word) || levels.TryGetValue(Others, out word))
            ? Access.Write
            : Parse(word) ?? Access.None;

    /// <summary>Why a site may not do something at another one, with the setting that decides it; null when it may.</summary>
    /// <param name="needed">The access that it needs.</param>
    /// <param name="service">The service.</param>
    /// <param name="site">The site that has this grant.</param>
    /// <param name="at">The site that gives it.</param>
    public string? WhyNot(Access needed, string service, string site, string at)
    {
        if (Of(service) is var access && access >= needed) return null;
        var variable = levels.ContainsKey(service) ? $"{Variable}_{SuffixOf(service)}" : Variable;
        return $"{at} allows {site} {(access == Access.None ? "no access to" : "only to read")} {service}: "
            + $"{variable} at {at} would need {site}={WordOf(needed)}";
    }

    /// <summary>A service's name as the suffix of a variable: capitals, and <c>_</c> for what a variable's name cannot have.</summary>
    public static string SuffixOf(string service) => service.ToUpperInvariant().Replace('-', '_').Replace('.', '_');

    /// <summary>The word of settings, heartbeats and the API.</summary>
    public static string WordOf(Access access) => access switch { Access.Write => "write", Access.Read => "read", _ => "none" };

    /// <summary>The access of a word; null for no such word.</summary>
    public static Access? Parse(string word) =>
        word switch { "write" => Access.Write, "read" => Access.Read, "none" => Access.None, _ => null };
}
