using Cheops.Agent.Replication.Needs;
using Cheops.Agent.Replication.Probing;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Admit;

/// <summary>
/// Begins to look up what a write's resource needs at its sites. The look-ups run beside the other steps, and only a need without which
/// the service would refuse the write holds it up.
/// </summary>
internal sealed class LookUpNeeds(string site, WriteNeeds ofWrite, DryRuns dryRuns, NeedFinder finder) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Request.Mode != ScopeMode.Deep && WriteNeeds.MayExist(write);

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var sites = ofWrite.SitesOf(write);
        var needs = await ofWrite.OpenAsync(write, sites);
        if (needs.Count == 0) return null;

        needs.RemoveAll(need => need.IsOptional || NeedFinder.IsNumbered(need));
        var required = needs.FindAll(static need => need.IsRequired);
        needs.RemoveAll(required.Contains);

        // A dry run at each site shows what the service requires, unless the site does not know the kind at all.
        var isTried = required.Count > 0 && write.Operation.Kind == OperationKind.Create
            && await dryRuns.IsOfferedAsync(write.Operation) == true;
        var asked = required.FindAll(need => !isTried || need.Kind.Defines.Length > 0);
        var lookups = new NeedLookups(site, write, sites, ofWrite, finder);
        write.Needs = lookups;
        lookups.Begin(required, asked, needs);
        return null;
    }
}
