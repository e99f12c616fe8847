using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Execution.Senders;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Revisions;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Keeps a write out of the log when it changes nothing at any site, as with tools that apply the same manifest again and again. Only a
/// write that repeats a recent one is checked, since the check costs a dry run and a call to the other sites. In any doubt, the write
/// becomes an operation.
/// </summary>
internal sealed class NoOpWriteFilter(
    ReplicationContext context,
    RecentChanges recent,
    LocalInstance instance,
    RequestBuilder requests,
    DirectSender sender,
    DryRuns dryRuns,
    ReplicaProbe probe) : IWriteStep
{
    public bool KeepsDocuments => true;

    public bool AppliesTo(WriteContext write) => write.Replicant is not null && write.Operation.IsDeclarative();

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var (site, operation, key, record) = (context.Site, write.Operation, write.Operation.Replicant, write.Replicant!);
        if (!record.LocalIds.TryGetValue(site, out var localId) || FindRepetition(write) is not { } repetition) return null;

        var (path, resource) = (key.ItemPath(localId), context.ResourceOf(operation));
        if (await ReadAsync(operation, path) is not { Body: var before } read || MayAddRevision(operation, read)) return null;
        var (own, shown) = (instance.Contents.OwnFields, instance.Ids.ToMeta(key, path, before));
        if ((own is null ? operation : own.FitUnchanging(operation, record, shown)) is not { } fitted) return null;
        operation = fitted;
        write.RepeatsRevertedChange = !await ChangesNothingHereAsync(operation, before, repetition.IsOfLastChange);
        if (write.RepeatsRevertedChange) return null;
        var identity = ResourceIdentity.Of(resource, before.Span);
        if (context.Digests.AreSame(record.Identities.GetValueOrDefault(site, ""), identity) == false) return null;
        var described = operation.WithBody(own?.ToCommon(key, shown) ?? shown);
        if (!await probe.AreAllEqualAsync(described, write.Group.Sites.Except(repetition.Lagging))) return null;

        // The service gets the real request, so that the client has the application's own response. If another client has changed the
        // replicant meanwhile, that request may have reverted the change at this site alone, and must become an operation after all.
        var reply = await sender.ChangeReplicaAsync(operation, record, write.Spools);
        if (reply.MayBeExecuted()) write.NoteMayBeExecuted();
        if (reply.Response is not { Status: < 300 } response || IsOvertaken(write, repetition)) return null;
        if (!HasDryRuns(key) && (await ReadAsync(operation, path) is not { } after || !AreEqual(resource, before, after.Body))) return null;
        return new WriteOutcome.Unchanged(response, repetition.Pending);
    }

    // Null unless the write repeats a recent change, and that is all which any site has left.
    private Repetition? FindRepetition(WriteContext write)
    {
        var (operation, key) = (write.Operation, write.Operation.Replicant);
        if (!operation.BodyHash.IsEmpty || !operation.IsMerged) return null;
        var (changes, fingerprint) = (recent.Of(key), recent.FingerprintOf(operation));
        if (!changes.Any(change => change.Fingerprint == fingerprint)) return null;

        // A site may lag only if it has this very change left: a site that is away gets it once.
        var backlog = write.Group.BacklogOf(key);
        var lagging = backlog.LaggingSites.ToHashSet();
        var same = backlog.Queue.LastOrDefault(open => changes.Any(change => change.Id == open.Id && change.Fingerprint == fingerprint));
        if (lagging.Contains(context.Site) || lagging.Any(other => same?.StepAt(other) != SiteStep.Pending)) return null;
        return new(changes, changes[^1].Fingerprint == fingerprint, backlog.Queue.Length, lagging, lagging.Count > 0 ? same : null);
    }

    private bool IsOvertaken(WriteContext write, Repetition repetition) =>
        !recent.Of(write.Operation.Replicant).SequenceEqual(repetition.Changes)
        || write.Group.BacklogOf(write.Operation.Replicant).Queue.Length > repetition.QueueLength;

    private bool HasDryRuns(ReplicantKey key) => context.ProfileOf(key).Trial is not null;

    // A store of versions keeps an equal value as a further version, which every site must get once.
    private bool MayAddRevision(DecodedOperation operation, BufferedResponse replica) => operation.Method == "PUT"
        && !HasDryRuns(operation.Replicant) && OwnRevision.NumberIn(operation.ResourceProfile, replica) is not null;

    private async Task<BufferedResponse?> ReadAsync(DecodedOperation operation, string path) =>
        (await instance.Reader.GetAsync(operation, path, ReadOptions.None, context.Closing)).Response is { Status: 200 } item
            ? item
            : null;

    // Without a dry run, the replica must have everything that the write says. A PUT may also remove what later changes have added.
    private async Task<bool> ChangesNothingHereAsync(DecodedOperation operation, ReadOnlyMemory<byte> replica, bool isLastChange) =>
        HasDryRuns(operation.Replicant)
            ? await dryRuns.RunAsync(operation, asSent: true) is { Status: 200 } result && AreEqual(null, replica, result.Body)
            : (isLastChange || operation.Method != "PUT") && operation.IsCoveredBy(replica, requests.Desired(operation)) == true;

    private static bool AreEqual(ResourceProfile? resource, ReadOnlyMemory<byte> first, ReadOnlyMemory<byte> second) =>
        ResourceDiff.Differences(resource, first, second, isWhole: true) is { IsEmpty: true };

    /// <summary>A replicant's recent changes and backlog, as a write that repeats one of the changes has found them.</summary>
    /// <remarks><c>Pending</c> is the equal operation that the lagging sites have left; null when no site lags.</remarks>
    private sealed record Repetition(
        RecentChange[] Changes, bool IsOfLastChange, int QueueLength, HashSet<string> Lagging, OperationView? Pending);
}
