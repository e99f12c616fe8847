using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>Something that happened in replication at this site.</summary>
internal abstract record ReplicationEvent;

// The life of an operation. After a start, a protocol may publish these again for operations that it replays.

/// <summary>An operation is decided. <paramref name="Request"/> is null when it is not in memory.</summary>
internal sealed record OperationDecided(OperationView Operation, Operation? Request) : ReplicationEvent;

/// <summary>An attempt to execute an operation on an existing replicant begins at this site.</summary>
internal sealed record AttemptStarted(Operation Request, ReplicantRecord Replicant) : ReplicationEvent;

/// <summary>This site's replica was deleted. <paramref name="Request"/> is null when it is not in memory.</summary>
internal sealed record ReplicaDeleted(ReplicantRecord Replicant, Operation? Request, bool IsTerminating) : ReplicationEvent;

/// <summary>This site's replica goes with a deleted container. <paramref name="Deletion"/> is null when it is not in memory.</summary>
internal sealed record ReplicaTakenAlong(ReplicantRecord Replicant, ReplicantKey Container, Operation? Deletion) : ReplicationEvent;

/// <summary>A replicant has ended without a deletion at this site, which was removed from the group, or else was restored.</summary>
internal sealed record ReplicaLeftOver(ReplicantRecord Replicant, bool WasRemoved) : ReplicationEvent;

/// <summary>This site's terminating replica is gone, or has gone with its container.</summary>
internal sealed record ReplicaGone(ReplicantRecord Replicant) : ReplicationEvent;

/// <summary>An operation or a command may have left replicas different, or has ended a difference. Only a verdict can tell.</summary>
internal sealed record ReplicaSuspected(ReplicantKey Key) : ReplicationEvent
{
    /// <summary>Whether the service may still be working on that operation.</summary>
    public bool MayBeUnfinished { get; init; }
}

/// <summary>This site's service may have executed a change of a replica long after its response was lost.</summary>
internal sealed record RequestOverdue(ReplicantKey Key) : ReplicationEvent;

/// <summary>A watch or a list suggests that this site's replica has changed past the agent. Only a read can tell.</summary>
internal sealed record ReplicaChangeSeen(ReplicantKey Key) : ReplicationEvent;

/// <summary>An event that a person should know of. Each kind has a line in the log, which withholds its quotes.</summary>
/// <remarks>The name of the type is the line's <c>event</c>, and public.</remarks>
internal abstract record Notice : ReplicationEvent;

/// <summary>A notice that opens an incident too, since a change may be lost. Notices of one subject share an incident.</summary>
internal abstract record IncidentNotice(string Subject) : Notice;

/// <summary>Stored data are not what was written.</summary>
internal sealed record DataDamaged(string What) : IncidentNotice(What);

/// <summary>A group's data cannot be read, so this site serves none of its replicants.</summary>
internal sealed record GroupUnreadable(GroupId Group, string Outage) : IncidentNotice($"group {Group}");

/// <summary>An exception has interrupted a change that a service may have executed.</summary>
internal sealed record ChangeInterrupted(ReplicantKey Key, OperationId Operation, string Error) : IncidentNotice($"change {Key}");

/// <summary>A service's call ran without the scope of an operation that may have caused it.</summary>
internal sealed record ScopeNotFollowed(ReplicantKey Key, OperationId Operation, string Warning) : IncidentNotice($"scope {Key.Service}");

/// <summary>The index lacks something of a committed entry.</summary>
internal sealed record EntryIncomplete(ImmutableArray<string> Sites, long Index, string Reason)
    : IncidentNotice($"entry {Index} of {string.Join(' ', Sites)}");

/// <summary>An attempt did not succeed, and the operation is retried.</summary>
internal sealed record OperationWaiting(OperationView Operation, string Reason) : Notice;

/// <summary>An attempt ended in an exception, and the operation is retried.</summary>
internal sealed record AttemptInterrupted(OperationView Operation, Exception Error) : Notice;

/// <summary>An accepted operation cannot be applied at this site.</summary>
internal sealed record OperationFailed(OperationView Operation, string Reason) : Notice;

/// <summary>This site's service has refused an accepted operation, or its repetition.</summary>
internal sealed record OperationRefused(OperationView Operation, int Status, bool IsInDoubt) : Notice;

/// <summary>This site records that it may have executed an operation, and cannot tell.</summary>
internal sealed record OperationInDoubt(OperationView Operation, string Reason) : Notice
{
    /// <summary>The notice for a result. The excerpt of one with a status may be a service's text, and is left out.</summary>
    public static OperationInDoubt Of(OperationView operation, ServiceResult result) => new(
        operation,
        result.Status > 0 ? $"it may have been executed despite the status {result.Status}"
        : result.Excerpt.Length > 0 ? result.Excerpt
        : "it may have been executed");
}

/// <summary>The resource under a replica's name may be another resource, so the operation is not sent.</summary>
internal sealed record ReplicaUnconfirmed(OperationView Operation, string Reason) : Notice;

/// <summary>A run holds up later changes or has ended unseen, or a container is unconfirmed.</summary>
internal sealed record ReplicaRemark(ReplicantKey Key, string Text) : Notice;

/// <summary>No remaining site has an operation's body.</summary>
internal sealed record BodyLost(OperationView Operation, string Reason) : Notice;

/// <summary>This site's service has refused a preferred value, such as an address, and chooses its own.</summary>
internal sealed record PreferenceDropped(OperationView Operation) : Notice;

/// <summary>A change that was in doubt has made way for a later one.</summary>
internal sealed record OperationGivenUp(OperationView Operation) : Notice;

/// <summary>Another site decides an operation in the place of a silent one.</summary>
internal sealed record DeciderReplaced(OperationId Operation, string Silent, string Decider) : Notice;

/// <summary>No credential can be sealed for a site, since its key was never heard.</summary>
internal sealed record SealingKeyUnknown(string Site) : Notice;

/// <summary>Two writers keep overwriting each other's changes.</summary>
internal sealed record WritersConflict(ReplicantKey Key, ImmutableArray<string> Writers) : Notice
{
    /// <summary>The sentence that the writers' clients and the log both get.</summary>
    public string Summary =>
        $"{Writers[0]} and {Writers[1]} keep overwriting each other's changes of "
        + $"{Key.Collection[(Key.Collection.LastIndexOf('/') + 1)..]}/{Key.MetaId}. Let only one of them write it";
}

/// <summary>A verdict has found replicas that are missing or differ. <paramref name="More"/> counts those since the last line.</summary>
internal sealed record DriftDetected(ReplicantKey Key, string Finding, string Command, int More) : Notice;

/// <summary>This site's service has made other values of a request than the deciding site's. It is told once for a kind.</summary>
internal sealed record OwnValuesMade(ReplicantKey Key, string Fields) : Notice;

/// <summary>This site has had its replica repaired, as <c>CHEOPS_DRIFT</c> says; or could not.</summary>
internal sealed record DriftRepaired(ReplicantKey Key, string Result) : Notice;

/// <summary>This site has started with a copy of its data directory.</summary>
internal sealed record DataAreCopy : Notice;

/// <summary>This site has started without data, and holds requests no longer although it has not learned its replicants.</summary>
internal sealed record ReplicantsUnknown : Notice;

/// <summary>A group's log shows that this site has executed operations which its data do not know.</summary>
internal sealed record DataAreOlder(ImmutableArray<string> Sites) : Notice;

/// <summary>A replica here is missing or behind, although the group has nothing left for this site to do.</summary>
internal sealed record ReplicaLapsed(ReplicantKey Key, string Reason) : Notice;

/// <summary>This site is a member again of a group from which it was removed.</summary>
internal sealed record SiteIsBack(ImmutableArray<string> Sites) : Notice;

/// <summary>The other sites have taken over the shares of sites that are silent, or else have no replica.</summary>
internal sealed record SharesTakenOver(ReplicantKey Key, ImmutableArray<string> Sites, TimeSpan? Silence, Division Now) : Notice;

/// <summary>Sites that were silent have their shares again.</summary>
internal sealed record SharesReturned(ReplicantKey Key, ImmutableArray<string> Sites, Division Now) : Notice;

/// <summary>A new division could not be recorded, and is retried.</summary>
internal sealed record RebalancingDelayed(string Reason) : Notice;

/// <summary>A replicant keeps its operator and its sites.</summary>
internal sealed record MoveCalledOff(ReplicantKey Key, string Reason) : Notice;

/// <summary>A move cannot go on for now.</summary>
internal sealed record MoveWaiting(ReplicantKey Key, ImmutableArray<string> To, string Reason) : Notice;

/// <summary>The sites of some replicants do not allow each other to write any more. <paramref name="Named"/> has the first.</summary>
internal sealed record ReplicantsCutOff(string Reason, int Count, string Named) : Notice;

/// <summary>A user with a role has got the stand-in of a line that names none.</summary>
internal sealed record RolesShareLine(string Service, string Line, string User) : Notice;

/// <summary>A pair of sites was founded without a witness, so neither can change anything alone.</summary>
internal sealed record WitnessMissing(ImmutableArray<string> Sites) : Notice;

/// <summary>A group's log has an entry that this agent cannot read.</summary>
internal sealed record EntrySkipped(ImmutableArray<string> Sites, long Index)
    : IncidentNotice($"entry {Index} of {string.Join(' ', Sites)}");

/// <summary>A group could not record the removal of a site yet.</summary>
internal sealed record RemovalNotRecorded(ImmutableArray<string> Sites, string Reason) : Notice;

/// <summary>Background work has failed, or the disk is short of room.</summary>
internal sealed record HousekeepingFailed(string Reason) : Notice;

/// <summary>The last checkpoint before a shutdown has failed. Nothing is lost: the log still has the entries.</summary>
internal sealed record FinalCheckpointFailed(string Reason) : Notice;

/// <summary>An acknowledged change has lost against another one.</summary>
internal sealed record ConflictFound(ReplicantKey Key, string Id, string Summary) : Notice;

/// <summary>A replica cannot be compared with the others for now, so it may differ.</summary>
internal sealed record MergeWaiting(ReplicantKey Key, string Reason) : Notice;

/// <summary>Another site has sent changes of this site which its data do not know.</summary>
internal sealed record RecordsAreLost(ImmutableArray<string> Sites) : Notice;

/// <summary>After a loss of data, some fields of a replica have values that later changes have replaced.</summary>
internal sealed record ReplicaIsOutdated(ReplicantKey Key, int FieldCount, string FirstField) : Notice;
