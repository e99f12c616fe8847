using System.Text;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Outcomes;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>What is known of the replica before a request is sent.</summary>
internal enum ReplicaPresence
{
    /// <summary>The request may be sent.</summary>
    Here,

    /// <summary>This site has no replica. A resource of that name is the site's own.</summary>
    Absent,

    /// <summary>An earlier operation has deleted the replica, and the request might create it anew at this site alone.</summary>
    Deleted,

    /// <summary>The resource of that name may or may not be the replica. A person decides.</summary>
    Unconfirmed,

    /// <summary>The create would overwrite a resource of the site's own.</summary>
    NameInUse,

    /// <summary>Another tenant's resource or another replicant has the create's name, and cannot be adopted.</summary>
    NameOfOther,

    /// <summary>The change would give the replica another identity, and would not reach the other sites.</summary>
    Unmergeable,

    /// <summary>The replica's path is not known.</summary>
    NoPath,

    /// <summary>The service cannot be asked now, or is still deleting what had the name.</summary>
    Unknown,
}

/// <summary>The result of <see cref="ReplicaIdentityCheck.CheckAsync"/>.</summary>
/// <param name="Presence">What is known.</param>
/// <param name="Reason">For a person; empty when the request may be sent.</param>
/// <param name="Precondition">The identity that the service is to check; empty when the agent has checked it.</param>
internal readonly record struct IdentityCheckResult(ReplicaPresence Presence, string Reason = "", string Precondition = "")
{
    public static readonly IdentityCheckResult Here = new(ReplicaPresence.Here);
}

/// <summary>
/// Keeps operations away from resources that only have a replica's name. The index says whether this site has a replica. The replica's
/// identity goes with the request as a precondition where the service supports one, and is read just before the request otherwise.
/// </summary>
/// <remarks>
/// A create by PUT notes in the journal that it has found its name free, since only that shows after a crash whose resource it is.
/// </remarks>
internal sealed class ReplicaIdentityCheck(
    ReplicationContext context,
    RequestBuilder requests,
    JobReader replicas,
    CreateLookup creates,
    Journal journal,
    TenantLook tenants,
    FreeNames free,
    HeldNames held,
    OtherReplicants? others,
    Func<DecodedOperation, ReplicantRecord, Task<bool>>? isNoStranger)
{
    private static readonly TimeSpan ClockSlack = TimeSpan.FromMilliseconds(Bounds.CreationSlackMs);

    private static readonly IdentityCheckResult Deleted = new(ReplicaPresence.Deleted, "the resource has just been deleted. Retry later");

    private readonly string _site = context.Site;

    private string HasNoReplica => $"{_site} has no replica: the resource of that name is the site's own";

    private string IsAnotherResource => $"the replica at {_site} is missing, and a resource of that site's own has its name now";

    public ValueTask<IdentityCheckResult> CheckAsync(Attempt attempt)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        var hasReplica = job.Replicant?.LocalIds.ContainsKey(_site) == true;
        if (operation.Kind == OperationKind.Create) return CheckCreateAsync(attempt, hasReplica);
        if (operation.ResourceProfile is { HasNoItems: true }) return new(IdentityCheckResult.Here);

        // The client itself may have named a resource that no group knows. At its own site, that is an ordinary request.
        if (job.Replicant is null && job.Decides) return new(MayRevive(operation) ? Deleted : IdentityCheckResult.Here);
        if (!hasReplica) return new(new IdentityCheckResult(ReplicaPresence.Absent, HasNoReplica));

        if (job.Replicant!.IsTerminating && operation.ResourceProfile is not { Traits.RefusesRevival: true } && MayRevive(operation))
            return new(CheckTerminatingAsync(attempt));

        return job.Replicant.AddressAt(_site) is { IsUncertain: true } address && job.View.Sites.Length > 1
            ? new(CheckGuessAsync(attempt, address))
            : CheckIdentityAsync(attempt);
    }

    private async ValueTask<IdentityCheckResult> CheckCreateAsync(Attempt attempt, bool hasReplica)
    {
        // No preflight may have reached a site that decides in the origin's place.
        var (job, operation) = (attempt.Job, attempt.Operation);
        var isOthers = !job.Decides || job.View.IsTakenOver;
        if (isOthers && job.View.Makes == job.View.Id && IsNamedByRequest(job)
            && (await CheckTenantAsync(attempt) ?? (hasReplica ? null : await CheckOtherReplicantsAsync(attempt))) is { } result)
        {
            return result;
        }

        var wasFree = operation.Method == "POST" && free.Take(job.View.Key);
        var mayOverwrite = MayReplace(job) && (hasReplica ? job.Replicant!.IsTerminating : isOthers);
        if (wasFree || (hasReplica && !mayOverwrite)) return IdentityCheckResult.Here;
        return mayOverwrite ? await CheckNameIsFreeAsync(attempt) : await held.CheckAsync(attempt);
    }

    // Some services replace by a POST too, and no preflight reaches a site that is down. Replacing an earlier replica is meant.
    // A number that the response has given is the service's choice, also if the body happens to have it.
    private static bool MayReplace(ExecutionJob job) => job.Operation.Method != "POST"
        || (job.View.Makes == job.View.Id && IsNamedByRequest(job) && job.Replicant?.Earlier is null
            && job.Operation.ResourceProfile is not { Traits.RefusesRevival: true }
            && (job.Operation.Replicant.MetaId.Length > 0 || job.View.Key.MetaId.AsSpan().ContainsAnyExceptInRange('0', '9')));

    // What a POST makes may have no GET, or one that responds with 200 to any name. A signature may hold for the POST alone.
    // Some services go on showing what they have deleted, and say themselves whether its name is free.
    private bool ShowsNoNamesake(ExecutionJob job, BufferedResponse read) => job.Operation.Method == "POST" && (read.Status == 200
        ? IsDying(job, read) || (job.Operation.Replicant.MetaId.Length == 0 && !HasName(job, read.Body))
        : read.Status is 401 or 500 or 501);

    private static bool HasName(ExecutionJob job, ReadOnlyMemory<byte> body) =>
        body.Span.IndexOf(Encoding.UTF8.GetBytes($"\"{job.View.Key.MetaId}\"")) >= 0;

    // Without a profile, a POST may have its name in any field. An id that the service chooses is in no other resource's way.
    private static bool IsNamedByRequest(ExecutionJob job) => job.View.Key.MetaId is { Length: > 0 } id
        && !ReplicaIds.IsUnique(job.Operation.ResourceProfile, id)
        && (job.Operation.Replicant.MetaId.Length > 0 || (job.Operation.ResourceProfile is { Collection.IsConvention: true }
            && HasName(job, job.Operation.Body)));

    // Null when the request means the default tenant, or its name is free in both. Some services overwrite by a POST too.
    private async Task<IdentityCheckResult?> CheckTenantAsync(Attempt attempt)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        if (TenantMarks.Of(operation) is not { } marks) return null;
        var path = job.ItemPathAt(_site);
        var reply = await tenants.ReadAsync(operation, marks, path, attempt.Cancellation, ReadOptions.WithFallback);
        if (reply.Response is not { } item || ServiceStatus.IsTransient(item.Status))
            return marks.AreGuessed && !job.View.IsInOtherTenant && reply.Response is not null ? null : Unchecked(reply.Describe());
        if (item.Status != 200)
        {
            await journal.NoteSendingAsync(job.Group, job.View.Position, operation.Id);
            return job.View.IsInOtherTenant ? IdentityCheckResult.Here : null;
        }

        // A deciding site may not have told the tenant: its agent is older, or its read has failed.
        var found = job.View.IsInOtherTenant
            ? new(Tenant.Other, marks)
            : await tenants.FindAsync(operation, path, ReadOptions.WithFallback);
        if (found.Tenant == Tenant.Default) return null;
        if (found.Tenant == Tenant.Unavailable) return Unchecked(found.Failure);
        return attempt.Retry.MayBeExecuted && journal.Find(operation.Id) is not null && creates.MayHaveMade(job, item) == true
            ? IdentityCheckResult.Here
            : new(ReplicaPresence.NameOfOther, $"{_site} keeps its own resource of that name, in the tenant that {marks} chooses");
    }

    // Null when no other replicant is in the way. Several replicants may share a container, since none of them deletes what it has adopted.
    private async Task<IdentityCheckResult?> CheckOtherReplicantsAsync(Attempt attempt)
    {
        var job = attempt.Job;
        if (others is null) return null;
        if (!others.TryBegin(job.Group, job.View.Key)) return new(ReplicaPresence.Unknown, "another create of that name comes first");
        if (others.HolderOf(job.Group, job.View) is not { } holder) return null;

        var ofHolder = job with { Operation = tenants.InTenantOf(holder.Key, job.Operation) };
        var reply = await replicas.ReadItemAsync(ofHolder, attempt.Cancellation);
        if (reply.Response is not { } item || ServiceStatus.IsTransient(item.Status)) return Unchecked(reply.Describe());
        if (item.Status != 200 || holder.IsOtherHere(context, IdentityOf(job, item))) return null;
        if (attempt.Context.IsSupersededByDeletion)
            return new(ReplicaPresence.Absent, "the resource was deleted before this site created it, and another replicant has its name");
        var isShared = job.Operation.ResourceProfile.IsContainer();
        if (others.Awaits(holder, attempt.Retry) && (!isShared || context.IsOfBacklog(job.View)))
            return new(ReplicaPresence.Unknown, others.Reason);
        return isShared || holder.IsTerminating ? null : new(ReplicaPresence.NameOfOther, others.Reason);
    }

    private static IdentityCheckResult Unchecked(string failure) =>
        new(ReplicaPresence.Unknown, $"the agent cannot check whether the name is in use: {failure}");

    // A PUT or PATCH of the item itself is recorded as a change only if its replicant existed. A service may take it for a create.
    private static bool MayRevive(DecodedOperation operation) => operation is { Kind: OperationKind.Update, Method: "PUT" or "PATCH" }
        && operation.Match
            is { Action.IsEmpty: true, Resource.About: null };

    // The index learns only some time later that a terminating replica is gone.
    private async Task<IdentityCheckResult> CheckTerminatingAsync(Attempt attempt)
    {
        var reply = await replicas.ReadItemAsync(attempt.Job, attempt.Cancellation);
        if (reply.Response is not { } item || ServiceStatus.IsTransient(item.Status))
            return new(ReplicaPresence.Unknown, $"the replica cannot be read: {reply.Describe()}");
        return item.Status is 404 or 410 ? Deleted : await CheckIdentityAsync(attempt);
    }

    private ValueTask<IdentityCheckResult> CheckIdentityAsync(Attempt attempt)
    {
        var (job, operation) = (attempt.Job, attempt.Operation);
        var known = job.Replicant!.Identities.GetValueOrDefault(_site, "");
        var id = job.Replicant.AddressAt(_site)!.Value.Id;

        // The values of an identity are no fields of a mergeable document.
        if (job is { Decides: true, Replicant.Operator: Operation.Mergeable } && IsSetTo(operation, known) == false)
        {
            var fields = string.Join("', '", operation.ResourceProfile!.HandedOn.Select(static field => field.Text));
            return new(new IdentityCheckResult(
                ReplicaPresence.Unmergeable, $"'&~' cannot merge a change of '{fields}'. Delete the resource, and create it anew"));
        }

        if (known == ResourceIdentity.ByName || ReplicaIds.IsUnique(operation.ResourceProfile, id))
            return new(IdentityCheckResult.Here);
        if (known.Length > 0 && known != ServiceResult.Given && RequestBuilder.CanCarryPrecondition(job, known))
            return new(IdentityCheckResult.Here with { Precondition = known });
        return new(ReadIdentityAsync(attempt, known));
    }

    /// <summary>Records the identity anew after a change that has set it. A user's document may have a field of that name.</summary>
    public async ValueTask RenewAsync(Attempt attempt)
    {
        var (job, resource) = (attempt.Job, attempt.Operation.ResourceProfile);
        if (job is not { Operation.Kind: OperationKind.Update, Replicant: { } record } || resource?.Sameness.IsEmpty != true) return;
        var known = record.Identities.GetValueOrDefault(_site, "");
        if (known is ResourceIdentity.ByName or ServiceResult.Given || Containers.IsMarked(known)) return;

        // A large body is not looked at.
        var sent = ResourceIdentity.Of(resource, job.Operation.Body.Span);
        var isSet = known.Length == 0
            ? sent is not ("" or ResourceIdentity.ByName)
            : !job.Operation.BodyHash.IsEmpty || ResourceIdentity.AreSame(known, sent) == false;
        if (!isSet) return;
        if ((await replicas.ReadItemAsync(job, context.Closing)).Response is { Status: 200 } item
            && IdentityOf(job, item) is { Length: > 0 } identity && identity != known)
        {
            attempt.Context.RememberIdentity(record, identity);
        }
    }

    /// <summary>The outcome of an operation that must not be sent; null when it may be sent, or must be retried.</summary>
    public ExecutionOutcome? OutcomeOf(ExecutionJob job, IdentityCheckResult check)
    {
        switch (check.Presence)
        {
            case ReplicaPresence.Absent:
                return ExecutionOutcome.NoReplica(check.Reason);
            case ReplicaPresence.Deleted when job.Decides:
                return ExecutionOutcome.Without(OutcomeKind.NotExecuted, 503, check.Reason);
            case ReplicaPresence.Deleted:
                return ExecutionOutcome.NoReplica($"the replica at {_site} is missing");
            case ReplicaPresence.NameInUse or ReplicaPresence.NameOfOther or ReplicaPresence.NoPath:
                context.Events.Publish(new OperationFailed(job.View, check.Reason));
                return ExecutionOutcome.Without(OutcomeKind.Refused, 409, check.Reason);
            case ReplicaPresence.Unmergeable:
                return ExecutionOutcome.Without(OutcomeKind.Refused, 409, check.Reason);
            case ReplicaPresence.Unconfirmed when job.Decides && !job.View.IsTakenOver:
                return ExecutionOutcome.Without(
                    OutcomeKind.Refused, 409, $"{check.Reason}. If it is the replica, run 'cheops replicants confirm'");
            case ReplicaPresence.Unconfirmed:
                context.Events.Publish(new ReplicaUnconfirmed(job.View, check.Reason));
                return ExecutionOutcome.InDoubt(
                    $"{check.Reason}. If it is the replica, run 'cheops operations retry'. If not, run 'cheops operations skip'");
            default:
                return null;
        }
    }

    /// <summary>The outcome when a refusal only means that the replica is gone; null when it means something else.</summary>
    /// <param name="job">The job.</param>
    /// <param name="refusal">The service's response.</param>
    /// <param name="isFinal">Whether no retry follows. Before that, a 404 may come from a service that is still starting.</param>
    /// <param name="cancellation">Aborts the reads.</param>
    public async Task<ExecutionOutcome?> ExplainRefusalAsync(
        ExecutionJob job, BufferedResponse refusal, bool isFinal, CancellationToken cancellation)
    {
        if (job.Operation.Kind == OperationKind.Create || job.Replicant is null) return null;
        if (refusal.Status is not (404 or 410) && !(job.Precondition.Length > 0 && refusal.Status is 409 or 412 or 422)) return null;
        var item = (await replicas.ReadItemAsync(job, cancellation)).Response;
        if (item is { Status: 200 })
        {
            var isAnother = context.Digests.AreSame(job.Precondition, IdentityOf(job, item)) == false;
            return isAnother ? ExecutionOutcome.NoReplica(IsAnotherResource) : null;
        }

        return isFinal && item is { Status: 404 or 410 } && await replicas.IsKindServedAsync(job.Operation, cancellation)
            && (item.Status == 410 || await ProvesLossAsync(job, cancellation))
            ? ExecutionOutcome.NoReplica($"the replica at {_site} is missing")
            : null;
    }

    // A service may hide a replica from a user whom it refuses, and that user must not untie it. At the deciding site no service has let
    // the user in yet. A following site may take the risk if a copy can make up for a mistake.
    private async Task<bool> ProvesLossAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var operation = job.Operation;
        var isHidden = await replicas.IsHiddenAsync(job, cancellation);
        if (isHidden == true) return false;

        // Where one identity service grants the rights for all sites, a user who sees one replica sees them all.
        if (isHidden is null && operation.Profile.Identity == IdentityRule.PassCredential)
            return !job.Decides && operation.ResourceProfile?.WhyNeverCopied is not { Length: > 0 };
        return !job.Decides || isNoStranger is null || await isNoStranger(operation, job.Replicant!);
    }

    /// <summary>Whether a create conflicts only with the replica of an earlier replicant, which is still terminating.</summary>
    public async Task<bool> IsPredecessorTerminatingAsync(ExecutionJob job, CancellationToken cancellation) =>
        job is { Operation.Kind: OperationKind.Create, Replicant.Earlier: not null }
        && (await replicas.ReadItemAsync(job, cancellation)).Response is { Status: 200 } item
        && context.IsTerminating(job.Operation, item);

    private async Task<IdentityCheckResult> ReadIdentityAsync(Attempt attempt, string known)
    {
        var job = attempt.Job;
        var reply = job.Before is { Content: not null } before ? before.Reply : await replicas.ReadItemAsync(job, attempt.Cancellation);
        if (reply.Response is not { } item || ServiceStatus.IsTransient(item.Status))
            return new(ReplicaPresence.Unknown, $"the replica cannot be read: {reply.Describe()}");

        // The service will refuse the request in its own words.
        if (item.Status != 200) return IdentityCheckResult.Here;

        var identity = IdentityOf(job, item);
        if (known.Length > 0 && known != ServiceResult.Given) return Compare(attempt, known, identity);

        // No identity is on record. The first read establishes it, if the resource is young enough to come from the replicant's create.
        var isVouchedFor = known == ServiceResult.Given || job.IsConfirmed;
        if (identity is not ("" or ResourceIdentity.ByName) && !isVouchedFor && !IsYoungEnough(job, item))
        {
            var reason = $"the resource of that name at {_site} may not be the replica: it is older than the replicant, or shows no age";
            return new(ReplicaPresence.Unconfirmed, reason);
        }

        if (identity.Length > 0) attempt.Context.RememberIdentity(job.Replicant!, identity);
        return IdentityCheckResult.Here;
    }

    private IdentityCheckResult Compare(Attempt attempt, string known, string identity)
    {
        // An earlier attempt may have given the replica the identity that the change sets.
        if (attempt.Retry.MayBeExecuted && IsSetTo(attempt.Operation, identity) == true) return IdentityCheckResult.Here;
        if (context.Digests.AreSame(known, identity) == false) return new(ReplicaPresence.Absent, IsAnotherResource);
        if (!context.Digests.IsLost(known) || identity.Length == 0) return IdentityCheckResult.Here;
        if (!attempt.Job.IsConfirmed)
            return new(ReplicaPresence.Unconfirmed, $"{_site} has lost its sealing key, so the resource there may not be the replica");
        attempt.Context.RememberIdentity(attempt.Job.Replicant!, identity);
        return IdentityCheckResult.Here;
    }

    // Null for a change that sets no identity.
    private bool? IsSetTo(DecodedOperation change, string identity) => GeneratedValues.AreSetBy(change) && identity != ServiceResult.Given
        ? context.Digests.AreSame(identity, ResourceIdentity.Of(change.ResourceProfile, change.Body.Span))
        : null;

    // A guess that the service shows to be wrong is not relied on. A 404 after a first request may mean that it has deleted the replica.
    private async Task<IdentityCheckResult> CheckGuessAsync(Attempt attempt, ReplicaAddress address)
    {
        var job = attempt.Job;
        if (address.Kind == AddressKind.Unconfirmed)
        {
            var reply = await replicas.ReadItemAsync(job, attempt.Cancellation);
            if (reply.Response is not { } item || ServiceStatus.IsBusy(item.Status))
                return new(ReplicaPresence.Unknown, $"the replica cannot be read: {reply.Describe()}");
            var isWrong = item.Status is 404 or 410
                ? !attempt.Retry.MayBeExecuted
                : item.Status == 200 && job.Operation.ResourceProfile is { } resource
                    && PathCandidates.GuessedIdIn(resource, item.Body.Span) is { } id && id != address.Id;
            if (!isWrong) return await CheckIdentityAsync(attempt);
        }

        var line = ProfileAdvice.ItemLine(job.View.Key.Collection, null, null);
        return new(ReplicaPresence.NoPath, $"the path of the replica at {_site} is not known. A profile needs {line}");
    }

    // The create might overwrite an existing resource instead of failing.
    private async Task<IdentityCheckResult> CheckNameIsFreeAsync(Attempt attempt)
    {
        var reply = await replicas.ReadItemAsync(attempt.Job, attempt.Cancellation);
        if (reply.Response is { } read && ShowsNoNamesake(attempt.Job, read)) return IdentityCheckResult.Here;
        if (reply.Response is not { } item || ServiceStatus.IsTransient(item.Status)) return Unchecked(reply.Describe());

        var (job, operation, resource) = (attempt.Job, attempt.Operation, attempt.Operation.ResourceProfile);
        if (item.Status != 200)
        {
            if (operation.Method == "PUT") await journal.NoteSendingAsync(job.Group, job.View.Position, operation.Id);
            return IdentityCheckResult.Here;
        }

        // The service would write into it, and then delete it.
        if (IsDying(job, item)) return new(ReplicaPresence.Unknown, "an earlier resource of that name is still being deleted");

        // A resource with quite other fields contradicts nothing either. Only a request that may have been sent can have made it.
        // A PUT would erase those fields, so the journal must show that it has found the name free.
        var mayBeSent = attempt.Retry.MayBeExecuted
            && (operation.Method != "PUT" || job.IsForgotten || journal.Find(operation.Id) is not null);
        if (creates.MayHaveMade(job, item) == true)
        {
            if (mayBeSent || ReplicaIds.IsUnique(resource, job.View.Key.MetaId)) return IdentityCheckResult.Here;
            if (!resource.IsContainer() && operation.DifferencesFrom(item.Body, requests.Desired(operation)) is [])
            {
                attempt.Retry.HasFoundOwn = true;
                return IdentityCheckResult.Here;
            }
        }

        var doubt = mayBeSent ? ". An attempt without a response may have created that resource: check it" : "";
        return new(ReplicaPresence.NameInUse, $"{_site} has another resource of that name, which is not replaced{doubt}");
    }

    // What only looks terminating because the create itself says so is never gone.
    private bool IsDying(ExecutionJob job, BufferedResponse item) => job.Replicant is { IsTerminating: true }
        || (context.IsTerminating(job.Operation, item)
            && !Termination.IsTerminating(job.Operation.Rules.Resources, job.Operation.Body));

    private string IdentityOf(ExecutionJob job, BufferedResponse item) => context.Digests.Of(job.Operation.ResourceProfile, item.Body.Span);

    private static bool IsYoungEnough(ExecutionJob job, BufferedResponse item) =>
        ResourceIdentity.CreatedAt(job.Operation.ResourceProfile, item.Body.Span) is { } createdAt
        && createdAt + ClockSlack >= DateTimeOffset.FromUnixTimeMilliseconds(job.Replicant!.CreatedUnixMs);
}
