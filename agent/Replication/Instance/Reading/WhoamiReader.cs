using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Instance.Reading;

/// <summary>Asks this site's service who a request's user is.</summary>
/// <remarks>
/// It is asked once for a request, and nothing is kept for the next: at other sites only this stops a token that was revoked. It gets the
/// credentials and the acting headers alone, since another header may make a service show another path.
/// </remarks>
internal sealed class WhoamiReader(
    ReplicationContext context, SealedCredentials credentials, OperationFactory operations, ReplicaReader reader)
{
    private readonly Lock _gate = new();

    /// <summary>The user; or else null and what the client is told.</summary>
    public Task<(NamedUser? User, Problem? Problem)> AskAsync(in PlannedRequest request)
    {
        if (request.Service != request.Exchange.Origin.Service) return ReadAsync(request);
        lock (_gate) return request.Exchange.Naming ??= ReadAsync(request);
    }

    private async Task<(NamedUser? User, Problem? Problem)> ReadAsync(PlannedRequest request)
    {
        await Scheduling.Yield();
        if (request.Profile.Whoami is not { } whoami)
            return (null, Unnamed(403, $"the profile of {request.Service} at {context.Site} has no 'whoami'"));
        if (context.Mesh.Sites.LacksInstance(request.Service))
            return (null, Unnamed(403, $"{context.Site} has no instance of {request.Service} to ask who the user is"));

        var user = operations.Read(Principal.ClientOf(request, [context.Site], credentials), new(request.Service, whoami.Target, ""), "");
        using var deadline = context.DeadlineIn(Bounds.OwnCallTimeMaxMs, context.Closing);
        var reply = await reader.GetAsync(user, whoami.Target, ReadOptions.None, deadline.Token);

        // The service may have closed an idle connection just then.
        if (reply.Kind == ReplyKind.Lost && !deadline.Token.IsCancellationRequested)
            reply = await reader.GetAsync(user, whoami.Target, ReadOptions.None, deadline.Token);
        return Interpret(reply, request.Service, whoami);
    }

    private (NamedUser? User, Problem? Problem) Interpret(ServiceReply reply, string service, WhoamiProfile whoami)
    {
        if (reply.Response is not { } response || ServiceStatus.IsBusy(response.Status))
        {
            var reason = $"{service} at {context.Site} must name the user for a site with {StandIn.Variable}, but {whoami.Target} fails";
            return (null, CallProblems.NotConnected(context.Site, service, new IOException($"{reason}: {reply.Describe()}")));
        }

        var answers = $"{service} at {context.Site} responded to {whoami.Target} with";
        if (response.Status != 200)
        {
            var refusal = $"{answers} {response.Status}: the credential must be valid there, and allowed to read that path";
            return (null, Unnamed(response.Status == 401 ? 401 : 403, refusal));
        }

        if (JsonFields.Read(whoami.Field, response.Body.Span) is not { } name || !NamedUser.IsName(name)) return NoName(whoami.Field);

        // Without its role, the user would get the line that serves all others.
        foreach (var field in whoami.Role)
        {
            if (JsonFields.Read(field, response.Body.Span) is { Length: > 0 } role)
                return NamedUser.IsName(role) ? (new NamedUser(context.Site, name) { Role = role }, null) : NoName(field);
        }

        return (new NamedUser(context.Site, name), null);

        (NamedUser?, Problem?) NoName(FieldPath field) =>
            (null, Unnamed(403, $"{answers} no name of at most {NamedUser.NameSizeMax} bytes in {field.Text}"));
    }

    private static Problem Unnamed(int status, string reason)
    {
        var detail = $"{reason}. A site with {StandIn.Variable} needs the user's name, so nothing was sent to it";
        return RequestProblems.IdentityUnknown(detail) with { Status = status };
    }
}
