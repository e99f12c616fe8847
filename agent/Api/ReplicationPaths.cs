using System.Collections.Immutable;

namespace Cheops.Agent.Api;

/// <summary>The paths of the API that are about replication: <c>Replication/ReplicationApi</c> answers there, and commands ask.</summary>
internal static class ReplicationPaths
{
    public const string Groups = "/_cheops/v1/groups";
    public const string Replicants = "/_cheops/v1/replicants";
    public const string Operations = "/_cheops/v1/operations";
    public const string Conflicts = "/_cheops/v1/conflicts";
    public const string RemovedSites = "/_cheops/v1/removed-sites";

    /// <summary>All of them.</summary>
    public static readonly ImmutableArray<string> All = [Groups, Replicants, Operations, Conflicts, RemovedSites];
}
