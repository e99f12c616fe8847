using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Content;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.DryRun;
using Cheops.Agent.Replication.Writes.Verbatim;
using Cheops.Agent.Support;
using Cheops.Proto.Operations;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Replication.Writes;

/// <summary>
/// The way of every replicated write: its phases in order, each with the steps that the write's policy lists for it
/// (<see cref="CommonPhases"/>), until a step gives an outcome. <see cref="WriteResponder"/> then responds.
/// </summary>
internal sealed class WritePipeline
{
    // From a request to one operation with its sites. A write without a plan has sites to check only once its body has shown them.
    private static readonly Phase[] OfPlan = [Phase.Sites, Phase.Route, Phase.Capture, Phase.Place, Phase.Screen, Phase.Content];
    private static readonly Phase[] OfUnplannedCreate = [Phase.Capture, Phase.Place, Phase.Sites, Phase.Screen, Phase.Content];
    private static readonly Phase[] OfCollection = [Phase.Capture, Phase.Place, Phase.Sites, Phase.Screen];
    private static readonly Phase[] OfOnly = [Phase.RouteOnly, Phase.Capture, Phase.Place];
    private static readonly Phase[] OfDryRun = [Phase.Sites, Phase.RouteDryRun, Phase.Capture, Phase.Place, Phase.Screen, Phase.DryRun];

    // From an operation to its decision. These run again after an objection, and for each replicant of a deleted collection.
    private static readonly Phase[] OfEntry = [Phase.Enter];
    private static readonly Phase[] OfOperation = [Phase.Admit, Phase.Commit, Phase.Report];
    private static readonly Phase[] OfMovedOperation = [Phase.Screen, .. OfOperation];

    private readonly WriteParts _parts;
    private readonly WriteResponder _responder;
    private readonly IBodyStore _bodies;
    private readonly SiteClient _siteClient;
    private readonly OperationCapture _capture;
    private readonly Dictionary<OperatorPolicy, WritePhases> _phases;

    public WritePipeline(WriteParts parts, VerbatimParts verbatim, WriteResponder responder, IBodyStore bodies)
    {
        var steps = new WriteSteps(parts, verbatim, DecideAsync);
        var common = CommonPhases.Of(steps);
        Overload = steps.RefuseOverload;
        _phases = parts.Policies.All.ToDictionary(static policy => policy, common.For);
        (_parts, _responder, _bodies, _siteClient, _capture) = (parts, responder, bodies, verbatim.SiteClient, steps.OperationCapture);
    }

    public RefuseOverload Overload { get; }

    /// <summary>A client's write, which <see cref="HandleAsync"/> must get next.</summary>
    public WriteContext NewWrite(
        PlannedRequest request, AllPlan plan, ImmutableArray<string> sites, SiteSource source, UnplannedWrite? unplanned = null) =>
        new(request, plan, sites, source, _parts.Policies.Of(plan.Operator), new BlobLease(_parts.Blobs))
        {
            SiteClient = _siteClient,
            Spools = new ResponseSpools(_bodies),
            Unplanned = unplanned,
        };

    /// <summary>Runs a write and responds to its client.</summary>
    public async Task HandleAsync(WriteContext write)
    {
        await using var spools = write.Spools;
        try
        {
            using (write) await _responder.RespondAsync(write, RunAsync(write));
        }
        catch (Exception e) when (write.LastOperationId != default)
        {
            _parts.Context.NoteInterrupted(write.Operation.Replicant, write.LastOperationId, e);
            throw;
        }
    }

    private static Phase[] FirstPhasesOf(WriteContext write) => write.Source switch
    {
        SiteSource.Plan => RouteDryRun.IsForAllSites(write) ? OfDryRun : OfPlan,
        SiteSource.Only => OfOnly,
        SiteSource.Collection => OfCollection,
        _ => OfUnplannedCreate,
    };

    private async Task<WriteOutcome> RunAsync(WriteContext write)
    {
        var isRefused = false;
        try
        {
            var trial = write.Request.Exchange.Observation is { } seen ? new TrialObserver(_parts, write, seen) : null;
            if (trial is not null) await trial.BeginAsync();
            var outcome = await RunAsync(FirstPhasesOf(write), write) ?? await DecideAsync(write);
            isRefused = outcome.IsRefusal && write.EarlyResponse is null;

            // The decision may be that of a collection's member, while the write itself has none.
            if (outcome is WriteOutcome.Unchanged or WriteOutcome.Decided { Submission.Operation.Decision: Decision.Accepted })
            {
                foreach (var lack in await write.Needs.FindLacksAsync()) write.Warn(lack);
            }

            if (trial is not null) await trial.EndAsync(outcome);
            return outcome;
        }
        finally
        {
            write.PlaceInLoad?.Dispose();
            await write.Needs.EndAsync(isRefused);
        }
    }

    private async Task<WriteOutcome> DecideAsync(WriteContext write)
    {
        try
        {
            var captured = write.Operation;
            var outcome = await RunOperationAsync(write);
            if (!write.IsObjected) return outcome;

            // No site has executed it. The steps that ask first know what the objection means for the client.
            write.StartOver(captured);
            await _capture.ReissueAsync(write, write.Sites);
            return await RunOperationAsync(write);
        }
        finally
        {
            write.ReturnPass();
        }
    }

    // A handover may give the write other sites or another operator than those for which it was screened.
    private async ValueTask<WriteOutcome> RunOperationAsync(WriteContext write)
    {
        var screened = write.Plan;
        return await RunAsync(OfEntry, write)
            ?? await RunAsync(ReferenceEquals(write.Plan, screened) ? OfOperation : OfMovedOperation, write)
            ?? write.Outcome;
    }

    // Each phase has the steps of the policy at its start: Place and Enter may give the write another operator.
    private async ValueTask<WriteOutcome?> RunAsync(Phase[] phases, WriteContext write)
    {
        foreach (var phase in phases)
        {
            foreach (var listed in _phases[write.Policy][phase])
            {
                if (!listed.AppliesTo(write)) continue;
                var running = listed.Step.KeepsDocuments ? RunWithDocumentsAsync(listed.Step, write) : listed.Step.RunAsync(write);
                if (await running is { } outcome) return outcome;
            }
        }

        return null;
    }

    // No share spans the write, which waits for executions that need their own.
    private async ValueTask<WriteOutcome?> RunWithDocumentsAsync(IWriteStep step, WriteContext write)
    {
        using var documents = _parts.Context.Documents.Open();
        await DocumentShare.CoverAsync(write.Operation.Body);
        return await step.RunAsync(write);
    }
}
