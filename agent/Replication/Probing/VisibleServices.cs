using System.Collections.Concurrent;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Probing;

/// <summary>
/// Knows when a 404 proves that a replica is gone. Many services answer so to a stranger about a resource that exists, and the agent's own
/// reads are a stranger's unless it asserts a user or has a credential.
/// </summary>
internal sealed class VisibleServices
{
    private readonly InstanceClient _client;

    // The services that clients have changed since the start. The value is null while none of them has signed in.
    private readonly ConcurrentDictionary<string, object?> _signedIn = new(StringComparer.Ordinal);

    public VisibleServices(ReplicationContext context, InstanceClient client)
    {
        _client = client;
        context.Events.Subscribe<OperationDecided>(decided =>
        {
            if (decided is not { Operation.Decision: Decision.Accepted, Request: { } request }) return;
            if (context.Decode(request).IsSiteOperation) return;
            if (request.User.Length > 0 || !request.Credentials.IsEmpty) _signedIn[request.Replicant.Service] = this;
            else _signedIn.TryAdd(request.Replicant.Service, null);
        });
    }

    /// <summary>Whether the reader of a query would have been shown the resource if it existed.</summary>
    public bool WouldShow(ResourceProfile? resource, ContentQuery query, ServiceReply reply)
    {
        var (reader, service) = (query.OnBehalfOf, query.OnBehalfOf.Replicant.Service);
        if (reader.User.Length > 0 || reply.Response is { Status: 410 }) return true;
        if (reply.Detail.Length > 0 || (resource is { IsOfUser: true } && query.OfUser.Length == 0)) return false;
        return _client.HasSiteCredential(service) || IsOpenToAll(service);
    }

    /// <summary>Whether a service's clients have changed replicants, and none has signed in. Such a service hides nothing.</summary>
    public bool IsOpenToAll(string service) => _signedIn.TryGetValue(service, out var signedIn) && signedIn is null;
}
