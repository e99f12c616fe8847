using System.Text;
using Cheops.Agent.Planning;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Capture;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Translation.Changes;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Replication.Writes.Place;

/// <summary>
/// Finds the sites of a create without a scope: those of the replicant that it replaces or is a part of, else those of a replicant of its
/// name that was deleted a moment ago, else those of the default scope. Without any, the create concerns this site alone.
/// </summary>
internal sealed class ResolveSites(
    string site,
    ResourceIndex index,
    GroupRegistry groups,
    RecentDeletions deletions,
    OperatorPolicies policies,
    OperationCapture capture) : IWriteStep
{
    public bool AppliesTo(WriteContext write) => write.Source == SiteSource.Unresolved;

    public async ValueTask<WriteOutcome?> RunAsync(WriteContext write)
    {
        var key = write.Operation.Replicant;
        write.NameAddress = deletions.NameAddressOfCreate(write);
        if (ReplacedBy(write) is { } replaced)
        {
            write.Place(SiteSource.Replaced, groups.SitesOf(replaced.Group), policies.Of((ReplicationOperator)replaced.Operator), site);
        }
        else if (OwnerOf(write) is { } owner)
        {
            write.PlaceWith(owner, groups.SitesOf(owner.Group), policies.Of((ReplicationOperator)owner.Operator), site);
        }
        else if (deletions.Find(key, write.NameAddress) is { } deleted)
        {
            write.Place(SiteSource.RecentDeletion, deleted.Sites, policies.Of((ReplicationOperator)deleted.Operator), site);
            var name = write.NameAddress is null ? key.MetaId : "the resource of this name";
            var formerSites =
                string.Join($" {ScopePrinter.PrintOperator(write.Policy.Needs is null ? default : write.Policy.Operator)} ", deleted.Sites);
            write.Warn(site, $"{name} was at {formerSites} until it was deleted a moment ago, and is created there again");
        }
        else
        {
            var (plan, problem) = write.Unplanned is { Place: { } place, Defaults: var defaults }
                ? defaults.PlanFor(write.Request, place, key.MetaId)
                : default;
            if (problem is not null) return problem;
            if (plan is null) return new WriteOutcome.RunLocally();
            var sites = Composition.SitesOf(plan).Sort(StringComparer.Ordinal);
            write.Place(SiteSource.DefaultScope, sites, policies.Of(plan.Operator), site);
        }

        await capture.ReissueAsync(write, write.Sites);
        return null;
    }

    // A service that creates by a PUT to the collection changes its resources in the same way.
    private ReplicantRecord? ReplacedBy(WriteContext write) =>
        write is { Shape.Resource.IsCreatedByPut: true, Operation.Replicant: { MetaId.Length: > 0 } key }
        && index.Find(key) is { IsTerminating: false } record && record.LocalIds.ContainsKey(site)
            ? record
            : null;

    // The captured body has meta-ids.
    private ReplicantRecord? OwnerOf(WriteContext write) => RequestReferences.Of(write.Request.Profile, write.Operation).Wholes()
        .Select(whole => index.FindByMetaId(whole.Service, Encoding.ASCII.GetBytes(whole.Path)))
        .FirstOrDefault(record => record is not null)
        ?? (write.Shape.Resource.IsOfParent ? index.FindParent(write.Request.Service, write.Request.Exchange.Path)?.Record : null);
}
