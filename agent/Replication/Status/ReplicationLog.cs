using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Status;

/// <summary>The log's line for each <see cref="Notice"/>.</summary>
internal static class ReplicationLog
{
    private const string Retried = "The agent will retry";

    /// <summary>Has every notice of a site written as a warning, with the name of its event and its line.</summary>
    public static void Subscribe(ReplicationContext context, Action<string, string> warn) =>
        context.Events.Subscribe<Notice>(notice => warn(EventFor(notice), LineFor(notice, context.Site)));

    /// <summary>The public name of a notice's event. One name finds all failures, whatever their cause.</summary>
    public static string EventFor(Notice notice) =>
        notice is OperationRefused { IsInDoubt: false } or BodyLost ? nameof(OperationFailed) : notice.GetType().Name;

    public static string LineFor(Notice notice, string site) => notice switch
    {
        OperationWaiting e => $"{Name(e.Operation)} waits at {site}: {e.Reason}. {Retried}",
        AttemptInterrupted e =>
            $"{Name(e.Operation)}: {(e.Error is IOException ? e.Error.Message : Quotes.TraceOf(e.Error))}. {Retried}",
        OperationFailed e => $"{Name(e.Operation)} has failed at {site}: {e.Reason}. {See(e.Operation)}",
        OperationRefused e =>
            $"{Name(e.Operation)} at {site} {(e.IsInDoubt ? "is in doubt: it may have been executed before" : "has failed")}. "
            + $"The service responded with {e.Status}. {See(e.Operation)}",
        OperationInDoubt e => $"{Name(e.Operation)} is in doubt at {site}: {e.Reason}. {See(e.Operation)}",
        ReplicaUnconfirmed e =>
            $"{Name(e.Operation)} is in doubt at {site}: {e.Reason}. "
            + "If it is the replica, run 'cheops operations retry'. If not, run 'cheops operations skip'",
        ReplicaRemark e => $"the replica of {e.Key}: {e.Text}",
        ConflictFound e => $"conflict {e.Id} in {e.Key}: {e.Summary}. See 'cheops conflicts'",
        MergeWaiting e => $"the merge of {e.Key} is not finished at {site}: {e.Reason}. {Retried}",
        RecordsAreLost e =>
            $"the data of {site} are new or from a backup, so its replicas of {string.Join(" &~ ", e.Sites)} are compared with the others",
        ReplicaIsOutdated e =>
            $"the replica of {e.Key} at {site} has earlier values in {Plural.Of(e.FieldCount, "field")}, such as {e.FirstField}, "
            + "and gets the current ones. If a user has set an earlier value again there, repeat that change",
        BodyLost e => $"{Name(e.Operation)} cannot be executed at {site}: {e.Reason}. {See(e.Operation)}",
        PreferenceDropped e => $"{Name(e.Operation)}: {site} cannot assign a requested value, such as an address, and chooses its own",
        OperationGivenUp e => $"{Name(e.Operation)} was in doubt at {e.Operation.DoubtedSite}, and is given up. "
            + $"The replica there may be unverified. {See(e.Operation)}",
        DeciderReplaced e => $"{e.Silent} is down or does not respond, so {e.Decider} decides operation {e.Operation}",
        SealingKeyUnknown e =>
            $"{e.Site} has never announced its key for sealing credentials. "
            + "Until that site is up, changes with '&', '&&' and '%' reach it without their users' credentials",
        WritersConflict e => $"{e.Summary} ({e.Key})",
        DriftDetected e =>
            $"{e.Key} {e.Finding}{(e.More > 0 ? $" ({e.More} more since the last such line)" : "")}; see 'cheops status'"
            + (e.Command.Length > 0 ? $", and '{e.Command}'" : ""),
        OwnValuesMade e =>
            $"the service at {site} has generated its own {e.Fields} for {e.Key}, as for other resources of that kind. In the profile, "
            + "\"handedOn\" gives all sites the first site's value, and \"siteSpecific\" says that each has its own",
        DriftRepaired e => $"{e.Key} was wrong at {site}: {e.Result}",
        DataAreCopy => $"the data directory of {site} is a copy, perhaps a backup. The site rejoins a group when the other members "
            + "have reported the changes that it may lack. "
            + $"If the copy is the latest state, delete its file '{DataOrigin.FileName}' and restart the agent",
        ReplicantsUnknown => $"{site} has started without data, and has not learned its replicants from other sites yet. Until then it "
            + "treats them as local resources, and its responses have a warning. 'cheops sites' and 'cheops groups' show what is missing",
        DataAreOlder e => $"the data of {site} are older than its last activity in the group of {Group(e.Sites)}. "
            + "The site was restored from a backup, and compares the replicas that were changed since",
        ReplicaLapsed e => $"{e.Key}: {e.Reason}",
        SiteIsBack e => $"{site} is a member of the group of {Group(e.Sites)} again; "
            + "'cheops replicants check' at another site lists what it lacks",
        SharesTakenOver e =>
            $"{Subject(e.Sites, "has", "have")} {(e.Silence is { } time ? $"been down for {WrittenTime.Of(time)}" : "no replica")}: "
            + $"the other sites have taken over the share of {e.Key}, now {Shares(e.Now)}",
        SharesReturned e => $"{Subject(e.Sites, "is", "are")} back, so the shares of {e.Key} are restored: {Shares(e.Now)}",
        RebalancingDelayed e => $"replication: the shares of divided replicants are not adjusted to their current sites yet: {e.Reason}",
        MoveCalledOff e => $"the move of {e.Key} is cancelled: {e.Reason}",
        MoveWaiting e => $"the move of {e.Key} to {Group(e.To)} waits: {e.Reason}",
        ReplicantsCutOff e =>
            $"{e.Reason}. The two sites stop replicating {Plural.Of(e.Count, "replicant")}, and no replica is deleted: {e.Named}"
            + $"{(e.Count > Bounds.NarrowedNamesMax ? " and more" : "")}. 'cheops replicants' lists all with their sites",
        RolesShareLine e =>
            $"{e.User} has got the stand-in that CHEOPS_USERS has for {e.Line}, as every role of {e.Service} with that name does. "
            + "Give each role a line of its own",
        WitnessMissing e =>
            $"the group of {Group(e.Sites)} has no witness yet, since no third site is up and known to both. "
            + "Without a witness, neither site can change a replicant while the other is down",
        EntrySkipped e =>
            $"{site} cannot read record {e.Index} of the group of {Group(e.Sites)}, and has skipped it. "
            + $"Upgrade {site} if others run a newer version",
        EntryIncomplete e => $"record {e.Index} of the group of {Group(e.Sites)} is not applied in full at {site}: {e.Reason}",
        DataDamaged e => e.What,
        GroupUnreadable e => $"group {e.Group}: {e.Outage}",
        ChangeInterrupted e =>
            $"operation {e.Operation} on {e.Key} was interrupted at {site}, whose service may have executed it: {e.Error}",
        ScopeNotFollowed e => $"operation {e.Operation} on {e.Key}: {e.Warning}",
        RemovalNotRecorded e => $"replication: the removal of sites from {Group(e.Sites)} is not recorded yet: {e.Reason}",
        HousekeepingFailed e => $"replication: {e.Reason}",
        FinalCheckpointFailed e => $"replication: {e.Reason}. The next start replays the operation log",
        _ => $"replication: {notice.GetType().Name}",
    };

    // A fleet's requests are in no list of operations, and a later step may remove the cause of a refusal, as by freeing a name.
    private static string Name(OperationView operation) => operation.Operator == Operation.OfFleet
        ? $"an attempt to apply a fleet's {operation.Key}"
        : $"operation {operation.Id} on {operation.Key}";

    private static string See(OperationView operation) => operation.Operator == Operation.OfFleet
        ? $"{Retried}. No action is needed unless 'cheops fleets' shows a failed site"
        : "See 'cheops operations'";

    private static string Subject(IEnumerable<string> sites, string one, string many) =>
        $"{string.Join(" and ", sites)} {(sites.Count() == 1 ? one : many)}";

    private static string Group(ImmutableArray<string> sites) => string.Join(" & ", sites);

    private static string Shares(Division division) =>
        string.Join(", ", division.Sites.Select(site => $"{site}={division.ShareOf(site, division.Totals[0].Name)}"));
}
