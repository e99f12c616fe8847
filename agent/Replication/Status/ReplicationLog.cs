using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Status;

/// <summary>The log's line for each <see cref="Notice"/>.</summary>
internal static class ReplicationLog
{
    private const string SeeOperations = "'cheops operations' shows it";

    /// <summary>Has every notice of a site written as a warning, with the name of its event and its line.</summary>
    public static void Subscribe(ReplicationContext context, Action<string, string> warn) =>
        context.Events.Subscribe<Notice>(notice => warn(EventFor(notice), LineFor(notice, context.Site)));

    /// <summary>The public name of a notice's event. One name finds all failures, whatever their cause.</summary>
    public static string EventFor(Notice notice) =>
        notice is OperationRefused { IsInDoubt: false } or BodyLost ? nameof(OperationFailed) : notice.GetType().Name;

    public static string LineFor(Notice notice, string site) => notice switch
    {
        OperationWaiting e => $"{Name(e.Operation)} waits at {site}: {e.Reason}; it is tried again",
        AttemptInterrupted e =>
            $"{Name(e.Operation)}: {(e.Error is IOException ? e.Error.Message : e.Error.ToString())}; it is tried again",
        OperationFailed e => $"{Name(e.Operation)} has failed at {site}: {e.Reason}; {SeeOperations}",
        OperationRefused e =>
            $"{Name(e.Operation)} at {site} {(e.IsInDoubt ? "is in doubt: it may have been executed before" : "has failed")}; "
            + $"the service answered {e.Status}; {SeeOperations}",
        OperationInDoubt e => $"{Name(e.Operation)} is in doubt at {site}: {e.Reason}; {SeeOperations}",
        ReplicaUnconfirmed e =>
            $"{Name(e.Operation)} is in doubt at {site}: {e.Reason}; "
            + "'cheops operations retry' takes it for the replica, 'skip' leaves it alone",
        ReplicaRemark e => $"the replica of {e.Key}: {e.Text}",
        ConflictFound e => $"conflict {e.Id} in {e.Key}: {e.Summary}; 'cheops conflicts' shows it",
        MergeWaiting e => $"the merge of {e.Key} is not finished at {site}: {e.Reason}; it is tried again",
        RecordsAreLost e =>
            $"the data of {site} are new or from a backup, so its replicas of {string.Join(" &~ ", e.Sites)} are compared with the others",
        BodyLost e => $"{Name(e.Operation)} cannot be carried out at {site}: {e.Reason}; {SeeOperations}",
        PreferenceDropped e => $"{Name(e.Operation)}: {site} cannot give it what it asks for, and chooses itself",
        DeciderReplaced e => $"{e.Silent} is silent: {e.Decider} decides operation {e.Operation}",
        SealingKeyUnknown e =>
            $"{e.Site} has never told by which key credentials are sealed for it: "
            + "until it is heard, changes with '&', '&&' and '%' reach it without their users' credentials",
        WritersConflict e => $"{e.Summary} ({e.Key})",
        DriftDetected e =>
            $"{e.Key} {e.Finding}{(e.More > 0 ? $" ({e.More} more findings since the last such line)" : "")}; see 'cheops status'"
            + (e.Command.Length > 0 ? $", and '{e.Command}'" : ""),
        OwnValuesMade e =>
            $"the service at {site} has made its own {e.Fields} for {e.Key}, and does so for others of that kind. In the profile, "
            + "\"handedOn\" gives all sites the deciding site's value, and \"siteSpecific\" says that each has its own",
        DriftRepaired e => $"{e.Key} was wrong at {site}: {e.Result}",
        DataAreCopy => $"the data directory of {site} is a copy, perhaps a backup: the site takes part in a group when the other members "
            + $"have told what it may lack. If it is the latest state, delete its file '{DataOrigin.FileName}' and restart the agent",
        ReplicantsUnknown => $"{site} has started without data, and has not learned its replicants from other sites yet: until then it "
            + "takes them for local resources, and its responses have a warning; 'cheops sites' and 'cheops groups' show what is missing",
        DataAreOlder e => $"the data of {site} are older than what it has done in the group of {Group(e.Sites)}: "
            + "it was put back to a backup, and compares the replicas that were changed since",
        ReplicaLapsed e => $"{e.Key}: {e.Reason}",
        SiteIsBack e => $"{site} is a member of the group of {Group(e.Sites)} again; "
            + "'cheops replicants check' at another site lists what it lacks",
        SharesTakenOver e =>
            $"{string.Join(" and ", e.Sites)} has {(e.Silence is { } time ? $"been silent for {WrittenTime.Of(time)}" : "no replica")}: "
            + $"the other sites have taken over its share of {e.Key}, now {Shares(e.Now)}",
        SharesReturned e => $"{string.Join(" and ", e.Sites)} is back, and has its share of {e.Key} again: {Shares(e.Now)}",
        RebalancingDelayed e => $"replication: what is divided is not divided anew yet between the sites that it has now: {e.Reason}",
        MoveCalledOff e => $"the move of {e.Key} is called off: {e.Reason}",
        MoveWaiting e => $"the move of {e.Key} to {Group(e.To)} waits: {e.Reason}",
        ReplicantsCutOff e =>
            $"{e.Reason}. These replicants ({e.Count}) stop following between the two, and no replica is deleted: {e.Named}"
            + $"{(e.Count > Bounds.NarrowedNamesMax ? " and more" : "")}. 'cheops replicants' lists all with their sites",
        WitnessMissing e =>
            $"the group of {Group(e.Sites)} has no witness yet: no third site is there, or known to both; "
            + "until one is, nothing is changed at either while the other is not reached",
        EntrySkipped e =>
            $"entry {e.Index} of group {Group(e.Sites)} is not understood and was passed over: is this agent older than the others?",
        EntryIncomplete e => $"entry {e.Index} of group {Group(e.Sites)} is not applied in full at {site}: {e.Reason}",
        DataDamaged e => e.What,
        GroupUnreadable e => $"group {e.Group}: {e.Outage}",
        ChangeInterrupted e =>
            $"operation {e.Operation} on {e.Key} was interrupted at {site}, whose service may have executed it: {e.Error}",
        RemovalNotRecorded e => $"replication: which sites were removed from {Group(e.Sites)} is not recorded yet: {e.Reason}",
        HousekeepingFailed e => $"replication: {e.Reason}",
        FinalCheckpointFailed e => $"replication: {e.Reason}; the next start applies the log's entries again",
        _ => $"replication: {notice.GetType().Name}",
    };

    private static string Name(OperationView operation) => $"operation {operation.Id} on {operation.Key}";

    private static string Group(ImmutableArray<string> sites) => string.Join(" & ", sites);

    private static string Shares(Division division) =>
        string.Join(", ", division.Sites.Select(site => $"{site}={division.ShareOf(site, division.Totals[0].Name)}"));
}
