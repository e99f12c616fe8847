namespace Cheops.Agent.Mesh;

/// <summary>
/// The sites that a request has passed, as text: the one where it entered first, commas between them. A site may be followed by a colon
/// and its signature. Only the last site is proven by a link; the others are its word, unless they have signed.
/// </summary>
internal static class Via
{
    /// <summary>Stands for a site that has not proven its name. No site has this one.</summary>
    public const string Unproven = "?";

    public static string[] Hops(string via) => via.Length == 0 ? [] : via.Split(',');

    public static string SiteOf(string hop) => hop.Split(':')[0];

    public static string SignatureOf(string hop) => hop.Split(':') is [_, var signature] ? signature : "";

    /// <summary>With a site at the end, unless that stands there already.</summary>
    public static string To(string via, string site) =>
        via.Length == 0 ? site : SiteOf(Hops(via)[^1]) == site ? via : $"{via},{site}";

    /// <summary>Why one of the sites may not do something here; null when all may.</summary>
    public static string? WhyNot(this IMesh mesh, Access needed, string service, string via, string here)
    {
        if (!mesh.Policy.Narrows) return null;
        var hops = Hops(via);
        for (var at = 0; at < hops.Length; at++)
        {
            // Another site may be linked with one that is no member here, and whose name nothing proves.
            var site = SiteOf(hops[at]);
            var isStranger = at < hops.Length - 1 && !mesh.Sites.Any(known => known.Name == site);
            var grant = isStranger ? mesh.Policy.GrantTo(site, isProven: false) : mesh.GrantTo(site);
            if (site != here && grant.WhyNot(needed, service, site, here) is { } reason) return reason;
        }

        return null;
    }
}
