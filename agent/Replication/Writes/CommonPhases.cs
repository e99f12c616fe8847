using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes;

/// <summary>The steps of each phase, as <c>&amp;</c> has them. Each other policy derives its lists from these.</summary>
/// <remarks>
/// Two checks have two steps each, of which a write meets one, because their place depends on the write. <c>SiteAdmission</c> judges in
/// <c>AdmitSites</c>, but at one of a planned write's own sites only in <c>AdmitAsMember</c>, after dry runs and controllers' writes have
/// left. An unmet need refuses the write of an item before its adoption (<c>AwaitNeedsOfItem</c>), and any other after the preflight
/// (<c>AwaitNeedsOfOthers</c>). <c>RefuseIssuedToken</c> is listed twice, so that a planned write is refused before its body is read.
/// <c>RefuseOnStalledDisk</c> stands before the first record of each kind of write.
/// </remarks>
internal static class CommonPhases
{
    public static WritePhases Of(WriteSteps steps) => WritePhases.Empty

        // Can these sites have a replicant together?
        .With(
            Phase.Sites,
            steps.RefuseTooManySites,
            steps.AdmitSites,
            steps.RequireOperator)

        // Which site takes the write? The body is still unread.
        .With(
            Phase.Route,
            steps.ForwardToMember,
            steps.ClassifyRequest,
            steps.AdmitAsMember,
            steps.RefuseMovesAndLocks,
            steps.Uploads,
            steps.RefuseIssuedToken,
            steps.ContainerRouting,
            steps.BlockedSiteRouting,
            steps.MissingReplicaRouting)

        // The same for a write with 'only'.
        .With(
            Phase.RouteOnly,
            steps.RouteOnly,
            steps.RefuseOnStalledDisk)

        // The same for a dry run that is tried at each site.
        .With(
            Phase.RouteDryRun,
            steps.RouteDryRun)

        // Reads the body, and makes an operation that means the same at every site.
        .With(
            Phase.Capture,
            steps.RefuseUnidentified,
            steps.RefuseDeclaredSize,
            steps.ExamineUnnamed,
            steps.OperationCapture,
            steps.SiteLocalResource,
            steps.ResolveItemPath,
            steps.RefuseRenaming)

        // Which sites does the operation concern? Perhaps this one alone.
        .With(
            Phase.Place,
            steps.ResolveSites,
            steps.OtherTenantsResource,
            steps.ChangeOnly,
            steps.OtherUsersResource,
            steps.RequireUserName)

        // Can the request mean the same at other sites? Every way to another site passes these, also one without the phase Route.
        .With(
            Phase.Screen,
            steps.RefuseIssuedToken,
            steps.RefuseSiteToken,
            steps.RefuseByProfile,
            steps.RefuseUntranslatedIds)

        // What would each site say to the write? A dry run ends here.
        .With(
            Phase.DryRun,
            steps.TryAtEachSite)

        // Is there room, and will each site have the bytes? Verbatim resources end here: they are never adopted, filtered or repaired.
        .With(
            Phase.Content,
            steps.RefuseOnStalledDisk,
            steps.RefuseOverload,
            steps.VerbatimWrites,
            steps.RefuseProbedContent,
            steps.PlacesOfData)

        // Fixes the sites and the operator until the decision. A collection's replicants each enter by a write of their own.
        .With(
            Phase.Enter,
            steps.RefuseOnStalledDisk,
            steps.AwaitHandover,
            steps.DeleteCollection)

        // Everything that can refuse the operation before it is proposed, and what must precede it.
        .With(
            Phase.Admit,
            steps.KeepResource,
            steps.BringNeeds,
            steps.LookUpNeeds,
            steps.OpenGroup,
            steps.ApplyOperatorRules,
            steps.RefuseOtherSitesCondition,
            steps.WarnOfAmounts,
            steps.WarnOfBindings,
            steps.RefuseUnfitRevision,
            steps.ChooseOptimism,
            steps.AwaitNeedsOfItem,
            steps.RecordReferences,
            steps.PreflightReferences,
            steps.AdoptExisting,
            steps.CheckReplica,
            steps.RecordRevision,
            steps.RecordListValues,
            steps.SpareOwnFields,
            steps.WarnOfContainersAbove,
            steps.NoOpWriteFilter,
            steps.ReadDeletedName,
            steps.AdoptEqual,
            steps.PreflightCreate,
            steps.ReadOwnName,
            steps.AwaitNeedsOfOthers)

        // Has the group decide the operation.
        .With(
            Phase.Commit,
            steps.OrderWithOtherGroups,
            steps.RecordRuns,
            steps.Submit,
            steps.StopIfObjected)

        // What follows from the decision, and what the client is told.
        .With(
            Phase.Report,
            steps.TrackDeletions,
            steps.NoteIssuedTokens,
            steps.WarnOfConflict,
            steps.FinishAdoption,
            steps.AwaitReplicas,
            steps.WarnOfEarlierChanges,
            steps.NoteRuns,
            steps.WarnOfRuns,
            steps.WarnOfContainer,
            steps.WarnOfOtherTenant,
            steps.WarnOfUndescribedPart,
            WriteSteps.WarnOfOpenTask,
            steps.WarnOfFinding,
            steps.LookBesideWrite,
            steps.FailForLackingContent,
            steps.HastenRetries,
            steps.RepairMissing,
            steps.ChangeOwnResource);
}
