using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Proposes entries to one group on behalf of clients, operators and background work.</summary>
/// <remarks>Each method throws <see cref="GroupException"/> when its entry is not recorded, or not known to be.</remarks>
internal sealed class GroupProposer(
    GroupFounding founding,
    GroupRunnerParts parts,
    GuardedState group,
    GroupMember member,
    GroupReplicas replicas,
    OperationDispatcher dispatcher)
{
    /// <summary>Proposes an operation that entered at this site, and waits until it is decided.</summary>
    /// <remarks>
    /// The work goes on in <see cref="GroupRunner.ApplyAsync"/> when the entry is committed. The deciding site's
    /// <see cref="OperationDispatcher"/> executes the operation and has its outcome proposed, and that entry ends the wait here.
    /// </remarks>
    /// <returns>The operation, and the response of this site's service if that is the one for the client.</returns>
    /// <exception cref="OperationCanceledException">The operation is not decided yet.</exception>
    public async Task<(OperationState State, BufferedResponse? Response)> SubmitAsync(
        Operation operation, CancellationToken cancellation, CallOptions? options = null)
    {
        if (group.Read(state => state.OpenCount >= Bounds.OperationsPendingMax ? DescribeBacklog(state) : null) is { } backlog)
            throw new GroupException(GroupError.Busy, backlog);

        RequireAllowed(operation.Replicant.Service);
        var client = new WaitingClient(options ?? CallOptions.None, dispatcher.Objections.Ask(operation, founding));
        dispatcher.Clients.Add(operation.Id, client);
        try
        {
            await ProposeOnceAsync(operation, cancellation);
            var state = await group.WaitAsync(
                operation.Id, now => now.Decision is not null || now.Steps.Contains(SiteStep.InDoubt) || client.IsReleased, cancellation);
            if (!await IsResponseValidAsync(state, cancellation)) return (state, null);

            // While the table lacks a new replica, the response would have this site's own id.
            if (state is { Kind: OperationKind.Create, Decision: Decision.Accepted } && group.Read(_ => group.IsAheadOfTable)
                && parts.Index.Find(founding.Id, state.Key)?.LocalIds.ContainsKey(parts.Site) != true)
            {
                await group.TableCaughtUpAsync(cancellation);
            }

            return (state, client.Response);
        }
        finally
        {
            dispatcher.Clients.Remove(operation.Id);
        }
    }

    /// <summary>Proposes an entry that is not an operation.</summary>
    public Task ProposeAsync(GroupEntry entry, CancellationToken cancellation)
    {
        if (((entry as AdoptedEntry)?.Record ?? (entry as OpeningEntry)?.Record) is { LocalIds.IsEmpty: false } record)
            RequireAllowed(record.Key.Service);
        return member.ProposeAsync(entry, drawsLead: false, cancellation);
    }

    /// <inheritdoc cref="ISiteGroup.ReportLapseAsync"/>
    public async Task ReportLapseAsync(Operation read, ServiceResult found, CancellationToken cancellation)
    {
        await ProposeAsync(new LapseEntry(read, found), cancellation);

        // The entry counts for nothing behind a removal of its site, which a former leader may record late.
        if (ViewOf(read.Id) is null)
            throw new GroupException(GroupError.NotMember, $"{read.Origin} was removed from group {founding.Id}");
    }

    /// <inheritdoc cref="ISiteGroup.ResolveAsync"/>
    public Task ResolveAsync(OperationResolution resolution, CancellationToken cancellation)
    {
        if (resolution.How == Resolve.Retry && ViewOf(resolution.Id) is { IsLapse: true } lapse)
        {
            throw new CommandException(
                409, $"operation {lapse.Id} has no request to retry: {Excerpts.Quoted(lapse.ResultAt(resolution.Site))}");
        }

        var entry = new ResolvedEntry(resolution.Id, resolution.Site, resolution.How, resolution.LocalId);
        if (resolution.IsSuperseded) entry = entry with { MetaId = ResolvedEntry.Superseded };
        if (resolution.How == Resolve.Done && ViewOf(resolution.Id) is { Key.MetaId: "" } create)
        {
            // A POST that has made nothing is named by its operation, as when its response has no id.
            var metaId = resolution.LocalId.Length > 0
                ? parts.Shared.Instance.Ids.NewMetaId(create.Key, create.Resource, resolution.LocalId)
                : create.Id.ToString();
            entry = entry with { MetaId = metaId };
        }

        return ProposeAsync(entry, cancellation);
    }

    /// <inheritdoc cref="ISiteGroup.TryResolveWaitingAsync"/>
    public async Task<bool> TryResolveWaitingAsync(OperationResolution resolution, CancellationToken cancellation)
    {
        if (group.Read(state => state.TryFind(resolution.Id, out var operation) ? EntryFor(operation, resolution) : null) is not { } entry)
            return false;

        // The operation may come into doubt before the entry is ordered, and a retry would then repeat it.
        if (entry is ResolvedEntry retry && replicas.MembersLacking(PeerFeature.Operators).Length == 0)
            entry = retry with { How = Resolve.Permit };
        await ProposeAsync(entry, cancellation);
        return true;
    }

    /// <summary>Has another site decide the operations that a silent site has left undecided.</summary>
    public async Task ReplaceDeciderAsync(string silent, string preferred, IReadOnlyCollection<string> allSilent)
    {
        foreach (var id in group.Read(state => state.UndecidedAt(silent).Select(operation => operation.Id).ToArray()))
        {
            var decider = replicas.DeciderOf(id, preferred, allSilent);
            parts.Events.Publish(new DeciderReplaced(id, silent, decider));
            await ProposeAsync(new DeciderEntry(id, silent, decider), parts.Closing);
        }
    }

    /// <summary>Records in the log each site that has left Raft's roster and is not recorded as removed yet.</summary>
    public async Task RecordRemovedAsync(CancellationToken cancellation)
    {
        foreach (var site in member.Group!.Removed.Where(founding.Sites.Contains))
        {
            if (!group.Read(state => state.Removed.ContainsKey(site))) await ProposeAsync(new RemovedEntry(site), cancellation);
        }
    }

    private void RequireAllowed(string service)
    {
        if (replicas.WhyNotAllowed(service) is { } reason) throw new GroupException(GroupError.NotAllowed, reason);
    }

    // A leader may die with the proposal in its hands. The proposal is repeated only after a barrier has shown that it is not in the log:
    // a site recognizes a second entry as a duplicate only while it remembers the first.
    private async Task ProposeOnceAsync(Operation operation, CancellationToken cancellation)
    {
        GroupException? unknown = null;
        while (unknown is null || !IsKnown())
        {
            try
            {
                if (unknown is not null) await member.BarrierAsync(cancellation);
                if (unknown is null || !IsKnown()) await member.ProposeAsync(new ProposedEntry(operation), drawsLead: true, cancellation);
                return;
            }
            catch (GroupException e) when (e.Error == GroupError.Unknown)
            {
                unknown = e;
            }
            catch (GroupException) when (unknown is not null)
            {
                // That this attempt has committed nothing says nothing of the one before.
                if (!IsKnown()) throw unknown;
            }
        }

        bool IsKnown() => ViewOf(operation.Id) is not null;
    }

    // If another site has decided, this one follows. Its response is valid, and its ids are known, once it has applied the operation.
    private async Task<bool> IsResponseValidAsync(OperationState state, CancellationToken cancellation)
    {
        var site = parts.Site;
        if (state.Decision != Decision.Accepted || state.Decider == site || !founding.Sites.Contains(site)) return state.Decider == site;
        try
        {
            var followed = group.WaitAsync(state.Id, now => now.StepAt(site) != SiteStep.Pending, cancellation);
            while (!followed.IsCompleted)
            {
                await followed.OrCancelled(TimeSpan.FromMilliseconds(Bounds.DeciderSilentMaxMs), parts.Time, cancellation).IgnoringErrors();
                cancellation.ThrowIfCancellationRequested();
                if (replicas.MayGiveUp && group.Read(now => now.QueueOf(state.Key).Any(one => one.Index <= state.Index && IsStuck(one))))
                    return false;
            }

            return (await followed).StepAt(site) == SiteStep.Applied
                && (state.View.Operator != Operation.Strong || replicas.WhyUnfit(state.Key, site) is null);
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return false;
        }
    }

    private bool IsStuck(OperationState operation) => operation.StepAt(parts.Site) == SiteStep.InDoubt
        || (operation.StepAt(parts.Site) == SiteStep.Pending && dispatcher.WhyWaiting(operation.Id) is not null);

    // A waiting operation is ended by the entry that the site itself would propose, so that agents of every version understand it.
    private static GroupEntry? EntryFor(OperationState operation, OperationResolution resolution)
    {
        const string Skipped = "skipped by an administrator while it waited";
        var (id, site, how, localId) = resolution;
        if (how == Resolve.Skip && operation.Decision is null)
            return new OutcomeEntry(id, operation.Decider, Decision.NotExecuted, "", new ServiceResult(0, "", Skipped), operation.Claim);
        if (operation.StepAt(site) != SiteStep.Pending) return null;
        var skippedStatus = operation.Kind == OperationKind.Create ? ServiceResult.NoReplica : 0;
        return how switch
        {
            Resolve.Skip => new AppliedEntry(id, site, SiteResult.Skipped, new ServiceResult(skippedStatus, "", Skipped)),
            _ when operation.Decision != Decision.Accepted => null,

            // The operation goes on waiting, but the site may use its own credential from now on.
            Resolve.Retry => new ResolvedEntry(id, site, how, ""),
            _ => new AppliedEntry(id, site, SiteResult.Applied, new ServiceResult(0, localId, "") { Identity = ServiceResult.Given }),
        };
    }

    private OperationView? ViewOf(OperationId id) => group.Read(state => state.TryFind(id, out var operation) ? operation.View : null);

    private string DescribeBacklog(GroupState state)
    {
        var oldest = state.Open.First();
        var left = oldest.Sites.Where(site => oldest.IsOpenAt(site) || oldest.StepAt(site) == SiteStep.Failed);
        return $"the group {string.Join(" & ", founding.Sites)} has {state.OpenCount} unfinished operations, and accepts no more until "
            + $"some finish. The oldest, {oldest.Id}, waits at {string.Join(", ", left)}. Bring the site or its service up, "
            + "or run 'cheops operations' to resolve what failed or is in doubt. If the site is lost for good, run 'cheops sites remove'";
    }
}
