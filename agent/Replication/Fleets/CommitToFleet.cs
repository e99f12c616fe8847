using Cheops.Agent.Calls;
using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Has the author make a write in the fleet's turn. The first write that the service accepts founds the fleet.</summary>
internal sealed class CommitToFleet(ReplicationContext context, FleetRecords records, AuthorWrites writes) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var named = FleetRouting.NamedBy(write)!;
        var operation = write.Operation with { Options = new() { Spools = write.Spools } };
        try
        {
            var made = await context.Disk.UnlessItStallsAsync(
                () => records.Site.FindLiving(named.Name) is { } fleet ? MakeAsync(fleet, operation) : FoundAsync(named, operation));
            return Conclude(write, named.Name, made);
        }
        catch (FleetException e)
        {
            return FleetProblems.Refused(e.Status, e.Message);
        }
    }

    private async Task<AuthorWrite> MakeAsync(Fleet fleet, DecodedOperation operation)
    {
        using var turn = await fleet.TakeTurnAsync();
        return await writes.MakeAsync(fleet.Author ?? throw new FleetException(503, fleet.WhyNoAuthor), operation);
    }

    // A request that the service refuses must not choose a fleet's labels.
    private async Task<AuthorWrite> FoundAsync(FleetLocation named, DecodedOperation operation)
    {
        await records.Site.RequireRoomAsync(named.Name);
        writes.RequireOwnPath(named.Name, operation);
        var outcome = await writes.SendAsync(named.Name, operation);
        if (outcome.Kind != OutcomeKind.Done || operation.Kind == OperationKind.Delete)
        {
            records.Forget(operation.Id);
            return new(outcome, new(StepState.Shared,
                outcome.Kind == OutcomeKind.Done ? $"there is no fleet {named.Name}, so only {context.Site} deletes the resource" : ""));
        }

        Fleet fleet;
        try
        {
            fleet = await records.Site.FoundAsync(named.Name, operation.Replicant.Service, Selector.Of(named.Labels));
        }
        catch (FleetException e)
        {
            // Another fleet has taken the last place meanwhile, and a refusal would say that nothing was executed.
            records.Forget(operation.Id);
            return new(outcome, new(StepState.Failed, e.Message));
        }

        using var turn = await fleet.TakeTurnAsync();
        var unfit = FleetRequests.WhyUnfit(operation.Replicant.Service, named.Labels, fleet);
        return fleet.Author is { IsUnsettled: false, Head.IsDeleted: false } author && unfit is null
            ? await writes.RecordAsync(author, operation, outcome)
            : new(outcome, new(StepState.Failed, unfit ?? $"{fleet.Head.Author} has just created the same fleet. Retry the request"));
    }

    // Null for a write that is in the fleet, which goes on to the phase Report.
    private WriteOutcome? Conclude(WriteContext write, string fleet, AuthorWrite made)
    {
        var (outcome, recorded) = made;
        if (outcome.MetaId.Length > 0)
            write.Operation = write.Operation with { Replicant = write.Operation.Replicant with { MetaId = outcome.MetaId } };
        if (outcome.Kind == OutcomeKind.NotExecuted)
            return new WriteOutcome.Reject(ReplicationProblems.NotExecuted(write.Operation.Id, outcome.Result));
        if (outcome.Response is not { } response)
        {
            var detail = $"{context.Site} may have executed the request. "
                + $"The fleet {fleet} gets the resource as the next read shows it: {Excerpts.Quoted(outcome.Result)}";
            return new WriteOutcome.Reject(CallProblems.Lost() with { Detail = detail });
        }

        if (outcome.Kind != OutcomeKind.Done) return new WriteOutcome.Relay(response);
        if (recorded.State is StepState.Failed or StepState.Waiting)
        {
            write.NoteMayBeExecuted();
            return new WriteOutcome.Reject(FleetProblems.NotRecorded(context.Site, fleet, recorded));
        }

        write.Request.Exchange.Admit();
        if (recorded.Detail is { Length: > 0 } warning) write.Warn(warning);

        // Helm would print it for each object of a release.
        if (records.Site.Find(fleet)?.Author is { IsHeld: false, Head: var head } author)
        {
            if (author.AwaitsRollout) write.Warn(FleetInfos.WhyWritesWait(head));
            else if (head.Settings.IsPaused)
                write.Warn($"the fleet is paused, so the other sites follow after 'cheops fleets resume {fleet}'");
            else if (recorded.Detail is not { Length: > 0 })
                write.Warn($"the other sites follow in waves: see 'cheops fleets {fleet} --wait'");
        }

        write.NoteAcceptedAt(context.Site, outcome.Result, response);
        return null;
    }
}
