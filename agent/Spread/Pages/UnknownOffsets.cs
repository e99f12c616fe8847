using Cheops.Agent.Profiles;

namespace Cheops.Agent.Spread.Pages;

/// <summary>
/// Finds an offset that neither the conventions nor the profile know, by what it does: with the next higher number, a site's list begins
/// at its second element. A filter may do so by chance, so this is cause for a warning only.
/// </summary>
internal sealed class UnknownOffsets(ListQuery query, ListProfile lists, ProbeAsync probe)
{
    private const int ParametersTriedMax = 3, SitesTriedMax = 3;

    /// <summary>The warning that each site has applied the request's offset to its own list; null for none.</summary>
    /// <param name="sites">The sites that have responded, those with most elements first.</param>
    /// <exception cref="IOException">A site did not respond.</exception>
    public async Task<string?> WarningAsync(string[] sites)
    {
        if (sites.Length < 2 || lists.NamesPosition || query is not { Position: null, IsFirstPage: true }) return null;
        foreach (var name in query.UnknownNumbers.Take(ParametersTriedMax))
        {
            if (!await IsOffsetAsync(name, sites)) continue;
            return $"'{name}' seems to be an offset, which each site applies to its own list, so these pages may miss elements. "
                + $"Name one site in the scope, or put \"lists\": {{\"offset\": \"{name}\"}} into a profile";
        }

        return null;
    }

    // Offsets begin at 0 or 1. Only a list of two elements or more shows anything.
    private async Task<bool> IsOffsetAsync(string name, string[] sites)
    {
        foreach (var site in sites.Take(SitesTriedMax))
        {
            if (await probe(site, query.QueryTrying(name, 1)) is not { First: not null } one) continue;
            if (one.Second is not null) return Follows(await probe(site, query.QueryTrying(name, 2)), one);
            if (Follows(one, await probe(site, query.QueryTrying(name, 0)))) return true;
        }

        return false;
    }

    private static bool Follows(ListSurvey? later, ListSurvey? earlier) =>
        earlier is { Second: { } second } && second != earlier.First && later?.First == second;
}
