using Cheops.Agent.Calls;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>With <c>deep</c>, brings what a write's resource needs to the sites that lack it, before the write.</summary>
/// <remarks>
/// A site outside the scope forwards the write to one of the scope's sites, whose resources and numeric ids then apply. With <c>%</c>,
/// nothing is brought for a resource that lives at one site. Copies stay after a 5xx, and when the resource is deleted.
/// </remarks>
internal sealed class BringNeeds(
    ReplicationContext context, LocalInstance instance, WriteNeeds ofWrite, DryRuns dryRuns, NeedCarrier carrier) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Request.Mode == ScopeMode.Deep && WriteNeeds.MayExist(write);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (request, operation, sites) = (write.Request, write.Operation, ofWrite.SitesOf(write));
        var plan = write.Policy.NewNeedPlan(write, ofWrite.UserOf(write), sites);
        write.Needs = new BroughtNeeds(write, plan, carrier);
        using var deadline = context.DeadlineIn(Bounds.OperationWaitMaxMs, context.Closing);
        try
        {
            await carrier.PlanAsync(plan, WriteNeeds.SubjectOf(write), await ofWrite.AllAsync(write), plan.IsForShares);
            var isIdle = plan is { Refusal: null, Queue: [] };
            if (!isIdle && await dryRuns.FindRefusalAsync(operation, asSent: true) is { } refused) return new WriteOutcome.Relay(refused);
            if (plan.Refusal is null) await carrier.CarryAsync(plan, deadline.Token);
        }
        catch (IOException e) when (e is not GroupException)
        {
            return CallProblems.NotConnected(context.Site, request.Service, e);
        }

        foreach (var failure in plan.Refusal is null ? plan.Failures : []) write.Warn(failure);
        if (plan.Refusal is not null) return plan.Refusal;
        foreach (var note in plan.Notes) write.Warn(note);

        // A resource that has a number at this site has a meta-id now.
        if (plan.Brought.Exists(static found => found.Record is null && NeedFinder.IsNumbered(found.Need)) && !operation.Body.IsEmpty)
        {
            write.Operation = operation.WithBody(
                instance.Translation.Translate(operation.Body, operation.Target, request.Profile, request.Service, Direction.ToMeta));
        }

        return null;
    }

    /// <summary>Takes back what was brought for a write that is refused, and tells any other what has come along.</summary>
    private sealed class BroughtNeeds(WriteContext write, NeedPlan plan, NeedCarrier carrier) : NeedChecks
    {
        public override async Task EndAsync(bool isRefused)
        {
            foreach (var warning in await carrier.EndAsync(plan, isRefused)) write.Warn(warning);
            if (plan.Brought.Count > 0 && !isRefused)
                write.Warn($"dependencies copied for {WriteNeeds.SubjectOf(write)}: {string.Join(", ", plan.Brought.ConvertAll(Arrival))}");
        }

        private static string Arrival(NeedFinding found) => found.Lacking.Count > 0
            ? $"{found.Need} to {NeedFinding.Names(found.Lacking)}"
            : $"{found.Need} (not yet at {NeedFinding.Names(found.Away)}, which may still refuse it)";
    }
}
