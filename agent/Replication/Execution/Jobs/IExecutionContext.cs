using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>
/// What the executor needs from a protocol to run one operation at this site. The properties are live: the executor reads them again
/// between its requests.
/// </summary>
internal interface IExecutionContext
{
    OperationView Operation { get; }

    /// <summary>Whether this site decides the operation. Otherwise it follows another site's decision.</summary>
    bool Decides { get; }

    /// <summary>Whether an earlier run, before a crash for example, may have executed the operation here.</summary>
    bool MayBeExecuted { get; }

    /// <summary>Whether the operation is still this site's to execute. It is asked last just before a request is sent.</summary>
    bool IsDue { get; }

    /// <summary>Whether this site has executed all operations that were accepted before this one.</summary>
    bool ArePredecessorsDone { get; }

    /// <summary>Whether an accepted deletion of the replicant waits behind the operation.</summary>
    bool IsDeletionQueued { get; }

    /// <summary>Whether that deletion comes before any new create of the name, and so would undo the operation anyway.</summary>
    bool IsSupersededByDeletion { get; }

    /// <summary>Whether any later operation on the replicant waits behind it.</summary>
    bool HoldsUpLater => false;

    /// <summary>Whether the operation would start a run, such as a job, that its user has deleted before its end.</summary>
    bool IsDeletedUnfinished => false;

    /// <summary>Loads the operation and its replicant anew for each attempt, so that nothing stays in memory during a pause.</summary>
    /// <exception cref="IOException">The operation cannot be read.</exception>
    Task<ExecutionJob> NextAttemptAsync();

    /// <summary>Whether a refusal of the current attempt may only mean that a predecessor was not executed here yet.</summary>
    Task<bool> IsBlockedByPredecessorAsync(DecodedOperation operation, BufferedResponse refusal);

    /// <summary>Whether a predecessor must come first: one above or below the operation's path, or one that a run may need.</summary>
    bool IsBehindNestedOperation();

    /// <summary>Waits for the predecessor that one of the two methods above has found.</summary>
    Task WaitForPredecessorAsync();

    /// <summary>The replicant's accepted operations after this one, newest first. One of them may have a valid credential.</summary>
    Task<IReadOnlyList<Operation>> ReadSuccessorsAsync();

    /// <summary>An attempt has ended without an outcome.</summary>
    void OnRetry();

    /// <summary>Records why the operation waits, for the API.</summary>
    void ReportWaiting(string reason);

    /// <summary>Gives a waiting client its error, while the attempts go on. No request is in flight.</summary>
    void ReleaseClient()
    {
    }

    /// <summary>Records the <see cref="ResourceIdentity"/> of this site's replica, which was not known before.</summary>
    void RememberIdentity(ReplicantRecord replicant, string identity);
}
