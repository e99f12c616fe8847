using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Consensus.State;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;
using Cheops.Raft;

namespace Cheops.Agent.Replication.Consensus.Groups;

/// <summary>Relates a group's operations to the index's records, and its members to what their agents understand and allow.</summary>
internal sealed class GroupReplicas(GroupFounding founding, GroupRunnerParts parts, GuardedState group)
{
    /// <summary>The newest version of entries that all members read. A site that was never heard may be an old one.</summary>
    public static byte EntryVersionOf(GroupFounding founding, GroupRunnerParts parts)
    {
        var (version, witness) = (GroupEntry.Newest, parts.Groups.WitnessOf(founding));
        foreach (var site in founding.Sites) Lower(site);
        if (witness is not null) Lower(witness);
        return Math.Max(version, (byte)1);

        void Lower(string member)
        {
            if (member == parts.Site) return;
            var readable = parts.Shared.EntryVersionOf(member);
            if (readable < version && !IsRemoved(founding, parts, member)) version = readable;
        }
    }

    /// <inheritdoc cref="ISiteGroup.MembersLacking"/>
    public string[] MembersLacking(PeerFeature feature) => MembersLacking(founding, parts, feature);

    /// <inheritdoc cref="ISiteGroup.MembersLacking"/>
    public static string[] MembersLacking(GroupFounding founding, GroupRunnerParts parts, PeerFeature feature) =>
    [
        .. founding.Sites.Append(parts.Groups.WitnessOf(founding)).OfType<string>().Where(member =>
            member != parts.Site && !PeerFeatures.Includes(parts.Shared.EntryVersionOf(member), feature)
            && !IsRemoved(founding, parts, member)),
    ];

    /// <summary>Whether all members let a later change go on when a site is in doubt or stuck.</summary>
    public bool MayGiveUp => EntryVersionOf(founding, parts) >= GroupEntry.Doubts;

    /// <summary>The sites that are in Raft's roster: they get the log, and any of them may lead.</summary>
    public ImmutableArray<string> Members => MembersOf(founding, parts);

    /// <inheritdoc cref="Members"/>
    public static ImmutableArray<string> MembersOf(GroupFounding founding, GroupRunnerParts parts) =>
        founding.Sites.RemoveAll(site => IsRemoved(founding, parts, site));

    /// <summary>Why nothing of a service may be written into the log, which all members read; null when it may.</summary>
    public string? WhyNotAllowed(string service) => Mesh.IsNarrowed() ? Mesh.WhyNotTogether(service, Members) : null;

    /// <summary>Why this site takes nothing of a service from the log now; null when it does.</summary>
    /// <remarks>An entry does not prove its origin, since a leader can make up any. So every member must be allowed.</remarks>
    public string? WhyNotTaken(string service) => Mesh.Policy.Narrows ? WhyNotFrom(service, Members) : null;

    /// <summary>Why this site does not execute an operation; null when it does. The caller holds the group's lock.</summary>
    /// <param name="operation">The operation.</param>
    /// <param name="index">The entry that asks for it. A site that was removed after that may have written it.</param>
    public string? WhyNotExecuted(OperationState operation, long index) => !Mesh.Policy.Narrows ? null : WhyNotFrom(
        operation.Key.Service,
        founding.Sites.RemoveAll(site => group.Now.Removed.TryGetValue(site, out var at) && at < index && site != operation.View.Origin));

    /// <summary>Why an operation would overwrite what this site has changed alone during a narrowing; null when it would not.</summary>
    /// <remarks>A site that has not heard of the narrowing, or is too old for it, goes on with the witness.</remarks>
    public string? WhyInConflict(OperationView operation) =>
        parts.Index.Unverified.Find(operation.Key)?.Suspicion.HasFlag(Suspicion.ChangedAlone) == true
        && !operation.IsRepair && parts.Shared.Context.IsOfBacklog(operation)
            ? $"{parts.Site} changed the resource alone while it did not allow {operation.Origin}. Use 'retry' to execute this change too, "
                + "or 'skip' to drop it"
            : null;

    /// <inheritdoc cref="IOrderedGroup.WhyUnfit"/>
    /// <remarks>It takes other groups' locks, so the caller holds none.</remarks>
    public string? WhyUnfit(ReplicantKey key, string site) => WhyUnfit(key, parts.Index.Find(founding.Id, key), site, mayBeAwaited: true);

    /// <summary>The same for a record as it is at some place in the order.</summary>
    public string? WhyUnfit(ReplicantKey key, ReplicantRecord? record, string site, bool mayBeAwaited = false)
    {
        if (site == parts.Site && parts.Index.Unverified.Find(key) is not null) return $"the replica at {site} is not verified yet";
        var isMissing = record is { LocalIds.IsEmpty: false } && !record.LocalIds.ContainsKey(site);
        if (isMissing && !(mayBeAwaited && group.Read(state => state.IsAwaited(key, site))))
            return $"{site} has no replica of the resource";
        return WhyDiverged(key, record, site) ?? (record is null ? null : parts.Index.Notes.WhyWrong(record, site));
    }

    /// <summary>Why the logs show that a site's replica lacks an operation, or may; null when they do not.</summary>
    public string? WhyDiverged(ReplicantKey key, ReplicantRecord? record, string site)
    {
        if (group.Read(state => state.Removed.ContainsKey(site) ? $"{site} was removed from the resource's group" : Find(state)) is { } own)
            return own;

        // What has failed before a move stays in the group that the replicant has left.
        foreach (var runner in record is { Moves: > 0 } ? parts.Groups.All : [])
        {
            if (runner.Read(state => state.LastMarkOf(key) is null ? null : Find(state)) is { } earlier) return earlier;
        }

        return null;

        string? Find(GroupState state) =>
            (Array.Find(state.FailedOf(key), operation => operation.StepAt(site) == SiteStep.Failed)
                ?? state.QueueOf(key).FirstOrDefault(operation => operation.StepAt(site) == SiteStep.InDoubt)) is { } found
                ? $"operation {found.Id} is {found.View.NameAt(site)} at {site}"
                : null;
    }

    /// <summary>Another site with a sound replica that can decide an operation, a healthy one if possible; null for none.</summary>
    public string? FitDeciderOf(OperationState operation, out bool isUp)
    {
        var fit = founding.Sites.RemoveAll(site => site == parts.Site || WhyUnfit(operation.Key, site) is not null);
        var up = fit.RemoveAll(site => !Mesh.Sites.Any(known => known.Name == site && known.State == SiteState.Up));
        isUp = !up.IsEmpty;
        return up.FirstOrDefault(site => Mesh.Sites.Named(site)!.IsHealthyFor(operation.Key.Service)) ?? (isUp ? up : fit).FirstOrDefault();
    }

    /// <summary>Takes a replicant that has moved to other sites out of the index.</summary>
    public void DropMoved(ReplicantKey key)
    {
        if (Mesh.WhyNotTogether(key.Service, founding.Sites) is not null && parts.Index.Find(founding.Id, key) is { } record)
            parts.Index.Kept.Add(record);
        parts.Index.Remove(founding.Id, key);
    }

    /// <summary>The record that an operation is about. If a later create has the name by now, it is the earlier replicant's.</summary>
    public ReplicantRecord? Of(OperationState operation)
    {
        if (operation.Key.MetaId.Length == 0) return null;
        var record = parts.Index.Find(founding.Id, operation.Key) ?? parts.Index.Find(operation.Key);
        if (record is null || operation.View.IsInOtherTenant) return null;

        // A create by PUT takes the place of a replica that the service has refused to delete.
        var concernsEarlier = operation.Kind == OperationKind.Create
            ? operation.View.Method != "POST" && record.Earlier is not null && group.Read(state => state.FollowsFailedDeletion(operation))
            : group.Read(state =>
                state.ConcernsEarlier(operation, record.CreatedBy) && !state.IsOnlyCopiedAfter(operation, record.CreatedBy));
        return concernsEarlier ? ResourceIndex.EarlierIn(record, parts.Site) : record;
    }

    /// <summary>The site that is to decide an operation in the place of a silent one: if possible, one that has a replica.</summary>
    public string DeciderOf(OperationId id, string preferred, IReadOnlyCollection<string> silent)
    {
        var operation = group.Read(state => state.TryFind(id, out var found) ? found : null);
        var record = operation is { Kind: not OperationKind.Create } ? Of(operation) : null;
        if (record is null || record.LocalIds.ContainsKey(preferred)) return preferred;
        return founding.Sites.FirstOrDefault(site => record.LocalIds.ContainsKey(site) && !silent.Contains(site)) ?? preferred;
    }

    /// <summary>Frees a replicant's name when a finished operation has shown that no site has a replica or will get one.</summary>
    public void DropIfLost(OperationState finished)
    {
        var (key, state) = (finished.Key, group.Now);
        var mayBeAction = finished.View.MayBeAction;
        if (key.MetaId.Length == 0 || (!mayBeAction && finished.Steps.All(step => step == SiteStep.Applied))) return;

        // A site whose response has named nothing that it has created has the meta-id on record.
        if (parts.Index.Find(founding.Id, key)?.LocalIds.Values.All(id => mayBeAction && id == key.MetaId) != true) return;

        // A failed operation stays open, since a person may retry it.
        if (state.QueueOf(key).Count == 0 && state.MoveOf(key) is null && !state.OpenOf(key).Any())
            parts.Index.Remove(founding.Id, key);
    }

    /// <summary>Forgets the replicas of a site that has come back with other data. Its ids mean other resources from now on.</summary>
    public void DropAllAt(string site)
    {
        foreach (var record in parts.Index.Store.FindAll(record => record.Group == founding.Id && record.LocalIds.ContainsKey(site)))
            parts.Index.DropReplica(founding.Id, record.Key, site, static _ => false);
    }

    /// <summary>Takes a deleted replicant out of the index, or marks it as terminating while its replica still exists.</summary>
    /// <param name="deletion">The deletion. If this site has skipped it, the replica is the site's own resource from now on.</param>
    /// <param name="isTerminating">Whether the replica still exists; null when the agent has restarted since the deletion.</param>
    /// <param name="request">The deletion's request; null when it is not in memory.</param>
    public void DropDeleted(OperationState deletion, bool? isTerminating, Operation? request)
    {
        if (deletion.StepAt(parts.Site) == SiteStep.Removed && parts.Index.Find(founding.Id, deletion.Key) is { } missed)
            NoteLeftOver(missed);
        var record = deletion.StepAt(parts.Site) is SiteStep.Skipped or SiteStep.Removed
            ? null
            : parts.Index.Find(founding.Id, deletion.Key);
        var remains = record is not null && (isTerminating ?? parts.Index.EndsLater(deletion.Key, deletion.View.Resource));
        if (remains) parts.Index.MarkTerminating(founding.Id, deletion.Key, record!.CreatedBy);
        else parts.Index.Remove(founding.Id, deletion.Key);
        if (record is not null) parts.Events.Publish(new ReplicaDeleted(record, request, remains));
    }

    /// <summary>Tells of a replicant that was deleted while this site was removed.</summary>
    public void NoteLeftOver(ReplicantRecord record)
    {
        // The id that another machine of this name had may mean another resource here.
        if (!record.IsTerminating && parts.Index.Unverified.Find(record.Key)?.Suspicion.HasFlag(Suspicion.Inherited) != true)
            parts.Events.Publish(new ReplicaLeftOver(record, WasRemoved: true));
    }

    private IMesh Mesh => parts.Shared.Context.Mesh;

    private string? WhyNotFrom(string service, ImmutableArray<string> sites) => sites
        .Select(site => Mesh.GrantTo(site).WhyNot(Access.Write, service, site, parts.Site))
        .FirstOrDefault(static reason => reason is not null);

    private static bool IsRemoved(GroupFounding founding, GroupRunnerParts parts, string member) =>
        parts.Groups.Host.IsCompletedSuccessfully && parts.Groups.Host.Result.Find(founding.Id)?.Removed.Contains(member) == true;
}
