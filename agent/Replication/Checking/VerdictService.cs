using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using static Cheops.Agent.Replication.Checking.VerdictCalls;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Serves <see cref="VerdictCalls"/>.</summary>
internal sealed class VerdictService(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalObserver observer, ReplicaJudge judge)
    : AgentService(LinkService, Bounds.GroupEntrySizeMax)
{
    /// <inheritdoc/>
    protected override async Task<AgentResponse> HandleAsync(AgentRequest request)
    {
        if (Parse(request) is not var (key, verdictKey, paths)) return new(400);
        if (context.Mesh.WhyNotAmong(key.Service, request.Site, [context.Site]) is not null) return new(403);
        if (index.Find(key) is not { } record || !groups.SitesOf(record.Group).Contains(request.Site))
            return request.Target == ObservePath
                ? AgentResponse.Binary(new SiteObservation(context.Site, ObservedState.Unrecorded).Encode())
                : new(404);

        switch (request.Target)
        {
            case ObservePath:
                return AgentResponse.Binary((await ObserveForAsync(request.Site, record, verdictKey)).Encode());
            case CausePath:
                return AgentResponse.Binary(new EntryWriter().Text(observer.Writes.CauseOf(key)).Written);
            case JudgePath:
                await judge.JudgeAsync(key, tellsOthers: false).IgnoringErrors();
                return new(200);
            default:
                return await observer.ReadValuesAsync(key, paths) is { } values
                    ? AgentResponse.Binary(new EntryWriter().Texts(values).Written)
                    : new(404);
        }
    }

    private static (ReplicantKey Key, byte[] VerdictKey, string[] Paths)? Parse(AgentRequest request)
    {
        var reader = new EntryReader(request.Body.GetValueOrDefault());
        var key = ReplicantKey.Read(ref reader);
        var verdictKey = request.Target == ObservePath ? reader.Bytes(OperationId.Size).ToArray() : [];
        var paths = request.Target == ValuesPath ? reader.Texts(ValuesMax, Bounds.TargetSizeMax) : [];
        return reader.IsWhole && request.Target is ObservePath or JudgePath or ValuesPath or CausePath ? (key, verdictKey, paths) : null;
    }

    // This site may have executed an operation of which the asking site has not heard yet.
    private async Task<SiteObservation> ObserveForAsync(string asker, ReplicantRecord record, byte[] verdictKey)
    {
        using var documents = context.Documents.Open();
        if (await observer.ObserveAsync(record.Key, isForVerdict: true) is not { } seen) return new(context.Site, ObservedState.Busy);

        var described = observer.Describe(seen, verdictKey);
        return groups.Find(record.Group)?.BacklogOf(record.Key).OpenAt(asker) == 0 ? described
            : described.Leaves.IsEmpty ? new(context.Site, ObservedState.Busy)
            : described with { State = ObservedState.Busy };
    }
}
