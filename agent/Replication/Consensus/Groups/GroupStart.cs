using System.Collections.Immutable;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>
/// Handles the end of a group's log after a start: the entries that are not known to be committed. The index expects the replicants that
/// they may have created, until a quorum has reported how far the log is committed. It does the same for those that a full table lacks.
/// </summary>
internal sealed class GroupStart(GroupFounding founding, GroupRunnerParts parts, GuardedState group, GroupMember member)
{
    private readonly TaskCompletionSource _replayed = GuardedState.NewSignal();
    private readonly Dictionary<OperationId, ReplicantKey> _creates = [];

    // It is incomplete from the beginning, so that an early request does not take "not asked yet" for "nothing to ask".
    private TaskCompletionSource _recovered = GuardedState.NewSignal();

    /// <summary>Completes when every entry is applied that was known as committed at the start.</summary>
    public Task Replayed => _replayed.Task;

    /// <summary>The replay cannot go on, so the requests of other groups wait for it no longer.</summary>
    public void AbandonReplay() => _replayed.TrySetResult();

    /// <summary>Notes an entry that is not known to be committed. The caller holds the group's lock.</summary>
    public void NoteUncommitted(GroupEntry? entry)
    {
        switch (entry)
        {
            case ProposedEntry { Operation: { Kind: OperationKind.Create } create }:
                _creates[create.Id] = create.Replicant;

                // The site that a request has entered decides it, and may have executed it.
                if (create.Origin == parts.Site) Expect(create.Id, "", "", "");
                break;
            case OpeningEntry { Record: { } record } opening:
                ExpectCopied(record, opening.Move, opening.Copies);
                break;
            case AdoptedEntry adopted:
                ExpectCopied(adopted.Record, adopted.Record.CreatedBy, adopted.Copies);
                break;
            case OutcomeEntry { Decision: Decision.Accepted } outcome:
                Expect(outcome.Id, outcome.MetaId, outcome.Site, outcome.Answer.LocalId);
                break;
            case AppliedEntry { Result: SiteResult.Applied } applied:
                Expect(applied.Id, "", applied.Site, applied.Answer.LocalId);
                break;
            case AppliedManyEntry many:
                foreach (var (id, result) in many.Applied) Expect(id, "", many.Site, result.LocalId);
                break;
            case ResolvedEntry { How: Resolve.Done } done:
                Expect(done.Id, done.MetaId, done.Site, done.LocalId);
                break;
        }
    }

    private void ExpectCopied(ReplicantRecord record, OperationId cause, ImmutableArray<Operation> copies)
    {
        foreach (var copy in copies.Where(copy => copy.Kind == OperationKind.Create)) _creates[copy.Id] = record.Key;
        _creates[cause] = record.Key;
        parts.Index.Expected.Expect(founding.Id, record.Key, record.LocalIds.GetValueOrDefault(parts.Site) ?? "");
    }

    // A request may name the replicant by either id. Expecting a replicant that the table has already does no harm.
    private void Expect(OperationId id, string metaId, string site, string localId)
    {
        if (!_creates.TryGetValue(id, out var key))
        {
            if (!group.Now.TryFind(id, out var known) || known.Kind != OperationKind.Create) return;
            key = known.Key;
        }

        if (key.MetaId.Length == 0) key = key with { MetaId = metaId };
        if (key.MetaId.Length == 0) return;
        _creates[id] = key;
        parts.Index.Expected.Expect(founding.Id, key, site == parts.Site ? localId : "");
    }

    /// <summary>Ends the replay, and asks a quorum about the other entries. The caller holds the group's lock.</summary>
    public void Recover()
    {
        var isRecovered = _creates.Count == 0;
        _creates.Clear();
        if (isRecovered)
        {
            // A table that was full during the replay has everything by now.
            parts.Index.Expected.Forget(founding.Id);
            _recovered.TrySetResult();
        }

        _replayed.TrySetResult();
        if (!isRecovered) _ = AskQuorumAsync();
    }

    /// <summary>
    /// Expects a replicant that the table cannot take now, until the site has caught up. Otherwise a change without a scope would reach
    /// this site's replica alone. The caller holds the group's lock.
    /// </summary>
    public void ExpectUnrecorded(ReplicantKey key, string localId)
    {
        if (key.MetaId.Length == 0) return;
        parts.Index.Expected.Expect(founding.Id, key, localId);
        if (!_recovered.Task.IsCompleted) return;
        _recovered = GuardedState.NewSignal();
        member.FallBehind();
        _ = AskQuorumAsync();
    }

    private async Task AskQuorumAsync()
    {
        try
        {
            await member.CaughtUpAsync();
            await group.TableCaughtUpAsync(parts.Closing);
        }
        catch (Exception) when (parts.Closing.IsCancellationRequested)
        {
            return;
        }

        lock (group.Gate)
        {
            parts.Index.Expected.Forget(founding.Id);
            _recovered.TrySetResult();
        }
    }

    /// <summary>Waits until it is known which entries that the log held at the start are committed.</summary>
    /// <returns>Null when that is known within the bound; else the reason, for a person.</returns>
    /// <exception cref="OperationCanceledException">The agent shuts down.</exception>
    public async Task<string?> WhyNotRecoveredAsync(TimeSpan bound)
    {
        var (recovered, isTableBehind) = group.Read(_ => (_recovered.Task, group.IsAheadOfTable));
        if (recovered.IsCompleted) return null;
        if (isTableBehind) return $"{parts.Site} cannot write its table of replicants: check its free disk space";
        if (member.WhyBehind is { } reason) return reason;
        try
        {
            await recovered.OrCancelled(bound, parts.Time, parts.Closing);
            return null;
        }
        catch (TimeoutException)
        {
            return member.WhyBehind ?? $"{string.Join(" & ", founding.Sites)} have not agreed yet since this agent started";
        }
    }
}
