using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Probing;

/// <summary>
/// Responds with an error that tells what the index knows, before the service has judged the user. The service is first asked for the
/// resource as that user. If it refuses, its refusal is the response.
/// </summary>
/// <remarks>
/// A service that cannot be read, or fails, gives no verdict that a user could have caused. The error then stands. A refused user can
/// still tell a replicant by the response time, and by <c>Cheops-Site</c> if another site has decided the request.
/// </remarks>
internal sealed class RefusalGate(string site, ResourceIndex index, ReplicaProbe probe, SiteClient siteClient)
{
    /// <summary>The replicant that has the name of a new resource; null for none.</summary>
    public ReplicantRecord? Find(ReplicantKey key) => key.MetaId.Length > 0 ? index.Find(key) : null;

    /// <summary>Responds to a request.</summary>
    /// <param name="request">The request.</param>
    /// <param name="problem">The error.</param>
    /// <param name="record">The replicant that the error is about, if the request's path does not name it.</param>
    public async ValueTask RespondAsync(PlannedRequest request, Problem problem, ReplicantRecord? record = null)
    {
        var exchange = request.Exchange;

        // These tell of the request itself or of the service, or leave open whether the request was executed.
        if (problem.Stage is Stage.Parse or Stage.Connect || problem.Status is >= 500 and not 503)
        {
            await exchange.RespondAsync(problem);
            return;
        }

        var question = QuestionOf(request, record, out var hasReplica);
        using var read = new OwnedCall(await siteClient.AskAsync(request with { IsStrong = false }, site, question));
        var status = read.Status;

        // A 404 below a replicant may hide that one. A service whose users are asserted refuses them openly.
        if (status == 404 && !hasReplica && record is null && request.User is null
            && index.FindAbove(request.Service, exchange.ResourcePath)?.Record is { } parent)
        {
            read.Dispose();
            await RespondAsync(request, problem, parent);
            return;
        }

        var isRefused = status is 404 or 410
            ? hasReplica && !probe.IsOpenToAll(record ?? index.Find(request.Service, exchange.ResourcePath)?.Record)
            : status is 302 or 303 or 307 or (>= 400 and < 500 and not (405 or 406));

        // A user who may change a resource without reading it must still be told to try again.
        if (isRefused && (problem.Status < 500 || status == 401))
        {
            await read.Take().AnswerClientAsync();
            return;
        }

        // The service's connection does not wait for a slow client.
        read.Dispose();
        if (!isRefused) exchange.Admit();
        else problem = problem with { Detail = "only users who may read the resource are told the reason" };
        await exchange.RespondAsync(problem);
    }

    // A 404 hides the resource only where this site has a replica, at a path that is known.
    private Question QuestionOf(in PlannedRequest request, ReplicantRecord? record, out bool hasReplica)
    {
        var exchange = request.Exchange;
        var path = exchange.ResourcePath;
        var item = record?.Key.ItemPath() ?? Encoding.ASCII.GetString(path[..^request.Profile.Paths.Match(path).Action.Length]);
        hasReplica = (record ?? index.Find(request.Service, path)?.Record)?.AddressAt(site) is { IsUncertain: false };
        var match = request.Profile.Paths.Match(Encoding.ASCII.GetBytes(item));

        // The 404 for a new resource's name only says that it is free, where users are asserted or each has names of their own.
        hasReplica &= record is null || (request.User is null && match.Resource is not { IsOfUser: true });
        item = ResourcePaths.ReadPathOf(match) ?? item;
        var target = QueryCredentials.Add(item, QueryCredentials.Redact(Encoding.ASCII.GetString(exchange.Target)).Taken);
        return new Question(Encoding.ASCII.GetBytes(target)) { TimeMaxMs = Bounds.OwnCallTimeMaxMs };
    }
}
