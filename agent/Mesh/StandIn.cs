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
/// <param name="lines">Each by its user, whose site may be <see cref="StandIn.AnySite"/>, and whose role may be empty.</param>
public sealed class StandInTable(IReadOnlyDictionary<(string Site, string Name, string Role), StandIn> lines)
{
    private readonly HashSet<string> _namesWithRoles =
        [.. lines.Keys.Where(static user => user.Role.Length > 0).Select(static user => user.Name)];

    /// <summary>The sites that its lines name.</summary>
    public IEnumerable<string> Sites => lines.Keys.Select(static user => user.Site).Where(static site => site != StandIn.AnySite);

    /// <summary>The users of its lines.</summary>
    internal IEnumerable<NamedUser> Users => lines.Keys.Select(static user => new NamedUser(user.Site, user.Name) { Role = user.Role });

    /// <summary>Whether any line has a name with a role.</summary>
    public bool HasRolesOf(string name) => _namesWithRoles.Contains(name);

    /// <summary>The stand-in for a site's user; null for none. A line with the role comes first, and then one with the site.</summary>
    public StandIn? Find(string site, string name, string role = "") =>
        lines.GetValueOrDefault((site, name, role)) ?? lines.GetValueOrDefault((StandIn.AnySite, name, role))
        ?? (role.Length > 0 ? Find(site, name) : null);
}
