using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Traces;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>
/// On whose behalf the agent makes a request that no client has sent, such as a read or a copy. A user's principal has all that the
/// service knew of the user's own request: the impersonation, the limits of the token, and the sites that the request has passed.
/// </summary>
/// <param name="User">The user that the agent asserts; empty where the service gets a credential instead.</param>
/// <param name="Groups">The groups of <paramref name="User"/>.</param>
/// <param name="Headers">The address by which the request comes, and what else is said of the user.</param>
/// <param name="CredentialsFor">Seals the user's credentials for an operation, since a seal opens with its own operation alone.</param>
internal sealed record Principal(
    string User,
    ImmutableArray<string> Groups,
    ReadOnlyMemory<byte> Headers,
    Func<OperationId, ImmutableArray<(string Site, ReadOnlyMemory<byte> Sealed)>> CredentialsFor)
{
    private const string OperatorName = "cheops";

    /// <summary>Whether it is the site itself, which acts in the tenant in which each replica was made.</summary>
    public bool IsSite { get; private init; }

    /// <summary>The client of a request, with credentials for some sites.</summary>
    public static Principal ClientOf(PlannedRequest request, ImmutableArray<string> sites, SealedCredentials credentials)
    {
        var head = request.Exchange.Request;
        var headers = new FieldLines().Add("Host"u8, Encoding.Latin1.GetString(head.Authority));
        headers.AddEncoded(HeaderLines.Pick(ForwardedFields.Kept(request.Exchange, null).Written.ToArray(), OperationHeaders.Address));
        AddUser(headers, request);
        if (NameOf(request, isChange: false) is { } named) headers.AddEncoded(OperationHeaders.Naming([], named));
        if (request.Exchange.Trace is { } span)
            headers.Add(Encoding.ASCII.GetBytes(OperationTrace.Header), OperationTrace.Of(span).ToString());
        var (user, written) = (request.User, headers.Written.ToArray());
        return new(user?.Name ?? "", user?.Groups ?? [], written, id => credentials.For(request, sites, id));
    }

    /// <summary>Adds what an operation records of a request's user, beyond the name, the groups and the sealed credentials.</summary>
    /// <remarks>These are headers, so that agents of the first release send them too.</remarks>
    public static void AddUser(FieldLines headers, PlannedRequest request)
    {
        // The name of an impersonation's attribute may sound like a credential's, and an asserted user has nothing sealed.
        var said = BufferedResponse.HeadersOf(request.Exchange.Request, KnownFields.AssertedUser | KnownField.Cheops.Bit());
        headers.AddEncoded(HeaderLines.Where(
            said.Span, name => ActingHeaders.Has(name) && (request.User is not null || !SealedCredentials.IsCredential(name))));
        if (request.User is { } user) request.Profile.Rules.FrontProxy?.AddAttributes(headers, user);
        if (ForeignUsers.ViaOf(request) is { Length: > 0 } via) headers.Add(Encoding.ASCII.GetBytes(OperationHeaders.Via), via);
    }

    /// <summary>A request's user as an operation names them; null where nobody has named the user.</summary>
    /// <param name="request">The request.</param>
    /// <param name="isChange">Whether it is for the client's own change.</param>
    public static NamedUser? NameOf(in PlannedRequest request, bool isChange) => request.Exchange switch
    {
        var exchange when exchange.Origin.Service != request.Service => null,
        { Origin.Link: { StandIn: not null } link } => NamedUser.In(link.Opening),
        { Naming: { IsCompletedSuccessfully: true, Result.User: { } user } } => user with { IsChange = isChange },
        _ => null,
    };

    /// <summary>The asserted user of an operation that this site has taken over (<see cref="OperationOrigins.TakeOver"/>).</summary>
    public static Principal AssertedIn(Operation operation, ServiceProfile profile)
    {
        var ofUser = HeaderLines.Where(operation.Headers.Span, name =>
            name == OperationHeaders.Via || ActingHeaders.Has(name) || profile.Rules.FrontProxy?.IsUserHeader(name) == true);
        byte[] headers = [.. HeaderLines.Pick(operation.Headers, OperationHeaders.Address), .. ofUser];
        return new(operation.User, operation.UserGroups, headers, static _ => []);
    }

    /// <summary>
    /// The site itself, for its operator's commands and its own work: an asserted user where the profile names operators' groups, else
    /// the site's own credential.
    /// </summary>
    public static Principal Operator(string service, ServiceProfile profile) =>
        HasOperators(profile) ? Recorded(service, OperatorName, profile.Operators) : Recorded(service, "", []);

    /// <summary>The same for one replicant. Where users are asserted and no operators are named, its creator stands in.</summary>
    public static Principal OperatorOf(ReplicantRecord record, ServiceProfile profile) =>
        HasOperators(profile) ? Operator(record.Key.Service, profile) : Recorded(record.Key.Service, record.User, record.UserGroups);

    /// <summary>Whether the agent can assert itself to a service.</summary>
    public static bool HasOperators(ServiceProfile profile) => profile is { Identity: IdentityRule.FrontProxy, Operators.IsEmpty: false };

    /// <summary>Whether two principals are the same to every service.</summary>
    public bool IsSameAs(Principal other) =>
        User == other.User && Groups.SequenceEqual(other.Groups) && Said(Headers) == Said(other.Headers);

    // A signature differs each time.
    private static string Said(ReadOnlyMemory<byte> headers) =>
        string.Join(',', Via.Hops(HeaderLines.ValueOf(headers.Span, OperationHeaders.Via)).Select(Via.SiteOf))
        + Encoding.Latin1.GetString(
            HeaderLines.Where(headers.Span, static name => name != OperationHeaders.Via && !OperationHeaders.Address.Contains(name)));

    // Without a client's address, the site's credential may stand in.
    private static Principal Recorded(string service, string user, ImmutableArray<string> groups) =>
        new(user, groups, Encoding.ASCII.GetBytes($"Host: {service}\r\n"), static _ => []) { IsSite = true };
}
