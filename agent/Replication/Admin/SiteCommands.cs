using System.Collections.Immutable;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Mesh;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Admin;

/// <summary><c>cheops replicants add-site</c> and <c>remove-site</c>.</summary>
/// <remarks>
/// A site is added in three steps. It is examined, which changes nothing. It gets its copy, in the group's order. The copy's outcome is
/// awaited, and a site that has got no replica leaves again. The status is 200 only for a whole copy, and 202 for one that is under way.
/// After an incomplete copy the command fails, and the resource stays a replicant. A kind with <c>newId</c> gets a new id, and the old one
/// works only at the site that had the resource.
/// </remarks>
internal sealed class SiteCommands(
    ReplicationContext context,
    GroupRegistry groups,
    IGroupMoves moves,
    ReplicantFinder finder,
    ResourceIndex index,
    ReplicaChecks checks,
    RepairExecutor repairs,
    RepairOutcomes outcomes) : ISiteAdditions
{
    private const int MoveWaitMs = ReplicantCommands.MoveWaitMs;
    private const int ServiceWaitMs = ReplicantCommands.ServiceWaitMs;

    private readonly string _site = context.Site;
    private readonly ReplicantParts _parts = new(context, index);

    /// <summary>What a command has come to.</summary>
    private sealed record Change(ReplicantKey Key, ImmutableArray<string> Sites, bool IsDone, string Problem = "")
    {
        /// <summary>What was copied; null when that is not known.</summary>
        public Original? Original { get; init; }

        /// <summary>What else the operator must know of a change that has succeeded; empty for nothing.</summary>
        public string Note { get; init; } = "";
    }

    /// <summary>
    /// Takes <c>add=SITE</c> with <c>taken=replace</c> and <c>wait=1</c>, or <c>remove=SITE</c> with <c>replica=keep|delete</c>.
    /// </summary>
    public async Task<ApiAnswer> ChangeAsync(string name, ApiRequest request, CommandProgress progress)
    {
        var (added, removed, service) = (request.Parameter("add"), request.Parameter("remove"), request.Parameter("service"));
        var replica = request.Query.GetValueOrDefault("replica", "keep");
        if ((added.Length == 0) == (removed.Length == 0) || replica is not ("keep" or "delete"))
            throw new CommandException(400, "give either add=SITE or remove=SITE. With remove, replica is 'keep' or 'delete'");

        var isAdoption = added.Length > 0 && IsOrdinary(name, service);
        if (!isAdoption && added.Contains(',', StringComparison.Ordinal))
            throw new CommandException(422, $"{name} is a replicant already: add one site at a time");
        var replication = isAdoption ? ReplicationOperator.Eventual : (ReplicationOperator)finder.Find(name, service).Operator;
        using var deadline = context.DeadlineOf(progress, isAdoption || request.Flag("wait") ? ServiceWaitMs : MoveWaitMs);
        var change = added.Length > 0
            ? await AddAsync(name, service, [.. added.Split(',')], AdditionOf(request, progress), deadline.Token)
            : await RemoveAsync(finder.Find(name, service), removed, deletesReplica: replica == "delete");
        foreach (var site in added.Split(','))
        {
            if (index.Find(change.Key)?.IsUnconfirmedAt(site) == true)
                change = change with { Note = $"{Containers.Describe(change.Key, site)}. {change.Note}".TrimEnd() };
        }

        progress.IsUnfinished = !change.IsDone;
        return ApiAnswer.OfCommand(change.IsDone ? 200 : 202, new SiteChangeResponse
        {
            Service = change.Key.Service,
            Path = change.Key.DisplayPath(),
            Sites = [.. change.Sites],
            Operator = (byte)replication is Operation.Strong or Operation.Mergeable ? ScopePrinter.PrintOperator(replication) : null,
            Moved = change.IsDone,
            Problem = Omitted.IfEmpty(change.Problem),
            Note = Omitted.IfEmpty(change.Note),
        });
    }

    /// <summary>How an operator's request has sites added.</summary>
    public static Addition AdditionOf(ApiRequest request, CommandProgress progress) =>
        new() { ReplacesOthers = request.Parameter("taken") == "replace", Progress = progress };

    /// <inheritdoc/>
    public async Task<string> AddAsync(ReplicantKey key, ImmutableArray<string> sites, Addition how, CancellationToken cancellation) =>
        await AddAsync(key.DisplayPath(), key.Service, sites, how, cancellation) is { IsDone: false } change
            ? change.Problem.Length > 0 ? change.Problem : "the replicant is still being moved"
            : "";

    private static RepairTrigger TriggerOf(Addition how) => how.User is null ? RepairTrigger.AdoptCommand : RepairTrigger.DeepWrite;

    private bool IsOrdinary(string name, string service) => name.StartsWith('/') && !finder.IsReplicant(name, service);

    private async Task<Change> AddAsync(
        string name, string service, ImmutableArray<string> added, Addition how, CancellationToken cancellation)
    {
        Change? change = null;
        if (IsOrdinary(name, service))
        {
            change = await AdoptAsync(name, service, added, how, cancellation);
        }
        else
        {
            foreach (var site in added.TakeWhile(_ => change?.IsDone != false))
                change = await AddSiteAsync(finder.Find(name, service), site, how, cancellation);
        }

        // The copy has brought along parts that are resources themselves. As replicants, their later changes reach all sites.
        foreach (var path in how.User is null && change is { IsDone: true, Original: { } original } ? _parts.PathsIn(original) : [])
        {
            var ofPart = change!.Original!.Record.Operator is var ofWhole and not Operation.Divided ? ofWhole : how.Operator;
            var addition = new Addition { Operator = ofPart, Progress = how.Progress };
            var part = await AddAsync(path, change.Key.Service, added, addition, cancellation);
            if (!part.IsDone) return change with { IsDone = false, Problem = $"{path}: {part.Problem}" };
        }

        return change!;
    }

    private async Task<Change> AdoptAsync(
        string path, string service, ImmutableArray<string> added, Addition how, CancellationToken cancellation)
    {
        foreach (var site in added) RequireUp(site);
        if (how.Away.IsEmpty && added.All(site => site == _site))
            throw new CommandException(422, $"{_site} already has {path}: name another site");
        var unknown = $"{_site} knows no replicant {path}, and has no such resource of its own";
        var (key, resource) = finder.ResourceAt(path, service) ?? throw new CommandException(404, unknown);

        ImmutableArray<string> sites = [.. added.AddRange(how.Away).Append(_site).Distinct().Order(StringComparer.Ordinal)];
        if ((GroupSize.WhyTooLarge(sites.Length) ?? key.ExceededLimit()) is { } limit) throw new CommandException(422, limit);
        await context.Mesh.ReachAllAsync(sites);
        context.RequireTogether(key.Service, sites);
        var group = await groups.ProtocolOf(how.Operator).OpenAsync(sites, cancellation);
        var adoption = new RepairRequest(TriggerOf(how), group, key, resource)
        {
            User = how.User,
            ReplacesOthers = how.ReplacesOthers,
            Added = added,
            Operator = how.Operator,
            Progress = how.Progress,
        };
        var result = await outcomes.RunAsync(adoption, cancellation);
        if (result.Record is not { } record)
        {
            const string OfUser =
                ". The agent sees only the resources of its own credential's user. "
                + "Another owner must create the resource again, with a scope";
            throw new CommandException(404, context.ResourceOf(key, resource) is { IsOfUser: true } ? unknown + OfUser : unknown);
        }

        var lacking = await outcomes.AwaitAsync(group, result, how.Progress, cancellation);
        lacking.RemoveAll(site => how.Away.Contains(site.Site));
        if (result.IsNew && how.Away.IsEmpty && lacking.Count > 0 && lacking.All(site => site.IsFinal)
            && index.Find(group.Id, record.Key) is { LocalIds.Count: 1 } alone && group.MembersLacking(PeerFeature.Forgetting).Length == 0)
        {
            using var deadline = context.GroupDeadlineIn(MoveWaitMs, CancellationToken.None);
            await SettleAsync(group, record.Key, deadline.Token);
            await RepairExecutor.ForgetAsync(group, alone, deadline.Token);
            throw new CommandException(409, $"{Describe(lacking)}. {path} stays a resource of {_site} alone");
        }

        var change = Conclude(group, record.Key, lacking, result.Original, result.Warning);
        return context.ResourceOf(record) is { ChangesId: true } && record.Key.MetaId != key.MetaId
            ? change with { Note = $"the resource's id is now {record.Key.MetaId}, since {key.MetaId} is valid only at {_site}" }
            : change;
    }

    private async Task<Change> AddSiteAsync(ReplicantRecord record, string added, Addition how, CancellationToken cancellation)
    {
        var (group, key) = (groups.Require(record), record.Key);
        if (!group.Sites.Contains(added) && GroupSize.WhyTooLarge(group.RemainingSites.Length + 1) is { } limit)
            throw new CommandException(422, limit);
        await context.Mesh.ReachAllAsync([added]);
        context.RequireTogether(key.Service, group.Sites.Add(added));
        var site = group.Sites.Contains(added) ? context.Mesh.Sites.FirstOrDefault(known => known.Name == added) : RequireUp(added);
        if (site is { IsSelf: false }) RequireUnderstanding(site, record);
        var request = new RepairRequest(TriggerOf(how), group, record)
        {
            User = how.User,
            ReplacesOthers = how.ReplacesOthers,
            Added = [added],
            Progress = how.Progress,
        };
        if (!group.Sites.Contains(added)) return await MoveInAsync(request, added, cancellation);

        // Another client has added the site a moment ago. Only an operator may make up for what its copy lacks.
        if (how.User is not null)
            return Conclude(group, key, await AwaitCopyAsync(request, added, cancellation) is { } left ? [left] : [], null);

        if (!group.RemainingSites.Contains(added) || group.BacklogOf(key).HasLapsedAt(added))
            request = request with { Trigger = RepairTrigger.ReturnCommand };
        await outcomes.ReadmitAsync(request, cancellation);
        await RequireSettledSitesAsync(group, key);

        // The failure of a copy that this command has waited for is its result. An earlier failure is what it is to make up for.
        var follows = how.Progress is { IsUnlimited: true } && group.OpenOf(key).Any(open => open.IsOpenAt(added));
        if (await AwaitCopyAsync(request, added, cancellation) is { } shortfall
            && (!shortfall.IsFinal || (follows && index.Find(group.Id, key)?.LocalIds.ContainsKey(added) == true)))
        {
            return Conclude(group, key, [shortfall], null);
        }

        return await CompleteAsync(request, added, cancellation);
    }

    // Another site's agent may be too old for the way in which a replicant is kept.
    private static void RequireUnderstanding(SiteStatus site, ReplicantRecord record)
    {
        var replication = (ReplicationOperator)record.Operator;
        if (record.Shares.Length > 0 && !site.Has(PeerFeature.Shares))
        {
            throw new CommandException(
                503, $"{record.Key} is divided between sites, which the version at {site.Name} does not support: "
                    + $"upgrade {site.Name} first");
        }

        if (site.State == SiteState.Up && !PeerFeatures.Knows(site.EntryVersion, replication))
            throw new CommandException(503, ReplicationProblems.LacksOperator([site.Name], replication));
    }

    private Task<Shortfall?> AwaitCopyAsync(RepairRequest request, string site, CancellationToken cancellation) =>
        outcomes.AwaitCopyAsync(request.Group, request.Key, site, request.Progress, cancellation);

    private static CommandException SitesHaveChanged(ReplicantKey key) =>
        new(503, $"the sites of {key} have just changed. Retry the command") { IsTransient = true };

    // A site of the group may lack its replica, or have a part of one. A comparison beside other changes would prove nothing.
    private async Task<Change> CompleteAsync(RepairRequest request, string added, CancellationToken cancellation)
    {
        var (group, key) = (request.Group, request.Key);
        var record = index.Find(group.Id, key) ?? throw SitesHaveChanged(key);
        var (before, hasReplica) = (LastChangeOf(group, key), record.LocalIds.ContainsKey(added));
        if (hasReplica && added == _site)
        {
            return (await QuickCheckAsync(record)).Any(found => found.Site == _site && found.State == ReplicaState.Missing)
                ? throw new CommandException(
                    409, $"{_site} does not find its replica of {key}: run the command at a site that has a replica")
                : new(key, group.Sites, IsDone: true);
        }

        if (hasReplica && !record.LocalIds.ContainsKey(_site))
        {
            var note = $"{_site} itself has no replica: run {key.Advice("add-site", _site)} at {added}";
            return new(key, group.Sites, IsDone: true) { Note = note };
        }

        var current = new RepairRequest(request.Trigger, group, record)
        {
            User = request.User,
            ReplacesOthers = request.ReplacesOthers,
            Added = request.Added,
            Progress = request.Progress,
        };
        var result = await outcomes.RunAsync(current, cancellation);
        var lacking = await outcomes.AwaitAsync(group, result, request.Progress, cancellation);
        lacking.RemoveAll(site => site.Site != added && site.Site != _site);
        if (lacking.Count > 0 && hasReplica && result is { Copy: null, Repair: null })
        {
            await group.BarrierAsync(cancellation);
            if (result.Observations.IsDefault || LastChangeOf(group, key) != before)
                lacking = await AwaitCopyAsync(request, added, cancellation) is { } failed ? [failed] : [];
        }

        return Conclude(group, key, lacking, result.Original);
    }

    private async Task<Change> MoveInAsync(RepairRequest request, string added, CancellationToken cancellation)
    {
        var (record, from, key) = (request.Record!, request.Group, request.Key);
        var examined = await repairs.ExamineAsync(request, cancellation);
        if (examined.Problem is { } problem) throw new CommandException(problem.Status, problem.Detail);

        // Where a service chooses ids, a copy would stand beside the resource that the site has.
        var hasOwn = examined.Observations is { IsDefault: false } and [{ Condition: ReplicaCondition.Same or ReplicaCondition.Differs }];
        var isTaken = hasOwn && !AdoptedRecord.IsNamedByClients(context.ResourceOf(record), key.MetaId)
            && examined.Observations[0] is { Condition: ReplicaCondition.Same } or { IsInTheWay: true };
        var to = from.Sites.Add(added).Sort(StringComparer.Ordinal);
        var reader = request.User is null ? null : examined.Original?.Template
            ?? throw new CommandException(503, $"{key} cannot be read at {_site} now");
        request.Progress?.Watch(key.ToString());
        request.Progress?.Enter(Phase.Moving, [added], () => MoveOf(from, key)?.Problem ?? "");
        var moved = await MoveAsync(record, from, to, isTaken ? MoveOptions.WithoutCopy : MoveOptions.None, cancellation, reader);
        if (!moved.IsDone) return moved;

        ISiteGroup group;
        try
        {
            group = await groups.ProtocolOf(record.Operator).OpenAsync(moved.Sites, cancellation);
            await group.BarrierAsync(cancellation);
        }
        catch (Exception e) when (e is GroupException or OperationCanceledException)
        {
            return moved with { IsDone = false, Problem = $"{added} has not confirmed its copy yet. Run the command again to wait" };
        }

        var shortfall = await outcomes.AwaitCopyAsync(group, key, added, request.Progress, cancellation);
        if (shortfall is not { IsFinal: true } || index.Find(group.Id, key) is not { } now || now.LocalIds.ContainsKey(added))
            return Conclude(group, key, shortfall is null ? [] : [shortfall], examined.Original);

        // A move only creates. What has the name there already, and is equal or to be replaced, is taken now.
        await SettleAsync(group, key, cancellation);
        if (hasOwn) return await CompleteAsync(request with { Group = group }, added, cancellation);

        using var deadline = context.GroupDeadlineIn(MoveWaitMs, CancellationToken.None);
        await RepairExecutor.SkipFailedAsync(group, key, [added], deadline.Token);
        var back = await MoveAsync(now, group, from.Sites, MoveOptions.None, deadline.Token);
        var where = $"{(back.IsDone ? "stays at" : "moves back to")} {string.Join(" & ", from.Sites)}";
        throw new CommandException(409, $"{shortfall.Reason}. {key} {where}");
    }

    // The copies that follow a refused create end a moment after it.
    private async Task SettleAsync(ISiteGroup group, ReplicantKey key, CancellationToken cancellation)
    {
        foreach (var operation in group.BacklogOf(key).Queue)
        {
            await group.WaitAsync(operation, static now => now.IsFinished, cancellation);

            // A mergeable change without a request shows in the backlog alone.
            while (!cancellation.IsCancellationRequested && group.BacklogOf(key).Queue.Any(open => open.Id == operation.Id))
                await Task.Delay(TimeSpan.FromMilliseconds(Bounds.FollowPauseMinMs), context.Time, cancellation).IgnoringErrors();
        }
    }

    private static OperationId? LastChangeOf(ISiteGroup group, ReplicantKey key) => group.HistoryOf(key).LastOrDefault()?.Id;

    private static string Describe(List<Shortfall> lacking) => string.Join(". ", lacking.Select(site => site.Reason));

    private static Change Conclude(
        ISiteGroup group, ReplicantKey key, List<Shortfall> lacking, Original? original, string warning = "") =>
        lacking.Find(site => site.IsFinal) is { } failed
            ? throw new CommandException(
                409,
                $"{Describe(lacking)}. {key} is nevertheless a replicant of {string.Join(" & ", group.Sites)}. "
                + RepairOutcomes.AdviseOnCopy(group, key, failed.Site))
            : new(key, group.Sites, lacking.Count == 0, lacking.Count == 0 ? warning : Describe(lacking)) { Original = original };

    private async Task<Change> RemoveAsync(ReplicantRecord record, string removed, bool deletesReplica)
    {
        var (group, key) = (groups.Require(record), record.Key);
        if (!group.Sites.Contains(removed))
        {
            RequireKnown(removed);
            await RequireSettledSitesAsync(group, key);
            return await FinishRemovalAsync(new(key, group.Sites, IsDone: true), record, removed, deletesReplica, []);
        }

        if (group.Sites.Length == 1)
            throw new CommandException(409, $"{removed} has the only replica of {key}: delete the resource itself");
        if (deletesReplica && context.Mesh.WhyNotAmong(key.Service, removed, group.RemainingSites) is { } refusal)
            throw new GroupException(GroupError.NotAllowed, $"{refusal}. Use --keep-replica, and delete the resource at {removed}");
        if (deletesReplica && await IsLastReplicaAsync(record, removed))
        {
            throw new CommandException(
                409,
                $"{removed} has the only remaining replica of {key}: run {key.Advice("repair")} there first, "
                + "or delete the resource itself");
        }

        // The parts leave first, since a site finds them only by its replica of their parent.
        var left = new HashSet<string>(StringComparer.Ordinal);
        await RemovePartsAsync(record, removed, left);
        using var deadline = context.GroupDeadlineIn(MoveWaitMs);
        var options = deletesReplica ? MoveOptions.DeleteReplica : MoveOptions.None;
        var change = await MoveAsync(record, group, group.Sites.Remove(removed), options, deadline.Token);
        return change.IsDone ? await FinishRemovalAsync(change, record, removed, deletesReplica, left) : change;
    }

    private async Task<Change> FinishRemovalAsync(
        Change change, ReplicantRecord record, string removed, bool deletesReplica, HashSet<string> left)
    {
        // A part may have been created during the move.
        await RemovePartsAsync(record, removed, left);
        if (left.Count > 0)
            change = change with { Note = $"{removed} was also removed from {Plural.Of(left.Count, "part")} of the replicant" };
        return deletesReplica ? change with { Problem = await AwaitDeletionAsync(record.Key, removed) } : change;
    }

    // The site keeps its replicas of the parts, since they go when their parent goes.
    private async Task RemovePartsAsync(ReplicantRecord parent, string removed, HashSet<string> left)
    {
        using var patience = context.GroupDeadlineIn(ServiceWaitMs - (4 * MoveWaitMs));
        foreach (var part in _parts.Below(parent).OrderByDescending(part => part.Key.Collection, StringComparer.Ordinal))
        {
            if (groups.Find(part.Group) is not { Sites.Length: > 1 } group || !group.Sites.Contains(removed)) continue;
            if (!left.Add(part.Key.ItemPath())) continue;
            var moved = await MoveAsync(part, group, group.Sites.Remove(removed), MoveOptions.None, patience.Token);
            if (moved.IsDone) continue;
            throw new CommandException(
                503,
                $"{removed} has not left all parts of {parent.Key} yet, such as {part.Key.DisplayPath()}: run the command again"
                + (moved.Problem.Length > 0 ? $" ({moved.Problem})" : ""));
        }
    }

    // Empty when the replica is deleted. The deletion is an operation of the group that the replicant has left.
    private async Task<string> AwaitDeletionAsync(ReplicantKey key, string site)
    {
        var (group, deletion) = ((ISiteGroup?)null, (OperationView?)null);
        foreach (var former in groups.All.Where(former => former.Sites.Contains(site)))
        {
            var last = former.HistoryOf(key).LastOrDefault(static operation => operation.Kind == OperationKind.Delete);
            if (last is not null && !(deletion?.AtUnixMs > last.AtUnixMs)) (group, deletion) = (former, last);
        }

        if (group is null || deletion is null) return "";
        if (context.Mesh.Sites.Any(known => known.Name == site && (known.IsSelf || known.State == SiteState.Up)))
        {
            using var deadline = context.GroupDeadlineIn(MoveWaitMs);
            deletion = await group.WaitAsync(deletion, now => now.StepAt(site) != SiteStep.Pending, deadline.Token);
        }

        if (deletion.IsOpenAt(site)) return $"{site} has not deleted its replica yet: 'cheops operations' there shows why";
        if (deletion.StepAt(site) != SiteStep.Failed || deletion.ResultAt(site) is { Status: ServiceResult.NoReplica }) return "";
        throw new CommandException(
            409,
            $"{RepairOutcomes.ShortfallOf(deletion, site, $"has left {key}, but has not deleted its replica")!.Reason}. "
            + $"Delete the replica at {site}, then run 'cheops operations skip {deletion.Id} --site {site}'");
    }

    private async Task<bool> IsLastReplicaAsync(ReplicantRecord record, string site) =>
        await QuickCheckAsync(record) is { IsEmpty: false } all
        && all.All(found => (found.Site == site) != (found.State == ReplicaState.Missing));

    // Empty when the sites do not respond in time.
    private async Task<ImmutableArray<ReplicaCheck>> QuickCheckAsync(ReplicantRecord record)
    {
        using var deadline = context.DeadlineIn(context.TimeoutMs(Timeouts.ListProbeMs, 4));
        var check = checks.CheckAsync([record]);
        await check.OrCancelled(deadline.Token).IgnoringErrors();
        return check.IsCompletedSuccessfully ? [.. await check] : [];
    }

    private async Task<Change> MoveAsync(
        ReplicantRecord record,
        ISiteGroup from,
        ImmutableArray<string> to,
        MoveOptions options,
        CancellationToken cancellation,
        Operation? reader = null)
    {
        // Without the group, this site can still part from the others. It tells them when they allow each other again.
        var needsMajority = from.Traits.NeedsMajority;
        if (options == MoveOptions.None && IsShutOutOf(from, needsMajority ? null : record.Key.Service)
            && (!to.Contains(_site) || (to.Length == 1 && (!needsMajority || !await HasMajorityAsync(from)))))
        {
            index.Kept.Add(record);
            if (!from.TryRelease(record.Key)) index.Unverified.Add(new(record.Key, record.Group, record.Resource, "", Suspicion.Released));
            index.DropReplica(record.Group, record.Key, _site, static _ => false);
            await groups.CheckpointAsync();
            var id = record.AddressAt(_site)?.Id ?? record.Key.MetaId;
            return new(record.Key, to, IsDone: true) { Note = $"the resource {id} is {_site}'s own. The other sites could not be told" };
        }

        // All sites of a handover take part in it, so the removed ones stay behind.
        if (from.Traits.MovesByHandover) to = to.RemoveRange(from.Sites.RemoveRange(from.RemainingSites));
        try
        {
            await moves.MoveAsync(record, to, options, reader, cancellation);
            return new(record.Key, to, IsDone: true);
        }
        catch (OperationCanceledException)
        {
            return MoveOf(from, record.Key) is { } begun
                ? new(record.Key, to, IsDone: false, begun.Problem)
                : throw new CommandException(504, "the move may or may not have begun. Run the command again, which is safe");
        }
    }

    private MoveView? MoveOf(ISiteGroup from, ReplicantKey key) => moves.DescribeMoves(from.Id).FirstOrDefault(move => move.Key == key);

    private bool IsShutOutOf(ISiteGroup group, string? service) =>
        group.RemainingSites is var sites && (!sites.Contains(_site) || context.Mesh.WhyNotAmong(service, _site, sites) is not null
            || (sites.Length > 1 && context.Mesh.Sites is [{ IsSelf: true }]));

    private async Task<bool> HasMajorityAsync(ISiteGroup group)
    {
        using var deadline = context.GroupDeadlineIn(Bounds.NarrowingWaitMaxMs);
        var barrier = group.BarrierAsync(deadline.Token);
        await barrier.IgnoringErrors();
        return barrier.IsCompletedSuccessfully;
    }

    // The sites are as the command wants them, unless this site has not heard of a move yet.
    private async Task RequireSettledSitesAsync(ISiteGroup group, ReplicantKey key)
    {
        using var deadline = context.GroupDeadlineIn(MoveWaitMs);
        await group.BarrierAsync(deadline.Token);
        if (moves.IsLeaving(group.Id, key)) throw SitesHaveChanged(key);
    }

    /// <exception cref="CommandException">The site is unknown or away.</exception>
    public SiteStatus RequireUp(string name) => RequireKnown(name) is var site && (site.IsSelf || site.State == SiteState.Up)
        ? site
        : throw new CommandException(503, $"{name} is down, so it cannot get a replica. Retry when {name} is up") { IsTransient = true };

    private SiteStatus RequireKnown(string name)
    {
        string[] known = [.. context.Mesh.Sites.Select(site => site.Name)];
        return context.Mesh.Sites.FirstOrDefault(site => site.Name == name) ?? throw new CommandException(
            422, $"{name} is not a site of this mesh. The sites are {string.Join(", ", known)}{NearestName.Hint(name, known)}");
    }
}
