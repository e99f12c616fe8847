using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Translation.Documents;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>A decided operation, or one whose deciding site is in doubt.</summary>
/// <param name="Group">The group that ordered it: after a move, not the one that it was submitted to.</param>
/// <param name="Operation">Its progress at that moment.</param>
/// <param name="Response">The response of this site's service; null when that is not the one for the client.</param>
internal sealed record Submission(ISiteGroup Group, OperationView Operation, BufferedResponse? Response);

/// <summary>Makes an operation anew, with another id and with credentials for the sites that its replicant has moved to.</summary>
internal delegate Task<DecodedOperation> Reissue(ImmutableArray<string> sites);

/// <summary>The unfinished operations of a group. Every result is an immutable snapshot.</summary>
internal interface IOperationBacklog
{
    /// <summary>The number of operations that are unfinished or have diverged.</summary>
    int OpenCount { get; }

    ReplicantBacklog BacklogOf(ReplicantKey key);

    /// <summary>Whether a replicant has a value that a site has left out. Where the index marks skipped changes, this does not.</summary>
    bool HasValueSkippedAt(ReplicantKey key, string site) => false;

    /// <summary>Finds an operation that is open or has finished lately.</summary>
    OperationView? Find(OperationId id);

    /// <summary>The operations that are unfinished or have diverged, and that pass a filter, oldest first.</summary>
    ImmutableArray<OperationView> Open(Func<OperationView, bool> filter);

    /// <summary>Those of <see cref="Open"/> that are on a replicant.</summary>
    ImmutableArray<OperationView> OpenOf(ReplicantKey key) => Open(operation => operation.Key == key);

    /// <summary>The replicants of all that <see cref="Open"/> can return, and perhaps more. It makes no views.</summary>
    List<ReplicantKey> OpenKeys();

    /// <summary>The operations that some site's service has refused, oldest first.</summary>
    ImmutableArray<OperationView> Diverged() => Open(static operation => operation.IsDiverged);

    /// <summary>The operations that have finished lately, followed by the open ones.</summary>
    ImmutableArray<OperationView> History();

    /// <summary>Those of <see cref="History"/> that are on a replicant.</summary>
    ImmutableArray<OperationView> HistoryOf(ReplicantKey key) => History().RemoveAll(operation => operation.Key != key);

    /// <summary>
    /// When the newest operation on a replicant entered that this site has applied, as far as that is remembered; else 0.
    /// </summary>
    long LastAppliedUnixMs(ReplicantKey key, string site) =>
        HistoryOf(key).Where(one => one.HasRenewedAt(site)).Select(static one => one.AtUnixMs).DefaultIfEmpty().Max();

    /// <summary>
    /// The values that users have set, and that this site's replica must have; null where the protocol records no values.
    /// </summary>
    List<Field>? RecordedValues(ReplicantKey key) => null;

    /// <summary>Why this site has not executed an operation yet; null when nothing is wrong.</summary>
    string? WhyWaiting(OperationId id);
}

/// <summary>One set of sites and the order of its operations, as a protocol provides it.</summary>
/// <remarks>The methods that record something throw <see cref="GroupException"/> when it is not recorded, or not known to be.</remarks>
internal interface ISiteGroup : IOperationBacklog
{
    GroupId Id { get; }

    /// <summary>The sites that hold replicas, in ordinal order. A witness is not among them.</summary>
    ImmutableArray<string> Sites { get; }

    /// <summary>The sites that were not removed.</summary>
    ImmutableArray<string> RemainingSites { get; }

    /// <summary>False for a moment after the start, while the group can be read but takes no operations.</summary>
    bool IsReady { get; }

    /// <summary>Whether this site has anything of the group but its sites. One that was removed and has lost its data has not.</summary>
    bool HasHistory { get; }

    GroupTraits Traits => GroupTraits.Default;

    /// <summary>How long a deletion outside the group waits for this site to execute the group's earlier changes.</summary>
    int DeletionWaitMs => Bounds.DeletionWaitMaxMs;

    /// <summary>Its changes, for the deletions of other groups; null if those need not wait for them.</summary>
    IChangeLog? Log => null;

    /// <summary>What each response about a replicant is to warn of.</summary>
    IEnumerable<string> WarningsOf(ReplicantKey key) => [];

    /// <summary>Tells the group which identity a person has given this site's replica.</summary>
    /// <param name="key">The replicant.</param>
    /// <param name="identity">The identity.</param>
    /// <param name="isShared">Whether the other sites must know it too.</param>
    /// <param name="cancellation">Ends the wait.</param>
    Task ConfirmAsync(ReplicantKey key, string identity, bool isShared, CancellationToken cancellation) => Task.CompletedTask;

    /// <summary>The member that is to take the group's own initiatives, as of the last barrier; null when there is none.</summary>
    string? Coordinator { get; }

    /// <summary>Which members have not honoured the last removal of a site, for a person; empty when all have.</summary>
    string Dispute => "";

    /// <summary>The other members whose agents lack a feature or were never heard.</summary>
    string[] MembersLacking(PeerFeature feature);

    /// <summary>The request of an operation that is open or has diverged; null for any other.</summary>
    /// <exception cref="IOException">It cannot be read.</exception>
    Task<Operation?> ReadRequestAsync(OperationId id);

    /// <summary>Orders an operation that entered at this site, and waits until it is decided.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="reissue">Lets the operation follow a replicant that moves. With null, the result may be <c>Moved</c>.</param>
    /// <param name="cancellation">Ends the wait. The operation may still be executed.</param>
    /// <exception cref="ReplicantMovedException">The replicant has moved away from this site.</exception>
    Task<Submission> SubmitAsync(DecodedOperation operation, Reissue? reissue, CancellationToken cancellation);

    /// <summary>Waits until an operation meets a condition, or until the cancellation. Returns its latest view in both cases.</summary>
    Task<OperationView> WaitAsync(OperationView operation, Func<OperationView, bool> until, CancellationToken cancellation);

    /// <summary>Completes when this site knows everything that the group had ordered at the time of the call.</summary>
    Task BarrierAsync(CancellationToken cancellation);

    /// <summary>Completes if the group could record a change now. A change that this site's service gets first must ask before.</summary>
    Task RequireWritableAsync(CancellationToken cancellation) => BarrierAsync(cancellation);

    /// <summary>Whether the index has all replicants of the group that another site knew of when it linked.</summary>
    async Task<bool> HasAllOfAsync(string site, CancellationToken cancellation)
    {
        await BarrierAsync(cancellation);
        return true;
    }

    /// <summary>Whether the group's sites have executed what the groups that a replicant has come from have ordered on it.</summary>
    bool AreFormerGroupsDone(ReplicantKey key) => true;

    /// <summary>Records which sites have a replica of a resource. The other sites execute the copies.</summary>
    Task AdoptAsync(ReplicantRecord record, ImmutableArray<Operation> copies, CancellationToken cancellation);

    /// <summary>Takes the removed sites back that are in the mesh again, and waits until operations reach them.</summary>
    /// <returns>The sites that stay removed, each with the reason for a person.</returns>
    Task<ImmutableArray<(string Site, string Reason)>> ReadmitAsync(CancellationToken cancellation);

    /// <summary>Records that this site's replica lacks changes, or is gone. All members need <see cref="PeerFeature.Returns"/>.</summary>
    /// <param name="read">A read of the replicant, which becomes the operation that stands for the changes.</param>
    /// <param name="found">What is wrong, as <see cref="LapseEntry.Answer"/> says it.</param>
    /// <param name="cancellation">Ends the wait.</param>
    Task ReportLapseAsync(Operation read, ServiceResult found, CancellationToken cancellation);

    /// <summary>Makes this site's replica its own resource. False where the group cannot record that without other sites.</summary>
    bool TryRelease(ReplicantKey key) => false;

    /// <summary>Records how an operation goes on at a site where it has failed or is in doubt.</summary>
    Task ResolveAsync(OperationResolution resolution, CancellationToken cancellation);

    /// <summary>Records how an operation goes on that is still waiting. False when the resolution does not apply to its state.</summary>
    Task<bool> TryResolveWaitingAsync(OperationResolution resolution, CancellationToken cancellation);
}

/// <summary>A decision to retry an operation at a site, to skip it there, or to take it for done.</summary>
/// <param name="Id">The operation.</param>
/// <param name="Site">The site.</param>
/// <param name="How">The decision.</param>
/// <param name="LocalId">For a create that is taken for done: the id of the resource at the site.</param>
internal sealed record OperationResolution(OperationId Id, string Site, Resolve How, string LocalId = "")
{
    /// <summary>For a skip: whether the site's replica has the current state, so that it lacks nothing.</summary>
    public bool IsSuperseded { get; init; }
}
