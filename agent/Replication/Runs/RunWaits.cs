using System.Text;
using Cheops.Agent.Calls.Agents;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Runs;

/// <summary>
/// Makes a following site wait where the user waited. An operation names the runs that had ended at its origin (<see cref="AwaitedRun"/>),
/// and is executed here when they have ended here too. No group's state knows of the wait, so it holds for every protocol.
/// </summary>
/// <remarks>
/// As a service, it lets another member of an operation's group end the wait.
/// <c>skip</c> makes the run void in that site's table. A deletion that does not name its own run shows that the run was unfinished, and
/// the create is then not sent (<c>IsDeletedUnfinished</c>). A create from a backlog first waits for the earlier operations of its
/// container.
/// A run that expires here before its end was seen ends the wait. One that fails here, or is removed unfinished, holds it until
/// <c>skip</c>.
/// </remarks>
internal sealed class RunWaits(ReplicationContext context, GroupRegistry groups, ResourceIndex index, RunWatch watch)
    : AgentServer(GiveUp.Endpoint, context.Mesh)
{
    // The response names what the operation has waited for, and is empty for nothing.
    private static readonly AgentCall<GiveUpRequest, string> GiveUp = new(new("cheops.waits", 2 * OperationId.Size), "/")
    {
        ServesAnyPath = true,
        Request = new(
            static request => Encoding.ASCII.GetBytes(request.Operation.ToString()),
            static body => OperationId.TryParse(Encoding.ASCII.GetString(body.Span), out var id) ? new(id) : null),
        Response = Codec.Utf8,

        // A site of the group that may write to the service. Only the stored operation names those.
        Right = CallRights.JudgedByServer,
        Limits = new(Bounds.TargetSizeMax, Timeouts.ApiMs / 2),
        TimeoutCoversLink = true,
        Feature = PeerFeature.Waits,
    };

    private readonly string _site = context.Site;
    private readonly RunTable _runs = index.Store.Runs;

    public RunWatch Watch => watch;

    /// <summary>Ends a deletion's wait for other groups, and names what it has waited for; null when it does not wait.</summary>
    public Func<GroupId, OperationView, string?> GiveUpOrder { get; init; } = static (_, _) => null;

    /// <summary>What a person can do about an operation that waits for a run at a site.</summary>
    public static string Advice(OperationId operation, string site) =>
        $"run 'cheops operations skip {operation} --site {site}' to stop waiting and keep the change";

    /// <summary>Why an accepted operation is not to be executed here yet; null when it is.</summary>
    public async Task<string?> WhyWaitingAsync(GroupId group, OperationView operation)
    {
        if (operation.After.Length > 0 && await FindAsync(group, operation) is { } wait)
            return $"{wait.Reason}; {Advice(operation.Id, _site)}";
        if (_runs.HasUnsettled && (operation.After.Length > 0 || operation.Kind == OperationKind.Delete))
            watch.NoteAccepted(group, operation);
        return null;
    }

    /// <summary>Ends a site's wait for the run that holds up an operation, for all operations; or else a deletion's wait there.</summary>
    /// <returns>What it has waited for; null for nothing.</returns>
    /// <exception cref="CommandException">The site cannot be asked.</exception>
    public async Task<string?> GiveUpAsync(GroupId group, OperationView operation, string site)
    {
        // A deletion can be skipped for a site that is down.
        var hasRuns = AwaitedRun.Of(operation, site).Count > 0;
        var mayWait = operation.Kind == OperationKind.Delete && (site == _site || context.Mesh.Sites.Named(site)?.IsUpAndWritable == true);
        if (operation.Decision != Decision.Accepted || !(hasRuns || mayWait)) return null;
        try
        {
            if (site == _site)
            {
                if (await FindAsync(group, operation) is not { Run: var awaited }) return GiveUpOrder(group, operation);
                _runs.GiveUp(awaited.Key, awaited.Id);
                await groups.CheckpointAsync();
                return awaited.Name;
            }

            var result = await context.Agents.SendAsync(site, GiveUp.With(new(operation.Id)), context.Closing);
            if (result.Outcome == CallOutcome.TooOld || (!hasRuns && result.Status is 403 or 404)) return null;
            return result.ValueOrThrow() is [_, ..] name ? name : null;
        }
        catch (Exception e) when (e is IOException or TimeoutException)
        {
            throw new CommandException(
                503,
                $"the wait at {site} could not be ended: {e.Message}. Retry when {site} is up, "
                + "or run 'cheops operations done' to end the operation there without executing it");
        }
    }

    /// <inheritdoc/>
    protected override CallRoute[] Routes() => [GiveUp.HandledBy(HandleGiveUpAsync)];

    /// <inheritdoc/>
    protected override AgentResponse? ResponseTo(Exception error, CallingSite caller) =>
        error is CommandException refused ? new(refused.Status) : null;

    private async Task<CallReply<string>> HandleGiveUpAsync(string site, GiveUpRequest request)
    {
        foreach (var group in groups.All)
        {
            if (!group.RemainingSites.Contains(site) || group.Find(request.Operation) is not { } operation) continue;
            if (context.Mesh.WhyNotWriter(operation.Key.Service, site, [_site]) is not null) return AgentResponse.Forbidden;
            return await GiveUpAsync(group.Id, operation, _site) ?? "";
        }

        return AgentResponse.NotFound;
    }

    private sealed record GiveUpRequest(OperationId Operation);

    private sealed class Wait(AwaitedRun run, string reason)
    {
        public AwaitedRun Run => run;

        public string Reason => reason;
    }

    // The oldest comes first, since a later run may wait for it.
    private async Task<Wait?> FindAsync(GroupId ofOperation, OperationView operation)
    {
        foreach (var awaited in AwaitedRun.Of(operation, _site))
        {
            var (run, why) = _runs.Find(awaited.Key, awaited.Id) is { } known ? (known, null) : await LocateAsync(ofOperation, awaited);
            if (run is not null) why = await WhyNotEndedAsync(run, awaited);
            if (why is not null) return new(awaited, $"for {awaited.Name}, which had finished at {operation.Origin}: {why}");
        }

        return null;
    }

    // Finds a run that the table lacks under its create's id. Neither a run nor a reason means that this site has left the create out.
    private async Task<(Run? Run, string? WhyAbsent)> LocateAsync(GroupId ofOperation, AwaitedRun awaited)
    {
        const string NotArrived = "it has not reached this site yet";
        if (groups.Find(awaited.Group) is not { } group) return (null, NotArrived);

        var isCurrent = awaited.Group == ofOperation;
        if (!isCurrent && group is { IsReady: true, Traits.HasOneOrder: true } && WhyNotStarted(group, awaited) is null)
        {
            using var deadline = context.DeadlineIn(Timeouts.PreflightMs, context.Closing);
            var barrier = group.BarrierAsync(deadline.Token);
            await barrier.IgnoringErrors();
            isCurrent = barrier.IsCompletedSuccessfully;
        }

        if (WhyNotStarted(group, awaited) is { } reason) return (null, reason);
        if (_runs.Find(awaited.Key, awaited.Id) is { } started) return (started, null);

        // An ordered group shows that this site has left the create out. Of creates that merge, a replica stands for several.
        if (group.Traits.HasOneOrder) return (null, isCurrent ? null : NotArrived);
        return isCurrent && HasSettledReplica(group, awaited.Key) && _runs.Find(awaited.Key) is { } merged
            ? (merged, null)
            : (null, "it has not reached this site. If it was deleted since, it never will: run it here yourself");
    }

    private bool HasSettledReplica(ISiteGroup group, ReplicantKey key) => group.BacklogOf(key).OpenAt(_site) == 0
        && index.Find(group.Id, key) is { IsTerminating: false } record && record.LocalIds.ContainsKey(_site);

    // Null when later operations may go on.
    private async Task<string?> WhyNotEndedAsync(Run run, AwaitedRun awaited)
    {
        if (run.State == RunState.Running && !watch.IsReadWithin(run, Bounds.FollowPauseMinMs)) await watch.ReadAsync(run);
        switch (run.State)
        {
            case RunState.Running:
                return run.WhyUnread is { } trouble ? $"it cannot be read here ({trouble})" : "it has not finished here";
            case RunState.Failed or RunState.Removed when !awaited.HasFailed:
                var end = run.State == RunState.Failed ? "it has failed here" : "it was removed here before its end";
                Report(run, $"{end}, so later changes wait. Run 'cheops operations' to see them");
                return end;
            case RunState.Expired when !awaited.HasFailed:
                Report(run, $"it was deleted at {_site} before its result could be read. Later changes go on");
                break;
        }

        return null;
    }

    private string? WhyNotStarted(ISiteGroup group, AwaitedRun awaited)
    {
        var backlog = group.BacklogOf(awaited.Key);
        foreach (var create in backlog.Queue.AddRange(backlog.Failed))
        {
            if (create.Kind != OperationKind.Create || create.Makes != awaited.Id) continue;
            if (create.IsOpenAt(_site)) return "it is not created here yet";
            if (create.StepAt(_site) == SiteStep.Failed) return $"its create, operation {create.Id}, has failed here";
        }

        return null;
    }

    private void Report(Run run, string text)
    {
        if (!run.IsReported) context.Events.Publish(new ReplicaRemark(run.Key, text));
        run.IsReported = true;
    }
}
