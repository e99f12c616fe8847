using System.Collections.Concurrent;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Records in a group's log what has become of an operation at this site. Each method completes when the log has it.</summary>
internal sealed class OutcomeReporter(GroupFounding founding, GroupRunnerParts parts, GuardedState group, GroupMember member)
{
    private readonly string _site = parts.Site;
    private readonly SuccessReporter _successes = new(founding, parts, group, member);
    private readonly ConcurrentDictionary<OperationId, bool> _unapplied = new();

    /// <summary>Whether this run has reported an open operation as failed or in doubt. It need not have executed it for that.</summary>
    public bool HasReportedUnapplied(OperationId id) => _unapplied.ContainsKey(id);

    /// <summary>An operation is finished at all sites.</summary>
    public void Forget(OperationId id) => _unapplied.TryRemove(id, out _);

    /// <summary>Claims an operation's decision anew. An outcome that was proposed under an earlier claim then counts for nothing.</summary>
    public Task ClaimAsync(OperationState state)
    {
        var before = group.Read(_ => state.Claim);
        return member.RecordAsync(
            new DeciderEntry(state.Id, _site, _site), () => state.Claim != before || state.Decision is not null || state.Decider != _site);
    }

    /// <summary>Records that another site decides an operation in the place of this one.</summary>
    public Task HandOverAsync(OperationState state, string decider) =>
        member.RecordAsync(new DeciderEntry(state.Id, _site, decider), () => state.Decider != _site || state.Decision is not null);

    /// <summary>Records a deciding site's outcome, under the claim that held when it began to execute the operation.</summary>
    public Task ReportDecidedAsync(OperationState state, ExecutionOutcome outcome, long claim)
    {
        GroupEntry entry = outcome.Decision is { } decision
            ? new OutcomeEntry(state.Id, _site, decision, outcome.MetaId, AsReadByAll(WithValuesForAll(outcome.Result)), claim)
            : new AppliedEntry(state.Id, _site, outcome.SiteResult, outcome.Result);
        NoteIfUnapplied(state, outcome);
        return member.RecordAsync(entry, () => state.Decision is not null || state.Decider != _site);
    }

    /// <summary>Records a following site's outcome.</summary>
    public Task ReportFollowedAsync(OperationState state, ExecutionOutcome outcome)
    {
        // A plain success is batched with others, unless the replicant's next operation waits for it.
        if (outcome is { Kind: OutcomeKind.Done, Result.Excerpt: "" }
            && (_successes.IsFar || group.Read(now => now.QueueOf(state.Key).Count <= 1)))
        {
            return _successes.AddAsync(state.Id, outcome.Result);
        }

        NoteIfUnapplied(state, outcome);
        return RecordStepAsync(state, outcome.SiteResult, outcome.Result);
    }

    /// <summary>Records this site's step of an operation that another site has refused in its place.</summary>
    /// <param name="executed">What this site may have executed, which only a person can take back; null for nothing.</param>
    public Task ReportRefusedAsync(OperationState state, ServiceResult? executed)
    {
        if (executed is null) return RecordStepAsync(state, SiteResult.Skipped, new ServiceResult(0, "", ""));

        _unapplied[state.Id] = true;
        if (!state.View.IsGivenUp) parts.Events.Publish(new OperationInDoubt(state.View, Excerpts.Quoted(executed)));
        return RecordStepAsync(state, SiteResult.InDoubt, executed);
    }

    // With an effect, the entry would be written in the newest version that the members read, and no longer in the lowest.
    private ServiceResult AsReadByAll(ServiceResult result) =>
        result.Effect is null || GroupReplicas.EntryVersionOf(founding, parts) >= GroupEntry.Effects
            ? result
            : result with { Effect = null };

    // An earlier agent takes generated values from the identity, which is not sealed. A witness only has to store sealed entries.
    private ServiceResult WithValuesForAll(ServiceResult result) =>
        result.Generated.Length == 0
        || (member.Seals.IsSealing && !GroupReplicas.MembersLacking(founding, parts, PeerFeature.Digests).Any(founding.Sites.Contains))
            ? result
            : result with { Identity = GeneratedValues.IdentityWith(result), Generated = "" };

    private Task RecordStepAsync(OperationState state, SiteResult step, ServiceResult result) =>
        member.RecordAsync(new AppliedEntry(state.Id, _site, step, result), () => state.StepAt(_site) != SiteStep.Pending);

    private void NoteIfUnapplied(OperationState state, ExecutionOutcome outcome)
    {
        if (outcome.SiteResult is SiteResult.Failed or SiteResult.InDoubt) _unapplied[state.Id] = true;
        if (outcome.Kind == OutcomeKind.InDoubt) parts.Events.Publish(OperationInDoubt.Of(state.View, outcome.Result));
    }
}
