using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Requests;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication;

/// <summary>
/// Carries out what is replicated (<c>&amp;</c>): 1. a request is made an operation; 2. if no site would refuse it, it is proposed to the group of its sites, which is founded when there is
/// none; 3. it is decided, here if this site is of the group; 4. the client gets the deciding site's answer, as soon as the other
/// sites that are there have followed, or after a moment, with what is not done everywhere.
/// </summary>
/// <remarks>Where this site is none of them, the nearest one does it. Between 2 and 3 the work goes on where the group's entries are applied: see <see cref="GroupRunner.SubmitAsync"/>.</remarks>
internal sealed partial class ReplicatedRequests : ICollaboration
{
    private readonly SiteReplicationParts _parts;
    private readonly ResourceIndex _index;
    private readonly IdTranslation _ids;
    private readonly Trials _trials;
    private readonly UserCalls _calls;
    private readonly ReplicaRequests _requests;
    private readonly ICollaboration _oneSite;
    private readonly CancellationToken _closing;
    private readonly OperationCapture _capture;
    private readonly DecidingGroups _deciding;
    private readonly ReplicatedAnswers _answers;
    private readonly Adoption _adoption;
    private readonly AdoptingRequests _adopting;
    private readonly ApplyReads _applyReads;
    private readonly Repeats _repeats;
    private readonly Rivals _rivals;
    private readonly HeldUp _heldUp;
    private readonly Lacked _lacked;
    private readonly DividedOperations _divided;

    /// <summary>Makes it.</summary>
    /// <param name="parts">What replication is made from.</param>
    /// <param name="groups">The groups.</param>
    /// <param name="index">The replicants.</param>
    /// <param name="ids">Translates ids that differ here.</param>
    /// <param name="moveQuestions">Finds replicants that have moved.</param>
    /// <param name="trials">Asks the other sites before a create.</param>
    /// <param name="looks">Asks what the other sites have.</param>
    /// <param name="adoption">Makes replicants of what was there before.</param>
    /// <param name="cures">Asks again who has refused a replica.</param>
    /// <param name="repeats">Answers changes that alter nothing.</param>
    /// <param name="rivals">Tells of writers who overwrite each other.</param>
    /// <param name="calls">Sends to the service here on behalf of users.</param>
    /// <param name="requests">Makes requests of operations.</param>
    /// <param name="oneSite">Carries out what is not replicated after all, and what another site replicates.</param>
    /// <param name="closing">Ends everything.</param>
    public ReplicatedRequests(
        SiteReplicationParts parts, ReplicaGroups groups, ResourceIndex index, IdTranslation ids, MoveQuestions moveQuestions, Trials trials, Looks looks, Adoption adoption, Cures cures, Repeats repeats, Rivals rivals, UserCalls calls, ReplicaRequests requests, ICollaboration oneSite,
        CancellationToken closing)
    {
        (_parts, _index, _ids, _trials, _calls, _requests, _oneSite, _closing) = (parts, index, ids, trials, calls, requests, oneSite, closing);
        Deletions = new RecentDeletions(parts.Time);
        Names = new DeletedNames(index, calls, requests, ids, parts.Time);
        _answers = new ReplicatedAnswers(parts, ids);
        Collections = new CollectionOperations(parts.Site, this, _answers, groups, index, calls, requests, closing);
        _capture = new OperationCapture(
            parts.Site, new SealedCredentials(parts.Site, parts.Mesh, parts.Seal, parts.SiteKeys, parts.Warn), ids, parts.Time, parts.Chance);
        _lacked = new Lacked(parts.Site, parts.Mesh, index, _capture, adoption, calls, closing);
        _deciding = new DecidingGroups(parts.Site, groups, index, moveQuestions, _capture, _lacked);
        _heldUp = new HeldUp(parts.Site, parts.Mesh, groups, index);
        (_adoption, _repeats, _rivals) = (adoption, repeats, rivals);
        _divided = new DividedOperations(requests, trials);
        _adopting = new AdoptingRequests(parts.Site, ids, _capture, adoption, cures);
        _applyReads = new ApplyReads(parts, ids, _capture, looks, _lacked, calls, requests, oneSite, closing);
    }

    // ---- 1 to 4: a request ------------------------------------------------------------------------------------------

    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.ContinueOnCapturedContext);
        var all = (AllPlan)plan;
        var sites = ReplicaSites.Of(all, _parts.Mesh.Sites);
        if (all.Operator == ReplicationOperator.Divided && request.Workflow is null && request.Profile.IsOfSite(request.User?.Name))
            await ChangeShareAsync(request, all.Replicant);
        else if (RequestPlanner.IsRead(request.Exchange.Request)) await _applyReads.AnswerAsync(request, sites);
        else if (!sites.Contains(_parts.Site))
            await HandOnAsync(request, _parts.Mesh.Sites.Nearest(sites));
        else if (!await TryReplicateAsync(request, all, sites))
            await _oneSite.RunAsync(request with { Replicate = true }, new SitePlan(_parts.Site, IsLocal: true));
    }

    // False when the request is not replicated after all, but carried out where it is.
    private async ValueTask<bool> TryReplicateAsync(PlannedRequest request, AllPlan plan, ImmutableArray<string> sites)
    {
        var (shape, problem) = OperationCapture.ShapeOf(request, plan.Replicant);
        if (problem is not null)
        {
            await request.Exchange.RespondAsync(problem);
            return true;
        }

        if (shape!.Kind is null) return false;
        if ((_heldUp.Instead(request, plan) ?? await _lacked.DeciderInsteadAsync(request, sites)) is { } other) await HandOnAsync(request, other);
        else await ReplicateAsync(request, shape, plan, sites);
        return true;
    }

    private ValueTask HandOnAsync(PlannedRequest request, string site) => _oneSite.RunAsync(request with { Replicate = true }, new SitePlan(site, IsLocal: false));

    private async Task ReplicateAsync(PlannedRequest request, OperationCapture.Shape shape, AllPlan plan, ImmutableArray<string> sites)
    {
        var exchange = request.Exchange;
        OperationId id = default;
        using var contents = new NewContents(_parts.Contents);
        try
        {
            // 1. What is sealed to a site needs its key.
            await _parts.Mesh.ReachAllAsync(sites);
            var captured = await _capture.CaptureAsync(request, shape, plan, sites, contents);
            if (captured.Operation is not { } operation)
            {
                contents.AreKnown = true;
                await exchange.RespondAsync(captured.Problem!);
                return;
            }

            if (captured.StaysHere && operation.Kind == OperationKind.Create && !Translation.RequestMarks.AnyIn(shape.Resource, operation.Body))
                exchange.ResponseEdits.Added.Add("Warning"u8, WarningField.Of(_parts.Site, $"this is made at {_parts.Site} alone: it belongs to its site, as what has a controlling owner does"));
            if (captured.StaysHere || await IsOfAnotherUserAsync(plan, shape.Resource, operation))
            {
                contents.AreKnown = true;
                await CarryOutHereAsync(request, operation, plan.Replicant?.Record);
                return;
            }

            id = operation.Id;
            exchange.WatchClient();

            // 2, 3.
            using var bound = new CancellationTokenSource(TimeSpan.FromMilliseconds(Bounds.OperationWaitMaxMs), _parts.Time);
            var runner = await _deciding.OfAsync(plan.Replicant, sites, bound.Token);
            if (plan.Operator == ReplicationOperator.Divided && !await DivideAsync(request, plan, runner, operation, divided => operation = divided))
            {
                contents.AreKnown = true;
                return;
            }

            var (change, other) = await _adopting.BeforeChangeAsync(request, plan, runner, operation, bound.Token);
            if (change is null)
            {
                contents.AreKnown = true;
                await CarryOutHereAsync(request, operation, null);
                return;
            }

            operation = change;
            if (plan.Replicant is null && exchange.Origin.Link is not null) other ??= await _lacked.WhyNotDeletedAsync(operation);
            if ((other ?? await _deciding.WhyNotChangedAsync(plan, runner, operation)) is { } refusal)
            {
                contents.AreKnown = true;
                await exchange.RespondAsync(refusal);
                return;
            }

            var repeat = await _repeats.TryAnswerAsync(request, plan.Replicant?.Record, runner, operation);
            if (repeat == Repeat.Answered)
            {
                contents.AreKnown = true;
                return;
            }

            var deleted = await Names.OfDeletedAsync(request, operation, bound.Token);
            operation = AdoptingRequests.AsTaking(request, runner, operation);
            if (await IsRefusedAsync(request, operation, runner.Founding.Sites))
            {
                contents.AreKnown = true;
                return;
            }

            var (state, answer) = await runner.SubmitAsync(operation, bound.Token);
            while (state.Decision == Decision.Moved)
            {
                (runner, operation) = await _deciding.FollowAsync(runner, operation, request, bound.Token);
                id = operation.Id;
                (state, answer) = await runner.SubmitAsync(operation, bound.Token);
            }

            // 4.
            contents.AreKnown = true;
            NoteDeletion(runner, state, operation, deleted);
            if (repeat == Repeat.ChangesBack && _rivals.NoteChangedBack(state.Key) is { } told) exchange.ResponseEdits.Added.Add("Warning"u8, StandingWarnings.Write(told));
            await _answers.WaitForOthersAsync(runner, state);
            var mended = await _adopting.AfterChangeAsync(request, runner, state, operation, bound.Token);
            if (mended.Copy is not null) await _answers.WaitForOthersAsync(runner, mended.Copy);
            if (IsOwnHere(runner, state)) await ChangeOwnAsync(request, plan, operation);
            else await _answers.AnswerAsync(request, runner, state, Whole(runner, state, answer), mended);
        }
        catch (Exception e) when (_answers.ProblemOf(e, id) is { } problem)
        {
            await exchange.RespondAsync(problem);
        }
        catch (IOException)
        {
            exchange.NoteClientGone();
        }
    }

    // What its body says to change nothing, or to stay here, is no operation, and by now the body is here.
    internal async Task CarryOutHereAsync(PlannedRequest request, Operation operation, ReplicantRecord? record)
    {
        var reply = await _calls.SendAsync(operation, mayRenew: false, caller => _requests.BuildAsync(ExecutionTask.Alone(operation, _parts.Site, record), caller, default, _closing), _closing);
        if (reply.Answer is { } answer) await request.Exchange.RespondAsync(_ids.ToMeta(answer, operation.Replicant, operation.Resource, request.Profile));
        else if (reply.Kind == ReplyKind.Lost) await request.Exchange.RespondAsync(CallProblems.Lost() with { Detail = $"{request.Service} at {_parts.Site} may have carried the request out: {reply.Detail}" });
        else await request.Exchange.RespondAsync(CallProblems.NotConnected(_parts.Site, request.Service, new IOException(reply.Detail)));
    }
}
