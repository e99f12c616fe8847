namespace Cheops.Agent.Mesh;

/// <summary>This site's credential for one user of another site: a line of <c>CHEOPS_USERS</c>. It is never printed.</summary>
/// <param name="Header">The header that carries it.</param>
/// <param name="Secret">That header's value.</param>
/// <param name="ServesAll">Whether it also serves requests that the service at the user's own site has not accepted.</param>
public sealed record StandIn(string Header, string Secret, bool ServesAll)
{
    /// <summary>The variable that names the file.</summary>
    public const string Variable = "CHEOPS_USERS";

    /// <summary>Stands for every site in a line.</summary>
    public const string AnySite = "*";

    /// <summary>The headers of a response that no client gets: with a session, it could be the stand-in without this agent.</summary>
    internal string[] Revealing => [Header, "Set-Cookie"];

    /// <summary>A text without the secret.</summary>
    public override string ToString() => "a stand-in";
}

/// <summary>The stand-ins of one service.</summary>
/// <param name="lines">Each by its site, or <see cref="StandIn.AnySite"/>, and its user's name.</param>
public sealed class StandInTable(IReadOnlyDictionary<(string Site, string Name), StandIn> lines)
{
    /// <summary>The sites that its lines name.</summary>
    public IEnumerable<string> Sites => lines.Keys.Select(static user => user.Site).Where(static site => site != StandIn.AnySite);

    /// <summary>The stand-in for a site's user; null for none. A line with the site's name comes before one for every site.</summary>
    public StandIn? Find(string site, string name) =>
        lines.GetValueOrDefault((site, name)) ?? lines.GetValueOrDefault((StandIn.AnySite, name));
}
