using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Baselines;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Serves <see cref="VerdictCalls"/>, to the sites of a replicant.</summary>
internal sealed class VerdictService(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, LocalObserver observer, ReplicaJudge judge)
    : AgentServer(VerdictCalls.Endpoint, context.Mesh)
{
    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
    [
        VerdictCalls.Observe.HandledBy(ObserveAsync),
        VerdictCalls.Judge.HandledBy(JudgeAsync),
        VerdictCalls.Cause.HandledBy(FindCause),
        VerdictCalls.Values.HandledBy(ReadValuesAsync),
        VerdictCalls.Copy.HandledBy(ReadCopyFactsAsync),
    ];

    private ReplicantRecord? SharedWith(string site, ReplicantKey key) =>
        index.Find(key) is { } record && groups.SitesOf(record.Group).Contains(site) ? record : null;

    // This site may have executed an operation of which the asking site has not heard yet.
    private async Task<CallReply<SiteObservation>> ObserveAsync(string site, VerdictRequest request)
    {
        if (SharedWith(site, request.Key) is not { } record) return new SiteObservation(context.Site, ObservedState.Unrecorded);

        using var documents = context.Documents.Open();
        var busy = new SiteObservation(context.Site, ObservedState.Busy);
        if (await observer.ObserveAsync(record.Key, isForVerdict: true) is not { } seen) return busy;

        var described = observer.Describe(seen, request.VerdictKey);
        return groups.Find(record.Group)?.BacklogOf(record.Key).OpenAt(site) == 0 ? described
            : described.Leaves.IsEmpty ? busy
            : described with { State = ObservedState.Busy };
    }

    private async Task<CallReply<NoContent>> JudgeAsync(string site, VerdictRequest request)
    {
        if (SharedWith(site, request.Key) is null) return AgentResponse.NotFound;

        await judge.JudgeAsync(request.Key, tellsOthers: false).IgnoringErrors();
        return NoContent.Value;
    }

    private CallReply<string> FindCause(string site, VerdictRequest request) =>
        SharedWith(site, request.Key) is null ? AgentResponse.NotFound : observer.Writes.CauseOf(request.Key);

    private async Task<CallReply<CopyFacts>> ReadCopyFactsAsync(string site, VerdictRequest request) =>
        SharedWith(site, request.Key) is { } record ? await observer.ReadCopyFactsAsync(record) : AgentResponse.NotFound;

    private async Task<CallReply<string[]>> ReadValuesAsync(string site, VerdictRequest request) =>
        SharedWith(site, request.Key) is not null && await observer.ReadValuesAsync(request.Key, request.Paths) is { } values
            ? values
            : AgentResponse.NotFound;
}
