using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>
/// Tells an operation's origin that this site does not know its user, and keeps what other sites tell. No log records that, since the
/// operation only waits, and its client would hear that it is under way.
/// </summary>
/// <remarks>
/// Nobody waits for the call, and it is not repeated.
/// A preflight's 401 counts only if the origin's service allows the same read.
/// </remarks>
internal sealed class RefusedUsers(ReplicationContext context) : AgentService(LinkService, 2 * Bounds.ResponseExcerptSizeMax)
{
    public const string LinkService = "cheops.refusals";

    /// <summary>Most operations that are remembered, at each end.</summary>
    private const int OperationsMax = 4_096;

    /// <summary>The client of an older operation has long had its response, also if the sites' clocks differ.</summary>
    private const int AgeMaxMs = 600_000;

    private readonly AgentClient _client = context.ClientOf(LinkService, new(Bounds.ResponseExcerptSizeMax, Bounds.OwnCallTimeMaxMs));
    private readonly ExpiringMap<OperationId, bool> _told = new(OperationsMax, TimeSpan.MaxValue, context.Time);
    private readonly ExpiringMap<(OperationId, string Site), string> _heard = new(OperationsMax, TimeSpan.MaxValue, context.Time);

    /// <summary>Tells the origin of another site's operation, once. The reason names this site and the setting.</summary>
    public void Tell(Operation operation, string reason)
    {
        var isOld = context.Time.GetUtcNow().ToUnixTimeMilliseconds() - operation.AtUnixMs > AgeMaxMs;
        if (isOld || operation.Origin == context.Site || operation.Method == "GET" || _told.TryGet(operation.Id, out _)) return;
        _told.Set(operation.Id, true);
        _ = PostAsync(operation.Origin, new EntryWriter().Id(operation.Id).Text(Excerpts.Of(reason)).Written);

        async Task PostAsync(string site, ReadOnlyMemory<byte> body) => await _client.PostAsync(site, "/", body).IgnoringErrors();
    }

    /// <summary>Why an operation waits at a site, if that site has refused its user or that of an earlier one; else null.</summary>
    public string? WhyWaiting(OperationView operation, ReplicantBacklog backlog, string site)
    {
        if (!_heard.MayHaveAny || operation.StepAt(site) != SiteStep.Pending) return null;
        if (_heard.Find((operation.Id, site)) is { } reason) return $"not applied there: {reason}";
        return backlog.Queue.Any(earlier => earlier.IsOpenAt(site) && _heard.TryGet((earlier.Id, site), out _))
            ? $"waits there for an earlier change, whose user {site} has not accepted. "
                + $"Check 'cheops operations' and {StandIn.Variable} there"
            : null;
    }

    /// <inheritdoc/>
    protected override Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        var reader = new EntryReader(request.Body ?? default);
        var (id, reason) = (reader.Id(), reader.Text(Bounds.ResponseExcerptSizeMax));
        var status = !reader.IsWhole ? 400 : context.Mesh.GrantTo(request.Site).Most < Access.Write ? 403 : 200;
        if (status == 200) _heard.Set((id, request.Site), reason);
        return Task.FromResult(new AgentResponse(status));
    }
}
