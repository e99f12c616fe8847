using System.Collections.Immutable;
using Cheops.Agent.Health;
using Cheops.Agent.Mesh;
using Cheops.Agent.Replication.Checking;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Status;

/// <summary>Finds the sites whose replicas do not follow, since they are removed or restricted. It asks no other site.</summary>
internal sealed class LeftOutReader(
    ReplicationContext context, GroupRegistry groups, ResourceIndex index, LeftOutSites leftOut, Func<IEnumerable<string>> goneSites)
{
    // An empty group may leave a site out for good. It stays empty meanwhile, since a create takes the site back or is refused.
    private static readonly TimeSpan EmptyFor = TimeSpan.FromMinutes(10);

    private readonly GroupExamples _own = new(context, index, EmptyFor);
    private readonly GroupExamples _ofOthers = new(context, index, EmptyFor);

    private IMesh Mesh => context.Mesh;

    private IEnumerable<string> Services => Mesh.Sites.Named(context.Site) is { } self ? self.Services.Keys.Union(self.Troubles.Keys) : [];

    /// <summary>A group's sites, as a scope.</summary>
    public static string NameOf(GroupView group) => group.Sites.IsEmpty
        ? group.Id.ToString()
        : string.Join(group.Operator == Operation.Mergeable ? " &~ " : " & ", group.Sites);

    public List<LeftOutVitals> Read(List<GroupView> views)
    {
        var own = views.Where(view => view.Sites.Contains(context.Site)).ToDictionary(static view => view.Id);
        return [.. OfThisSite(own), .. OfOthers(own)];
    }

    private List<LeftOutVitals> OfThisSite(Dictionary<GroupId, GroupView> views)
    {
        string[] services = Mesh.IsNarrowed() ? [.. Services.DefaultIfEmpty("")] : [""];
        var suspected = views.Values.Where(view => services.Any(service => WhyOut(view, service) is not null));
        var examples = _own.Find(
            suspected.Select(static view => view.Id),
            record => record.LocalIds.ContainsKey(context.Site) && WhyOut(views[record.Group], record.Key.Service) is not null);
        var found = examples.Select(one => WhyOut(views[one.Key], one.Value.Service)).OfType<LeftOutVitals>().ToList();
        if (leftOut.Warning.Text is not null) found.Add(new("", context.Site, Exclusion.Replaced));
        return found;
    }

    // A site that is down may never return, and one that is restricted is meant to stay out.
    private IEnumerable<LeftOutVitals> OfOthers(Dictionary<GroupId, GroupView> views)
    {
        var linked = leftOut.All().RemoveAll(one => !views.ContainsKey(one.Group) || !context.IsUp(one.Site)
            || Services.Any(service => Mesh.WhyNotAmong(service, one.Site, RemainingIn(views[one.Group])) is not null));
        var examples = _ofOthers.Find(linked.Select(static one => one.Group).Distinct(), static record => !record.IsTerminating);
        return linked.Where(one => examples.ContainsKey(one.Group)).Select(one => new LeftOutVitals(
            NameOf(views[one.Group]),
            one.Site,
            Mesh.Sites.Named(one.Site) is { HoldsReplicants: false, IsIdle: false } ? Exclusion.Replaced : Exclusion.Removed));
    }

    // Null when this site's replicas of a service follow the group.
    private LeftOutVitals? WhyOut(GroupView view, string service)
    {
        var (self, others) = (context.Site, RemainingIn(view).Remove(context.Site));
        var linked = others.RemoveAll(site => Mesh.Sites.Named(site) is null);

        // A site that the mesh has removed leaves its groups a moment later, or when they have a quorum.
        if (linked.IsEmpty && !others.IsEmpty && others.Except(goneSites()).Any()) return new(NameOf(view), self, Exclusion.OutOfMesh);
        if (Mesh.WhyNotAmong(service, self, linked) is not null
            && (view.IsRemoved || !GoesOn(service, [.. view.Sites.Where(site => site == self || linked.Contains(site))])))
        {
            return Mesh.WhyNotWriter(service, self, linked) is { } reason
                ? new(NameOf(view), self, Exclusion.Restricted, reason)
                : new(NameOf(view), self, Exclusion.Restricting);
        }

        return view.IsRemoved ? new(NameOf(view), self, Exclusion.Removed) : null;
    }

    private bool GoesOn(string service, ImmutableArray<string> sites) =>
        Mesh.Together(service, sites) is { Length: > 1 } together && together.Contains(context.Site);

    private ImmutableArray<string> RemainingIn(GroupView view) => groups.Find(view.Id)?.RemainingSites ?? [];
}
