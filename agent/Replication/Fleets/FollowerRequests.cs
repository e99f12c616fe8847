using System.Collections.Concurrent;
using Cheops.Agent.Fleets;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Has the executor make one attempt of a follower's request, and keeps what the next attempt of the same must know.</summary>
internal sealed class FollowerRequests(ReplicationContext context, LocalInstance instance, OperationExecutor executor)
{
    private readonly ConcurrentDictionary<string, Attempts> _attempts = new(StringComparer.Ordinal);

    private sealed record Attempts(string What, RetryState Retry);

    /// <summary>The step's result for a reply that is no success.</summary>
    public static StepResult ResultOf(ServiceReply reply) => reply.Response is { Status: var status } && !ServiceStatus.IsBusy(status)
        ? new(StepState.Failed, reply.IsOfAgent ? reply.Detail : $"the resource cannot be read: {reply.Describe()}")
        : new(reply.IsTooLarge ? StepState.Failed : StepState.Waiting, reply.Describe());

    /// <summary>Says whose write has failed, for a report.</summary>
    public static StepResult As(Actor user, StepResult result) => result.State == StepState.Failed && user.Name.Length > 0
        ? result with { Detail = $"as {Actor.NamesOf([user])}, {result.Detail}" }
        : result;

    /// <summary>Describes the reply to a write, with the service's own words if it refuses.</summary>
    public static string Describe(ServiceReply reply) => reply is { Response: { Status: >= 400 } refusal, IsOfAgent: false }
        ? $"{reply.Describe()}{RefusalSigns.Of(refusal.Body.Span, [])}: {ResponseText.MessageIn(Excerpts.Of(refusal))}"
        : reply.Describe();

    /// <summary>Why this site does not act for a request's user, with the setting that decides it; null when it does.</summary>
    public string? WhyNotActing(DecodedOperation request) =>
        instance.Client.WhyNotAllowed(request) ?? instance.StandIns.For(request)?.Withheld;

    /// <returns>The outcome is null unless the step is done or its resource is missing.</returns>
    public async Task<(StepResult Result, ExecutionOutcome? Outcome)> AttemptAsync(
        string fleet, DecodedOperation request, ReplicantRecord? record)
    {
        // The requests of a resource's users take turns.
        var key = $"{fleet} {request.Origin} {Actor.Of(request).Name}";
        var what = $"{request.Method} {request.Target} {request.Replicant.MetaId} {Proto.Links.Digests.Of(request.Body.Span)}";
        if (_attempts.GetValueOrDefault(key) is not { } attempts || attempts.What != what)
            attempts = _attempts[key] = new(what, new(context.Time.GetTimestamp(), mayBeExecuted: false));

        var limiter = instance.Limiters.Of(request.Replicant.Service);
        var execution = FleetExecution.Following(context.Site, HeldReplica.GroupOf(fleet), request, record, attempts.Retry.MayBeExecuted);
        ExecutionOutcome? outcome;
        using (await limiter.AcquireFollowingAsync()) outcome = await executor.AttemptAsync(execution, attempts.Retry);

        // The executor waits for a user's credential without end. A wave must hear of that.
        var isRefused = execution.Waiting is not null && limiter.WhyUnreachable is null && !attempts.Retry.MayBeExecuted
            && attempts.Retry.Accepted is null
            && context.Time.GetElapsedTime(attempts.Retry.StartedAt).TotalMilliseconds > 2 * Bounds.FollowRefusedMs;
        if (outcome is null && !isRefused)
            return (new(StepState.Waiting, execution.Waiting ?? limiter.WhyUnreachable ?? "the service is busy"), null);

        _attempts.TryRemove(key, out _);
        return outcome switch
        {
            null => (new(StepState.Failed, execution.Waiting!), null),
            { Kind: OutcomeKind.Done } => (StepResult.Done, outcome),
            { Kind: OutcomeKind.Absent } => (new(StepState.Missing, outcome.Result.Excerpt), outcome),
            { Response: { } refusal } =>
                (new(StepState.Failed, Describe(request, refusal, outcome.Result.Excerpt)) { IsForbidden = refusal.Status == 403 }, null),
            _ => (new(StepState.Failed, outcome.Result.Excerpt), null),
        };
    }

    private static string Describe(DecodedOperation request, BufferedResponse refusal, string excerpt) =>
        $"the service responded with {refusal.Status}{RefusalSigns.Of(refusal.Body.Span, request.Body.Span)}: "
        + ResponseText.MessageIn(excerpt);
}
