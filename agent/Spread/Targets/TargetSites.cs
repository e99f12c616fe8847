using System.Collections.Immutable;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;

namespace Cheops.Agent.Spread.Targets;

/// <summary>The sites that a request takes for one place: one alternative of its scope, or those that are shown here.</summary>
/// <param name="Names">Their names, in the order of the scope.</param>
/// <param name="Known">What the mesh knows of all sites.</param>
/// <param name="Trail">The outcomes so far, for <c>Cheops-Plan</c>.</param>
/// <param name="IsLast">Whether no alternative follows, so that the client gets a response in any case.</param>
internal sealed record TargetSites(ImmutableArray<string> Names, ImmutableArray<SiteStatus> Known, PlanTrail Trail, bool IsLast)
{
    /// <summary>What of the other sites is shown here, for a request without a scope; null with a scope.</summary>
    public ShownHere? Shown { get; init; }

    /// <summary>Shows replicants as aggregates; null where a read gives the replica.</summary>
    public AggregateReads? Aggregates { get; init; }

    /// <summary>This site, if it is one of them, then the others that are up, the nearest first, then the rest.</summary>
    public IEnumerable<string> NearestFirst() => Known.SelfThenNearest(Names);

    /// <summary>
    /// This site's response to a list or a watch, where it has failed and the request has no scope; else null. Without a scope this
    /// site's service decides whether the client gets anything.
    /// </summary>
    public SiteObservation? OwnFailureIn(SiteObservations asked) =>
        Shown is null ? null : asked.Missing.FirstOrDefault(one => one.Site == Shown.Here);
}
