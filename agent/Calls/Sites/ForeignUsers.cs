using Cheops.Agent.Applications;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Calls.Sites;

/// <summary>
/// Names the users of other sites for a service with <c>CHEOPS_FOREIGN_USERS=prefixed</c>. The prefix has the site where the request
/// entered. A site that passes a request on cannot claim that for another: each site before it signs the user and the next site.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="mesh">Has the setting.</param>
/// <param name="signer">Null at an agent that has no key.</param>
internal sealed class ForeignUsers(string site, IMesh mesh, ISiteSigner? signer)
{
    /// <summary>The other sites that a request has passed, or the request that a service answers by it (<see cref="Via"/>).</summary>
    public static string ViaOf(in PlannedRequest request) => request.Exchange.Origin.Link?.Via ?? request.Workflow?.Via ?? "";

    /// <summary>What the next site is told of a request's way. Empty where the link says all.</summary>
    public string ViaFor(in PlannedRequest request, string next)
    {
        // Only these requests may go on from there. A signature lets that site act as the user, so no other request gets one.
        var (via, mayGoOn) = (ViaOf(request), request.Replicate || request.Exchange.Request.Method == HttpMethod.Delete);
        if (!mayGoOn || request.User is not { } user || signer is null) return via;
        var hops = Via.Hops(via = Via.To(via, site));
        return $"{via}:{signer.Sign(Statement(request.Service, user, hops, next))}";
    }

    /// <summary>The user that a service is told of.</summary>
    /// <param name="proxy">Its rules for names.</param>
    /// <param name="user">The user at the site where the request entered.</param>
    /// <param name="via">The request's way, whose last site is proven; empty for a request of this site.</param>
    public UserIdentity For(string service, IFrontProxy proxy, UserIdentity user, string via)
    {
        if (via.Length == 0 || !mesh.Policy.Prefixed.Contains(service)) return user;
        var hops = Via.Hops(via);
        var proven = hops.Length - 1;

        // This site has seen for itself from which site it got a request.
        while (proven > 0 && (Via.SiteOf(hops[proven]) == site || HasSigned(proven - 1))) proven--;
        var (first, vouching) = (Via.SiteOf(hops[0]), Via.SiteOf(hops[proven]));
        return proven > 0 ? proxy.WithPrefix(user, $"cheops:{vouching}:cheops:{first}:")
            : first == site ? user
            : proxy.WithPrefix(user, $"cheops:{first}:");

        bool HasSigned(int at) => signer is not null && signer.IsSignedBy(
            Via.SiteOf(hops[at]), Statement(service, user, hops.AsSpan(0, at + 1), Via.SiteOf(hops[at + 1])), Via.SignatureOf(hops[at]));
    }

    private static ReadOnlySpan<byte> Statement(string service, UserIdentity user, ReadOnlySpan<string> hops, string next)
    {
        var statement = new EntryWriter().Text("cheops via 1").Text(service).Text(user.Name).Texts(user.Groups).Text(next);
        foreach (var hop in hops) statement.Text(Via.SiteOf(hop));
        return statement.Written.Span;
    }
}
