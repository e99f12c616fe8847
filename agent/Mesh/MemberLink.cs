namespace Cheops.Agent.Mesh;

/// <summary>How a site that was invited is linked; its identity is its key, whatever its name.</summary>
/// <param name="Key">Its key, in lower-case hexadecimal digits.</param>
/// <param name="Addresses">Where it is dialed, each <c>host:port</c>, by commas, the best first.</param>
/// <param name="Tls">
/// What it is dialed with: certificates by its own authority, and that authority alone to know it by; null when it dials this site.
/// </param>
public sealed record MemberLink(string Key, string Addresses, MeshTls? Tls)
{
    /// <summary>Whether its links are taken; they are not while two sites have its name, or when an operator has not listed it.</summary>
    public bool IsTaken { get; init; } = true;

    /// <summary>The name that its certificates have for the sites that it dials.</summary>
    /// <param name="key">Its key.</param>
    /// <param name="bulk">Whether that of its bulk link is meant.</param>
    public static string NameOf(string key, bool bulk) => $"{key[..32]}{(bulk ? "-bulk" : "")}.cheops.internal";
}

/// <summary>
/// An account for somebody who may only ask this site's agent (a newcomer with its invitation, a site that is refused), and is heard by
/// nobody else there.
/// </summary>
/// <param name="Id">What tells it from others: lower-case hexadecimal digits.</param>
/// <param name="Name">The name of the certificate that enters it.</param>
public sealed record MeshDoor(string Id, string Name)
{
    /// <summary>That of an invitation.</summary>
    /// <param name="id">The invitation's id.</param>
    public static MeshDoor OfInvitation(string id) => new(id, $"{id}.cheops.internal");

    /// <summary>
    /// Those of a site that is not linked any more, and is told why: one for each of its links, since an account takes a server but once.
    /// </summary>
    /// <param name="key">Its key.</param>
    public static MeshDoor[] OfRefused(string key) =>
        [new(key, MemberLink.NameOf(key, bulk: false)), new(key + "-bulk", MemberLink.NameOf(key, bulk: true))];
}
