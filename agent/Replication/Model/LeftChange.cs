using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>A place in the log of a group or a fleet. It covers the lower numbers of its writer.</summary>
internal sealed record LogPlace(long Writer, long Number)
{
    public bool IsWithin(IEnumerable<LogPlace> places) => places.Any(place => place.Writer == Writer && place.Number >= Number);
}

/// <summary>An accepted change that this site has yet to execute.</summary>
/// <param name="View">Its progress.</param>
/// <param name="Request">Its request; null when that is not at hand.</param>
/// <param name="Place">Its place in its log.</param>
/// <param name="Behind">The highest position of itself and of its replicant's changes that this site executes before it.</param>
internal sealed record LeftChange(OperationView View, Operation? Request, LogPlace Place, long Behind)
{
    /// <summary>Whether it may wait for the group that a replicant has moved from, which no position shows.</summary>
    public bool IsHeld { get; init; }

    /// <summary>Whether its roll-out is halted or has failed here. That is reported, and only a person may end it.</summary>
    public bool IsStopped { get; init; }

    /// <summary>Whether this site may begin it only after other sites, as in a later wave of a fleet.</summary>
    public bool FollowsOtherSites { get; init; }

    /// <summary>The fleet whose change it is; null for an operation.</summary>
    public string? Fleet { get; init; }
}
