using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Fleets;

/// <summary>
/// Tells whether a deletion has hit the fleet's resource. Its query or a header may have chosen another tenant, or only a part.
/// Followers delete without either, so they would destroy what nobody has deleted.
/// </summary>
/// <param name="Record">The author's replica before the deletion; null for none.</param>
/// <param name="Before">The read of that replica; null for none.</param>
internal sealed record DeletionEvidence(DecodedOperation Deletion, ReplicantRecord? Record, ContentRead? Before)
{
    /// <summary>Why the followers must keep their replicas; null when they may delete them.</summary>
    /// <param name="context">The author's site.</param>
    /// <param name="outcome">The service's response.</param>
    /// <param name="after">The read of the replica after an accepted deletion; null for none.</param>
    public string? WhyKept(ReplicationContext context, ExecutionOutcome outcome, ContentRead? after)
    {
        var (path, marks) = (Deletion.Replicant.DisplayPath(), TenantMarks.Of(Deletion));
        if (after is { IsGone: true }) return null;
        if (after is not { Content: not null, Reply.Response: { } shown })
        {
            return marks is null ? null
                : $"no read shows that {path} is deleted in the default tenant, so the other sites keep it. "
                    + $"To delete it there, send the request without {marks}";
        }

        var mayLinger = outcome.Result.Status == 202 || Deletion.ResourceProfile is { EndsLater: true };
        if (mayLinger || after.IsOtherThan(Record!, context) || context.IsTerminating(Deletion, shown)) return null;

        // A service may go on showing what it has deleted, with a mark that no profile describes. But a field may also change by
        // itself, so a change counts only for a request that can have meant nothing else.
        var isUnchanged = Before?.Reply.Response is { Status: 200 } former && former.Body.Span.SequenceEqual(shown.Body.Span);
        return !isUnchanged && marks is null && !HasOptions() ? null
            : $"{path} still exists at {context.Site}, so the other sites keep it. If the service deletes it later, retry the request, "
                + "or give its kind \"ends\": \"later\" in the profile";
    }

    private bool HasOptions() => Deletion.Query.Length > 1 || HeaderLines.Names(Deletion.Headers.Span).Any(name =>
        name.StartsWith("X-", StringComparison.OrdinalIgnoreCase) && !Actor.IsOfUser(name, Deletion.Profile));
}
