using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Execution.Jobs;

/// <summary>Looks at what operations do to this site's replicas, and keeps their baselines.</summary>
internal interface IEffectCheck
{
    /// <summary>Runs an attempt, and reads the replica before and after it as far as that is needed.</summary>
    Task<AttemptResult> RunAsync(Attempt attempt, Func<Attempt, Task<AttemptResult>> run);

    /// <summary>Whether a read of a job's replica has what its change alters; null when nothing tells. It asks no service.</summary>
    bool? ShowsChange(ExecutionJob job, BufferedResponse read);

    /// <summary>Says that a replica is being changed, until the result is disposed of. No look counts meanwhile.</summary>
    IDisposable Changing(ReplicantKey key);

    /// <summary>Asks whether the agent may write a replica by itself.</summary>
    /// <param name="record">The replicant.</param>
    /// <param name="reader">Supplies the user.</param>
    /// <returns>Null when the replica is as its baseline has it, although a broad write has passed.</returns>
    Task<BroadWrites.Repair?> BeginRepairAsync(ReplicantRecord record, DecodedOperation reader);

    /// <summary>Whether a broad write has passed since a replica's last clean check.</summary>
    bool FollowsBroadWrite(ReplicantKey key);

    /// <summary>Reads a replica, and tells whether a request would reset a field that only this site has changed.</summary>
    Task<bool> MayResetFieldAsync(ReplicantRecord record, MergedRequest request);

    /// <summary>Renews a baseline after values were written by requests of the agent's own making.</summary>
    /// <param name="record">The replicant.</param>
    /// <param name="writer">Supplies the user.</param>
    /// <param name="before">The replica before those requests; null when it was not read.</param>
    /// <param name="values">The values that the replica has now.</param>
    /// <param name="atUnixMs">When the newest operation entered that the replica has.</param>
    Task NoteWrittenAsync(
        ReplicantRecord record, DecodedOperation writer, ContentRead? before, IReadOnlyCollection<Field> values, long atUnixMs);
}
