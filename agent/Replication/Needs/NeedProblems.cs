using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Needs;

/// <summary>The errors of writes whose needs are not met.</summary>
internal static class NeedProblems
{
    public static Problem Missing(NeedFinding found, string detail, int status = 422) => new()
    {
        Kind = "need-missing",
        Title = "A site lacks a dependency of the resource",
        Status = status,
        Detail = detail,
        Stage = Stage.Replicate,
        RetrySafe = true,
        Members = [("refusedAt", found.Lacking[0])],
    };

    public static Problem IsThereOnce(string subject, Need need, ImmutableArray<string> sites) => ReplicationProblems.NotReplicable(
        $"{subject} cannot be divided between sites, since it depends on {need}, which exists only once. With '&', "
        + $"as in the scope {string.Join(" & ", sites)}, each site gets both whole");

    public static Problem TooMany(string subject) => ReplicationProblems.NotReplicable(
        $"{subject} has more than {Bounds.NeedsMax} dependencies, too many for 'deep'. Create them with '&' first");
}
