using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Rewrites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Report;
using Cheops.Agent.Requests;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using Cheops.Proto.Scopes;
using Cheops.Store;
using Cheops.Store.Contents;

namespace Cheops.Agent.Replication.Writes;

/// <summary>Turns the outcome of a write, or its exception, into the client's response. No other code responds to a write.</summary>
internal sealed class WriteResponder(
    ReplicationContext context, IdTranslation translation, DirectSender sender, ICollaboration oneSite, RefusalGate gate)
{
    private readonly string _site = context.Site;

    /// <summary>Refuses a write by its head. Its small body is read first, so that the client keeps its connection.</summary>
    public static async ValueTask RefuseUnreadAsync(Exchange exchange, Problem problem)
    {
        try
        {
            if (!exchange.Request.ExpectsContinue) await exchange.SkipBodyAsync();
        }
        catch (IOException)
        {
            exchange.NoteClientGone();
            return;
        }

        await exchange.RespondAsync(problem);
    }

    public async Task RespondAsync(WriteContext write, Task<WriteOutcome> running)
    {
        var exchange = write.Request.Exchange;
        WriteOutcome outcome;
        try
        {
            outcome = await running;
            write.Lease.Complete();

            // The client's own request carries its workflow on, so it is preferred whenever its body can be sent again.
            if (outcome is WriteOutcome.RunLocally local && write.Unplanned?.Original is not { Kept: null or { NotKept: null } })
            {
                var reply = await sender.SendAsync(write.Operation, local.Replicant, write.Spools);
                outcome = WriteOutcome.Of(reply, _site, write.Request.Service);
                write.ReleaseReplica();
            }
        }
        catch (Exception e) when (ProblemOf(e, write) is { } problem)
        {
            // No group has the change that this site's service has got, so none would resolve it.
            if (write.EarlyResponse is not null || write.MayBeExecuted)
                context.Events.Publish(new ChangeInterrupted(write.Operation.Replicant, write.Operation.Id, problem.Kind));
            outcome = new WriteOutcome.Reject(problem);
        }
        catch (IOException)
        {
            exchange.NoteClientGone();
            return;
        }

        AddWarnings(exchange, write.Warnings);
        switch (outcome)
        {
            case WriteOutcome.Forward forward:
                await oneSite.RunAsync(write.Request with { Replicate = true }, new SitePlan(forward.Site, forward.Site == _site));
                forward.Then?.Invoke();
                break;
            case WriteOutcome.RunLocally:
                await oneSite.RunAsync(write.Unplanned!.Original, new SitePlan(_site, IsLocal: true));
                break;
            case WriteOutcome.Reject reject:
                await RejectAsync(write, reject.Problem);
                break;
            case WriteOutcome.Relay relay:
                await RelayAsync(write, relay.Response, write.Operation.Replicant);
                break;
            case WriteOutcome.Unchanged unchanged:
                await RespondUnchangedAsync(write, unchanged);
                break;
            case WriteOutcome.Decided decided:
                await RespondDecidedAsync(write, decided);
                break;
        }
    }

    // An error may tell of a replicant that the request names, is a part of, or only has the name of.
    private ValueTask RejectAsync(WriteContext write, Problem problem)
    {
        if (write.MayBeExecuted) problem = problem with { RetrySafe = false };
        if (write.EarlyResponse is null && (!write.IsDecided || !IsAdmitted(write.Progress)))
        {
            if (write.Replicant is not null || write.Source is SiteSource.Owner or SiteSource.RecentDeletion or SiteSource.Collection)
                return gate.RespondAsync(write.Request, problem);
            if (write.LastOperationId != default && gate.Find(write.Operation.Replicant) is { } namesake)
                return gate.RespondAsync(write.Request, problem, namesake);
        }

        write.Request.Exchange.Admit();
        return write.Request.Exchange.RespondAsync(AfterEarlyResponse(write, problem));
    }

    // Services check rights before conflicts and content. One that fails with a 500 may have made a part of the change.
    private static bool IsAdmitted(OperationView operation) =>
        !operation.IsRefused || !operation.IsFinished || operation.IsGivenUp || operation.Steps.Contains(SiteStep.Applied)
        || operation.ResultAt(operation.Decider)?.Status is 500
        || (operation.Decision == Decision.Refused && operation.ResultAt(operation.Decider)?.Status is 409 or 412 or 422);

    private ValueTask RespondUnchangedAsync(WriteContext write, WriteOutcome.Unchanged unchanged)
    {
        var (exchange, key, pending) = (write.Request.Exchange, write.Operation.Replicant, unchanged.Pending);
        var states = write.Group.Sites.Select(site =>
            $"{site}={OperationView.NameOf(pending?.StepAt(site) == SiteStep.Pending ? SiteStep.Pending : SiteStep.Applied)}");
        exchange.ForAdmitted.Add("Cheops-Replicas"u8, string.Join("; ", states));
        if (pending is not null)
            AddWarnings(exchange, ReplicaWarnings.OfSites(new(pending, write.Group.BacklogOf(key), context.Mesh.Sites) { IsOwn = false }));
        return RelayAsync(write, unchanged.Response, key);
    }

    private ValueTask RespondDecidedAsync(WriteContext write, WriteOutcome.Decided decided)
    {
        var (exchange, submission) = (write.Request.Exchange, decided.Submission);
        var operation = LatestOf(submission).AsReported();
        var shown = decided.Copy?.AsReported() ?? operation;
        exchange.ResponseEdits.Added.Add("Cheops-Operation"u8, operation.Id.ToString());
        exchange.ForAdmitted
            .Add("Cheops-Replicas"u8, shown.Describe())
            .Add("Cheops-Plan"u8, string.Join($" {ScopePrinter.PrintOperator(decided.Policy.Operator)} ", operation.Sites));
        AddWarnings(exchange, ReplicaWarnings.Of(new(shown, submission.Group.BacklogOf(operation.Key), context.Mesh.Sites)
        {
            IsOwn = decided.Copy is null,
            WasAwaited = decided.Policy.ReplicaWaitMs is not null,
            RepairWarning = decided.RepairWarning,
            WhyUserIsRefused = site => context.RefusedUsers.WhyWaiting(shown, submission.Group.BacklogOf(operation.Key), site),
            GroupWarnings = submission.Group.WarningsOf(operation.Key),
        }));
        if (IsAdmitted(operation)) exchange.Admit();

        if (operation is { Decision: Decision.NotExecuted, IsFinished: true } && ExpectedVersion.Of(write.Operation) is { } expected
            && operation.ResultAt(operation.Decider)?.Status == ExpectedVersion.Outdated)
        {
            return RejectAsync(write, ReplicationProblems.Outdated(expected.ReplacesTag ? 412 : 409));
        }

        return ProblemOf(operation, hasResponse: submission.Response is not null) is { } problem
            ? RejectAsync(write, problem)
            : RelayAsync(write, decided.Policy.Present(submission.Response!.AsSent ?? submission.Response, submission), operation.Key);
    }

    // A protocol need not record what this site has remarked on its own result.
    private OperationView LatestOf(Submission submission)
    {
        var (latest, own) = (submission.Group.Find(submission.Operation.Id) ?? submission.Operation, submission.Operation.ResultAt(_site));
        return own is { Excerpt.Length: > 0 } && latest.StepAt(_site) == SiteStep.Applied
            && latest.ResultAt(_site) is null or { Excerpt: "" }
                ? latest.With(_site, SiteStep.Applied, own)
                : latest;
    }

    private ValueTask RelayAsync(WriteContext write, BufferedResponse response, ReplicantKey key)
    {
        var (exchange, operation, profile) = (write.Request.Exchange, write.Operation with { Replicant = key }, write.Request.Profile);
        response = translation.ToMeta(response.AsSent ?? response, operation, profile);
        if (!response.IsOutline) return exchange.RespondAsync(response);
        if (response.Whole is not { } whole || write.Spools?.Open(whole) is not { } body)
            return exchange.RespondAsync(ReplicationProblems.ResponseNotKept(_site, key.Service, response.Status));

        var headers = new FieldLines().AddEncoded(response.Headers.Span);
        var isJson = RequestBodies.IsJson(HeaderLines.MediaType(response.Header("Content-Type")))
            && response.Header("Content-Encoding") is "";
        return isJson && translation.TranslatorFor(operation, profile) is { IsNeeded: true } translator
            ? exchange.RespondAsync(response.Status, headers, new TranslatedBody(body, translator))
            : exchange.RespondAsync(response.Status, headers, body, whole.Length);
    }

    // No error may say that nothing was done.
    private Problem AfterEarlyResponse(WriteContext write, Problem problem) => write.EarlyResponse is null ? problem : problem with
    {
        Kind = "executed-at-one-site",
        Title = "The request was executed here, and may not reach the other sites",
        Status = 502,
        Detail = $"{_site} executed the request, and then replication failed: {problem.Detail}. Read the resource before you retry",
        RetrySafe = false,
        RetryAfter = default,
    };

    private static void AddWarnings(Exchange exchange, IEnumerable<byte[]> warnings)
    {
        foreach (var warning in warnings) exchange.ForAdmitted.Add("Warning"u8, warning);
    }

    // Null when the client gets the service's own response. A refusal is passed on only when it is certain that no site has executed it.
    private Problem? ProblemOf(OperationView operation, bool hasResponse)
    {
        var (id, result, isNowhere) = (operation.Id, operation.ResultAt(operation.Decider), operation.IsRefused && operation.IsFinished);
        var because = result is { Excerpt.Length: > 0 } ? $": {Excerpts.Quoted(result)}" : "";
        return operation.Decision switch
        {
            null or Decision.GivenUp =>
                ReplicationProblems.Undecided(id, $"the change may have been executed at {operation.DoubtedSite}{because}", 502),
            _ when isNowhere && operation.LacksOriginsReport => ReplicationProblems.RefusedWithoutOrigin(id, operation.Origin),
            Decision.NotExecuted when isNowhere && result is { Status: 403 } => CallProblems.NotAllowed(result.Excerpt),
            Decision.NotExecuted when isNowhere => ReplicationProblems.NotExecuted(id, result ?? new ServiceResult(0, "", "")),
            Decision.Refused when !hasResponse && operation.Decider == _site && result is { Excerpt.Length: > 0 } =>
                ReplicationProblems.Unconfirmed(id, result),
            { } decision when hasResponse && (decision == Decision.Accepted || isNowhere) => null,
            { } decision => ReplicationProblems.DecidedElsewhere(id, decision, operation.Decider, result?.Status ?? 0, isNowhere),
        };
    }

    // Null when the client is lost, or the exception is a bug.
    private Problem? ProblemOf(Exception error, WriteContext write) => error switch
    {
        HttpRefusalException refused => ReplicationProblems.BadBody(refused),
        ContentException { Error: ContentError.Stalled } => ReplicationProblems.DiskStalled(_site),
        ContentException notStored => ReplicationProblems.BodyNotStored(notStored),
        ReplicantMovedException moved => RequestProblems.Refused(
            new PlanRefusal(PlanRefusalKind.OtherSites, moved.Message, 409), context.Mesh.Sites.Select(site => site.Name)),
        GroupException group => ReplicationProblems.NotReplicated(group, write.LastOperationId) with { Detail = Describe(group, write) },
        OperationCanceledException when context.Disk.Stalled.IsCancellationRequested =>
            ReplicationProblems.StalledDuring(_site, write.LastOperationId),
        OperationCanceledException when context.Disk.State == DiskState.Failed => ReplicationProblems.Undecided(
            write.LastOperationId, $"the disk of {_site} has failed. The other sites may still execute the change", 504),
        OperationCanceledException =>
            ReplicationProblems.Undecided(write.LastOperationId, $"the change was not decided within {write.WaitMs / 1000} s", 504),
        IOException disk when DiskErrors.IsOfDisk(disk) => Problems.OfDisk(disk),
        _ => null,
    };

    private static string Describe(GroupException error, WriteContext write)
    {
        // The advice to retry is wrong for a change that a service may have executed.
        if (write.EarlyResponse is not null || write.MayBeExecuted) return error.Failure;
        if (!write.HasOperation) return error.Message;

        // A request by name does not have the meta-id, which its user may not be allowed to know.
        var (key, kind) = (write.Operation.Replicant, write.Operation.Kind);
        var subject = write.NameAddress is null ? ReplicaWarnings.NameOf(key) : "the resource";
        if (kind == OperationKind.Create && key.MetaId.Length == 0) subject = "the resource";
        var verb = kind switch { OperationKind.Create => "created", OperationKind.Delete => "deleted", _ => "changed" };
        return $"{subject} {(error.SurelyNotCommitted ? "cannot" : "may or may not")} be {verb}: {error.Message}";
    }
}
