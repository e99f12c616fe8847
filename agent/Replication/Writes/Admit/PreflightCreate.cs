using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Refuses a create for all sites when one of them would refuse it. A resource that has its name at another site and is equal is no
/// reason: it becomes the replica there.
/// </summary>
/// <remarks>
/// A create over 256 KiB is not checked. Nor is a PUT of a part of a replicant: it overwrites what another site has at that path, even with
/// <c>If-None-Match: *</c>.
/// </remarks>
internal sealed class PreflightCreate(Preflight preflight, DryRuns dryRuns, RepairExecutor repairs, ReadOwnName ownName) : IWriteStep
{
    /// <summary>Whether a write is a create for sites that a scope has chosen.</summary>
    /// <remarks>A part goes where its owner is, and a replacement where its predecessor was, whatever a site would say.</remarks>
    public static bool IsScopedCreate(WriteContext write) =>
        write is { Operation.Kind: OperationKind.Create, Source: SiteSource.Plan or SiteSource.DefaultScope };

    public bool AppliesTo(WriteContext write) => IsScopedCreate(write) && !write.Operation.IsOptimistic();

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var beside = ownName.AppliesTo(write) ? ownName.RunAsync(write) : default;
        var refusal = await FindRefusalAsync(write, write.Group.Sites);
        await beside;
        return refusal;
    }

    /// <summary>What the client of a create is told if one of the sites would refuse it; null when none would.</summary>
    /// <param name="write">The create.</param>
    /// <param name="sites">Its sites.</param>
    /// <param name="responded">Told each site that responds.</param>
    public async ValueTask<WriteOutcome?> FindRefusalAsync(
        WriteContext write, ImmutableArray<string> sites, Action<string>? responded = null)
    {
        var adoptsEqual = OperationHeaders.NameConflictPolicyOf(write.Operation) == NameConflictPolicy.AdoptIfEqual;
        if (await preflight.AskAsync(write.Operation, sites, responded) is not { } refusal) return null;
        var problem = adoptsEqual && refusal is { Status: 409, HasAnotherId: false }
            ? await repairs.WhyNotEqualAsync(write.Operation, sites)
            : ReplicationProblems.RefusedInPreflight(refusal);
        if (problem is null) return null;

        // If this site's service would refuse too, the client gets the application's own words.
        if (await dryRuns.FindRefusalAsync(write.Operation, asSent: true) is { } own) return new WriteOutcome.Relay(own);
        if (await write.Needs.ExplainRefusalAsync() is { } unmet) problem = problem with { Detail = $"{problem.Detail}. {unmet.Detail}" };
        return write.Source != SiteSource.DefaultScope ? problem : problem with
        {
            Detail =
                $"{problem.Detail}. The request has no scope, and by default such resources are created at {string.Join(" & ", sites)}. "
                + "Use the scope 'here' to create it at this site only",
        };
    }
}
