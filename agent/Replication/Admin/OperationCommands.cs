using System.Globalization;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Runs;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops operations</c>, and its <c>retry</c>, <c>skip</c> and <c>done</c>. To a person a move is an operation too.</summary>
internal sealed class OperationCommands(
    ReplicationContext context, GroupRegistry groups, IGroupMoves administration, ReplicationStatus status, RunWaits waits,
    Predicate<string> hasCredential)
{
    // Without a profile, every POST is recorded as a create.
    private const string NoId = "none";

    private readonly string _site = context.Site;

    public ApiAnswer List(ApiRequest request)
    {
        var activity = status.Activity(request.Flag("all"), request.Limit(), unresolved: request.Flag("unresolved"));
        var operations = OperationInfos.Of(activity.Items, _site);
        return ApiAnswer.Json(200, new OperationsResponse { Site = _site, Operations = operations, More = activity.HasMore }, request);
    }

    /// <summary>Shows one operation. With <c>wait=SECONDS</c> it first waits that long for the operation to finish.</summary>
    public async Task<ApiAnswer> ShowAsync(string text, ApiRequest request)
    {
        if (ReadId(text, out var id) is { } error) return error;
        if (status.FindMove(id) is { } move) return ApiAnswer.Json(200, OperationInfos.Of(move), request);
        if (status.FindOperation(id) is not var (group, operation)) return Unknown(text);

        var wait = request.Parameter("wait").TrimEnd('s');
        if (double.TryParse(wait, NumberStyles.Float, CultureInfo.InvariantCulture, out var seconds) && seconds > 0)
        {
            using var deadline = context.DeadlineIn((int)Math.Min(seconds * 1000, Bounds.OperationWaitMaxMs));
            operation = await group.WaitAsync(operation, static now => now.IsFinished, deadline.Token);
        }

        return Show(group, operation, request);
    }

    /// <summary>Takes <c>site=…</c>, and for <c>done</c> <c>localId=…</c>.</summary>
    public async Task<ApiAnswer> ResolveAsync(string text, Resolve how, ApiRequest request)
    {
        if (ReadId(text, out var id) is { } error) return error;
        using var deadline = context.GroupDeadlineIn(Timeouts.ApiMs);
        if (status.FindMove(id) is { } move)
        {
            return how == Resolve.Skip
                ? await CancelAsync(move, deadline.Token)
                : NothingToResolve("a move continues automatically. 'cheops operations skip' cancels it");
        }

        return status.FindOperation(id) is var (group, operation)
            ? await ResolveAsync(group, operation, how, request, deadline)
            : Unknown(text);
    }

    private async Task<ApiAnswer> ResolveAsync(
        ISiteGroup group, OperationView operation, Resolve how, ApiRequest request, DeadlineScope deadline)
    {
        var id = operation.Id;
        var (site, hasMadeNothing) = (request.Query.GetValueOrDefault("site", _site), request.Parameter("localId") == NoId);
        var localId = hasMadeNothing ? "" : AddressOf(operation, request.Parameter("localId"));
        if (!operation.Sites.Contains(site)) return ApiRequests.NoMember(_site, site, operation.Sites);
        if (how != Resolve.Skip && operation.IsGivenUp) return GivenUp(operation);
        var (step, resolution) = (operation.StepAt(site), new OperationResolution(id, site, how, how == Resolve.Done ? localId : ""));
        if (how == Resolve.Skip && step == SiteStep.Pending && await waits.GiveUpAsync(group.Id, operation, site) is { } run)
            return Show(group, operation, request, gaveUp: run);

        if (how == Resolve.Retry && WhyNoRetry(operation, site) is { } useless) return NothingToResolve(useless);

        if (step is not (SiteStep.Failed or SiteStep.InDoubt))
        {
            if (!await group.TryResolveWaitingAsync(resolution, deadline.Token))
            {
                return NothingToResolve(
                    $"the operation is {OperationView.NameOf(step)} at {site}. "
                    + "Only a pending, failed or in-doubt operation can be resolved. "
                    + "An undecided operation can be skipped");
            }
        }
        else if (Encoding.UTF8.GetByteCount(localId) > Bounds.LocalIdSizeMax
            || (how == Resolve.Done && localId.Length == 0 && !hasMadeNothing && LacksLocalId(operation, site)))
        {
            var advice = $"set --local-id (localId) to the new resource's id at {site} (at most {Bounds.LocalIdSizeMax} bytes)"
                + $", or to {NoId} if the request was an action and has created nothing";
            return ApiAnswer.Failure(_site, 422, "local-id", "The id of the created resource is required", advice);
        }
        else
        {
            await group.ResolveAsync(resolution, deadline.Token);
        }

        return ShowResolved(group, group.Find(id) ?? operation, how, request);
    }

    private static string AddressOf(OperationView create, string id) => id.Length > 0 ? create.Key.LocalIdFor(id) : id;

    private string? WhyNoRetry(OperationView operation, string site) => ResponseRemarks.BlamesDecider(operation.ResultAt(site))
        ? $"{site} has executed the operation, and would do so twice. It has failed at {operation.Decider}: "
            + "send the request there with the scope 'here', and run 'cheops operations skip'"
        : RetryAllCommand.WhyNoCredential(context, hasCredential, operation, site);

    // A later change may have come first in the log.
    private ApiAnswer ShowResolved(ISiteGroup group, OperationView operation, Resolve how, ApiRequest request)
    {
        context.Events.Publish(new ReplicaSuspected(operation.Key));
        return how != Resolve.Skip && operation.IsGivenUp ? GivenUp(operation) : Show(group, operation, request);
    }

    private ApiAnswer GivenUp(OperationView operation) => NothingToResolve(
        $"operation {operation.Id} was given up for a later change, so no other site executes it. If {operation.Decider} has the change "
        + "and all sites should, send the request again, or run "
        + Shell.Advice($"cheops replicants repair --from {operation.Decider}", operation.Key.DisplayPath(), "-s", operation.Key.Service));

    /// <inheritdoc cref="RetryAllCommand.RunAsync"/>
    public Task<ApiAnswer> RetryAllAsync(ApiRequest request) => new RetryAllCommand(context, groups, hasCredential).RunAsync(request);

    // Where each site's service chooses its own id, the meta-id would name nothing there, or another resource.
    private bool LacksLocalId(OperationView operation, string site) => operation.Key.MetaId.Length == 0
        || (operation is { Kind: OperationKind.Create, Method: "POST" } && operation.ResultAt(site) is not { LocalId.Length: > 0 }
            && !AdoptedRecord.IsNamedByClients(context.ResourceOf(operation.Key, operation.Resource), operation.Key.MetaId));

    private async Task<ApiAnswer> CancelAsync(MoveView move, CancellationToken cancellation)
    {
        var isCancelled = await administration.CancelMoveAsync(move, cancellation);
        return ApiAnswer.Json(200, new MoveSkipResponse
        {
            Service = move.Key.Service,
            Path = move.Key.DisplayPath(),
            Sites = [.. isCancelled ? move.From : move.To],
            CalledOff = isCancelled,
        });
    }

    // Finished operations count too, so the abbreviation of one that has just finished does not pass to another.
    private ApiAnswer? ReadId(string text, out OperationId id)
    {
        if (OperationId.TryParse(text, out id)) return null;
        var ids = IdAbbreviation.IsOne(text) ? status.OperationIdsFor(text) : [];
        if (ids.Count > 1) return ApiRequests.Ambiguous(_site, text, "operations", ids);
        return ids is [var whole] && OperationId.TryParse(whole, out id) ? null : Unknown(text);
    }

    private ApiAnswer Show(ISiteGroup group, OperationView operation, ApiRequest request, string? gaveUp = null)
    {
        var info = OperationInfos.Of(status.Describe(group, operation), _site);
        info.GaveUp = gaveUp;
        return ApiAnswer.Json(200, info, request);
    }

    private ApiAnswer NothingToResolve(string detail) =>
        ApiAnswer.Failure(_site, 409, "nothing-to-resolve", "There is nothing to resolve", detail);

    private ApiAnswer Unknown(string id) => ApiAnswer.Failure(
        _site,
        404,
        "no-operation",
        "The operation is not known here",
        $"no operation {id} is open at {_site}, nor among the last {Bounds.OperationsFinishedKept} finished ones of its groups");
}
