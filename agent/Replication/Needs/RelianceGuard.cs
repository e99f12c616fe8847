using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Workflows;
using Cheops.Proto;
using Cheops.Proto.Problems;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Needs;

/// <summary>
/// Warns of a deletion that takes something away from a resource at another site than the client's: from a replica there, or from what
/// that site has made with a loan. It refuses nothing. A resource is named only to a user who can read it.
/// </summary>
/// <param name="context">The site.</param>
/// <param name="index">Has what the replicants rely on.</param>
/// <param name="lent">What other sites have borrowed.</param>
/// <param name="before">Examines each write first.</param>
/// <remarks>
/// It knows only this site's replicas that have changed since 0.2.0, and borrowers at sites of 0.2.0 or later. The deletion of a collection
/// or a container gets no warning.
/// </remarks>
internal sealed class RelianceGuard(
    ReplicationContext context, ResourceIndex index, LoanBook lent, SiteClient siteClient, IWriteGuard before)
    : IWriteGuard
{
    /// <summary>Most resources that the warnings of one deletion name.</summary>
    private const int ReliantsNamedMax = 4;

    private static readonly CallLimits Limits = new(Bounds.OperationResponseSizeMax, Timeouts.ReliantReadMs);

    private readonly string _site = context.Site;

    /// <inheritdoc/>
    public bool MayApply(in PlannedRequest request, Plan plan) => before.MayApply(request, plan) || MayBeReliedOn(request, plan);

    /// <inheritdoc/>
    public async ValueTask<(Plan Plan, Problem? Refusal)> CheckAsync(PlannedRequest request, Plan plan)
    {
        var admitted = before.MayApply(request, plan) ? await before.CheckAsync(request, plan) : (Plan: plan, Refusal: null);
        if (admitted.Refusal is not null || !MayBeReliedOn(request, admitted.Plan)) return admitted;
        await Scheduling.Yield();

        var (reliants, deleted) = (FindReliants(request, admitted.Plan), NameOf(request));
        var named = reliants.GetRange(0, Math.Min(reliants.Count, ReliantsNamedMax));
        var warned = new HashSet<string>();
        foreach (var subject in await Task.WhenAll(named.ConvertAll(one => DescribeAsync(request, one))))
        {
            if (subject is not null) Warn($"{subject} depends on {deleted}, and may fail without it");
        }

        if (reliants.Count > named.Count) Warn($"{deleted} is a dependency of {reliants.Count - named.Count} more at other sites");
        return admitted;

        void Warn(string text)
        {
            if (warned.Add(text)) request.Exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Unattributed(text));
        }
    }

    private static string NameOf(in PlannedRequest request)
    {
        var match = request.Match;
        return $"{match.Resource!.Name}/{Uri.UnescapeDataString(Encoding.ASCII.GetString(match.Id))}";
    }

    // Another site's agent examines what is sent there.
    private bool MayBeReliedOn(in PlannedRequest request, Plan plan)
    {
        var (service, exchange) = (request.Service, request.Exchange);
        if (exchange.Request.Method != HttpMethod.Delete || (!index.Any && !lent.Any) || !Companions.Has(plan, _site)) return false;
        if (request.Match is not { Kind: PathKind.Item } match) return false;
        return index.Store.Reliances.MayBeReliedOn(service, exchange.Path)
            || (index.Store.HasAny(service) && index.MayName(service, exchange.Path))
            || (lent.Any && lent.With(service, match.Resource!.Name, Encoding.ASCII.GetString(match.Id)).Count > 0);
    }

    private List<Reliant> FindReliants(in PlannedRequest request, Plan plan)
    {
        var (service, exchange, found) = (request.Service, request.Exchange, new List<Reliant>());
        var entry = Via.Hops(ForeignUsers.ViaOf(request)) is [var first, ..] ? Via.SiteOf(first) : _site;
        var replicant = index.Find(service, exchange.Path);
        ImmutableArray<string> losing = plan is SitePlan || replicant is null ? [_site] : replicant.Sites;
        foreach (var record in index.Store.Reliances.On(service, Encoding.ASCII.GetString(exchange.Path)))
        {
            var sites = index.ToReplicant(record).Sites.RemoveAll(site => !losing.Contains(site));
            if (!record.IsTerminating && sites.Any(site => site != entry))
                found.Add(new(record.Key.Service, record.Key.ItemPath(), sites, _site));
        }

        // Other sites know a replicant by its meta-id.
        var match = request.Match;
        var id = replicant is null ? Encoding.ASCII.GetString(match.Id) : Uri.EscapeDataString(replicant.MetaId);
        foreach (var one in lent.With(service, match.Resource!.Name, id))
        {
            if (context.Mesh.Sites.Named(one.Loan.Site) is { Name: var site })
                found.Add(new(one.Service, AtRisk.PathOf(context.Profiles, one.Service, one.Resource, one.Id), [site], site));
        }

        return found;
    }

    // The read has the user's credential, so it goes only to a site that may change the deleted resource itself. Null when the
    // resource is gone: a service that is told its users refuses them with 403, and hides nothing behind a 404.
    private async Task<string?> DescribeAsync(PlannedRequest request, Reliant reliant)
    {
        var (profile, path) = (context.Profiles.For(reliant.Service), Encoding.ASCII.GetBytes(reliant.Path));
        var (kind, sites) = (profile.Paths.Match(path).Resource, NeedFinding.Names(reliant.Sites));
        var unnamed = $"a resource at {sites} that could not be read with your credentials";
        if (kind is null || context.Mesh.GrantTo(reliant.ReadAt).Of(request.Service) < Access.Write) return unnamed;

        var reader = new PlannedRequest { Exchange = request.Exchange, Service = reliant.Service, Profile = profile, User = request.User };
        using var read = new OwnedCall(await ReadAsync(reader, reliant.ReadAt, path));
        if (read.Status == 404 && profile.Identity == IdentityRule.FrontProxy) return null;
        if (read.Status != 200) return unnamed;
        try
        {
            var body = (await read.Take().KeepAnswerAsync(Limits)).Body;
            var id = (kind.Id is { } field ? JsonFields.Read(field, body.Span) : null) ?? reliant.Path.Split('/')[^1];
            var name = kind.NaturalKey is [var key, ..] ? JsonFields.Read(key, body.Span) : null;
            return $"{kind.Name}/{id}{(string.IsNullOrEmpty(name) || name == id ? "" : $" ({name})")} at {sites}";
        }
        catch (IOException)
        {
            return unnamed;
        }
    }

    // Some services have a slash at the end of each path.
    private async Task<Call> ReadAsync(PlannedRequest reader, string site, byte[] path)
    {
        using (var read = new OwnedCall(await siteClient.AskAsync(reader, site, new Question(path) { TimeMaxMs = Limits.TimeMaxMs })))
        {
            if (read.Status is not (301 or 307 or 308)) return read.Take();
        }

        return await siteClient.AskAsync(reader, site, new Question((byte[])[.. path, (byte)'/']) { TimeMaxMs = Limits.TimeMaxMs });
    }

    /// <summary>A resource that relies on the deleted one at some sites, and where it can be read.</summary>
    private sealed class Reliant(string service, string path, ImmutableArray<string> sites, string readAt)
    {
        public string Service => service;

        public string Path => path;

        public ImmutableArray<string> Sites => sites;

        public string ReadAt => readAt;
    }
}
