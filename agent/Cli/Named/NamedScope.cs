using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Cli.Named;

/// <summary>A scope under the name by which clients choose it: that of a region, or of a context.</summary>
/// <param name="Name">The name.</param>
/// <param name="Scope">The scope as it stands in a URL: without spaces, and <c>+</c> in place of <c>%</c>.</param>
internal sealed record NamedScope(string Name, string Scope)
{
    /// <summary>
    /// What takes a path to the scope. It has no <c>%</c>, which keystone would take for the beginning of a substitution.
    /// </summary>
    public string Prefix => ScopePrefix.Write(Scope);

    /// <summary>One for each site, one for all of them, and what the operator names.</summary>
    /// <param name="sites">The sites where the service may be asked for.</param>
    /// <param name="known">All sites.</param>
    /// <param name="given">What the operator wrote: <c>SCOPE</c>, or <c>NAME=SCOPE</c>.</param>
    /// <param name="nameOf">Makes a name of a scope that was given none.</param>
    /// <param name="mistake">What is wrong; empty for nothing.</param>
    public static ImmutableArray<NamedScope> All(
        ImmutableArray<string> sites, ImmutableArray<string> known, ImmutableArray<string> given, Func<string, string> nameOf,
        out string mistake)
    {
        mistake = "";
        var all = sites.Append(SiteLocation.EverywhereName).Distinct().Select(site => new NamedScope(nameOf(site), site)).ToList();

        // Sites whose names differ in their case alone.
        if (all.DistinctBy(one => one.Name).Count() < all.Count) all = [.. all.Select(one => one with { Name = one.Scope })];
        foreach (var text in given)
        {
            if (!TryParse(text, known, nameOf, out var named, out mistake)) return [];
            if (all.Find(one => one.Name == named.Name) is { } other && other.Scope != named.Scope)
            {
                mistake = $"'{named.Name}' would stand for {other.Scope} and for {named.Scope}; give one another name: NAME={named.Scope}";
                return [];
            }

            if (!all.Contains(named)) all.Add(named);
        }

        return [.. all];
    }

    private static bool TryParse(
        string text, ImmutableArray<string> known, Func<string, string> nameOf, [NotNullWhen(true)] out NamedScope? named,
        out string mistake)
    {
        named = null;
        mistake = "";
        var equals = text.IndexOf('=', StringComparison.Ordinal);
        var written = text[(equals + 1)..];
        var name = equals < 0 ? "" : text[..equals].Trim();
        if (!ScopeParser.TryParse(written, out var scope, out var error)) mistake = $"{error.Message}\n{error.Caret(written)}";
        else if (equals >= 0 && !IsName(name))
            mistake =
            $"'{name}' is not a valid name for {written}: a name has 1 to {Bounds.SiteNameLengthMax} printable characters, without '/'";
        else if (scope.Bindings.SelectMany(binding => SitesOf(binding.Location))
            .FirstOrDefault(site => !known.IsEmpty && !known.Contains(site)) is { } unknown)
            mistake = $"no site '{unknown}' is known; known sites: {string.Join(", ", known)}{NearestName.Hint(unknown, known)}";
        if (mistake.Length > 0) return false;
        var inUrl = InUrl(scope!);
        named = new NamedScope(equals < 0 ? nameOf(inUrl) : name, inUrl);
        return true;
    }

    private static bool IsName(string name) =>
        name.Length is > 0 and <= Bounds.SiteNameLengthMax && name.All(c => c is >= ' ' and <= '~' and not '/');

    private static string InUrl(Scope scope) => scope.ToString().Replace(" ", "", StringComparison.Ordinal).Replace('%', '+');

    // Those that a person wrote; 'here' and 'everywhere' are no names of sites.
    private static IEnumerable<string> SitesOf(Location location) => location switch
    {
        SiteLocation site => site.MentionsHere || site.Name == SiteLocation.EverywhereName ? [] : [site.Name],
        _ => location.Operands.SelectMany(SitesOf),
    };
}
