using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Differences;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops replicants reset</c>. The status is 200 only when the replica has the common values.</summary>
internal sealed class ResetCommand(
    ReplicationContext context, GroupRegistry groups, ReplicantFinder finder, ReplicaChecks checks, DifferenceCalls differences)
{
    /// <summary>Takes <c>site=…</c>, and means this site without it.</summary>
    public async Task<ApiAnswer> RunAsync(string name, ApiRequest request)
    {
        var record = finder.Find(name, request.Parameter("service"));
        var site = request.Parameter("site") is { Length: > 0 } named ? named : context.Site;
        var isOfFleet = record.Operator == Operation.OfFleet;
        if (isOfFleet && site != context.Site)
            throw new CommandException(409, $"{record.Key} belongs to a fleet: run the command at {site}");
        var sites = isOfFleet ? [site] : groups.Require(record).Sites;
        if (!sites.Contains(site)) return ApiRequests.NoMember(context.Site, site, sites);
        using var deadline = context.GroupDeadlineIn(ReplicantCommands.ServiceWaitMs);
        await differences.ResetAsync(record, site, deadline.Token);

        // The site knows the common values only from the changes that have reached it.
        checks.Forget(record.Key, but: [.. sites.Remove(site)]);
        foreach (var check in isOfFleet ? [] : await checks.CheckAsync([record]))
        {
            if (check.State != ReplicaState.Differs || (check.Site != site && site != context.Site)) continue;
            throw new CommandException(
                409,
                $"{site} has no own fields of {record.Key} any more, but {context.Site} and {check.Site} differ in {check.Detail}: "
                + $"run {record.Key.Advice("repair")} at the site whose replica is right");
        }

        return ApiAnswer.Json(200, new ResetResponse { Service = record.Key.Service, Path = record.Key.DisplayPath(), ResetAt = site });
    }
}
