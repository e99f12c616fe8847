using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Execution.Outcomes;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Rights;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution;

/// <summary>Applies a create's <see cref="NameConflictPolicy"/> at a following site where its name is in use.</summary>
internal sealed class NameConflictResolver(
    ReplicationContext context,
    OperationSender sender,
    RequestBuilder requests,
    JobReader replicas,
    OutcomeBuilder outcomes,
    ChangeRight right)
{
    /// <returns>The outcome; null when the existing resource stays the site's own.</returns>
    /// <exception cref="IOException">The service cannot be asked now.</exception>
    public async Task<ExecutionOutcome?> ResolveAsync(ExecutionJob job, CancellationToken cancellation)
    {
        var (operation, policy) = (job.Operation, OperationHeaders.NameConflictPolicyOf(job.Operation));
        if (operation.Kind != OperationKind.Create || policy == NameConflictPolicy.Fail || !operation.BodyHash.IsEmpty) return null;
        if ((await replicas.ReadItemAsync(job, cancellation)).Response is not { } existing) return null;
        if (existing.Status is 404 or 410) return await CreateWithNewIdAsync(job, cancellation);
        if (existing is not { Status: 200, IsOutline: false, IsAgents: false } || context.IsTerminating(operation, existing)) return null;

        // A copy is another site's whole resource.
        var differences = job.View.Makes != job.View.Id
            ? ResourceDiff.Differences(operation.ResourceProfile, existing.Body, requests.Desired(operation), isWhole: true)
            : operation.DifferencesFrom(existing.Body, requests.Desired(operation));
        var isEqual = differences is { IsEmpty: true };

        // Nothing is written to a container, so it need not be equal. Without a dry run only a write shows the user's right.
        if (isEqual || (operation.ResourceProfile.IsContainer() && await right.CanAskAsync(operation, cancellation)))
        {
            if (await WhyNotTiedAsync(job, existing, cancellation) is not { } obstacle) return await TakeAsync(job, existing, isEqual);
            var reason = $"{context.Site} has {(isEqual ? "an equal" : "a")} resource of its own with that name, {obstacle}";
            context.Events.Publish(new OperationFailed(job.View, reason));
            return ExecutionOutcome.Without(OutcomeKind.Refused, 409, reason);
        }

        if (policy != NameConflictPolicy.Replace) return null;
        if (operation.ResourceProfile.IsContainer()) return await TakeAsync(job, existing, isEqual);

        var reply = await sender.ReplaceAsync(job, existing.Body, "PUT", cancellation);
        return reply.Response switch
        {
            { Status: < 300 } response => Adopted(job, await outcomes.DoneAsync(job, response, job.View.Key.MetaId)),
            { } response => ExecutionOutcome.Refused(response),
            null => throw new IOException(reply.Describe()),
        };
    }

    /// <summary>The outcome of a create whose resource this site had before. A client's create warns of that.</summary>
    public ExecutionOutcome Adopted(ExecutionJob job, ExecutionOutcome done, string doubt = "")
    {
        if (job.View.Makes != job.View.Id) return done with { IsAdopted = true };
        var mayHoldData = job.Operation.ResourceProfile?.Copy.MayHoldData != false;
        var identity = mayHoldData ? Adoptions.Marked(done.Result.Identity) : done.Result.Identity;
        return Remarked(job, done, identity, doubt + Adoptions.Describe(job.View.Key, context.Site, mayHoldData));
    }

    /// <summary>The outcome of an accepted request, as an adoption if it is a POST whose resource this site had before.</summary>
    public ExecutionOutcome SpareIfHeld(Attempt attempt, ExecutionOutcome done)
    {
        var (job, had) = (attempt.Job, HeldNames.HadBefore(attempt, done));
        if (had == false) return done;
        if (done.MetaId.Length > 0) job = job with { View = job.View with { Key = job.View.Key with { MetaId = done.MetaId } } };
        return Adopted(job, done, had == true ? "" : "its name could not be read before the create, so the agent assumes that ");
    }

    private async Task<ExecutionOutcome> TakeAsync(ExecutionJob job, BufferedResponse existing, bool isEqual)
    {
        var done = await outcomes.DoneAsync(job, existing, job.View.Key.MetaId);
        if (!job.Operation.ResourceProfile.IsContainer()) return Adopted(job, done);
        var remark = (isEqual ? "" : "the existing resource differs. ") + Containers.Describe(job.View.Key, context.Site);
        return Remarked(job, done, Containers.Marked(done.Result.Identity), remark);
    }

    private ExecutionOutcome Remarked(ExecutionJob job, ExecutionOutcome done, string identity, string remark)
    {
        context.Events.Publish(new ReplicaRemark(job.View.Key, remark));
        return done with { IsAdopted = true, Result = done.Result with { Identity = identity, Excerpt = Excerpts.Of(remark) } };
    }

    private async Task<string?> WhyNotTiedAsync(ExecutionJob job, BufferedResponse existing, CancellationToken cancellation)
    {
        var (operation, path) = (job.Operation, job.ItemPathAt(context.Site));
        if (await right.CanAskAsync(operation, cancellation))
            return Describe(await right.FindRefusalAsync(operation, path, existing, cancellation));
        if (operation.IsSiteOperation) return null;
        if (operation.Method == "POST") return await WhyNotPatchedAsync(job, existing, cancellation);

        // A create by PUT or PATCH is a change of what exists.
        var reply = await sender.ResendAsync(job, cancellation);
        return reply.Response is not { } response || ServiceStatus.IsBusy(response.Status)
            ? throw new IOException(reply.Describe())
            : Describe(response.Status is 401 or 403 or 404 ? response : null);
    }

    // A POST shows no right to change, so the service judges its body as a PATCH. The resource has those values already. Some services
    // reset the fields that a PATCH omits, so an unknown one gets it only if the resource shows no others. A client that is not signed
    // in, or whose rights one identity service grants for all sites, is taken at its create.
    private async Task<string?> WhyNotPatchedAsync(ExecutionJob job, BufferedResponse existing, CancellationToken cancellation)
    {
        var operation = job.Operation;
        var unknown =
            $"and the user's right to change it cannot be checked. To adopt it, run {job.View.Key.Advice("add-site", context.Site)}";
        if (operation.User.Length > 0)
            job = job with { Operation = operation.WithHeader("Content-Type", MergePatch.MediaType) };
        else if (operation.Credentials.IsEmpty || operation.Profile.Identity != IdentityRule.PassCredential)
            return null;
        else if (ResourceDiff.Differences(operation.ResourceProfile, existing.Body, requests.Desired(operation), true) is not [])
            return unknown;

        var reply = await sender.ReplaceAsync(job, existing.Body, "PATCH", cancellation);
        return reply.Response switch
        {
            { Status: < 300 } => null,
            { Status: 401 or 403 } refusal => Describe(refusal),
            { Status: var status } when status is 500 or 501 || !ServiceStatus.IsBusy(status) => unknown,
            _ => throw new IOException(reply.Describe()),
        };
    }

    private static string? Describe(BufferedResponse? refusal) =>
        refusal is null ? null : $"which the user may not change (status {refusal.Status})";

    // Some services never reuse the id of a deleted resource. The replica then gets an id of its own.
    private async Task<ExecutionOutcome?> CreateWithNewIdAsync(ExecutionJob job, CancellationToken cancellation)
    {
        if (WithoutId(job.Operation) is not { } create) return null;
        var withoutId = job with { Operation = create };
        var reply = await sender.ResendAsync(withoutId, cancellation);
        return reply.Response is { Status: < 300 } response ? await outcomes.DoneAsync(job, response) : null;
    }

    // Null where ids are names that people choose, or the body has no id.
    private static DecodedOperation? WithoutId(DecodedOperation create)
    {
        if (create.Method != "POST") return null;
        if (create.ResourceProfile is not { IdChosenBy: IdChooser.Client, Id: { Segments: [.., "id" or "uuid"] } id }) return null;
        try
        {
            var body = JsonTree.Parse(create.Body.Span);
            var holder = body as JsonObject;
            foreach (var segment in id.Segments[..^1]) holder = holder?[segment] as JsonObject;
            return holder?.Remove(id.Segments[^1]) == true ? create.WithBody(Encoding.UTF8.GetBytes(body!.ToJsonString())) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
