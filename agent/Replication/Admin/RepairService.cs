using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary>Serves <see cref="RepairCalls"/>, to a site that all sites of a replicant allow to write.</summary>
internal sealed class RepairService(ReplicationContext context, HeldRepairs held, ReplicationApi api)
    : AgentServer(RepairCalls.Endpoint, context.Mesh)
{
    /// <inheritdoc/>
    protected override CallRoute[] Routes() =>
    [
        RepairCalls.List.HandledBy(List),
        RepairCalls.Repair.HandledBy(RepairAsync),
        RepairCalls.From.HandledBy(RepairFromHereAsync),
    ];

    private CallReply<List<RepairItem>> List(string site, RepairListRequest request) => held.List(site, request);

    private async Task<CallReply<SiteRepairResult>> RepairAsync(string site, SiteRepairRequest request) =>
        RefusalOf(site, request.Key) is { } refusal ? refusal : await held.RepairAsync(request, context.Closing);

    private async Task<CallReply<SourceRepairResult>> RepairFromHereAsync(string site, SourceRepairRequest request)
    {
        if (RefusalOf(site, request.Key) is { } refusal) return refusal;

        var answer = await api.RepairForOtherAsync(request.Key, request.Recreates, new(context.Time));
        return new SourceRepairResult(answer.Status, answer.Body);
    }

    private AgentResponse? RefusalOf(string site, ReplicantKey key) =>
        held.GroupOf(key) is not { } group ? AgentResponse.Text(404, $"{context.Site} knows no replicant {key}")
        : held.WhyNotAllowed(site, key, group) is { } reason ? AgentResponse.Text(403, reason)
        : null;
}
