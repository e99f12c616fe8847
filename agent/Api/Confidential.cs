using Cheops.Agent.Api.Contracts;

namespace Cheops.Agent.Api;

/// <summary>
/// What the API tells only to those who may change something: values of resources and requests, and any text that may quote a
/// service. The API itself is open to every local user, and to a web page that has its own name resolve to this machine.
/// </summary>
/// <remarks>States, statuses, ids, names and the agent's own words need none of this. All other texts lose their quotes.</remarks>
internal static class Confidential
{
    /// <summary>What all others get in the place of such a text.</summary>
    public const string Hidden = "shown only to root and CHEOPS_API_GROUP, at the agent's machine";

    /// <summary>Takes all of that out of a body. A list's elements are redacted one by one, as it is written.</summary>
    public static void Redact(ApiBody body)
    {
        switch (body)
        {
            case ReplicantsResponse list:
                list.Replicants = list.Replicants.Select(Redacted);
                break;
            case ReplicantResponse replicant:
                Redacted(replicant);
                replicant.Needs = replicant.Needs.Select(Redacted);
                replicant.NeededBy = replicant.NeededBy.Select(Redacted);
                replicant.Operations = replicant.Operations.Select(Redacted);
                break;
            case CheckResponse check:
                check.Replicants = check.Replicants.Select(Redacted);
                break;
            case RepairResponse repair:
                foreach (var replica in repair.Sites.Values) replica.Detail = Hide(replica.Detail);
                break;
            case SiteRepairResponse mended:
                mended.Replicants = mended.Replicants.Select(Redacted);
                Array.ForEach(mended.Fleets ?? [], Redact);
                break;
            case OperationsResponse list:
                list.Operations = list.Operations.Select(Redacted);
                break;
            case OperationInfo operation:
                Redacted(operation);
                break;
            case ConflictsResponse list:
                list.Conflicts = list.Conflicts.Select(Redacted);
                break;
            case ConflictInfo conflict:
                Redacted(conflict);
                break;
            case RestorePreviewResponse preview:
                foreach (var one in preview.Conflicts) (one.Removes, one.Sets, one.Note) = ([], [], Hidden);
                break;
            case FleetsResponse list:
                Array.ForEach(list.Fleets, Redact);
                break;
            case FleetInfo fleet:
                HideDetails(fleet);
                break;
            case CommandsResponse list:
                list.Commands = list.Commands.Select(Redacted);
                break;
            case ProgressResponse progress:
                Redacted(progress);
                break;
        }
    }

    private static ReplicantInfo Redacted(ReplicantInfo replicant)
    {
        replicant.Finding?.Values = null;
        foreach (var replica in replicant.Replicas.Values)
        {
            replica.Detail = Hide(replica.Detail);
            if (replica.OwnFields is not null) replica.OwnFields = [Hidden];
        }

        return replicant;
    }

    private static MendedInfo Redacted(MendedInfo replica)
    {
        replica.Detail = Hidden;
        return replica;
    }

    private static NeedInfo Redacted(NeedInfo need)
    {
        if (need.IsPathConfidential) need.Path = Hidden;
        return need;
    }

    private static CheckedReplicantInfo Redacted(CheckedReplicantInfo replicant)
    {
        foreach (var replica in replicant.Sites.Values) replica.Detail = Hide(replica.Detail);
        return replicant;
    }

    private static OperationInfo Redacted(OperationInfo operation)
    {
        // A request's query has values.
        if (!operation.HasOwnWords) operation.Request = operation.Request.Split('?')[0];
        operation.Problem = Hide(operation.Problem);
        foreach (var step in operation.Sites.Values) (step.Answer, step.Waits) = (Hide(step.Answer), Hide(step.Waits));
        return operation;
    }

    private static ConflictInfo Redacted(ConflictInfo conflict)
    {
        conflict.Lost.Value = Hide(conflict.Lost.Value);
        conflict.Kept?.Value = Hide(conflict.Kept.Value);
        return conflict;
    }

    // They quote what a service has said.
    private static void HideDetails(FleetInfo fleet)
    {
        foreach (var site in (fleet.Sites ?? []).Append(fleet.Here))
        {
            if (site is { Detail.Length: > 0 }) site.Detail = Hidden;
        }

        foreach (var edition in (fleet.Editions ?? []).Where(static one => one.Users.Length > 0)) edition.Users = Hidden;
    }

    private static ProgressResponse Redacted(ProgressResponse progress)
    {
        (progress.Response, progress.Reason) = (Hide(progress.Response), Hide(progress.Reason));
        return progress;
    }

    private static string? Hide(string? text) => text is null ? null : Hidden;
}
