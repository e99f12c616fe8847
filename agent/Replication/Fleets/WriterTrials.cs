using System.Text.Json.Nodes;
using Cheops.Agent.Fleets;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Translation.Documents;
using Cheops.Agent.Translation.Json;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>Asks whether this site accepts a user whose values another user's request is about to bring. It changes no value.</summary>
/// <remarks>Only a dry run shows what the service makes of the values. Any other trial shows whether it lets the user write.</remarks>
internal sealed class WriterTrials(ReplicationContext context, LocalInstance instance, DirectSender sender, DryRuns dryRuns)
{
    private const string Json = "application/json", JsonSteps = "application/json-patch+json";

    private static StepResult NoDryRun => new(StepState.Waiting, "the service does not respond to a dry run");

    /// <summary>Tries a user of a new replica. Null unless the user is refused; done when the trial may have created it.</summary>
    /// <param name="create">The create, as that user's.</param>
    /// <param name="repair">The repair, likewise.</param>
    /// <param name="values">The user's values.</param>
    /// <param name="absent">A record with the path that the replica would have.</param>
    /// <param name="readStatus">The status of a read at that path.</param>
    public async Task<StepResult?> TryNewAsync(
        DecodedOperation create, DecodedOperation repair, JsonObject values, ReplicantRecord absent, int readStatus)
    {
        var tried = await dryRuns.RunAsync(create, asSent: false);
        if (tried is { Status: < 300 }) return null;
        if (tried is null ? await dryRuns.IsOfferedAsync(create) != false : ServiceStatus.IsBusy(tried.Status)) return NoDryRun;
        if (dryRuns.RefusalIn(create, tried) is { } refusal && await IsAboutValuesAsync(create, refusal.Status))
            return Refusal(refusal.Status);

        // A trial must not change a resource of the site's own. The create meets that one, and adopts it or fails.
        var isNamed = AdoptedRecord.IsNamedByClients(create.ResourceProfile, absent.Key.MetaId);
        if (isNamed && readStatus < 300) return null;
        if (!ShowsNoResource(readStatus, isNamed))
        {
            var state = ServiceStatus.IsBusy(readStatus) ? StepState.Waiting : StepState.Failed;
            return new(state, $"no user can be tried, since a read of the path gets {readStatus}");
        }

        var path = instance.Ids.LocalPathOf(absent.Key, absent.Key.ItemPath());
        var patch = instance.Ids.ToLocal(repair, JsonTree.BytesOf(values)).ToArray();
        var reply = await sender.PatchAsync(repair, path, patch, context.Closing);

        // Such a status counts as no refusal of the user only if it lasts.
        if (reply.Response is { Status: 400 or 409 or 422 }) reply = await sender.PatchAsync(repair, path, patch, context.Closing);
        return reply.Response?.Status switch
        {
            < 300 => StepResult.Done,
            500 when readStatus != 500 => new(StepState.Waiting, reply.Describe()),

            // A role may allow one of the two methods only.
            403 when await dryRuns.RunAsync(As("PUT", Json, repair, create.Body), asSent: false) is { Status: 404 } => null,

            // A service without PATCH may not even have looked at the credential.
            405 or 501 => await instance.Reader.GetAsync(repair, path, default, context.Closing) is { Response.Status: 401 } unknown
                ? VerdictOn(unknown)
                : null,
            _ => VerdictOn(reply),
        };
    }

    /// <summary>Tries a user of a change. Null when the user is accepted.</summary>
    /// <param name="repair">The repair, as that user's.</param>
    /// <param name="record">The replica.</param>
    /// <param name="present">Its representation.</param>
    /// <param name="wanted">The same after the change.</param>
    /// <param name="proof">What shows that the user is accepted where the service has no dry run.</param>
    public async Task<StepResult?> TryChangeAsync(
        DecodedOperation repair, ReplicantRecord record, JsonObject present, JsonObject wanted, TrialProof proof)
    {
        var change = JsonTree.BytesOf(MergePatch.Of(DocumentDiff.Exact.Between(present, wanted)));
        if (As("PATCH", MergePatch.MediaType, repair, change) is var patch && await dryRuns.IsOfferedAsync(patch) != false)
        {
            return await dryRuns.RunAsync(patch, asSent: false) is not { Status: var status } || ServiceStatus.IsBusy(status)
                ? NoDryRun
                : status < 300 ? null : Refusal(status);
        }

        if (proof == TrialProof.None) return new(StepState.Failed, "the service has no dry run");
        var reply = await WriteAgainAsync(repair, record, [.. DocumentDiff.Exact.ByMember(wanted, present)]);
        return VerdictOn(reply)
            ?? (reply.Response!.Status < 300 || proof == TrialProof.NoRefusal ? null : Refusal(reply.Response.Status));
    }

    // A service may fail in any way on an id that it would never give, such as a number beyond its column's range.
    private static bool ShowsNoResource(int readStatus, bool isNamed) =>
        isNamed ? readStatus is 400 or 404 or 410 : readStatus is >= 400 and not (401 or 403);

    private static StepResult Refusal(int status) => new(StepState.Failed, $"the service responded with {status}");

    private static StepResult? VerdictOn(ServiceReply reply) =>
        reply.Response is { Status: 401 or 403 } ? new(StepState.Failed, reply.Describe())
        : reply.Response is not { Status: var status } || (ServiceStatus.IsBusy(status) && status is not (500 or 501))
            ? new(StepState.Waiting, reply.Describe())
        : null;

    private static DecodedOperation As(string method, string type, DecodedOperation repair, ReadOnlyMemory<byte> body) =>
        repair.WithBody(body).WithHeader("Content-Type", type) with { Method = method, RetrySafety = RetrySafety.Idempotent };

    // A user may change what they may not create. Only one who may create is told that an empty body is invalid.
    private async Task<bool> IsAboutValuesAsync(DecodedOperation create, int status) => status == 403
        ? await dryRuns.RunAsync(create.WithBody("{}"u8.ToArray()), asSent: false) is { Status: not 403 }
        : status is not (404 or 409);

    // The members that are to change get the values that they have.
    private async Task<ServiceReply> WriteAgainAsync(DecodedOperation repair, ReplicantRecord record, List<Difference> members)
    {
        ServiceReply reply = default!;
        foreach (var type in (string[])[MergePatch.MediaType, Json, JsonSteps])
        {
            JsonNode body = type == JsonSteps
                ? JsonPatch.Of(members.Where(static member => member.Kind != DifferenceKind.Removed))
                : MergePatch.Of(members);
            reply = await sender.SendUnattendedAsync(As("PATCH", type, repair, JsonTree.BytesOf(body)), record);
            if (reply.Response is not { Status: 400 or 415 }) break;
        }

        return reply;
    }
}

/// <summary>What shows that a service without dry runs accepts a user.</summary>
internal enum TrialProof
{
    /// <summary>Nothing, since it has refused the user's values.</summary>
    None,

    /// <summary>It takes that user's write of the present values.</summary>
    Write,

    /// <summary>It does not forbid that write. A person has asked for the repair.</summary>
    NoRefusal,
}
