using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Profiles;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Instance;

/// <summary>On whose behalf the agent makes a request that no client has sent, such as a read or a copy.</summary>
/// <param name="User">The user that the agent asserts; empty where the service gets a credential instead.</param>
/// <param name="Groups">The groups of <paramref name="User"/>.</param>
/// <param name="Headers">The address by which the request comes, and what else is asserted of the user.</param>
/// <param name="CredentialsFor">Seals the user's credentials for an operation, since a seal opens with its own operation alone.</param>
internal sealed record Principal(
    string User,
    ImmutableArray<string> Groups,
    ReadOnlyMemory<byte> Headers,
    Func<OperationId, ImmutableArray<(string Site, ReadOnlyMemory<byte> Sealed)>> CredentialsFor)
{
    private const string OperatorName = "cheops";

    /// <summary>The client of a request, with credentials for some sites.</summary>
    public static Principal ClientOf(PlannedRequest request, ImmutableArray<string> sites, SealedCredentials credentials)
    {
        var address = new FieldLines().Add("Host"u8, Encoding.Latin1.GetString(request.Exchange.Request.Authority));
        if (request.User is { } user) request.Profile.Rules.FrontProxy?.AddAttributes(address, user);
        var headers = address.Written.ToArray();
        return new(request.User?.Name ?? "", request.User?.Groups ?? [], headers, id => credentials.For(request, sites, id));
    }

    /// <summary>The site's operator: an asserted user where the profile names operators' groups, else the site's own credential.</summary>
    public static Principal Operator(string service, ServiceProfile profile) =>
        profile is { Identity: IdentityRule.FrontProxy, Operators.IsEmpty: false }
            ? Recorded(service, OperatorName, profile.Operators)
            : Recorded(service, "", []);

    /// <summary>The user who created a replicant. Without an asserted user, that comes to the site's own credential.</summary>
    public static Principal CreatorOf(ReplicantRecord record) => Recorded(record.Key.Service, record.User, record.UserGroups);

    /// <summary>The user who created a replicant where the agent asserted one, else the operator.</summary>
    public static Principal CreatorOrOperator(ReplicantRecord record, ServiceProfile profile) =>
        record.User.Length > 0 ? CreatorOf(record) : Operator(record.Key.Service, profile);

    /// <summary>A user of whom only the name is on record. It has no client's address, which lets the site's credential stand in.</summary>
    public static Principal Recorded(string service, string user, ImmutableArray<string> groups) =>
        new(user, groups, Encoding.ASCII.GetBytes($"Host: {service}\r\n"), static _ => []);
}
