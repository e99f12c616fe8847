using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Spread.Items;

/// <summary>What is done with a request for one resource, once its sites are observed.</summary>
internal enum ItemAction
{
    /// <summary>The client gets the response that the site has given.</summary>
    Relay,

    /// <summary>The client gets that response with what the replicant's other sites have.</summary>
    Aggregate,

    /// <summary>The same, after the site is asked again in the form that the client accepts.</summary>
    AskAndAggregate,

    /// <summary>The client gets a problem.</summary>
    Refuse,

    /// <summary>The site gets the client's request.</summary>
    Forward,

    /// <summary>The site gets the request as a member of the replicant's group, and carries it out for all replicas.</summary>
    ForwardToMember,

    /// <summary>Replication carries the change out.</summary>
    Replicate,

    /// <summary>No site has the resource, and the request may create it.</summary>
    Create,

    /// <summary>The request deletes what may be a site's own resource, which no replication reaches.</summary>
    DeleteOwn,

    /// <summary>The first site has no such resource, so the others are asked.</summary>
    AskOthers,

    /// <summary>No site has the resource, so the scope's next alternative is tried.</summary>
    NextAlternative,
}

/// <summary>What <see cref="ItemChoice"/> or <see cref="ReplicaChoice"/> has decided.</summary>
/// <param name="Site">The site that the action is about; null for none.</param>
internal readonly record struct ItemDecision(ItemAction Action, SiteObservation? Site = null)
{
    /// <summary>The problem of <see cref="ItemAction.Refuse"/>.</summary>
    public Problem? Problem { get; init; }

    /// <summary>The plan and the warnings that go with the response.</summary>
    public IReadOnlyList<ResponseNote> Notes { get; init; } = [];

    public static ItemDecision Refuse(Problem problem) => new(ItemAction.Refuse) { Problem = problem };
}
