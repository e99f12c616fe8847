using System.Collections.Immutable;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Model;

/// <summary>An immutable snapshot of one group.</summary>
internal sealed record GroupView(GroupId Id, ImmutableArray<string> Sites)
{
    /// <summary><see cref="Operation.Mergeable"/> for a group of that operator; else 0.</summary>
    public byte Operator { get; init; }

    public string? Witness { get; init; }

    public string? Leader { get; init; }

    public bool IsAwake { get; init; }

    public long Generation { get; init; }

    public long Term { get; init; }

    public long LastIndex { get; init; }

    public long CommitIndex { get; init; }

    public long AppliedIndex { get; init; }

    public int OpenOperations { get; init; }

    public int DivergedOperations { get; init; }

    /// <summary>What is wrong with the group or threatens it, for a person; empty for nothing.</summary>
    public string Problem { get; init; } = "";

    /// <summary>Why the group accepts no changes here; empty when it does, and after a narrowing.</summary>
    public string Outage { get; init; } = "";

    /// <summary>The members that are not known to seal requests and to drop their keys.</summary>
    public string[] Unsealed { get; init; } = [];

    /// <summary>Whether this site was removed from the group.</summary>
    public bool IsRemoved { get; init; }

    /// <summary>The sites that a group with a log has removed and taken back, as far as it remembers.</summary>
    public ImmutableArray<string> Returned { get; init; } = [];

    /// <summary>The entries that each other voter lacks, as far as this site knows that as the leader.</summary>
    public ImmutableDictionary<string, long> LagEntries { get; init; } = ImmutableDictionary<string, long>.Empty;
}

/// <summary>An immutable snapshot of a replicant's move that is under way.</summary>
internal sealed record MoveView(OperationId Id, GroupId Group, ReplicantKey Key, ImmutableArray<string> From, ImmutableArray<string> To)
{
    /// <summary>The move's place in the order of the group that the replicant leaves.</summary>
    public long Position { get; init; }

    /// <summary>The site at which the move was requested.</summary>
    public required string Origin { get; init; }

    public long AtUnixMs { get; init; }

    /// <summary>The operator that joins <see cref="To"/> where the move is shown.</summary>
    public byte Operator { get; init; }

    /// <summary>What the move waits for, as far as this site knows; empty for nothing.</summary>
    public string Problem { get; init; } = "";
}

/// <summary>The removal of a site from one group.</summary>
/// <param name="Sites">The group's sites.</param>
/// <param name="Reason">Why the site is not removed; empty when it is.</param>
internal sealed record GroupRemoval(ImmutableArray<string> Sites, string Reason)
{
    public bool IsDone => Reason.Length == 0;
}

/// <summary>The removal of a site that will not come back.</summary>
/// <param name="Groups">Each group of that site that a responding site is a member of.</param>
/// <param name="Unreachable">The sites that did not respond, and why. Nothing is known of groups that only they are left of.</param>
internal sealed record SiteRemovalReport(ImmutableArray<GroupRemoval> Groups, ImmutableArray<(string Site, string Reason)> Unreachable)
{
    /// <summary>Whether the site counts in no group any more.</summary>
    public bool IsDone => Unreachable.IsEmpty && Groups.All(group => group.IsDone);
}

/// <summary>What an operator sees of a protocol's groups, and does to their membership. No request's way needs it.</summary>
internal interface IGroupAdministration : IHandoverSide
{
    /// <summary>The protocol's own moves between its groups; null when it leaves them to handovers.</summary>
    IGroupMoves? Moves => null;

    /// <summary>The members of this site's groups with which it talks itself, witnesses included.</summary>
    IEnumerable<string> Members { get; }

    /// <summary>The other sites that can be named for removal.</summary>
    ImmutableArray<string> RemovableSites { get; }

    /// <summary>The groups in which this site has a part.</summary>
    ImmutableArray<GroupView> DescribeGroups();

    /// <summary>Hands the lead of a group to one of its sites.</summary>
    Task LeadAsync(GroupId group, string site, CancellationToken cancellation);

    /// <summary>Removes a site that will not come back from the groups of all sites that are up.</summary>
    Task<SiteRemovalReport> RemoveSiteAsync(string site, bool evenIfUp);

    /// <summary>Takes this site out of its groups.</summary>
    /// <returns>The groups that do not let it go, and why; empty when all did.</returns>
    Task<string> LeaveAsync();
}

/// <summary>Moves replicants to other sets of sites.</summary>
internal interface IGroupMoves
{
    /// <summary>The moves that are under way out of a group.</summary>
    ImmutableArray<MoveView> DescribeMoves(GroupId group);

    /// <summary>Whether a replicant is leaving a group, or has left it.</summary>
    bool IsLeaving(GroupId group, ReplicantKey key);

    /// <summary>Gives a replicant one site more or less, and waits until that is done.</summary>
    /// <param name="record">The replicant.</param>
    /// <param name="to">Its sites from now on, in ordinal order.</param>
    /// <param name="options">What becomes of the replica of the site that leaves or joins.</param>
    /// <param name="reader">A read by the asserted user as whom a group with a log copies it; null for the operator.</param>
    /// <param name="cancellation">Ends the wait. A move that has begun goes on.</param>
    /// <exception cref="CommandException">The replicant is not moved.</exception>
    Task MoveAsync(
        ReplicantRecord record, ImmutableArray<string> to, MoveOptions options, Operation? reader, CancellationToken cancellation);

    /// <summary>Cancels a move, so that the replicant stays where it is. False when the move had completed.</summary>
    /// <exception cref="CommandException">This site has no say in the move.</exception>
    Task<bool> CancelMoveAsync(MoveView move, CancellationToken cancellation);
}

/// <summary>What a move does at the site that leaves or joins.</summary>
internal enum MoveOptions
{
    /// <summary>A site that leaves keeps its replica as its own, and one that joins gets a copy.</summary>
    None,

    /// <summary>The site that leaves deletes its replica.</summary>
    DeleteReplica,

    /// <summary>
    /// The sites' resources are taken as they are: a site that joins gets no copy, and a change of operator compares no replicas.
    /// </summary>
    WithoutCopy,
}
