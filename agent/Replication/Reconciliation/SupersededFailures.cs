using System.Collections.Immutable;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Reconciliation;

/// <summary>An operation that a site has refused is void once the site has the current state.</summary>
internal static class SupersededFailures
{
    /// <summary>Gives up some operations at those of some sites where they have failed.</summary>
    public static async Task SkipAsync(
        ISiteGroup group, ImmutableArray<OperationView> failed, ImmutableArray<string> sites, CancellationToken cancellation)
    {
        foreach (var operation in failed)
        {
            foreach (var site in sites.Where(site => operation.StepAt(site) == SiteStep.Failed))
                await group.ResolveAsync(new(operation.Id, site, Resolve.Skip) { IsSuperseded = true }, cancellation);
        }
    }
}
