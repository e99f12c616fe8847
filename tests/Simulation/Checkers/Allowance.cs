namespace Cheops.Tests.Simulation.Checkers;

/// <summary>A reason for which a judge lets pass what would break a promise.</summary>
public enum Allowance
{
    /// <summary>A resource stays its site's own, since only a lost disk knew of it.</summary>
    OwnAfterLoss,

    /// <summary>A resource stays its site's own, since a conflict tells its create as in doubt.</summary>
    OwnAfterDoubt,

    /// <summary>A replica is told to differ: a lost disk had its values or limits, it refuses a value, or has the name itself.</summary>
    ToldApart,

    /// <summary>A change is lost that only a lost disk had.</summary>
    LostWithDisk,

    /// <summary>An action has not run at a site, and a conflict names its request.</summary>
    ActionTold,

    /// <summary>A removal does not show, and a conflict has it: as that field from that user, or as a document without the field.</summary>
    RemovalTold,

    /// <summary>A change has gone with its container before a read could find it again, and a conflict names its request.</summary>
    ChangeTold,

    /// <summary>A removal does not show, since its whole resource is deleted.</summary>
    RemovalDeleted,

    /// <summary>A create has gone with its container, and a conflict has it.</summary>
    CreateTold,

    /// <summary>A conflict names a request whose outcome a site with faults of its own could not know.</summary>
    ConflictOfDoubt,

    /// <summary>A conflict has a value that a request from a stale read has written or replaced.</summary>
    ConflictOfStaleWrite,

    /// <summary>A conflict has what a controller wrote between the two reads around an action.</summary>
    ConflictOfController,

    /// <summary>A conflict names an action that a site has refused while it caught up, without a value that was replaced since.</summary>
    ConflictOfReplacedValue,

    /// <summary>Changes in turn have met, since a site has forgotten which it had.</summary>
    ConflictAfterLoss,

    /// <summary>Changes in turn have met the deletion of their container.</summary>
    ConflictWithContainer,

    /// <summary>A request from a stale read has brought back the value of a setter.</summary>
    StaleSetter,

    /// <summary>An element that one user adds anew is written with newer values of other users that the site has accepted.</summary>
    ElementAddedAnew,

    /// <summary>The agent's own user writes after a loss of data, where no user's request is left.</summary>
    AgentAfterLoss,

    /// <summary>The agent's own user writes nothing but a site's own value back, as its request is not kept.</summary>
    AgentRestoresOwn,

    /// <summary>A request gets 503 while its container is deleted.</summary>
    MeetsDeletion,

    /// <summary>A change with <c>only</c> has no response, so its site may not know the value as its own.</summary>
    OnlyInDoubt,

    /// <summary>A site's people have put a resource of their own in the place of the replica.</summary>
    Meddled,

    /// <summary>A site has not executed an earlier create or deletion of the resource.</summary>
    NoReplica,

    /// <summary>A site leaves out a change, since a later deletion was accepted or executed.</summary>
    RemovedLater,

    /// <summary>A site is told as done with a change while a later deletion is under way.</summary>
    BeingRemoved,

    /// <summary>A site leaves out a change whose number names something else there.</summary>
    Unfit,

    /// <summary>A divided resource is not where its operator was last told, since a move has had no clear end.</summary>
    MoveInDoubt,

    /// <summary>A list has a resource twice or not at all while that comes to a site or leaves one.</summary>
    ListedWhileMoving,

    /// <summary>A value that a site refuses from its author comes there in a copy that a client has asked for.</summary>
    AskedCopy,

    /// <summary>A change is told as left out at a site that has executed it, with the remark that it may have.</summary>
    SkippedMayBeDone,

    /// <summary>A replica of <c>&amp;~</c> counts more pending changes than are listed, as those without a request are not.</summary>
    PendingWithoutRequest,

    /// <summary>A deletion has passed a third site, and waits for an earlier change that only the cut link can bring.</summary>
    DeletionBehindCut,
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
