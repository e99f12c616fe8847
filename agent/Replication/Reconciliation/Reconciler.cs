using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Progress;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>
/// Brings a group's sites to what this site has of a resource: it observes, has <see cref="RepairPlanner"/> plan, and acts. It acts through
/// the group's order like any write. This is how an existing resource becomes a replicant, and how a lost replica comes back.
/// </summary>
internal sealed class Reconciler(
    ReplicationContext context, ResourceIndex index, BlobStore blobs, LocalInstance instance, ReplicaProbe probe, Preflight preflight)
{
    private readonly string _site = context.Site;

    /// <exception cref="GroupException">The group has no quorum.</exception>
    /// <exception cref="IOException">This site's service cannot be asked.</exception>
    public async Task<RepairResult> ReconcileAsync(RepairRequest request, CancellationToken cancellation)
    {
        var (group, policy) = (request.Group, RepairPolicy.Of(request.Trigger));
        await context.AwaitReportsAsync(group, request.Key);
        using var pass = index.Handovers.TryEnter(request.Key);
        var known = FindReplicant(group, request.Key);
        if (pass is null || (known is null && index.Find(request.Key)?.Moves > request.Record?.Moves)) return new(known ?? request.Record);
        if (known is null)
        {
            // Another site may have adopted the resource a moment ago.
            await group.BarrierAsync(cancellation);
            known = FindReplicant(group, request.Key);
        }

        // An unfinished operation may be the very one that creates a replica.
        if (known?.LocalIds.ContainsKey(_site) == false || !group.BacklogOf(known?.Key ?? request.Key).IsSettled) return new(known);

        // What the site had before is not the replicant's state.
        if (known?.IsUnconfirmedAt(_site) == true) return new(null, ReplicationProblems.NotAdopted(Containers.Describe(known.Key, _site)));

        // A replica that is behind would take the others back with it.
        if (known is not null && (group.BacklogOf(known.Key).HasLapsedAt(_site) || index.Unverified.Find(known.Key) is { HasLapsed: true }))
        {
            return new(null, ReplicationProblems.NotAdopted(
                $"the replica of {known.Key} at {_site} is behind: run this at another site, "
                + "or, if this one is right, skip the operation that says so ('cheops operations')", 409));
        }

        // Observe. Only failures from before the read are made up for by what is read.
        var principal = PrincipalFor(request, policy, known);
        var key = request.Key;
        var reader = instance.Operations.Read(principal, key, request.Resource) with { Operator = request.Operator };
        if (known is null)
            reader = reader with { Replicant = key with { MetaId = instance.Ids.NewMetaId(key, request.Resource, key.MetaId) } };
        var record = known ?? AdoptedRecord.Of(reader, group.Id, context.ResourceOf(reader), _site, key.MetaId);
        var failed = group.BacklogOf(record.Key).Failed;

        request.Progress?.Watch(reader.Replicant.ToString());
        request.Progress?.Enter(Phase.Comparing);
        var original = await instance.Copier.ReadAsync(reader, record, withData: request.IsCommand, cancellation);
        if (WhyNoSource(original, isNew: known is null) is { } unusable) return unusable;
        if (known is null) record = (original = WithAddress(original) with { IsNew = true }).Record;
        var identity = original.Read!.Identity.Length > 0 ? original.Read.Identity : ResourceIdentity.ByName;
        if (!record.Identities.ContainsKey(_site)) record = record with { Identities = record.Identities.Add(_site, identity) };
        var observations = await ObserveAsync(original, principal, group.Sites.Remove(_site), request.IsCommand, request.Progress);
        if (request.Trigger != RepairTrigger.RepairCommand) observations = LeavingContainers(reader, record, observations);

        // A deleted replica that its service still shows is not in the way of a copy with another id.
        if (request.Recreates && !AdoptedRecord.IsNamedByClients(context.ResourceOf(record), record.Key.MetaId))
            observations = [.. observations.Select(site => site.IsInTheWay ? new(site.Site, ReplicaCondition.Missing) : site)];

        // Plan. A resource that the operator has replaced becomes a replica, and is then repaired like one.
        var replaces = request.ReplacesOthers && policy.MayReplaceOthers;
        var taken = observations.RemoveAll(site => !(replaces && site is { IsInTheWay: true, IsOfOldAgent: false, DiffersInBytes: false }));
        var seen = ImmutableArray.CreateRange(observations, site => taken.Contains(site) ? site with { IsReplica = true } : site);
        string[] refusing = [.. group.Sites.Where(site => request.Refused.Any(operation => operation.StepAt(site) == SiteStep.Failed))];
        if (request.Trigger == RepairTrigger.ReturnCommand) refusing = [.. request.Added];
        var plan = RepairPlanner.Plan(_site, record, seen, policy, request.ReplacesOthers, refusing, WhyNeverCopied(reader));
        var refusal = WhyNotAdded(request, original, observations, isNew: known is null) ?? plan.Refusal
            ?? await WhyNotCopiedAsync(original, principal, observations.RemoveAll(site => !plan.CopyTo.Contains(site.Site)))
            ?? WhyNotRecorded(group, plan);
        if (refusal is not null) return new(null, refusal, observations);

        // Act.
        var result = new RepairResult(record, Observations: observations) { Original = original, IsNew = known is null };
        if (plan.RecordsAdoption || !taken.IsEmpty)
        {
            var tied = plan.Record.LocalIds.Keys
                .Where(site => !record.LocalIds.ContainsKey(site) || (site != _site && record.IsProvisionalAt(site))).ToImmutableArray();
            var canAsk = (request.Verdict is not null || !tied.IsEmpty)
                && await instance.ChangeRight.CanAskAsync(original.Template, cancellation);
            if (request.Verdict is { } verdict && !await verdict.AskAsync(original, tied, canAsk)) return new(null);
            if (await WhyNotTiedAsync(request, original, principal, tied, canAsk) is { } untied) return new(null, untied, observations);

            var takenOver = "";
            if (context.ResourceOf(record).IsContainer())
            {
                foreach (var site in plan.Record.LocalIds.Keys)
                {
                    var isOwn = site == _site
                        ? known is null && request.IsForwarded
                        : tied.Contains(site) || observations.Any(one => one.Site == site && one is { IsReplica: false, LocalId: not "" });
                    if (isOwn && group.MembersLacking(PeerFeature.Waits).Contains(site))
                        takenOver = Containers.DescribeTakenOver(key, site);
                    else if (isOwn || record.IsUnconfirmedAt(site))
                        plan = plan with { Record = plan.Record.UnconfirmedAt(site) };
                }
            }

            // An earlier agent would take a marked identity for another resource's.
            if (request.Verdict is not null && !canAsk && group.MembersLacking(PeerFeature.Signatures) is [])
            {
                foreach (var site in tied.RemoveAll(plan.Record.IsUnconfirmedAt))
                    plan = plan with { Record = plan.Record.ProvisionalAt(site) };
            }

            result = await AdoptAsync(request, plan, result, principal, cancellation);
            if (result.Record is null) return result;
            await SkipAsync(group, failed, plan.CopyTo, cancellation);
            if (known is null && result.CatchUp is null)
                result = result with { Warning = await CatchUpAsync(request, result, principal, cancellation) };
            if (takenOver.Length > 0) result = result with { Warning = $"{takenOver}. {result.Warning}".TrimEnd() };
        }

        var differing = plan.Overwrites
            ? seen.RemoveAll(site => site is not { Condition: ReplicaCondition.Differs, IsReplica: true })
            : taken;
        var upToDate = seen.Where(site => site.Condition == ReplicaCondition.Same).Select(site => site.Site).Append(_site);
        if (!differing.IsEmpty && request.Trigger != RepairTrigger.ScopedWrite)
        {
            var recreates = request.Recreates && WhyNotRecreated(original).Length == 0;
            string[] repaired = [.. differing.Select(site => site.Site)];
            request.Progress?.Enter(Phase.Waiting, repaired, () => context.DescribeUnreachable(repaired));
            var repair = await OverwriteAsync(group, original, principal, differing, recreates, request.RepairWaitMs, cancellation);
            result = result with { Repair = repair };
            upToDate = upToDate.Concat(repaired.Where(site => repair.StepAt(site) == SiteStep.Applied));

            // A site that has just come back tells that it is behind before it executes the repair.
            failed = failed.AddRange(group.BacklogOf(record.Key).Failed.Where(lapse =>
                lapse.IsLapse && repair.StepAt(lapse.Origin) == SiteStep.Applied && failed.All(other => other.Id != lapse.Id)));

            // The next repair reads anew, so nobody is to retry this one.
            await SkipAsync(group, [repair], group.Sites, cancellation);
        }

        // An operator's new site is up to date by the very observation that made it a holder.
        var allowed = plan.UpToDate.AddRange(request.Added);
        await SkipAsync(group, failed, [.. upToDate.Where(allowed.Contains)], cancellation);
        return result;
    }

    /// <summary>Looks, before a replicant moves, whether a new site could get a replica. It changes nothing.</summary>
    /// <returns>The result, without observations when this site has no replica to show. Another site may have one.</returns>
    public async Task<RepairResult> ExamineAsync(RepairRequest request, CancellationToken cancellation)
    {
        var (record, principal) = (request.Record!, PrincipalFor(request, RepairPolicy.Of(request.Trigger), request.Record));
        var reader = instance.Operations.Read(principal, record) with { Operator = record.Operator };
        Original original;
        try
        {
            original = await instance.Copier.ReadAsync(reader, record, withData: false, cancellation);
        }
        catch (IOException)
        {
            return new(record);
        }

        if (original.Refusal.Length > 0) return new(record);
        var observations =
            LeavingContainers(reader, record, await ObserveAsync(original, principal, request.Added, isPatient: true, request.Progress));
        var blocking = observations.RemoveAll(site => site is { Condition: ReplicaCondition.Differs, IsInTheWay: false });
        var refusal = WhyNotAdded(request, original, observations, isNew: false)
            ?? RepairPlanner.WhyRefused(_site, record.Key, blocking, request.ReplacesOthers, WhyNeverCopied(reader))
            ?? await WhyNotCopiedAsync(original, principal, observations);
        return new(record, refusal, observations) { Original = original };
    }

    /// <summary>Why a repair may not delete a replica to create it anew; empty when it may.</summary>
    public string WhyNotRecreated(Original original) =>
        instance.Copier.WhyNotCopyable(original) is { Length: > 0 } reason ? reason
        : context.ResourceOf(original.Record) is { } kind
            && (kind.Copy.HoldsData || kind.IsContainer() || kind.Copy.Parts.Any(part => part.Resource.Length > 0))
            ? "deleting it would delete what it holds"
            : "";

    /// <summary>Ends a replicant without a request to any service. What its sites have of it is their own from then on.</summary>
    /// <exception cref="GroupException">The group has no quorum.</exception>
    public static async Task ForgetAsync(ISiteGroup group, ReplicantRecord record, CancellationToken cancellation)
    {
        await SkipFailedAsync(group, record.Key, group.Sites, cancellation);
        var ended = record.ForOthers with { LocalIds = record.LocalIds.Clear(), Identities = record.Identities.Clear() };
        await group.AdoptAsync(ended, [], cancellation);
    }

    /// <summary>Gives up the operations on a replicant that have failed at some sites.</summary>
    public static Task SkipFailedAsync(ISiteGroup group, ReplicantKey key, ImmutableArray<string> sites, CancellationToken cancellation) =>
        SkipAsync(group, group.Open(operation => operation.Key == key && operation.IsDiverged), sites, cancellation);

    /// <summary>Why a create may not take the resources of its name at other sites for its replicas; null when they are equal.</summary>
    /// <remarks>Without dry runs, a site sees whether the user may change its resource only when it executes the create.</remarks>
    public async Task<Problem?> WhyNotEqualAsync(DecodedOperation create, IEnumerable<string> sites)
    {
        var canAsk = await instance.ChangeRight.CanAskAsync(create, context.Closing);
        var seen = await probe.ObserveAsync(
            canAsk ? create.Tying(sites) : create, Comparison.GivenFields, sites.Where(site => site != _site));
        if (canAsk) seen = LeavingContainers(create, null, seen);
        return RepairPlanner.WhyNotEqual(_site, create.Replicant, seen, WhyNeverCopied(create));
    }

    // Nothing is written to a container that a site had before, so it need not be equal.
    private ImmutableArray<ReplicaObservation> LeavingContainers(
        Operation operation, ReplicantRecord? record, ImmutableArray<ReplicaObservation> observations) =>
        !context.ResourceOf(operation).IsContainer() ? observations : ImmutableArray.CreateRange(observations, seen =>
            seen.IsInTheWay && record?.LocalIds.ContainsKey(seen.Site) != true
            && context.Mesh.Sites.Named(seen.Site)?.Has(PeerFeature.Waits) == true
                ? seen with { Condition = ReplicaCondition.Same }
                : seen);

    private string WhyNeverCopied(Operation operation) => context.ResourceOf(operation)?.WhyNeverCopied ?? "";

    // A replicant that no site has any more counts as none.
    private ReplicantRecord? FindReplicant(ISiteGroup group, ReplicantKey key) =>
        index.Find(group.Id, key) is { LocalIds.IsEmpty: false } record ? record : null;

    private Principal PrincipalFor(RepairRequest request, RepairPolicy policy, ReplicantRecord? record) =>
        policy.Actor != RepairActor.Operator ? request.User!
        : record is null ? Principal.Operator(request.Key.Service, context.ProfileOf(request.Key))
        : Principal.OperatorOf(record, context.ProfileOf(request.Key));

    private RepairResult? WhyNoSource(Original original, bool isNew)
    {
        if (original.IsGone) return new(null);
        if (original.Refusal.Length > 0)
        {
            var isUnreadable = original.Read?.Reply.Response?.Status == 403;
            return new(null, ReplicationProblems.NotAdopted(original.Refusal)) { IsUnreadable = isUnreadable };
        }

        if (!isNew || context.ResourceOf(original.Record) is not { } resource) return null;
        var (representation, asked) = (original.Read!.Reply.Response!.Body, original.Record.Key.MetaId);

        // Where a service ignores case, a replicant under another spelling would miss the requests that have the resource's own.
        if (resource is { IdChosenBy: IdChooser.Client, Id: { } field } && JsonFields.Read(field, representation.Span) is { } name
            && name != asked && name.Equals(asked, StringComparison.OrdinalIgnoreCase))
        {
            return new(null, ReplicationProblems.NotAdopted($"{asked} is spelled {name} at {_site}: repeat this with that name", 409));
        }

        if (resource.StaysHere.FirstOrDefault(mark => RequestMarks.AnyIn(resource, [mark], representation)) is not { } found) return null;
        var reason = $"{original.Record.Key.MetaId} belongs to {_site} alone, since it has {found.Field}={found.Value}";
        return new(null, ReplicationProblems.NotAdopted(reason)) { IsSiteLocal = true };
    }

    // The number that ends a path need not be the resource's id, and may be another resource's.
    private Original WithAddress(Original original)
    {
        var (record, inPath) = (original.Record, original.Record.LocalIds[_site]);
        if (context.ResourceOf(record) is not { Id: null } resource || IdShape.Of(inPath) != IdKind.Number) return original;
        if (PathCandidates.IdIn(resource, original.Read!.Reply.Response!.Body.Span) is not { } id || id == inPath) return original;
        var address = new ReplicaAddress(id, AddressKind.Elsewhere, record.Key.ItemPath(inPath));
        return original with { Record = record with { LocalIds = record.LocalIds.SetItem(_site, address.ToString()) } };
    }

    private Task<ImmutableArray<ReplicaObservation>> ObserveAsync(
        Original original, Principal principal, ImmutableArray<string> sites, bool isPatient, CommandProgress? progress = null)
    {
        progress?.Enter(Phase.Comparing, [.. sites]);
        var described = As(principal, instance.Copier.CreateOf(original)).WithBody(JsonTree.BytesOf(original.Content.Item));
        described = described with { Replicant = original.Read!.Key };
        var question = new ContentProbe(described, Comparison.Whole, original.Content) { IsPatient = isPatient };
        return probe.ObserveAsync(question with { IsUnlimited = progress?.IsUnlimited == true }, sites);
    }

    // A resource that is tied to a replicant follows other sites' changes, so whoever ties it must be allowed to change it.
    private async Task<Problem?> WhyNotTiedAsync(
        RepairRequest request, Original original, Principal principal, ImmutableArray<string> sites, bool canAsk)
    {
        if (sites.IsEmpty) return null;
        var (key, template) = (original.Record.Key, original.Template);
        if (!canAsk)
        {
            // A write that is still to be executed there shows the right. An operator acts with each site's own credential.
            return request.Verdict is not null || (request.IsCommand && request.User is null) ? null : ReplicationProblems.NotAdopted(
                $"{sites[0]} has an equal {key.MetaId} of its own. To make that a replica, say {key.Advice("add-site", sites[0])}");
        }

        var tying = original with { Template = template.Tying(sites) };
        var seen = await ObserveAsync(tying, principal, sites, request.IsCommand, request.Progress);
        return RepairPlanner.WhyNotChangeable(key, seen)
            ?? (seen.FirstOrDefault(site => site.Condition is not (ReplicaCondition.Same or ReplicaCondition.Differs)) is { } open
                ? ReplicationProblems.NotAdopted(
                    $"whether you may change {key.MetaId} at {open.Site} cannot be told now: {open.Detail}", 503)
                : null);
    }

    private static DecodedOperation As(Principal principal, DecodedOperation operation) =>
        operation with { Credentials = principal.CredentialsFor(operation.Id) };

    private Problem? WhyNotAdded(RepairRequest request, Original original, ImmutableArray<ReplicaObservation> seen, bool isNew)
    {
        var (key, added) = (original.Record.Key, seen.RemoveAll(site => !request.Added.Contains(site.Site)));
        if (added.FirstOrDefault(site => site.Condition == ReplicaCondition.Unknown) is { } unknown)
            return ReplicationProblems.NotAdopted($"whether {unknown.Site} has {key.MetaId} cannot be told now: {unknown.Detail}", 503);
        return isNew && added.FirstOrDefault(site => site is { IsReplica: true, Condition: not ReplicaCondition.Missing }) is { } shared
            ? ReplicationProblems.NotAdopted($"{shared.Site} shares its {key.MetaId} with other sites already: " + context.AdviseCopy(
                key, request.Resource, $"say {key.Advice("add-site", original.Template.Origin)} there"))
            : null;
    }

    private async Task<Problem?> WhyNotCopiedAsync(Original original, Principal principal, ImmutableArray<ReplicaObservation> lacking)
    {
        if (lacking.IsEmpty) return null;
        if (instance.Copier.WhyNotCopyable(original) is { Length: > 0 } reason) return ReplicationProblems.NotAdopted(reason);
        if (ReplicaCopier.NeedsCompletion(context.ResourceOf(original.Record), original.Content)
            && lacking.FirstOrDefault(site => site.IsOfOldAgent) is { } old)
        {
            return ReplicationProblems.UpgradeFirst($"{old.Site} would not make a whole copy of {original.Record.Key}: upgrade it first");
        }

        var missing = lacking.Where(site => site.Condition == ReplicaCondition.Missing).Select(site => site.Site).ToImmutableArray();
        if (missing.IsEmpty) return null;
        using var lease = new BlobLease(blobs);
        var create = await instance.Copier.WithReferencesAsync(original, instance.Copier.CreateOf(original), lease, context.Closing);
        create = As(principal, create);
        var refusal = await preflight.AskOfReferencesAsync(create, missing)
            ?? (create.ExceededLimit() is null ? await preflight.AskAsync(create, missing) : null);
        return refusal is null ? null : ReplicationProblems.RefusedInPreflight(refusal);
    }

    // An old member would skip the entry.
    private static Problem? WhyNotRecorded(ISiteGroup group, RepairPlan plan) =>
        plan.RecordsAdoption && plan.Record.Key is var key && group.MembersLacking(PeerFeature.Adoption) is { Length: > 0 } old
            ? ReplicationProblems.UpgradeFirst(
                $"{string.Join(" and ", old)} would not understand that {key.Service}'s {key.MetaId} becomes a replicant: upgrade it first")
            : null;

    // A person's copy is always compared with the original. Any other gets that step only if it needs it to be whole.
    private async Task<RepairResult> AdoptAsync(
        RepairRequest request, RepairPlan plan, RepairResult result, Principal principal, CancellationToken cancellation)
    {
        var (group, original, copies) = (request.Group, result.Original!, ImmutableArray<Operation>.Empty);
        using var lease = new BlobLease(blobs);
        if (!plan.CopyTo.IsEmpty)
        {
            var made = await instance.Copier.CopyAsync(original, lease, cancellation);
            if (made.Refusal.Length > 0) return new(null, ReplicationProblems.NotAdopted(made.Refusal), result.Observations);
            var isCompleted = request.IsCommand || ReplicaCopier.NeedsCompletion(context.ResourceOf(original.Record), original.Content);
            copies = [.. (isCompleted ? made.All : made.Copies).Select(copy => As(principal, context.Decode(copy)))];
            copies = copies.SetItem(0, copies[0].With(plan.OnConflict));
        }

        // The client's own change is in no copy either, and reaches the other sites as an operation. Only other changes need a repair.
        Original? since = null;
        if (request.Verdict is { IsOpen: true } verdict)
        {
            // The group would record nothing, and pass the write on.
            if (group.BacklogOf(plan.Record.Key).HasLeft) return new(null);
            var isUnchanged = await TryReadAgainAsync(original, cancellation) is { } before && !HasChanged(original, before);
            if (!await verdict.ExecuteAsync()) return new(null);
            since = (isUnchanged ? await TryReadAgainAsync(original, cancellation) : null) ?? original;
            if (verdict.NeedsEffect && !HasChanged(original, since))
            {
                var (key, others) = (plan.Record.Key, plan.Record.LocalIds.Remove(_site).Keys.ToArray());
                return new(null, ReplicationProblems.NotAdopted(
                    $"it has not changed {key.MetaId}, so it shows no right to tie the equal one of {string.Join(" and ", others)}. "
                    + $"A PUT or PATCH of {key.MetaId} with this scope does, and so does {key.Advice("add-site", others)}"));
            }
        }

        await group.AdoptAsync(plan.Record, copies, cancellation);
        lease.Complete();
        var adopted = result with
        {
            Record = index.Find(group.Id, plan.Record.Key) ?? plan.Record,
            Copy = copies.IsEmpty ? null : copies[0].Id,
        };
        return since is null
            ? adopted
            : adopted with { CatchUp = () => CatchUpAsync(request, adopted with { Original = since }, principal, cancellation) };
    }

    private async Task<Original?> TryReadAgainAsync(Original original, CancellationToken cancellation)
    {
        try
        {
            var current = await instance.Copier.ReadAsync(original.Template, original.Record, withData: false, cancellation);
            return current.Refusal.Length == 0 ? current : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    private bool HasChanged(Original before, Original after) => context.ResourceOf(before.Record) is { } resource
        && !instance.Contents.Compare(resource, before.Record.Key, null, [], before.Content, after.Content).Differences().IsEmpty;

    // An operation that a site has refused is void once the site has the current state.
    private static async Task SkipAsync(
        ISiteGroup group, ImmutableArray<OperationView> failed, ImmutableArray<string> sites, CancellationToken cancellation)
    {
        foreach (var operation in failed)
        {
            foreach (var site in sites.Where(site => operation.StepAt(site) == SiteStep.Failed))
                await group.ResolveAsync(new(operation.Id, site, Resolve.Skip) { IsSuperseded = true }, cancellation);
        }
    }

    // Agents of earlier releases execute no repair. They get the state as a PUT, which all sites execute.
    private async Task<OperationView> OverwriteAsync(
        ISiteGroup group,
        Original original,
        Principal principal,
        ImmutableArray<ReplicaObservation> sites,
        bool recreates,
        int waitMs,
        CancellationToken cancellation)
    {
        using var lease = new BlobLease(blobs);
        var repair = (await instance.Copier.RepairOfAsync(original, 0, lease, cancellation)).At(sites.Select(site => site.Site));
        if (recreates) repair = repair.With(NameConflictPolicy.Replace);
        if (sites.Any(site => site.IsOfOldAgent) && instance.Copier.CreateOf(original) is var create && create.ExceededLimit() is null)
        {
            create = create with { Kind = OperationKind.Update, RetrySafety = RetrySafety.Idempotent };
            repair = create with { Method = "PUT", Target = repair.Target };
        }

        repair = As(principal, repair with { Id = instance.Operations.NewId() });
        var submitted = (await group.SubmitAsync(repair, reissue: null, cancellation)).Operation;
        lease.Complete();

        // A site that is slow executes it later.
        using var deadline = context.GroupDeadlineIn(waitMs, cancellation);
        return await group.WaitAsync(submitted, now => sites.All(site => now.StepAt(site.Site) != SiteStep.Pending), deadline.Token);
    }

    // A change between the read and the adoption was no operation yet, and is in no copy. Nothing would make up for it later, so the
    // resource is read again. Returns a warning that names the sites that may lack the change; empty for none.
    private async Task<string> CatchUpAsync(
        RepairRequest request, RepairResult adopted, Principal principal, CancellationToken cancellation)
    {
        var (group, behind, copied, record) = (request.Group, request.Group.Sites.Remove(_site), adopted.Original!, adopted.Record!);
        string reason;
        try
        {
            var current = await instance.Copier.ReadAsync(copied.Template, record, withData: false, cancellation);
            if (current.IsGone || context.ResourceOf(record) is null) return "";
            reason = current.Refusal;
            if (reason.Length == 0)
            {
                if (!HasChanged(copied, current)) return "";
                var waitMs = request.IsCommand ? request.RepairWaitMs : Timeouts.ReplicaWaitMs;
                var repair = await OverwriteAsync(group, current, principal, adopted.Observations, recreates: false, waitMs, cancellation);
                if (!repair.IsRefused) behind = behind.RemoveAll(site => repair.StepAt(site) is not (SiteStep.Failed or SiteStep.InDoubt));
                if (behind.IsEmpty) return "";
                reason = repair.Describe();
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            reason = e.Message;
        }

        return $"{string.Join(" and ", behind)} may lack what was changed a moment ago: "
            + $"{record.Key.Advice("repair")} at {_site} brings it there ({reason})";
    }
}
