using Cheops.Agent.Mesh;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;
using Cheops.Store.Contents;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>A site that does not have what a command was to give it.</summary>
/// <param name="Site">The site.</param>
/// <param name="Reason">Why, for a person. It names the site.</param>
/// <param name="IsFinal">Whether that lasts. Otherwise the site is still at work, or was not reached.</param>
internal sealed record Shortfall(string Site, string Reason, bool IsFinal);

/// <summary>
/// Runs an operator's repairs, and finds out what they have come to. A site has applied a copy's last operation, or a repair, only if its
/// replica then equalled the original. So the group's order has the verdict, also while clients go on changing the resource.
/// </summary>
internal sealed class RepairOutcomes(ReplicationContext context, ResourceIndex index, RepairExecutor repairs)
{
    private readonly string _site = context.Site;

    /// <summary>Reconciles from this site's replica or resource.</summary>
    /// <exception cref="CommandException">Nothing was done.</exception>
    public async Task<RepairResult> RunAsync(RepairRequest request, CancellationToken cancellation)
    {
        await ReadmitAsync(request, cancellation);
        var others = string.Join(" or ", request.Record?.LocalIds.Keys.Where(site => site != _site) ?? []);
        var advice = others.Length > 0
            ? $"run the command at {others}, or name the site to copy from with --from. "
                + "To accept a deletion, repeat the deletion through an agent, at the resource's own path"
            : context.AdviseCopy(
                request.Key, request.Resource, "create the resource again, or run 'cheops replicants add-site' at a site that has it");
        if (request.Record is { } record && !record.LocalIds.ContainsKey(_site))
        {
            throw new CommandException(
                409, $"{(others.Length > 0 ? $"{_site} has no" : "no site has a")} replica of {record.Key}: {advice}");
        }

        RepairResult result;
        try
        {
            result = await repairs.RepairAsync(request, cancellation);
        }
        catch (IOException e) when (e is not (CommandException or GroupException) && request.Progress is not null
            && cancellation.IsCancellationRequested)
        {
            // The deadline has aborted a read. Repeating the command would start that read from the beginning.
            const string Advice = "so it is not copied or repaired. Retry with --wait, which has no time limit";
            throw new CommandException(503, $"{request.Key} was not read from its service in time, {Advice}") { IsTransient = true };
        }

        if (!result.Observations.IsDefault && request.Record is not null && request.User is null
            && result.Observations.Any(static seen => seen.Condition is ReplicaCondition.Differs or ReplicaCondition.Missing))
        {
            context.Events.Publish(new ReplicaSuspected(request.Key));
        }

        if (result.Problem is { } problem) throw new CommandException(problem.Status, problem.Detail);
        return result.Record is null && request.Record is not null
            ? throw new CommandException(404, $"{_site} has no {request.Key} any more: {advice}")
            : result;
    }

    /// <summary>
    /// Waits for a repair as <see cref="AwaitAsync"/> does, and copies the replicas that it has deleted to recreate them.
    /// </summary>
    public async Task<List<Shortfall>> FinishAsync(RepairRequest request, RepairResult first, CancellationToken cancellation)
    {
        var lacking = await AwaitAsync(request.Group, first, request.Progress, cancellation);
        if (!request.Recreates || first.Repair?.Results.Any(static result => result?.Status == ServiceResult.NoReplica) != true)
            return lacking;
        return await AwaitAsync(
            request.Group, await RunAsync(request with { Fields = null }, cancellation), request.Progress, cancellation);
    }

    /// <summary>Takes the removed sites of a command's group back. One that is gone stays out, unless the command names it.</summary>
    /// <exception cref="CommandException">A site that is named, or is there, stays removed.</exception>
    public async Task ReadmitAsync(RepairRequest request, CancellationToken cancellation)
    {
        context.RequireTogether(request.Key.Service, request.Group.Sites);
        foreach (var (site, reason) in await request.Group.ReadmitAsync(cancellation))
        {
            var isThere = context.Mesh.Sites.Any(known => known.Name == site && (known.IsSelf || known.State == SiteState.Up));
            if (request.Added.IsEmpty ? isThere : site == _site || request.Added.Contains(site))
                throw new CommandException(503, ReplicationProblems.StaysRemoved(site, request.Group.Sites, reason));
        }
    }

    /// <summary>Waits for the copies of a result, and lists the other sites that do not have this site's state then.</summary>
    public async Task<List<Shortfall>> AwaitAsync(
        ISiteGroup group, RepairResult result, CommandProgress? progress, CancellationToken cancellation)
    {
        var (key, lacking) = (result.Record!.Key, new List<Shortfall>());
        if (result.Observations.IsDefault) return [new(_site, "the replicant is being changed. Retry later", IsFinal: false)];
        foreach (var seen in result.Observations.Where(seen => group.RemainingSites.Contains(seen.Site)))
        {
            var site = seen.Site;
            var shortfall = seen.Condition switch
            {
                ReplicaCondition.Same => null,
                ReplicaCondition.Unknown =>
                    new Shortfall(site, $"{site} was not compared ({seen.Detail}). Retry later", IsFinal: false),
                ReplicaCondition.Differs when result.Repair is { } repair
                    && (seen.IsReplica || seen is { IsInTheWay: true, IsOfOldAgent: false }) =>
                    ShortfallOf(RequireNoDoubt(repair, site, progress), site, "is not repaired"),
                ReplicaCondition.Differs when seen.IsReplica => new Shortfall(
                    site,
                    $"the replica at {site} differs ({seen.Detail}): "
                    + $"run {key.Advice("repair")} at the site whose replica is right",
                    IsFinal: true),
                _ => await AwaitCopyAsync(group, key, site, progress, cancellation),
            };
            if (shortfall is not null) lacking.Add(shortfall);
        }

        return lacking;
    }

    /// <summary>Waits until a site has executed the copies of a replicant. Null when it has a replica, and has applied them all.</summary>
    /// <exception cref="CommandException">An unlimited command would wait for a person.</exception>
    public async Task<Shortfall?> AwaitCopyAsync(
        ISiteGroup group, ReplicantKey key, string site, CommandProgress? progress, CancellationToken cancellation)
    {
        progress?.Enter(Phase.Waiting, [site], () => context.DescribeUnreachable([site]));
        foreach (var copy in group.OpenOf(key).Where(IsCopy))
        {
            Watch(copy, progress);
            var last = await group.WaitAsync(copy, now => now.StepAt(site) != SiteStep.Pending, cancellation);
            RequireNoDoubt(last, site, progress);
            if (last.StepAt(site) != SiteStep.Skipped && ShortfallOf(last, site, "has no complete copy") is { } shortfall) return shortfall;
        }

        return index.Find(group.Id, key)?.LocalIds.ContainsKey(site) == true ? null : new(site, $"{site} has no replica", IsFinal: true);
    }

    /// <summary>What to do about a site whose copy has failed. No repair sends data that a service has refused, but a retry does.</summary>
    public static string AdviseOnCopy(ISiteGroup group, ReplicantKey key, string site) =>
        (group.OpenOf(key).FirstOrDefault(open => IsCopy(open) && !open.IsRepair && open.StepAt(site) == SiteStep.Failed) is { } failed
            ? $"Fix the cause, run 'cheops operations retry {failed.Id} --site {site}', and repeat the command"
            : "Fix the cause, and repeat the command")
        + $". To give up, run {key.Advice("remove-site", site)}";

    /// <summary>Counts the sending of an operation's body as a command's progress.</summary>
    public static void Watch(OperationView operation, CommandProgress? progress)
    {
        if (!operation.BodyHash.IsEmpty) progress?.Watch(ContentHash.Read(operation.BodyHash.Span).ToString());
    }

    /// <summary>Whether an operation makes a replica, or a part of one.</summary>
    public static bool IsCopy(OperationView operation) => operation.Makes != operation.Id || operation.Kind == OperationKind.Create;

    /// <summary>Ends an unlimited command whose operation is in doubt at a site: only a person resolves that.</summary>
    /// <exception cref="CommandException">It is in doubt.</exception>
    public static OperationView RequireNoDoubt(OperationView operation, string site, CommandProgress? progress) =>
        progress is not { IsUnlimited: true } || operation.StepAt(site) != SiteStep.InDoubt ? operation : throw new CommandException(
            409,
            $"operation {operation.Id} on {operation.Key} is in doubt at {site}. Check the service there. Run "
            + $"'cheops operations done {operation.Id} --site {site}' if it was executed, or 'retry' if not. Then repeat the command");

    /// <summary>What an operation has left undone at a site; null when the site has applied it.</summary>
    public static Shortfall? ShortfallOf(OperationView operation, string site, string what)
    {
        var result = operation.ResultAt(operation.IsRefused ? operation.Decider : site);
        var said = ResponseText.MessageIn(result?.Excerpt ?? "").ReplaceLineEndings(" ");
        if (!operation.IsRepair && result is { Status: >= 400 }) said = $"the service responded with {result.Status}: {said}";
        return operation.StepAt(site) switch
        {
            _ when operation.Decision == Decision.Moved =>
                new(site, $"{site} {what}: the replicant's sites have changed. Run the command again", IsFinal: true),
            _ when operation.IsRefused => new(site, $"{site} {what}: {said}", IsFinal: true),
            SiteStep.Applied => null,
            SiteStep.Pending or SiteStep.Replaced or SiteStep.InDoubt =>
                new(site, $"{site} {what} yet: 'cheops operations' there shows why. Run the command again to wait", IsFinal: false),
            _ => new(site, $"{site} {what}: {said}", IsFinal: true),
        };
    }
}
