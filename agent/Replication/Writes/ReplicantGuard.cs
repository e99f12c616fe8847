using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Instance;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Steps;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Operations;
using Cheops.Proto.Problems;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Writes;

/// <summary>
/// Keeps a write from changing one replica alone in silence. A write of a replica whose path is not known is refused. A write below a
/// replicant, or of a whole collection that no profile describes, gets a warning that names the replicants' sites.
/// </summary>
/// <remarks>
/// A path below a replicant may be an action, a search, or a collection with the site's own resources. Only the first should reach all
/// sites, and nothing but a profile or the scope tells them apart.
/// </remarks>
internal sealed class ReplicantGuard(WriteParts parts) : IWriteGuard
{
    private readonly string _site = parts.Context.Site;

    /// <inheritdoc/>
    public bool MayApply(in PlannedRequest request, Plan plan)
    {
        // Another site's agent examines what is sent there.
        if (!parts.Index.Any || plan is SitePlan { IsLocal: false } || RequestPlanner.IsRead(request.Exchange.Request)) return false;
        return parts.Index.Store.MayHaveUncertain(request.Service) || parts.Index.MayBeNested(request.Service, request.Exchange.Path)
            || MovesAndLocks.HasDestination(request.Exchange.Request) || !CollectionOfBatch(request).IsEmpty;
    }

    /// <inheritdoc/>
    public async ValueTask<(Plan Plan, Problem? Refusal)> CheckAsync(PlannedRequest request, Plan plan)
    {
        await Scheduling.Yield();
        if (plan is not AllPlan && new MovesAndLocks(parts.Index).WhyNotHereAlone(request) is { } refusal) return (plan, refusal);
        if (plan is not AllPlan) WarnOfBatch(request);
        var named = (plan as AllPlan)?.Replicant;
        if (RequestShape.Of(request, named).Shape is not { Kind: not null } shape) return (plan, null);

        // Such a create is made at the parent's sites.
        var isPart = shape is { Resource.IsOfParent: true, MetaId: "" };
        if (isPart && plan is SpreadPlan && AtParent(request, plan) is { } atParent) return (atParent, null);
        if (named is null && !(isPart && (request.MayBeElsewhere || plan is SpreadPlan))) WarnOfOthers(request, plan, shape.Resource);

        var (problem, isOwn) = await CheckPathAsync(request, shape, named?.Record);
        return (isOwn ? new SitePlan(_site, IsLocal: true) : plan, problem);
    }

    // Null unless the parent is a replicant. A scope that lacks some of its sites gets the usual warning.
    private AllPlan? AtParent(in PlannedRequest request, Plan plan)
    {
        if (parts.Index.FindParent(request.Service, request.Exchange.Path) is not { } parent) return null;
        if (parent.Sites.All(Composition.SitesOf(plan).Contains))
            return new AllPlan(parent.Operator, [.. parent.Sites.Select(site => new SitePlan(site, site == _site))]);
        WarnOfOthers(request, plan, request.Profile.Paths.Match(request.Exchange.Path).Resource!);
        return null;
    }

    // A path in the place of an item that the profile keeps from replication may change any item of that collection. Empty for others.
    private static ReadOnlySpan<byte> CollectionOfBatch(in PlannedRequest request)
    {
        var path = request.Exchange.Path.TrimEnd((byte)'/');
        if (request.Profile.Paths.Match(path) is not { Kind: PathKind.Collection, Resource.Instead.Length: > 0 }) return default;
        var above = path[..path.LastIndexOf((byte)'/')];
        return request.Profile.Paths.Match(above).Kind == PathKind.Collection ? above : default;
    }

    private void WarnOfBatch(in PlannedRequest request)
    {
        var collection = CollectionOfBatch(request);
        if (collection.IsEmpty || !parts.Index.ListCollection(request.Service, collection).Any(member => member.Sites.Length > 1)) return;
        var instead = request.Profile.Paths.Match(request.Exchange.Path).Resource!.Instead;
        var text = $"{Encoding.ASCII.GetString(collection)} has replicants, and this request reaches {_site} alone: {instead}";
        request.Exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(_site, text));
    }

    private void WarnOfOthers(PlannedRequest request, Plan plan, ResourceProfile resource)
    {
        var (exchange, service) = (request.Exchange, request.Service);
        var reached = plan is AllPlan all ? ReplicaSites.Of(all, parts.Context.Mesh.Sites) : [_site];

        // A described resource is below its direct parent alone. An existing part that is no replicant is this site's own.
        var above = resource switch
        {
            { Collection.IsConvention: true } => parts.Index.FindAbove(service, exchange.Path),
            { IsOfParent: true } when exchange.Request.Method != HttpMethod.Post => null,
            { IsOfParent: false, IsItemBeside: true } => null,
            _ => parts.Index.FindParent(service, exchange.Path),
        };
        if (above is not null && MissesSites([above]))
        {
            var advice = resource.Collection.IsConvention ? ", or describe that kind in a profile"
                : resource.IsOfParent ? ""
                : $", or give {resource.Name} \"belongsTo\": \"parent\" in a profile";
            Warn("this request is below a replicant, and does not reach all of its sites. "
                + $"Give it the scope {string.Join(" & ", above.Sites)}{advice}");
        }
        else if (resource.Collection.IsConvention && exchange.Request.Method != HttpMethod.Post
            && parts.Index.MayBeCollection(service, exchange.Path)
            && parts.Index.ListCollection(service, exchange.Path) is var members && MissesSites(members))
        {
            var sites = string.Join(", ", members.SelectMany(member => member.Sites).Distinct().Order(StringComparer.Ordinal));
            Warn($"the collection has replicants at {sites}, and this request does not reach all of them. "
                + $"Send one for each, or put \"collection\": \"{Encoding.ASCII.GetString(exchange.Path)}\" into a profile");
        }

        bool MissesSites(ImmutableArray<Replicant> replicants) => replicants.Any(replicant => replicant.Sites.Except(reached).Any());

        void Warn(string text) => exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(_site, text));
    }

    // IsOwn says that the path only looks like that of a replica, and has a resource of this site's own.
    private async Task<(Problem? Problem, bool IsOwn)> CheckPathAsync(PlannedRequest request, RequestShape shape, ReplicantRecord? named)
    {
        var (store, service) = (parts.Index.Store, request.Service);
        var path = Encoding.ASCII.GetString(request.Exchange.Path).TrimEnd('/');
        if (named is not null)
        {
            if (!IsShared(named)) return default;
            var isLost = named.LocalIds.Keys.Any(site => named.AddressAt(site)?.Kind == AddressKind.Unknown);
            if (named.AddressAt(_site) is not { IsUncertain: true } here) return (isLost ? Refusal(named, null, null) : null, false);
            var item = await ReadAsync(request, named.Key, shape, named.Key.ItemPath(here.Id));
            var id = item is { Status: 200 } ? PathCandidates.IdIn(shape.Resource, item.Body.Span) : null;
            var isAnother = id is not null && id != here.Id;
            var isByLocalId = !path.Split('/').Contains(Uri.EscapeDataString(named.Key.MetaId));
            if (isAnother && isByLocalId && !NamesSites(request)) return (null, true);
            return (isLost || isAnother || item is { Status: 404 or 410 } ? Refusal(named, null, null) : null, false);
        }

        var segments = path.Split('/');
        for (var at = segments.Length - 1; at > 0; at--)
        {
            if (IdShape.IsUnique(segments[at]) && store.UncertainById(service, segments[at]) is { } known && IsShared(known)
                && string.Join('/', segments[..at]) is var above && parts.Instance.Ids.MetaPathOf(known.Key, above) != known.Key.Collection)
            {
                var field = known.AddressAt(_site) is { Kind: AddressKind.Unknown, Detail: not "" and var name } ? name : "id";
                return (Refusal(known, above, field), false);
            }
        }

        // The path may have any of a replica's fields in place of its id, so only the resource itself shows whether it is one.
        if (shape.MetaId.Length == 0) return default;
        var key = new ReplicantKey(service, shape.Collection, shape.MetaId);
        var collection = parts.Instance.Ids.MetaPathOf(key, key.Collection);
        return store.MayHaveUncertain(service, collection)
            && await ReadAsync(request, key, shape, key.ItemPath()) is { Status: 200 } read
            && PathCandidates.IdIn(shape.Resource, read.Body.Span) is { } found
            && store.ByLocalId(service, collection, Encoding.UTF8.GetBytes(found)) is { } record
            && record.AddressAt(_site) is { IsUncertain: true } && IsShared(record)
                ? (Refusal(record, record.Key.Collection, PathCandidates.MemberWith(read.Body, shape.MetaId)), false)
                : default;
    }

    private static bool NamesSites(in PlannedRequest request) =>
        request.Workflow?.Scope.LocationOf(request.Service, addressed: true) is not null;

    // A replicant that was taken from all other sites is changed like a resource of this site's own.
    private bool IsShared(ReplicantRecord record) => parts.Groups.SitesOf(record.Group).Any(site => site != _site);

    private async Task<BufferedResponse?> ReadAsync(PlannedRequest request, ReplicantKey key, RequestShape shape, string path)
    {
        var reader = parts.Instance.Operations.Read(Principal.ClientOf(request, [_site], parts.Credentials), key, shape.Resource.Name);
        var target = request.Exchange.Path.EndsWith("/"u8) ? $"{path}/" : path;
        return (await parts.Instance.Reader.GetAsync(reader, target, ReadOptions.None, parts.Context.Closing)).Response;
    }

    private Problem Refusal(ReplicantRecord record, string? aboveItem, string? idField)
    {
        var (key, sites) = (record.Key, parts.Groups.SitesOf(record.Group));
        return ReplicationProblems.NotReplicable(
            $"the resource was made at {string.Join(" & ", sites)}, and its path at each site is not known. Nothing was changed. "
            + $"For new resources, put {ProfileAdvice.ItemLine(key.Collection, aboveItem, idField)} into a profile of {key.Service}. "
            + $"To change this one site by site, say 'cheops replicants remove-site {key.DisplayPath()} SITE --keep-replica' "
            + "for all sites but one");
    }
}
