using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Replication.Watching;
using Cheops.Agent.Translation.Changes;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops replicants PATH</c>: one replicant with its sites, needs and unfinished operations.</summary>
internal sealed class DescribeCommand(
    ReplicationContext context, ReplicantFinder finder, ReplicationStatus status, ReplicaChecks checks, ReplicantRelations relations,
    SiteChecking checking)
{
    /// <summary>Checks the replicas and reads this site's first, unless <c>look=0</c> asks for what is known already.</summary>
    public async Task<ApiAnswer> RunAsync(string name, ApiRequest request)
    {
        var record = finder.Find(name, request.Parameter("service"));
        List<Need> read = [];
        Dictionary<string, Dictionary<string, string>>? values = null;
        if (request.Parameter("look") != "0")
        {
            var reading = relations.ReadAsync(record);
            await Task.WhenAll(checks.RefreshAsync([record]), reading);
            read = await reading;
            if (request.MayChange && status.Describe(record).Finding is { Differing.IsEmpty: false })
                values = await checking.ValuesAsync(record.Key);
        }

        var (view, needs) = (status.Describe(record), relations.NeedsOf(record, read));
        var reliants = relations.ReliantsOf(record, out var hasMoreReliants);
        var activity = status.Activity(withFinished: false, request.Limit(), record.Key);
        var response = new ReplicantResponse
        {
            Site = context.Site,
            Group = record.Group.ToString(),
            Needs = needs.Select(InfoOf),
            NeededBy = reliants.Select(InfoOf),
            MoreNeededBy = hasMoreReliants,
            Operations = OperationInfos.Of(activity.Items, context.Site),
            MoreOperations = activity.HasMore,
        };
        ReplicantInfos.Of(view, response).Finding?.Values = values;
        response.Finding?.Advice = UnwritableParts.AdviceOn(context.ResourceOf(record), view.Finding!);
        return ApiAnswer.Json(200, response, request);
    }

    private static NeedInfo InfoOf(Relation relation) => new()
    {
        Service = relation.Service,
        Path = relation.Path,
        IsPathConfidential = relation.IsConfidential,
        Site = Omitted.IfEmpty(relation.Site),
        Away = relation.IsAway,
    };
}
