namespace Cheops.Tests.Simulation.Checkers;

/// <summary>A reason for which a judge lets pass what would break a promise.</summary>
/// <remarks>
/// Each one's remarks say how the user learns of the case, or why the result is right. <i>A limit</i> has a row in <c>docs/limits.md</c>.
/// </remarks>
public enum Allowance
{
    /// <summary>A resource stays its site's own, since only a lost disk knew of its create.</summary>
    /// <remarks>Nobody can be told. A limit.</remarks>
    OwnAfterLoss,

    /// <summary>A site has a second resource, since only its lost disk knew the id of the first.</summary>
    /// <remarks>Nobody is told. A limit.</remarks>
    DuplicateAfterLoss,

    /// <summary>A change is lost that no other site had executed when its site lost its disk.</summary>
    /// <remarks>Nobody may be told. A limit.</remarks>
    LostWithDisk,

    /// <summary>A read of <c>&amp;&amp;</c> finds nothing at a site where somebody has deleted the replica past the agent.</summary>
    /// <remarks>An alert follows. A limit.</remarks>
    ReadAfterBypass,

    /// <summary>Changes in turn have met, since a site of the resource has forgotten which of them it had.</summary>
    /// <remarks>Conflicts tell what was not kept.</remarks>
    ConflictAfterLoss,

    /// <summary>The agent's own user writes after a loss of data, since no user's request is left.</summary>
    /// <remarks>The result is right: it writes only values that a replica has had.</remarks>
    AgentAfterLoss,

    /// <summary>A resource stays its site's own, since a fault has left its create in doubt.</summary>
    /// <remarks>A conflict names the create.</remarks>
    OwnAfterDoubt,

    /// <summary>An action has not run at a site, as when both sites sell the last item.</summary>
    /// <remarks>A conflict names its request.</remarks>
    ActionTold,

    /// <summary>The removal of a field has lost to another change.</summary>
    /// <remarks>A conflict has it: as that field, or as a document without the field.</remarks>
    RemovalTold,

    /// <summary>A change has gone with its container before a read could find its value.</summary>
    /// <remarks>A conflict names its request.</remarks>
    ChangeTold,

    /// <summary>A create has gone with a container whose deletion did not know of it.</summary>
    /// <remarks>A conflict has its document or request.</remarks>
    CreateTold,

    /// <summary>A site with faults of its own cannot know the outcome of a request.</summary>
    /// <remarks>The conflict names that request.</remarks>
    ConflictOfDoubt,

    /// <summary>A client has sent back a stale value of a field that it did not mean to change, so two changes have met.</summary>
    /// <remarks>The conflict is of that field.</remarks>
    ConflictOfStaleWrite,

    /// <summary>A controller has written between the two reads around an action, so its value passes for the action's.</summary>
    /// <remarks>The conflict is of the controller's field.</remarks>
    ConflictOfController,

    /// <summary>
    /// A site that catches up after a fault has skipped a value that was replaced since, and refused an action that needed it.
    /// </summary>
    /// <remarks>The conflict names the action.</remarks>
    ConflictOfReplacedValue,

    /// <summary>Changes in turn have met the deletion of their container.</summary>
    /// <remarks>The conflict has the document, a request, or a field that was changed.</remarks>
    ConflictWithContainer,

    /// <summary>A replica differs, since its site refuses a value, has the name itself, or lost data of it or its container.</summary>
    /// <remarks>The API says <c>differs</c>, <c>missing</c> or <c>failed</c>.</remarks>
    ToldApart,

    /// <summary>A site of <c>&amp;~</c> refuses a request, since some site has deleted the resource's container.</summary>
    /// <remarks>The client gets 503.</remarks>
    MeetsDeletion,

    /// <summary>A deletion has passed a third site, and waits for an earlier change that only the cut link can bring.</summary>
    /// <remarks>The list of operations says what it waits for.</remarks>
    DeletionBehindCut,

    /// <summary>
    /// A site's people have put their own resource in the place of the replica, so the site leaves out or breaks off a change.
    /// </summary>
    /// <remarks>The list of operations never calls a change applied that the service has not begun.</remarks>
    Meddled,

    /// <summary>A site leaves out a change, since it has refused the resource's create, or has not followed its deletion.</summary>
    /// <remarks>That earlier operation has failed there, or its client has had no clear response.</remarks>
    NoReplica,

    /// <summary>A site leaves out a change whose number names another resource there.</summary>
    /// <remarks>The operation is <c>failed</c> until a person skips it, or a later change that fits replaces it.</remarks>
    Unfit,

    /// <summary>One site of a divided resource may have a share or not, since its move has had no clear end.</summary>
    /// <remarks>The administrator has got an error or no response. The shares still add up.</remarks>
    MoveInDoubt,

    /// <summary>A change is told as skipped at a site that has executed it, since a deletion came before the agent could check.</summary>
    /// <remarks>The operation says that it may have been executed.</remarks>
    SkippedMayBeDone,

    /// <summary>The removal of a field does not show, since the whole resource is deleted everywhere.</summary>
    /// <remarks>So the field is gone too.</remarks>
    RemovalDeleted,

    /// <summary>A site leaves out a change, since a later deletion was accepted or executed.</summary>
    /// <remarks>So nothing of the change would remain.</remarks>
    RemovedLater,

    /// <summary>
    /// A site is told as done with a change that its service has begun, since a later deletion does not wait for its end.
    /// </summary>
    /// <remarks>So nothing of the change would remain.</remarks>
    BeingRemoved,

    /// <summary>A field has an earlier value again, since a person has deleted what a create in doubt had made.</summary>
    /// <remarks>The replica is a new one, which begins with the create.</remarks>
    TakenBack,

    /// <summary>A field has an earlier value again, since a PUT has replaced a change that only this site had executed.</summary>
    /// <remarks>That change was given up, and its client got a 502.</remarks>
    GivenUpUndone,

    /// <summary>
    /// A stale write has changed the field that actions such as <c>start</c> set, and the winning action's value is written again.
    /// </summary>
    /// <remarks>The site's service has accepted that value before.</remarks>
    StaleSetter,

    /// <summary>A user's request adds a list element anew, with another user's newer value.</summary>
    /// <remarks>The site's service has accepted that value before.</remarks>
    ElementAddedAnew,

    /// <summary>The agent's own user writes a site's own value back, since the request with <c>only</c> is not kept.</summary>
    /// <remarks>It changes nothing else.</remarks>
    AgentRestoresOwn,

    /// <summary>A value that a site refuses from its author comes there in a copy that another user has asked for.</summary>
    /// <remarks>The service judges that user, as <c>docs/security.md</c> says.</remarks>
    AskedCopy,

    /// <summary>A new replica has a value of a user whom its site would refuse, and has not refused for that resource.</summary>
    /// <remarks>Nobody is told. A limit: an automatic repair asks no user, and a service may respond to a trial with 404.</remarks>
    UnaskedNewReplica,

    /// <summary>
    /// A replica of <c>&amp;~</c> counts more pending changes than are listed, since only those with a request are listed.
    /// </summary>
    /// <remarks>The replica is behind, as told. At rest the count is 0.</remarks>
    PendingWithoutRequest,

    /// <summary>A joined list lacks a resource, or has it once for each site, while that comes to a site or leaves one.</summary>
    /// <remarks>Nobody is told. A limit.</remarks>
    ListedWhileMoving,

    /// <summary>A read of <c>&amp;&amp;</c> whose scope names a site with a slow disk first succeeds only after 10 to 20 s.</summary>
    /// <remarks>Nobody is told. A limit: the site finds its disk slow only by the syncs that the read has to wait for.</remarks>
    BehindSlowDisk,
}

/// <summary>The allowances that the judges of one world have made. Each counts once for each request that it excuses.</summary>
public sealed class Allowances
{
    private readonly HashSet<(Allowance Name, string Request)> _made = [];

    /// <summary>How many requests each has excused.</summary>
    public IReadOnlyDictionary<Allowance, int> Counts => _made.CountBy(made => made.Name).ToDictionary();

    /// <summary>Counts an allowance if it applies. A judge asks last, when it would report a violation otherwise.</summary>
    /// <returns><paramref name="applies"/>.</returns>
    public bool Excuse(Allowance name, string request, bool applies)
    {
        if (applies) _made.Add((name, request));
        return applies;
    }
}
