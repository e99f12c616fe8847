using System.Collections.Concurrent;
using System.Collections.Immutable;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Instance.Copies;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Instance.Reading;
using Cheops.Agent.Replication.Instance.Sending;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Resources;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Checking;

/// <summary>Verifies each of this site's <see cref="UnverifiedReplicas"/>, and tells its group when it is missing or behind.</summary>
/// <remarks>
/// Nothing is executed again: the service may have kept what its agent has lost. A replica that is known to have lapsed is behind unless a
/// comparison shows it equal. Any other one is left alone unless two comparisons show it missing or different.
/// <see cref="Lapses"/> reads the kind of a lapse from its reason, as released agents have worded it.
/// </remarks>
internal sealed class ReplicaVerifier(CheckingParts parts)
{
    private readonly ReplicationContext _context = parts.Context;
    private readonly GroupRegistry _groups = parts.Groups;
    private readonly ResourceIndex _index = parts.Index;
    private readonly LocalInstance _instance = parts.Instance;
    private readonly ReplicaProbe _probe = parts.Probe;
    private readonly ConcurrentDictionary<ReplicantKey, bool> _foundWrong = new();

    // The verified replicas whose share is still to be restored.
    private readonly ConcurrentDictionary<ReplicantKey, UnverifiedReplica> _lackingShare = new();

    private sealed class Standing(ReconcileStep step, Func<IEnumerable<ReplicantKey>> wanted, Func<ReplicantKey, Task<WorkResult>> run)
        : IStandingStep
    {
        public ReconcileStep Step => step;

        public IEnumerable<ReplicantKey> Wanted(List<ReplicantKey> queued) => wanted();

        public Task<WorkResult> RunAsync(ReplicantKey key) => run(key);
    }

    public IStandingStep[] Steps =>
    [
        new Standing(ReconcileStep.VerifyLapsed, () => Due(haveLapsed: true), VerifyAsync),
        new Standing(ReconcileStep.VerifyRestored, () => Due(haveLapsed: false), VerifyAsync),
        new Standing(ReconcileStep.RestoreShare, () => _lackingShare.IsEmpty ? [] : KeysOf(LacksShare), RestoreShareAsync),
    ];

    private string Site => _context.Site;

    private IEnumerable<ReplicantKey> Due(bool haveLapsed) => KeysOf(replica => replica.HasLapsed == haveLapsed && !LacksShare(replica));

    private IEnumerable<ReplicantKey> KeysOf(Func<UnverifiedReplica, bool> isWanted) =>
        _index.Unverified.All().Where(isWanted).Select(static replica => replica.Key);

    // A further suspicion makes it another replica, which is verified again.
    private bool LacksShare(UnverifiedReplica replica) => ReferenceEquals(_lackingShare.GetValueOrDefault(replica.Key), replica);

    private async Task<WorkResult> VerifyAsync(ReplicantKey key)
    {
        if (_index.Unverified.Find(key) is not { } known) return WorkResult.Done;
        if (GroupToTell(known) is not { } group) return WorkResult.Poll;

        // The rest of the log may raise further suspicions, or show that the site was removed.
        await group.BarrierAsync(_context.Closing);
        if (_index.Unverified.Find(key) is not { } replica) return WorkResult.Done;
        var record = _index.Find(key);
        if ((record is not null && record.Group != group.Id) || !group.RemainingSites.Contains(Site)) return WorkResult.Poll;

        // A replica in another group came after the release.
        if (replica.Suspicion.HasFlag(Suspicion.Released) && replica.Group != group.Id) return Forget(replica);

        return await VerifyInAsync(group, replica, record);
    }

    // Null while the verification has to wait.
    private ISiteGroup? GroupToTell(UnverifiedReplica known)
    {
        var key = known.Key;
        if (_groups.Find(_index.Find(key)?.Group ?? known.Group) is not { IsReady: true } group || !group.RemainingSites.Contains(Site))
            return null;

        // The next group is the one to tell. Only operations that wait here need a verification before the move has ended.
        if (IsLeaving(group, _index.Find(key)) && _index.Unverified.ObservedAsync(key).IsCompleted) return null;

        // Nothing can be compared or recorded while the sites do not allow each other.
        if (_context.Mesh.WhyNotTogether(key.Service, group.RemainingSites) is not null) return null;

        return group;
    }

    private async Task<WorkResult> VerifyInAsync(ISiteGroup group, UnverifiedReplica replica, ReplicantRecord? record)
    {
        var isUntold = record is not null && !record.LocalIds.ContainsKey(Site) && replica.Suspicion.HasFlag(Suspicion.Untold);
        if (isUntold) _index.Unverified.NoteObserved(replica);
        if ((!replica.HasLapsed || isUntold) && !IsSettled(group, replica.Key, record)) return WorkResult.Retry;

        var found = await FindFaultAsync(group, replica, record, isUntold);
        if (found is not null)
        {
            // A replica that is not known to have lapsed must be found wrong twice.
            if (!replica.HasLapsed && (!IsSettled(group, replica.Key, record) || _foundWrong.TryAdd(replica.Key, true)))
                return WorkResult.Retry;
            if (!await TryReportAsync(group, replica, found)) return WorkResult.Retry;
        }

        // The opening may have been made before the report, so the replica is verified again in the next group.
        _index.Unverified.NoteObserved(replica);
        if (IsLeaving(group, record)) return WorkResult.Poll;

        // The comparison leaves shares out. The operation that restores this site's share must not wait for this verification.
        _foundWrong.TryRemove(replica.Key, out _);
        if (!replica.HasLapsed || found?.Status == ServiceResult.NoReplica || record is not { Shares.Length: > 0 }) return Forget(replica);
        _lackingShare[replica.Key] = replica;
        return WorkResult.Done;
    }

    private async Task<WorkResult> RestoreShareAsync(ReplicantKey key)
    {
        if (!_lackingShare.TryGetValue(key, out var replica)) return WorkResult.Done;
        if (_index.Find(key) is { } record) await parts.RestoreShare(record);
        _index.Unverified.Remove(replica);
        _lackingShare.TryRemove(KeyValuePair.Create(key, replica));
        return WorkResult.Done;
    }

    private WorkResult Forget(UnverifiedReplica replica)
    {
        _lackingShare.TryRemove(replica.Key, out _);
        return _index.Unverified.Remove(replica) ? WorkResult.Done : WorkResult.Poll;
    }

    private async Task<ServiceResult?> FindFaultAsync(ISiteGroup group, UnverifiedReplica replica, ReplicantRecord? record, bool isUntold)
    {
        if (replica.Suspicion.HasFlag(Suspicion.Released) && record is not null)
            return new ServiceResult(ServiceResult.NoReplica, "", $"an administrator of {Site} has made the replica that site's own");
        if (record?.LocalIds.GetValueOrDefault(Site) is { } localId) return await CompareAsync(group, replica, record, localId);
        return isUntold ? NoReplica("its service does not have the replica") : await FindDeletedAsync(replica);
    }

    // An operation that is under way makes replicas differ for a moment, whichever group has ordered it.
    private static bool IsSettled(ISiteGroup group, ReplicantKey key, ReplicantRecord? record) =>
        group.BacklogOf(key).IsSettled && !IsLeaving(group, record) && group.AreFormerGroupsDone(key);

    private static bool IsLeaving(ISiteGroup group, ReplicantRecord? record) => record is not null && group.BacklogOf(record.Key).HasLeft;

    // Null when nothing is wrong with the replica, as far as that has to be shown.
    private async Task<ServiceResult?> CompareAsync(ISiteGroup group, UnverifiedReplica replica, ReplicantRecord record, string localId)
    {
        var (resource, key) = (_context.ResourceOf(record), record.Key);
        var reader = _instance.Operations.Read(Principal.OperatorOf(record, _context.ProfileOf(key)), record);
        var query = new ContentQuery(reader, localId) { OfUser = _instance.Contents.UserQuery(resource, record), WithData = true };
        var own = ReplicaContents.WhyNoPath(localId) is null ? await _instance.Contents.ReadAsync(query, _context.Closing) : null;
        var isAhead = replica.Suspicion.HasFlag(Suspicion.ChangedAlone) && !replica.HasLapsed;
        if (own is not null && FinalResponse(own.Reply) is { Status: 404 or 410 }
            && (!isAhead || _probe.WouldShow(record, reader, own.Reply)))
        {
            return isAhead
                ? new ServiceResult(ServiceResult.NoReplica, "", $"the replica was deleted at {Site} alone, "
                    + "while that site did not allow the other sites")
                : NoReplica("its service does not have the replica");
        }

        ImmutableArray<ReplicaObservation> others = [];
        if (own?.Content is { } content)
        {
            if (own.IsOtherThan(record, _context)) return await ReportOtherAsync(group, replica, localId);
            var described = (reader with { Replicant = own.Key }).WithBody(JsonTree.BytesOf(content.Item));
            var holders = group.RemainingSites.Where(site => site != Site && record.LocalIds.ContainsKey(site));
            others = await _probe.ObserveAsync(new ContentProbe(described, Comparison.Whole, content) { IsPatient = true }, holders);

            // Agents of earlier releases take each site's own values for differences.
            if (!replica.HasLapsed) others = others.RemoveAll(static other => other.IsOfOldAgent);

            // Each service counts the writes in its own way, so a count alone does not show that a replica is behind.
            if (!replica.HasLapsed && !isAhead && resource is not null)
                others = others.RemoveAll(other => DiffersOnlyIn(other, ReplicaContents.CountersIn(resource, content)));
        }

        // A replica that lacks an operation is no measure: a repair from it would undo an acknowledged change.
        var backlog = group.BacklogOf(key);
        if (!isAhead)
            return await JudgeComparisonAsync(replica, record, own, reader, others.RemoveAll(other => backlog.HasFailedAt(other.Site)));
        await ReportOthersBehindAsync(group, replica, record, others);
        return null;
    }

    // The replicant was deleted and created again after the restored state. Its predecessor may look equal, and must not be adopted.
    private async Task<ServiceResult> ReportOtherAsync(ISiteGroup group, UnverifiedReplica replica, string localId)
    {
        if (replica.Suspicion.HasFlag(Suspicion.Deleted) && replica.LocalId == localId)
            await TryReportAsync(group, replica, Revived(replica.Key.ItemPath(localId)));
        return NoReplica("another resource has the replica's id there");
    }

    private static bool DiffersOnlyIn(ReplicaObservation other, IEnumerable<FieldPath> fields) =>
        other.Condition == ReplicaCondition.Differs && !other.Detail.Split(", ").Except(fields.Select(static field => field.Text)).Any();

    // This site has changed the replica alone, so those that differ from it are the ones that are behind.
    private async Task ReportOthersBehindAsync(
        ISiteGroup group, UnverifiedReplica replica, ReplicantRecord record, ImmutableArray<ReplicaObservation> others)
    {
        var key = record.Key;
        foreach (var site in group.RemainingSites.Where(site => site != Site && record.LocalIds.ContainsKey(site)))
        {
            var seen = others.FirstOrDefault(other => other.Site == site);
            if (seen?.Condition == ReplicaCondition.Same || group.BacklogOf(key).HasLapsedAt(site)) continue;
            if (!_context.Mesh.Sites.Any(known => known.Name == site && known.State == SiteState.Up))
                throw new IOException($"{site} is down");
            if (group.MembersLacking(PeerFeature.Returns).Length > 0) continue;
            var reason = Excerpts.Of(
                $"{Site} changed the resource alone while it did not allow {site}. Run "
                + $"{key.Advice("repair")} at {Site}: {Quotes.Withheld(seen?.Detail ?? "the replica may lack changes")}");
            await group.ReportLapseAsync(ReadOf(replica) with { Origin = site }, new(0, "", reason), _context.Closing);
            _context.Events.Publish(new ReplicaLapsed(key, reason));
        }
    }

    private async Task<ServiceResult?> JudgeComparisonAsync(
        UnverifiedReplica replica,
        ReplicantRecord record,
        ContentRead? own,
        DecodedOperation reader,
        ImmutableArray<ReplicaObservation> others)
    {
        var (resource, key, localId) = (_context.ResourceOf(record), record.Key, record.LocalIds[Site]);
        var differing = others.FirstOrDefault(static other => other is { Condition: ReplicaCondition.Differs, IsReplica: true });
        var isEqual = differing is null && others.Any(static other => other.Condition == ReplicaCondition.Same);
        if (isEqual && !replica.Suspicion.HasFlag(Suspicion.Unseen)) return null;
        if (!replica.HasLapsed && differing is null) return null;

        // A service that is put back to a backup counts its ids up again from there.
        var isIdentified = AdoptedRecord.IsNamedByClients(resource, key.MetaId) || ReplicaIds.IsUnique(resource, localId)
            || (own is { Identity: not ("" or ResourceIdentity.ByName) }
                && own.Identity == _context.Digests.Conceal(resource, record.Identities.GetValueOrDefault(Site, "")));
        var isUncertain = replica.Suspicion.HasFlag(Suspicion.Created) && !isIdentified && !isEqual;
        if (isUncertain && !await HasNaturalKeyOfAsync(differing, own, reader))
            return NoReplica($"the resource with the replica's id, {localId}, may be a different resource. It stays this site's own");

        var evidence = differing is null
            ? "the replica may lack changes"
            : $"the replica differs from the one at {differing.Site} ({differing.Detail})";
        return Behind($"{evidence}. Run {key.Advice("repair")} at another site");
    }

    // A list of differences names only the first few, so the other site compares the key alone.
    private async Task<bool> HasNaturalKeyOfAsync(ReplicaObservation? other, ContentRead? own, DecodedOperation reader)
    {
        if (other is null || own?.Content is not { } content || reader.ResourceProfile is not { } resource) return false;
        var key = JsonTree.Only(content.Item, resource.NaturalKey);
        if (key.Count == 0) return false;
        var described = (reader with { Replicant = own.Key }).WithBody(JsonTree.BytesOf(key));
        var seen = (await _probe.ObserveAsync(described, Comparison.GivenFields, [other.Site], isPatient: true))[0];

        // A site that does not respond is no evidence of another resource, beside which a copy would be made.
        if (seen.Condition == ReplicaCondition.Unknown) throw new IOException($"{other.Site} has not compared the key: {seen.Detail}");
        return seen is { Condition: ReplicaCondition.Same, IsReplica: true };
    }

    private async Task<ServiceResult?> FindDeletedAsync(UnverifiedReplica replica)
    {
        if (!replica.Suspicion.HasFlag(Suspicion.Deleted)) return null;
        var (key, localId) = (replica.Key, replica.LocalId);
        if (localId.Length == 0)
        {
            if (!replica.Suspicion.HasFlag(Suspicion.Inherited)) return null;

            // The id is lost with the site's data, unless it is a name.
            if (!AdoptedRecord.IsNamedByClients(_context.ResourceOf(ReadOf(replica)), key.MetaId))
                return Behind($"the deleted resource may still be in {key.Collection}. Delete it at {Site}, then skip this operation");
            localId = key.MetaId;
        }

        if (ReplicaContents.WhyNoPath(localId) is not null) return Behind("the deleted resource may exist there again");
        var path = key.ItemPath(localId);
        var reply = await _instance.Reader.GetAsync(
            ReadOf(replica), path, ReadOptions.WithFallback | ReadOptions.Outline, _context.Closing);
        return FinalResponse(reply) is { Status: 404 or 410 } ? null : Revived(path);
    }

    private ServiceResult Revived(string path) =>
        Behind($"the deleted resource {path} may exist there again. Delete it at {Site}, then skip this operation");

    // False when the group cannot record it. This site then goes on showing the replica as unverified.
    private async Task<bool> TryReportAsync(ISiteGroup group, UnverifiedReplica replica, ServiceResult found)
    {
        var isMissing = found.Status == ServiceResult.NoReplica;
        if (!isMissing && group.BacklogOf(replica.Key).HasLapsedAt(Site)) return true;
        var lacking = group.MembersLacking(PeerFeature.Returns);
        if (lacking.Length == 0)
        {
            await group.ReportLapseAsync(ReadOf(replica), found, _context.Closing);
            _context.Events.Publish(new ReplicaLapsed(replica.Key, found.Excerpt));
            return true;
        }

        // The group learns of a missing replica with its next operation.
        var isNews = isMissing ? !replica.Suspicion.HasFlag(Suspicion.Untold) : !_index.Unverified.ObservedAsync(replica.Key).IsCompleted;
        if (isMissing && isNews) _index.Unverified.Add(replica with { Suspicion = Suspicion.Untold });
        if (isMissing) _index.DropReplica(group.Id, replica.Key, Site, static _ => false);
        if (isNews) _context.Events.Publish(new ReplicaLapsed(replica.Key, found.Excerpt));
        _index.Unverified.NoteObserved(replica);

        // Just after a start, a member that has not been heard yet passes for an old one.
        return isMissing && _context.Mesh.Sites.Any(site => site.EntryVersion > 0 && lacking.Contains(site.Name));
    }

    private DecodedOperation ReadOf(UnverifiedReplica replica) =>
        _instance.Operations.Read(Principal.Operator(replica.Key.Service, _context.ProfileOf(replica.Key)), replica.Key, replica.Resource);

    // Null when the response could not be read, such as a very large one. Asking again would not change that.
    private static BufferedResponse? FinalResponse(ServiceReply reply) =>
        reply.Kind == ReplyKind.Unreachable || (reply.Response is { } response && ServiceStatus.IsBusy(response.Status))
            ? throw new IOException(reply.Describe())
            : reply.Response;

    private ServiceResult NoReplica(string reason) => Behind(reason) with { Status = ServiceResult.NoReplica };

    private ServiceResult Behind(string reason) =>
        new(0, "", Excerpts.Of($"{Site} was restored, emptied or removed, and {reason}"));
}
