using Cheops.Agent.Replication.Execution.Jobs;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Runs;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Ordering;

/// <summary>
/// Where a following site of any protocol asks for the waits that its group does not know, before it executes an operation:
/// <see cref="RunWaits"/> and <see cref="CrossGroupWaits"/>.
/// </summary>
/// <param name="waits">Null where nothing runs to an end.</param>
/// <param name="others">The waits for other groups.</param>
internal sealed class RunGate(ReplicationContext context, GroupRegistry groups, RunWaits? waits, CrossGroupWaits others)
{
    public CrossGroupWaits OtherGroups => others;

    /// <summary>Whether an operation must pass the gate: it names runs, it deletes, or it may overtake a deletion that waits.</summary>
    /// <param name="after">The runs that it names (<see cref="OperationView.After"/>).</param>
    public bool Concerns(GroupId group, ReplicantKey key, OperationKind kind, string after) =>
        after.Length > 0 || others.Concerns(group, key, kind);

    /// <summary>Why an accepted operation is not to be executed yet; null when it is. A wait is no failed attempt.</summary>
    /// <param name="request">Its request; null when it sends nothing that other groups' changes could concern.</param>
    /// <param name="retry">Gives the pause before the protocol asks again.</param>
    public async Task<string?> WhyWaitingAsync(GroupId group, OperationView operation, Operation? request, RetryState retry)
    {
        var reason = waits is null || operation.Decision is null ? null : await waits.WhyWaitingAsync(group, operation);
        if (reason is not null) others.NoteRunWait(group, operation);
        else if (request is not null && await others.WhyWaitingAsync(group, operation, request) is { } first)
            reason = first + AdviceOn(operation);

        if (reason is not null) retry.NoteAwaitedRun(context.Time.GetTimestamp());
        return reason;
    }

    /// <summary>
    /// Whether a create's parent was made anew in another group, behind a deletion that waits for this create. The create is then one
    /// below the earlier parent, and must not wait for the new one.
    /// </summary>
    public bool IsMadeAnew(ReplicantRecord parent, GroupId group, OperationView create) => others.HoldsDeletions && parent.Group != group
        && groups.Find(parent.Group)?.BacklogOf(parent.Key).Queue
            .FirstOrDefault(open => open.Kind == OperationKind.Create && open.IsOpenAt(context.Site)) is { } made
        && others.IsBehind(parent.Group, made.Position, group, create.Position);

    private string AdviceOn(OperationView operation) => operation is { Kind: OperationKind.Delete, Decision: Decision.Accepted }
        ? $"; run 'cheops operations skip {operation.Id} --site {context.Site}' to stop waiting and delete. "
            + "The service may then delete resources that the earlier change would have kept"
        : "";
}
