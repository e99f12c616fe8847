using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Replication.State;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication;

internal sealed partial class GroupRunner
{
    // ---- what others ask ----------------------------------------------------------------------------------------------

    /// <summary>Proposes an operation that came in here and waits until it is decided.</summary>
    /// <remarks>
    /// When its entry is committed, each site goes on in <see cref="ApplyAsync"/>: the deciding one begins it (<see cref="OperationCarrier.Begin"/>)
    /// and proposes what came of it. That entry wakes this, and has the other sites begin.
    /// </remarks>
    /// <returns>The operation, and the answer for its client where this site decided it.</returns>
    /// <exception cref="GroupException">It was not proposed, or its fate is not known.</exception>
    /// <exception cref="OperationCanceledException">It is not decided yet.</exception>
    public async Task<(OperationState State, KeptAnswer? Answer)> SubmitAsync(Operation operation, CancellationToken cancellation)
    {
        if (Look(state => state.OpenCount >= Bounds.OperationsPendingMax ? DescribeBacklog(state) : null) is { } backlog) throw new GroupException(GroupError.Busy, backlog);
        _carrier.Await(operation.Id);
        try
        {
            await ProposeAsync(operation, cancellation);
            var state = await WaitAsync(operation.Id, static state => state.Decision is not null || state.Steps.Contains(SiteStep.InDoubt), cancellation);
            return (state, await MayAnswerAsync(state, cancellation) ? _carrier.AnswerTo(operation.Id) : null);
        }
        finally
        {
            _carrier.AwaitNoMore(operation.Id);
        }
    }

    // The leader may die with a proposal in its hands. It is made again at the next one unless that has it: a second entry is the same
    // operation only to who remembers the first.
    private async Task ProposeAsync(Operation operation, CancellationToken cancellation)
    {
        GroupException? unknown = null;
        while (unknown is null || !IsKnown())
        {
            try
            {
                if (unknown is not null) await _member.BarrierAsync(cancellation);
                if (unknown is null || !IsKnown()) await _member.ProposeAsync(new ProposedEntry(operation), drawsLead: true, cancellation);
                return;
            }
            catch (GroupException e) when (e.Error == GroupError.Unknown)
            {
                unknown = e;
            }
            catch (GroupException) when (unknown is not null)
            {
                // That nothing was done by this try says nothing of the one before.
                if (!IsKnown()) throw unknown;
            }
        }

        bool IsKnown() => Look(state => state.TryFind(operation.Id, out _));
    }

    private string DescribeBacklog(GroupState state)
    {
        var oldest = state.Open.First();
        var left = oldest.Sites.Where(site => oldest.IsOpenAt(site) || oldest.StepAt(site) == SiteStep.Failed);
        return $"{state.OpenCount} operations of the group {string.Join(" & ", Founding.Sites)} are not finished at all sites, and no more are taken until some are: "
            + $"the oldest, {oldest.Id}, is left at {string.Join(", ", left)}. Bring back the site or its service, let 'cheops sites remove' leave out a site that will "
            + "not come back, or resolve what failed or is in doubt ('cheops operations')";
    }

    // What the service here answered is the client's when this site has decided. Where another one did, this one follows: the
    // answer is right, and its ids are known, when that is recorded.
    private async Task<bool> MayAnswerAsync(OperationState state, CancellationToken cancellation)
    {
        if (state.Decision != Decision.Accepted || state.Decider == _parts.Site || !IsSite) return state.Decider == _parts.Site;
        try
        {
            return (await WaitAsync(state.Id, one => one.StepAt(_parts.Site) != SiteStep.Pending, cancellation)).StepAt(_parts.Site) == SiteStep.Applied;
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return false;
        }
    }

    /// <inheritdoc cref="GuardedState.WaitAsync"/>
    public Task<OperationState> WaitAsync(OperationId id, Func<OperationState, bool> isSo, CancellationToken cancellation) => _state.WaitAsync(id, isSo, cancellation);

    /// <inheritdoc cref="GuardedState.Look"/>
    public T Look<T>(Func<GroupState, T> look) => _state.Look(look);

    /// <inheritdoc cref="KeptOperations.ReadAsync"/>
    public ValueTask<Operation> ReadAsync(OperationState operation) => _kept.ReadAsync(operation);

    /// <inheritdoc cref="GuardedState.Changed"/>
    public Task Changed => _state.Changed;

    /// <summary>Whether the replica here is still to be made.</summary>
    public bool IsAwaitedHere(ReplicantKey key) => Look(state => state.IsAwaited(key, _parts.Site));

    /// <inheritdoc cref="GroupReplicas.OldWithout"/>
    public string[] OldWithout(ReplicantRecord record) => _replicas.OldWithout(record);

    /// <inheritdoc cref="GroupReplicas.OldMembers"/>
    public string[] OldMembers => _replicas.OldMembers;

    /// <inheritdoc cref="GroupReplicas.MembersBefore"/>
    public string[] MembersBefore(byte entries) => _replicas.MembersBefore(entries);

    /// <summary>The sites that were not removed.</summary>
    public ImmutableArray<string> SitesNow => Look(state => Founding.Sites.RemoveRange(state.Removed.Keys));

    /// <inheritdoc cref="OperationCarrier.Problem"/>
    public string Problem => _carrier.Problem;

    /// <summary>Why an operation that this site follows was not done at the last try, or was not tried; null when there is nothing to say.</summary>
    public string? WhyWaiting(OperationState operation) =>
        _carrier.WhyWaiting(operation.Id) ?? WhyHeld(Look(state => state.WaitsFor(operation))) ?? _parts.Lines.Of(operation.Key.Service).WhyNotReached;

    private string? WhyHeld(FormerSite? last) => last is null ? null
        : $"what was asked of {_parts.Site} in the group of {string.Join(" & ", last.Sites)}, where it had the replicant before, is not all done here"
        + (_parts.Groups.Find(GroupId.Of(last.Sites.AsSpan())) is null ? $", and {_parts.Site} has lost what it knew of that group: bring back another site of it, or take out of the mesh those that will not come back" : "");

    /// <summary>Makes this site, or another that is there, decide what a silent site has left undecided.</summary>
    public async Task ReplaceDeciderAsync(string silent, string now, IReadOnlyCollection<string> allSilent)
    {
        foreach (var id in Look(state => state.UndecidedAt(silent).Select(one => one.Id).ToArray()))
        {
            var decider = _replicas.DeciderOf(id, now, allSilent);
            _parts.Warn($"{silent} is silent: {decider} decides operation {id}");
            await ProposeAsync(new DeciderEntry(id, silent, decider), _parts.Closing);
        }
    }

    /// <summary>Proposes an entry that is not an operation.</summary>
    /// <exception cref="GroupException">It was not recorded, or that is not known.</exception>
    public Task ProposeAsync(GroupEntry entry, CancellationToken cancellation) => _member.ProposeAsync(entry, drawsLead: false, cancellation);

    /// <summary>Records in the log which sites were removed from the group, as far as that is not recorded yet.</summary>
    /// <exception cref="GroupException">It was not recorded, or that is not known.</exception>
    public async Task RecordRemovedAsync(CancellationToken cancellation)
    {
        foreach (var gone in Group!.Status.Removed.Where(site => Founding.Sites.Contains(site) && !Look(state => state.Removed.ContainsKey(site))))
            await ProposeAsync(new RemovedEntry(gone), cancellation);
    }

    /// <summary>Lets this site's operations go on that waited for those of earlier groups.</summary>
    /// <exception cref="IOException">The table cannot be written; the next call goes on.</exception>
    public void ReleaseDrained()
    {
        lock (_state.Gate) ActOnReleased();
        foreach (var (key, opened) in Look(state => state.Held))
        {
            if (!IsOver(key, opened)) continue;
            lock (_state.Gate)
            {
                if (_state.Now.Release(key, opened) is { } next) _carrier.Begin(next);
                _state.Now.LeaveIfDone(key, _released);
                ActOnReleased();
            }
        }
    }

    // A site that is left out lets go now, and not with the next tick, unless an earlier group still has work for it. Each round looks one
    // move further back, or releases one. Not under the lock: it takes those of other groups.
    private void ReleaseAtOnce()
    {
        for (var round = 0; round < Bounds.FormerSitesMax && Look(static state => !state.Held.IsEmpty); round++)
        {
            foreach (var runner in _parts.Groups) runner.ReleaseDrained();
        }
    }

    // A group that this site has lost, and of which no site is left to tell it, asks nothing of it any more; nor does one from which
    // it was removed.
    private bool IsOver(ReplicantKey key, MoveMark opened)
    {
        var last = opened.LastAt(_parts.Site)!;
        if (_parts.Groups.Find(GroupId.Of(last.Sites.AsSpan())) is not { } earlier) return !last.Sites.Any(one => one != _parts.Site && _parts.Groups.IsOfMesh(one));
        return earlier._member.IsRemoved()
            ? earlier.Look(state => !state.QueueOf(key).Any(one => earlier._carrier.IsRunning(one.Id)))
            : earlier.Look(state => earlier.Position >= last.ClosedAt && state.IsOver(key, opened));
    }

    /// <summary>Whether this site has done everything on a replicant that was proposed before an entry.</summary>
    public bool IsDrained(ReplicantKey key, long before) => Look(state => Position >= before && state.IsDrained(key, before, _parts.Site));

    /// <summary>Records how a person resolves what failed or is in doubt at a site.</summary>
    /// <exception cref="GroupException">It was not recorded.</exception>
    public async Task ResolveAsync(ResolvedEntry resolved, CancellationToken cancellation)
    {
        if (resolved.LocalId.Length > 0 && Look(state => state.TryFind(resolved.Id, out var one) && one.Key.MetaId.Length == 0 ? one : null) is { } unnamed)
            resolved = resolved with { MetaId = _parts.Execution.MetaIdFor(unnamed, resolved.LocalId) };
        await ProposeAsync(resolved, cancellation);
    }
}
