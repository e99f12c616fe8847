using System.Runtime.CompilerServices;
using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>Decides who gets a credential of this site's <c>CHEOPS_USERS</c>, and for what. No other code hands one out.</summary>
/// <remarks>
/// A token may have fewer rights than its user, and only its own site's service knows them. So a line serves the client's own change once
/// that service has accepted it. Everything else needs <c>all</c>, and never reaches a path that may show or make a credential.
/// Under Raft the origin must have decided or applied the change. Under <c>&amp;~</c> the signature shows that, since a site signs after
/// its service has accepted.
/// If the origin fails between executing a change and telling the group, a line without <c>all</c> refuses that change. If the origin has
/// lost its data, its key is new, and its users' waiting changes need an administrator. A credential in a body, or under a name that
/// <c>CredentialNames</c> does not know, is not replaced.
/// </remarks>
internal sealed class StandIns(ReplicationContext context, NameSignatures signatures)
{
    /// <summary>How old a name may be that another site than its own brings with a request. It allows for clocks that differ.</summary>
    private const int RelayedAgeMaxMs = 600_000;

    private readonly string _site = context.Site;

    // A reload makes new lines, which are warned of anew.
    private readonly ConditionalWeakTable<StandIn, StandIn> _warnedOf = [];

    /// <summary>As whom an operation's requests are sent; null where that is its own credential, or nobody.</summary>
    public Caller? For(DecodedOperation operation)
    {
        if (operation.User.Length > 0) return null;
        var (user, service) = (OperationHeaders.NamedUserOf(operation), operation.Replicant.Service);
        if (!LacksCredential(operation, user)) return null;
        if (user is null)
            return Withheld($"{operation.Origin} has not named the user, since it did not know yet that {_site} has {StandIn.Variable}");

        var (standIn, reason) = WhyUnproven(operation, user) is { } unproven ? (null, unproven) : Find(user, service, Access.Write);
        if ((reason ?? WhyNotServed(operation, user, standIn!)) is { } refusal) return Withheld(refusal);
        var header = Encoding.ASCII.GetBytes($"{standIn!.Header}: {standIn.Secret}\r\n");
        return new(header, AsFrontProxy: false, IsOwn: false) { StandsFor = user.Who };

        static Caller Withheld(string why) => new() { Withheld = why };
    }

    /// <summary>The stand-in for a request that another site has sent with a name; or null and the reason.</summary>
    public (StandIn? StandIn, string? Reason) For(Exchange exchange, InboundStream link, ServiceProfile profile)
    {
        var needed = NeededAccess.WhyNoRead(exchange.Request) is null ? Access.Read : Access.Write;
        if (NamedUser.In(link.Opening) is not { } user || !IsProven(user, link, needed))
            return (null, $"{link.FromSite} has sent a user's name that is not proven to {_site}, so {StandIn.Variable} does not apply");

        var (standIn, reason) = Find(user, link.Opening.Service, needed);
        reason ??= !standIn!.ServesAll ? OnlyRepeats(user) : NeverFor(profile.WhyNoStandIn(exchange.Target) ?? WhyNotHead(exchange));
        return reason is null ? (standIn, null) : (null, reason);
    }

    /// <summary>Whether a stream's user still has the line that it was admitted by.</summary>
    public bool StillHas(InboundStream link) => NamedUser.In(link.Opening) is { } user
        && Find(user, link.Opening.Service, Access.Read).StandIn == link.StandIn;

    /// <summary>Why no stand-in repeats a change, whatever service has accepted it; null when one may.</summary>
    /// <remarks>The profile must describe what is replicated among the credentials. Another request may revoke the stand-in.</remarks>
    public static string? WhyNeverRepeated(DecodedOperation change) =>
        change.Profile.WhyNoStandIn(Encoding.UTF8.GetBytes(change.Target)) is { } what
        && (change.ResourceProfile is null or { Collection.IsConvention: true } || change.Path == change.Profile.Whoami?.Target)
            ? NeverFor(what)
            : null;

    // A site with the setting prefers the name, also where the origin did not know of that and has sealed the credential for it.
    private bool LacksCredential(DecodedOperation operation, NamedUser? user)
    {
        var hasSetting = context.Mesh.Policy.StandIns.ContainsKey(operation.Replicant.Service);
        if (user is null) return hasSetting && !operation.Credentials.IsEmpty && !IsSealedForThisSite(operation);

        // A site that follows a fleet may have been the user's own.
        var isOfEdition = operation is { Operator: Operation.OfFleet, Credentials.IsEmpty: true };
        return isOfEdition || user.Hops.Length > 0 || (user.Site != _site && (hasSetting || !IsSealedForThisSite(operation)));
    }

    private bool IsSealedForThisSite(Operation operation) => operation.Credentials.Any(one => one.Site == _site);

    // The origin has signed the whole operation. Where that is this site, it has checked the name's way when it admitted the request.
    private string? WhyUnproven(DecodedOperation operation, NamedUser user)
    {
        var way = user.Way();
        var isPassedOn = way.Length > 1 && operation.Origin != _site;
        if (operation.IsOriginProven && way[^1] == operation.Origin
            && (!isPassedOn || (user.IsChange && signatures.AreSigned(user, operation.Replicant.Service, way.Length - 1))))
        {
            return null;
        }

        // A site tells its key over a link, which may be made on demand.
        _ = context.Mesh.WakeAllAsync(way).AsTask();
        return $"the name {user.Who} lacks a signature that {_site} can check, so {StandIn.Variable} does not apply";
    }

    // The link proves the last step, and signatures those before it.
    private bool IsProven(NamedUser user, InboundStream link, Access needed)
    {
        var way = user.Way();
        if (way is not [.., var sender, var receiver] || sender != link.FromSite || receiver != _site) return false;
        var age = context.Time.GetUtcNow().ToUnixTimeMilliseconds() - user.AtUnixMs;
        return way.Length == 2 || (age is > -RelayedAgeMaxMs and < RelayedAgeMaxMs && (user.IsChange || needed == Access.Read)
            && signatures.AreSigned(user, link.Opening.Service, way.Length - 2));
    }

    // A site that passes a name on could leave the first site out of what it says of the request's way.
    private (StandIn? StandIn, string? Reason) Find(NamedUser user, string service, Access needed)
    {
        if (context.Mesh.WhyNot(needed, service, string.Join(',', user.Way()), _site) is { } notAllowed) return (null, notAllowed);
        if (!context.Mesh.Policy.StandIns.TryGetValue(service, out var table))
            return (null, $"{_site} has received no credential of {user.Who}, and has no {StandIn.Variable} for {service}");
        if (table.Find(user.Site, user.Name, user.Role) is not { } found) return (null, NoLine(user, table));

        // No check of the file can know every name that has roles.
        if (user.Role.Length > 0 && ReferenceEquals(found, table.Find(user.Site, user.Name)) && _warnedOf.TryAdd(found, found))
            context.Events.Publish(new RolesShareLine(service, (user with { Role = "" }).Who, user.Who));
        return (found, null);
    }

    private string NoLine(NamedUser user, StandInTable table) => $"{StandIn.Variable} at {_site} has no line for {user.Who}"
        + (user.Role.Length == 0 && table.HasRolesOf(user.Name)
            ? ", only lines for roles. Earlier releases name no role: upgrade the sites, and write again what they have written"
            : "");

    private string? WhyNotServed(DecodedOperation operation, NamedUser user, StandIn standIn)
    {
        if (operation.IsAcceptedAtOrigin && user is { IsChange: true, Hops: "" }) return WhyNeverRepeated(operation);
        if (!standIn.ServesAll) return OnlyRepeats(user);
        var (target, item) = (Encoding.UTF8.GetBytes(operation.Target), Encoding.UTF8.GetBytes(operation.Replicant.ItemPath()));
        return NeverFor(operation.Profile.WhyNoStandIn(target) ?? operation.Profile.WhyNoStandIn(item));
    }

    // An entry site withholds what says who asks. A TRACE would echo the stand-in, and some servers take the path from a header.
    private static string? WhyNotHead(Exchange exchange)
    {
        var (head, own) = (exchange.Request, new ClientCredentials(exchange.Request, exchange.Target, mayPage: true));
        if (own.AreAny || own.WithheldHeaders.Count > 0) return "a request that has a user of its own";
        if (Ascii.EqualsIgnoreCase(head.MethodBytes, "TRACE"u8) || Ascii.EqualsIgnoreCase(head.MethodBytes, "TRACK"u8)) return "a trace";
        return head.TryGet("x-original-url"u8, out _) || head.TryGet("x-rewrite-url"u8, out _) ? "another path in a header" : null;
    }

    private string OnlyRepeats(NamedUser user) =>
        $"the line for {user.Who} in {StandIn.Variable} at {_site} lacks 'all', so it only repeats changes that {user.Site} has accepted";

    private static string? NeverFor(string? what) => what is null ? null : $"a stand-in of {StandIn.Variable} is never used for {what}";
}
