using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Fleets;
using Cheops.Agent.Membership;
using Cheops.Agent.Mesh;
using Cheops.Agent.Transport;

namespace Cheops.Agent.Thefts;

/// <summary>What shutting a stolen site out is made from.</summary>
internal sealed class TheftParts
{
    public string Site => Trust.Site;

    public required Members Members { get; init; }

    public required IFleetTrust Trust { get; init; }

    public required LabelBook Labels { get; init; }

    public required IMesh Mesh { get; init; }

    /// <summary>Gives null while the agent has no other site.</summary>
    public required Func<FleetCommands?> Fleets { get; init; }

    /// <summary>The sites of <c>CHEOPS_PEERS</c> whose links prove no name.</summary>
    public required Func<IEnumerable<string>> Unproven { get; init; }

    /// <summary>This site's replicants that have a replica at one of some sites, each as its service and path.</summary>
    public required Func<IReadOnlyCollection<string>, List<string>> SharedWith { get; init; }

    /// <summary>Takes a site out of all groups, even if it is up; with whether it has left the mesh for good.</summary>
    public required Func<string, bool, Task<SiteRemovalResponse>> RemoveFromGroups { get; init; }

    public required Deadlines Deadlines { get; init; }

    public required TimeProvider Time { get; init; }
}
