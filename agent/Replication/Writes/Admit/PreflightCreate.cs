using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Reconciliation;
using Cheops.Agent.Replication.Writes.Context;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Refuses a create for all sites when one of them would refuse it. A resource that has its name at another site and is equal is no
/// reason: it becomes the replica there.
/// </summary>
internal sealed class PreflightCreate(Preflight preflight, DryRuns dryRuns, Reconciler reconciler) : IWriteStep
{
    /// <inheritdoc/>
    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var sites = write.Group.Sites;

        // An existing resource is adopted only under an explicit scope. A default scope must never turn one into a replicant.
        // Where no read gives all of a resource, equal fields do not make two of them equal.
        var adoptsEqual = write.Operation.Replicant.MetaId.Length > 0 && write.NamesSites && write.Policy.MayAdoptEqual(write)
            && write.Shape.Resource.Copy.Refused.Length == 0 && write.Group.MembersLacking(PeerFeature.Adoption).Length == 0;
        if (adoptsEqual) write.Operation = write.Operation.With(NameConflictPolicy.AdoptIfEqual);

        if (write.Policy.IsLocalFirst || write.Operation.IsOptimistic()) return null;
        if (await preflight.AskAsync(write.Operation, sites) is not { } refusal) return null;
        var problem = adoptsEqual && refusal is { Status: 409, HasAnotherId: false }
            ? await reconciler.WhyNotEqualAsync(write.Operation, sites)
            : ReplicationProblems.RefusedInPreflight(refusal);
        if (problem is null) return null;

        // If this site's service would refuse too, the client gets the application's own words.
        if (await dryRuns.FindRefusalAsync(write.Operation, asSent: true) is { } own) return new WriteOutcome.Relay(own);
        if ((write.Explain?.Invoke() ?? write.Unmet) is { } lookup && await lookup is { } unmet)
            problem = problem with { Detail = $"{problem.Detail}. {unmet.Detail}" };
        return write.Source != SiteSource.DefaultScope ? problem : problem with
        {
            Detail = $"{problem.Detail}. The request has no scope, and by default such things are made at {string.Join(" & ", sites)}: "
                + "with the scope 'here' it is made here alone",
        };
    }
}
