using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Shares;
using Cheops.Agent.Replication.Status;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops replicants</c>, and its <c>repair</c>, <c>confirm</c> and <c>divide</c>.</summary>
/// <remarks>A command names its replicant by path or meta-id, and takes <c>service=…</c> where the name fits several services.</remarks>
internal sealed class ReplicantCommands(
    ReplicationContext context,
    GroupRegistry groups,
    ReplicantFinder finder,
    ReplicationStatus status,
    ReplicaChecks checks,
    RepairExecutor repairs,
    RepairOutcomes outcomes,
    ReplicaConfirmation confirmation,
    ShareDivider divider,
    DifferenceTable differences,
    SiteChecking checking)
{
    // A move and a division go on after this wait. The commands of released versions wait only a little longer for the response.
    public const int MoveWaitMs = Bounds.ApiTimeMaxMs - 1_000;

    // Work that begins by reading from the services is given up at its deadline, so it gets the time of a replicated write.
    public const int ServiceWaitMs = Bounds.OperationWaitMaxMs;

    private readonly string _site = context.Site;

    /// <summary>Checks the listed replicants first, unless <c>look=0</c> asks for what is known already.</summary>
    /// <remarks>With <c>search=TEXT</c>, <c>more</c> is also true when the search has run out of time.</remarks>
    public async Task<ApiAnswer> ListAsync(ApiRequest request)
    {
        var (service, limit) = (request.Parameter("service"), request.Limit());
        var records = request.Parameter("search") is { Length: > 0 } text && finder.Containing(text, service, limit + 1) is var matches
            ? new([.. matches.Found.Take(limit)], matches.Found.Count > limit || !matches.IsExhaustive)
            : status.Records(service, limit);
        if (request.Parameter("look") != "0") await checks.RefreshAsync(records.Items);
        var views = records.Items.OrderBy(record => record.Key.ToString(), StringComparer.Ordinal).Select(status.Describe);
        var replicants = views.Select(static view => ReplicantInfos.Of(view, new ReplicantInfo()));
        return ApiAnswer.Json(200, new ReplicantsResponse { Site = _site, More = records.HasMore, Replicants = replicants }, request);
    }

    /// <summary>Takes <c>stuck=recreate</c>. It responds with 200 only when all sites have what this site has.</summary>
    public async Task<ApiAnswer> RepairAsync(string name, ApiRequest request, CommandProgress progress)
    {
        using var deadline = context.DeadlineOf(progress, ServiceWaitMs);
        if (progress.IsUnlimited) await AwaitSettledAsync(Find(name, request), progress, deadline.Token);
        var record = Find(name, request);
        var (group, key) = (groups.Require(record), record.Key);
        var command = new RepairRequest(RepairTrigger.RepairCommand, group, record)
        {
            Recreates = request.Parameter("stuck") == "recreate",
            Progress = progress,
        };
        var first = await outcomes.RunAsync(command, deadline.Token);
        if (first.Observations.IsDefault) throw BeingChanged(key);

        var lacking = await outcomes.FinishAsync(command, first, deadline.Token);
        string[] sites = [.. lacking.Select(site => site.Site)];
        checks.Forget(key, but: sites);
        await checking.GivenUp.VerifyAsync(Find(name, request), deadline.Token).IgnoringErrors();
        await checking.SettleOwnValuesAsync(record);
        var left = await checking.SettleAsync(record);
        if (lacking.Count == 0)
        {
            checking.GivenUp.RequireVerifiable(record);

            // The checks watch some values that a comparison takes for a site's own.
            if (left is not null)
                throw new CommandException(
                    409, $"{key} still {left.Describe()}. A repair cannot fix the difference: replace the resource with a client");
            var response = new RepairResponse
            {
                Service = key.Service,
                Path = key.DisplayPath(),
                Sites = ReplicantInfos.BySite(first.Observations),
                NotCompared = Omitted.IfEmpty(differences.NamesAt(record, _site)),
            };
            return ApiAnswer.Json(200, response, request);
        }

        var repaired = first.Observations
            .Where(seen => seen.Condition != ReplicaCondition.Same && lacking.All(other => other.Site != seen.Site))
            .Select(seen => $"{seen.Site} is repaired");
        var advice = first.Repair?.IsDiverged != true || first.Repair.Results.Any(result => result?.Status == 401) ? ""
            : repairs.WhyNotRecreated(first.Original!) is { Length: > 0 } reason
                ? $". Change the replica by hand at that site, since it cannot be recreated: {reason}"
            : command.Recreates ? ""
            : $". If the replica cannot be changed, run {key.Advice("repair", "--recreate")}. "
                + "That deletes the replica, with everything that its service deletes with it, and copies it again";
        var detail = string.Join(". ", lacking.Select(site => site.Reason).Concat(repaired));
        var isFinal = lacking.Any(site => site.IsFinal);
        if (!isFinal && progress.IsUnlimited)
        {
            // The client repeats its request, and each one reads all data again. That is of no use while a site is away.
            await AwaitAsync(progress, sites, () => context.DescribeUnreachable(sites), deadline.Token);
        }

        throw new CommandException(isFinal ? 409 : 503, $"{key} is not the same at all sites: {detail}{advice}") { IsTransient = !isFinal };
    }

    private static CommandException BeingChanged(ReplicantKey key) =>
        new(409, $"{key} is still being changed or moved. Retry when 'cheops operations' no longer lists it") { IsTransient = true };

    // A repair starts only when no operation is under way. One whose client has gone must not overwrite replicas at some later time.
    private async Task AwaitSettledAsync(ReplicantRecord record, CommandProgress progress, CancellationToken cancellation)
    {
        var (group, key) = (groups.Require(record), record.Key);
        foreach (var operation in group.BacklogOf(key).Queue) RepairOutcomes.Watch(operation, progress);
        await AwaitAsync(progress, [.. group.BacklogOf(key).LaggingSites.Distinct()], WhyUnsettled, cancellation);
        if (progress.IsAbandoned) throw BeingChanged(key);
        foreach (var operation in group.BacklogOf(key).Queue)
        {
            foreach (var site in operation.Sites) RepairOutcomes.RequireNoDoubt(operation, site, progress);
        }

        string WhyUnsettled() =>
            group.BacklogOf(key) is var backlog
            && (backlog.IsSettled || backlog.Queue.Any(static operation => operation.Steps.Contains(SiteStep.InDoubt))) ? ""
            : context.DescribeUnreachable([.. backlog.LaggingSites]) is { Length: > 0 } unreachable ? unreachable
            : "an earlier operation is not finished";
    }

    // Waits until there is no reason to, or no client.
    private async Task AwaitAsync(CommandProgress progress, string[] sites, Func<string> reason, CancellationToken cancellation)
    {
        progress.Enter(Phase.Waiting, sites, reason);
        while (reason().Length > 0 && !progress.IsAbandoned)
            await Task.Delay(TimeSpan.FromMilliseconds(Bounds.ProgressIntervalMs), context.Time, cancellation);
    }

    public async Task<ApiAnswer> ConfirmAsync(string name, ApiRequest request)
    {
        var record = Find(name, request);
        using var deadline = context.GroupDeadlineIn(ServiceWaitMs);
        if (await confirmation.ConfirmAsync(record, deadline.Token) is { } problem)
            return ApiAnswer.Failure(_site, 409, "not-confirmed", "The replica is not confirmed", problem);

        // No log has the identity, so the table must be made durable.
        await groups.CheckpointAsync();

        // A container has missed the changes that came while it was unconfirmed.
        var note = "";
        if (record.IsUnconfirmedAt(_site))
        {
            var repair = $"run {record.Key.Advice("repair")} at the site whose replica is right";
            foreach (var check in await checks.CheckAsync([Find(name, request)]))
            {
                if (check.State == ReplicaState.Differs)
                    note = $"the replica differs from the one at {check.Site} ({check.Detail}): {repair}";
                else if (note.Length == 0 && check.Site != _site && check.State is ReplicaState.Unknown or ReplicaState.Behind)
                    note = $"the replica was not compared with the one at {check.Site}. If it lacks changes, {repair}";
            }
        }

        return ApiAnswer.OfCommand(200, new ConfirmResponse
        {
            Service = record.Key.Service,
            Path = record.Key.DisplayPath(),
            ConfirmedAt = _site,
            Note = Omitted.IfEmpty(note),
        });
    }

    /// <summary>Takes <c>weights=Site1=4,Site2=2</c>.</summary>
    public async Task<ApiAnswer> DivideAsync(string name, ApiRequest request)
    {
        var text = request.Parameter("weights");
        if (Division.Read(text, Bounds.ShareWeightMax) is not { } weights || weights.All(static weight => weight.Number == 0))
        {
            throw new CommandException(
                400, $"'{text}' is not a list of weights. "
                    + $"Write them as Site1=4,Site2=2, with whole numbers up to {Bounds.ShareWeightMax}, not all 0");
        }

        var record = Find(name, request);
        using var deadline = context.GroupDeadlineIn(MoveWaitMs);
        var division = await divider.SetWeightsAsync(record, weights, deadline.Token);
        return ApiAnswer.Json(200, new DivideResponse
        {
            Service = record.Key.Service,
            Path = record.Key.DisplayPath(),
            Shares = ReplicantInfos.SharesOf(division),
            TakenOver = ReplicantInfos.TakenOverIn(division),
        });
    }

    private ReplicantRecord Find(string name, ApiRequest request) => finder.Find(name, request.Parameter("service"));
}
