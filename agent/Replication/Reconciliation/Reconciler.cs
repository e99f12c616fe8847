using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Bodies;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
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
    private const string ReAdd = "leave with 'cheops replicants remove-site --delete-replica', and add them again";

    private readonly string _site = context.Site;

    /// <summary>This site's side of one repair.</summary>
    /// <param name="Principal">On whose behalf the repair acts.</param>
    /// <param name="Reader">The operation that reads on that behalf.</param>
    /// <param name="Record">The replicant, or the record that the resource gets.</param>
    /// <param name="Create">The first copy, which creates the resource at another site.</param>
    private sealed record Source(Principal Principal, Operation Reader, ReplicantRecord Record, Operation Create);

    /// <exception cref="GroupException">The group has no quorum.</exception>
    /// <exception cref="IOException">This site's service cannot be asked.</exception>
    public async Task<RepairResult> ReconcileAsync(RepairRequest request, CancellationToken cancellation)
    {
        var (group, policy) = (request.Group, RepairPolicy.Of(request.Trigger));
        var known = FindReplicant(group, request.Key);
        if (known is null)
        {
            // Another site may have adopted the resource a moment ago.
            await group.BarrierAsync(cancellation);
            known = FindReplicant(group, request.Key);
        }

        // An unfinished operation may be the very one that creates a replica.
        if (known?.LocalIds.ContainsKey(_site) == false || !group.BacklogOf(known?.Key ?? request.Key).IsSettled) return new(known);

        // Observe. Only failures from before the read are made up for by what is read.
        var principal = PrincipalFor(request, policy);
        var key = request.Key;
        var reader = instance.Operations.Read(principal, key, request.Resource) with { Operator = request.Operator };
        if (known is null)
            reader = reader with { Replicant = key with { MetaId = instance.Ids.NewMetaId(key, request.Resource, key.MetaId) } };
        var record = known ?? AdoptedRecord.Of(reader, group.Id, context.ResourceOf(reader), _site, key.MetaId);
        var failed = group.Open(operation => operation.Key == record.Key && operation.IsDiverged);

        using var lease = new BlobLease(blobs);
        var read = await instance.Copier.CopyAsync(reader, record, lease, cancellation);
        if (WhyNoSource(read, record, isNew: known is null) is { } unusable) return unusable;
        var identity = read.Identity.Length > 0 ? read.Identity : ResourceIdentity.ByName;
        if (!record.Identities.ContainsKey(_site)) record = record with { Identities = record.Identities.Add(_site, identity) };
        ImmutableArray<Operation> copies = [.. read.Copies.Select(copy => copy with { Credentials = principal.CredentialsFor(copy.Id) })];
        var source = new Source(principal, reader, record, copies[0]);
        var observations = await ObserveAsync(group, source.Create, read);

        // Plan.
        string[] refusing = [.. group.Sites.Where(site => request.Refused.Any(operation => operation.StepAt(site) == SiteStep.Failed))];
        var plan = RepairPlanner.Plan(_site, record, observations, policy, request.ReplacesOthers, refusing);
        if ((plan.Refusal ?? await WhyNotAdoptableAsync(group, plan, source.Create, observations)) is { } refusal)
            return new(null, refusal, observations);

        // Act.
        var result = new RepairResult(record, Observations: observations) { Copy = source.Create.Id };
        if (plan.RecordsAdoption)
        {
            var needed = plan.CopyTo.IsEmpty ? [] : copies.SetItem(0, source.Create.With(plan.OnConflict));
            await group.AdoptAsync(plan.Record, needed, cancellation);
            lease.Complete();
            await SkipAsync(group, failed, plan.CopyTo, cancellation);
            var warning = known is null ? await CatchUpAsync(group, source with { Record = plan.Record }, cancellation) : "";
            result = result with { Record = index.Find(group.Id, reader.Replicant) ?? plan.Record, Warning = warning };
        }

        if (plan.Overwrites && await OverwriteAsync(group, source, cancellation) is { } problem) return result with { Problem = problem };
        await SkipAsync(group, failed, plan.UpToDate, cancellation);
        return result;
    }

    /// <summary>Why a create may not take the resources of its name at other sites for its replicas; null when they are equal.</summary>
    public async Task<Problem?> WhyNotEqualAsync(Operation create, IEnumerable<string> sites) => RepairPlanner.WhyNotEqual(
        _site, create.Replicant, await probe.ObserveAsync(create, Comparison.GivenFields, sites.Where(site => site != _site)));

    // A replicant that no site has any more counts as none.
    private ReplicantRecord? FindReplicant(ISiteGroup group, ReplicantKey key) =>
        index.Find(group.Id, key) is { LocalIds.IsEmpty: false } record ? record : null;

    private Principal PrincipalFor(RepairRequest request, RepairPolicy policy) => policy.Actor switch
    {
        RepairActor.Client => request.Client!,
        RepairActor.Creator => Principal.CreatorOrOperator(request.Record!, context.ProfileOf(request.Key)),
        RepairActor.RefusedUser => Principal.Recorded(request.Key.Service, request.Refused[0].User, request.Refused[0].UserGroups),
        _ => Principal.Operator(request.Key.Service, context.ProfileOf(request.Key)),
    };

    private RepairResult? WhyNoSource(CopyResult read, ReplicantRecord record, bool isNew)
    {
        if (read.IsGone) return new(null);
        if (read.Refusal.Length > 0) return new(null, ReplicationProblems.NotAdopted(read.Refusal));
        if (!isNew || context.ResourceOf(record) is not { } resource) return null;
        if (resource.StaysHere.FirstOrDefault(mark => RequestMarks.AnyIn(resource, [mark], read.Representation)) is not { } found)
            return null;
        var reason = $"{record.Key.MetaId} belongs to {_site} alone, since it has {found.Field}={found.Value}";
        return new(null, ReplicationProblems.NotAdopted(reason)) { IsSiteLocal = true };
    }

    // A representation that is too large to send is compared by the copy instead.
    private Task<ImmutableArray<ReplicaObservation>> ObserveAsync(ISiteGroup group, Operation copy, CopyResult read)
    {
        var described = copy.WithBody(read.Representation) with { Replicant = copy.Replicant with { Collection = read.Collection } };
        return probe.ObserveAsync(described.ExceededLimit() is null ? described : copy, Comparison.Whole, group.Sites.Remove(_site));
    }

    private async Task<Problem?> WhyNotAdoptableAsync(
        ISiteGroup group, RepairPlan plan, Operation copy, ImmutableArray<ReplicaObservation> observations)
    {
        if (!plan.RecordsAdoption) return null;
        var missing = observations.Where(site => site.Condition == ReplicaCondition.Missing).Select(site => site.Site).ToImmutableArray();
        if (!missing.IsEmpty && await preflight.AskAsync(copy, missing) is { } refusal)
            return ReplicationProblems.RefusedInPreflight(refusal);

        // An old member would skip the entry.
        var key = copy.Replicant;
        return group.MembersLacking(PeerFeature.Adoption) is { Length: > 0 } old
            ? ReplicationProblems.UpgradeFirst(
                $"{string.Join(" and ", old)} would not understand that {key.Service}'s {key.MetaId} becomes a replicant: upgrade it first")
            : null;
    }

    // An operation that a site has refused is void once the site has the current state.
    private static async Task SkipAsync(
        ISiteGroup group, ImmutableArray<OperationView> failed, ImmutableArray<string> sites, CancellationToken cancellation)
    {
        foreach (var operation in failed)
        {
            foreach (var site in sites.Where(site => operation.StepAt(site) == SiteStep.Failed))
                await group.ResolveAsync(new OperationResolution(operation.Id, site, Resolve.Skip), cancellation);
        }
    }

    private async Task<Problem?> OverwriteAsync(ISiteGroup group, Source source, CancellationToken cancellation)
    {
        var (copy, key) = (source.Create, source.Create.Replicant);
        if (!copy.BodyHash.IsEmpty)
        {
            return ReplicationProblems.NotAdopted(
                $"{key.MetaId} is too large to be put in place of what other sites have; let them {ReAdd}");
        }

        var put = await PutAsync(group, source.Principal, copy, cancellation);
        if (!put.Operation.IsRefused) return null;
        return ReplicationProblems.NotAdopted(
            $"{key.Service} does not let it be replaced ({put.Response?.Status}); let the sites that differ {ReAdd}");
    }

    // Submits a copy's state as a PUT, which all sites execute.
    private Task<Submission> PutAsync(ISiteGroup group, Principal principal, Operation copy, CancellationToken cancellation)
    {
        var id = instance.Operations.NewId();
        var put = copy with
        {
            Id = id,
            Kind = OperationKind.Update,
            RetrySafety = RetrySafety.Idempotent,
            Method = "PUT",
            Target = copy.Method == "PUT" ? copy.Target : (copy.Replicant with { Collection = copy.Target }).ItemPath(),
            Credentials = principal.CredentialsFor(id),
        };
        return group.SubmitAsync(put, reissue: null, cancellation);
    }

    // A change between the read and the adoption was no operation yet, and is in no copy. Nothing would make up for it later, so the
    // resource is read again. Returns a warning that names the sites that may lack the change; empty for none.
    private async Task<string> CatchUpAsync(ISiteGroup group, Source source, CancellationToken cancellation)
    {
        var (behind, copied) = (group.Sites.Remove(_site), source.Create);
        string reason;
        try
        {
            using var lease = new BlobLease(blobs);
            var read = await instance.Copier.CopyAsync(source.Reader, source.Record, lease, cancellation, withParts: false);
            if (read.IsGone) return "";
            reason = read.Refusal;
            if (read.Copies is [var current, ..])
            {
                if (current.Body.Span.SequenceEqual(copied.Body.Span) && current.BodyHash.Span.SequenceEqual(copied.BodyHash.Span))
                    return "";
                var put = (await PutAsync(group, source.Principal, current, cancellation)).Operation;
                lease.Complete();

                // A site that is away or slow executes it later.
                using var deadline = context.DeadlineIn(Bounds.ReplicaWaitMaxMs, cancellation);
                put = await group.WaitAsync(put, static now => !now.Steps.Contains(SiteStep.Pending), deadline.Token);
                if (!put.IsRefused) behind = behind.RemoveAll(site => put.StepAt(site) is not (SiteStep.Failed or SiteStep.InDoubt));
                if (behind.IsEmpty) return "";
                reason = put.Describe();
            }
        }
        catch (Exception e) when (e is IOException or OperationCanceledException)
        {
            reason = e.Message;
        }

        return $"{string.Join(" and ", behind)} may lack what was changed a moment ago: "
            + $"'cheops replicants repair {source.Record.Key.DisplayPath()}' at {_site} brings it there ({reason})";
    }
}
