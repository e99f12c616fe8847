using System.Text.Json;
using Cheops.Agent.Api;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Translation.Changes;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops replicants PATH</c>: one replicant with its sites, needs and unfinished operations.</summary>
internal sealed class DescribeCommand(
    string site, ReplicantFinder finder, ReplicationStatus status, ReplicaChecks checks, ReplicantRelations relations)
{
    /// <summary>Checks the replicas and reads this site's first, unless <c>look=0</c> asks for what is known already.</summary>
    public async Task<ApiAnswer> RunAsync(string name, ApiRequest request)
    {
        var record = finder.Find(name, request.Parameter("service"));
        List<Need> read = [];
        if (request.Parameter("look") != "0")
        {
            var reading = relations.ReadAsync(record);
            await Task.WhenAll(checks.RefreshAsync([record]), reading);
            read = await reading;
        }

        var (view, needs) = (status.Describe(record), relations.NeedsOf(record, read));
        var reliants = relations.ReliantsOf(record, out var hasMoreReliants);
        var activity = status.Activity(withFinished: false, request.Limit(), record.Key);
        return ApiAnswer.Json(200, json =>
        {
            json.WriteString("site", site);
            StatusJson.Replicant(json, view, request);
            json.WriteString("group", record.Group.ToString());
            json.WriteArray("needs", needs, Write);
            json.WriteArray("neededBy", reliants, Write);
            json.WriteBoolean("moreNeededBy", hasMoreReliants);
            StatusJson.Operations(json, activity.Items, site, request);
            json.WriteBoolean("moreOperations", activity.HasMore);
        });

        void Write(Utf8JsonWriter json, Relation relation)
        {
            json.WriteString("service", relation.Service);
            if (relation.IsConfidential) json.WriteConfidential(request, "path", relation.Path);
            else json.WriteString("path", relation.Path);
            json.WriteUnlessEmpty("site", relation.Site);
            json.WriteBoolean("away", relation.IsAway);
        }
    }
}
