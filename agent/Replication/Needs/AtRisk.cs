using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Api.Contracts;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Workflows;

namespace Cheops.Agent.Replication.Needs;

/// <summary>The resources of this site, replicas or its own, that were made with something of a site that is away now.</summary>
internal sealed class AtRisk(ReplicationContext context, ResourceIndex index, LoanBook loans)
{
    /// <summary>Their number at the last heartbeat.</summary>
    public int Count { get; private set; }

    /// <summary>The path of a loan or a borrower; its kind and id where those do not determine a path.</summary>
    public static string PathOf(ProfileSet profiles, string service, string resource, string id) =>
        profiles.For(service).Resources.GetValueOrDefault(resource) is { } kind
        && ResourcePaths.AboveReferent(kind, default, kind.UsualValues) is { } above ? $"{above}/{id}" : $"{resource}/{id}";

    public void Tick() => Count = loans.Any ? Find("").Count : 0;

    /// <summary>The response to <c>cheops replicants at-risk</c>.</summary>
    /// <param name="service">The borrowers' service; empty for all.</param>
    /// <param name="limit">The most borrowers that are listed.</param>
    public ApiAnswer List(string service, int limit)
    {
        var found = Find(service);
        var resources = found.Take(limit).Select(InfoOf);
        return ApiAnswer.Json(200, new AtRiskResponse { Site = context.Site, More = found.Count > limit, Resources = resources });
    }

    private BorrowerInfo InfoOf(List<Borrower> ofOne)
    {
        var first = ofOne[0];
        var path = PathOf(context.Profiles, first.Service, first.Resource, first.Id);
        return new()
        {
            Service = first.Service,
            Path = ReplicantAt(first.Service, path)?.Key.DisplayPath() ?? path,
            ReliesOn = ofOne.Select(one => new LoanInfo { Service = one.Loan.Service, Path = PathOf(one.Loan), Site = one.Loan.Site }),
        };
    }

    // One list for each borrower. What has got a replica here since is no loan any more.
    private List<List<Borrower>> Find(string service)
    {
        var (found, sites) = (new List<List<Borrower>>(), context.Mesh.Sites);
        foreach (var one in loans.All())
        {
            if ((service.Length > 0 && one.Service != service) || sites.Named(one.Loan.Site)?.State is SiteState.Up or SiteState.Draining)
                continue;
            if (ReplicantAt(one.Loan.Service, PathOf(one.Loan))?.LocalIds.ContainsKey(context.Site) == true) continue;
            if (found is [.., [var last, ..] ofLast] && last.Id == one.Id && last.Resource == one.Resource && last.Service == one.Service)
                ofLast.Add(one);
            else found.Add([one]);
        }

        return found;
    }

    private string PathOf(Loan loan) => PathOf(context.Profiles, loan.Service, loan.Resource, loan.Id);

    private Proto.Operations.ReplicantRecord? ReplicantAt(string service, string path) =>
        index.Any ? index.Find(service, Encoding.ASCII.GetBytes(path))?.Record : null;
}
