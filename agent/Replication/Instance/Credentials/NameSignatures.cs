using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>
/// Signs a <see cref="NamedUser"/> that a site is to pass on. Each signature has the service and the sites so far, so it serves only the
/// site that it was given to: not a witness that finds it in a log.
/// </summary>
internal sealed class NameSignatures(ISiteSigner signer)
{
    /// <summary>The user as the next site gets it. Without a signature that site can use the name only itself.</summary>
    public NamedUser HandTo(string next, NamedUser user, string service, bool isSigned)
    {
        var hop = isSigned ? $"{next}:{signer.Sign(Statement(user, service, [.. user.Way(), next]))}" : next;
        if (user.Hops.Length > 0) return user with { Hops = $"{user.Hops},{hop}" };
        var isRoleSigned = isSigned && user.Role.Length > 0;
        return user with { Hops = hop, RoleSignature = isRoleSigned ? signer.Sign(RoleStatement(user, service, next)) : "" };
    }

    /// <summary>Whether a user's first <paramref name="count"/> hops have the signatures of the sites before them.</summary>
    public bool AreSigned(NamedUser user, string service, int count)
    {
        var (way, hops) = (user.Way(), Via.Hops(user.Hops));
        var isRoleProven = count == 0 || user.Role.Length == 0
            || signer.IsSignedBy(user.Site, RoleStatement(user, service, way[1]), user.RoleSignature);
        return isRoleProven && Enumerable.Range(0, count)
            .All(at => signer.IsSignedBy(way[at], Statement(user, service, way[..(at + 2)]), Via.SignatureOf(hops[at])));
    }

    // Agents of earlier releases check the name's signature without the role, so the role has one of its own.
    private static ReadOnlySpan<byte> RoleStatement(NamedUser user, string service, string first) => new EntryWriter()
        .Text("cheops role 1").Text(service).Text((user with { Hops = "" }).ToString()).Text(first).Text(user.Role).Written.Span;

    private static ReadOnlySpan<byte> Statement(NamedUser user, string service, string[] way) =>
        new EntryWriter().Text("cheops named 1").Text(service).Text((user with { Hops = "" }).ToString()).Texts([.. way]).Written.Span;
}
