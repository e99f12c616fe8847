using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Replication.Index;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Replication.Writes.Route;
using Cheops.Agent.Requests;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Replication.Writes.Guard;

/// <summary>
/// Keeps a write from changing one replica alone in silence. Another spelling of a replicant's path becomes its own
/// (<see cref="PathSpellings"/>). So does a path with a second id, and a write by any other path of a replica is refused
/// (<see cref="UnknownPaths"/>). A write below a replicant, a batch, and a write of a whole collection that reaches one site get a warning.
/// </summary>
/// <remarks>
/// A path below a replicant may be an action, a search, or a collection with the site's own resources. Only the first should reach all
/// sites, and nothing but a profile or the scope tells them apart. The exception is <see cref="OperatorPolicy.GuessesActions"/>.
/// </remarks>
internal sealed class ReplicantGuard(WriteParts parts) : IWriteGuard
{
    private readonly string _site = parts.Context.Site;
    private readonly PathSpellings _spellings = new(parts);
    private readonly UnknownPaths _unknown = new(parts);

    /// <inheritdoc/>
    public bool MayApply(in PlannedRequest request, Plan plan)
    {
        // Another site's agent examines what is sent there.
        if (!parts.Index.Any || plan is SitePlan { IsLocal: false } || RequestPlanner.IsRead(request.Exchange.Request)) return false;
        return parts.Index.Store.MayHaveUncertain(request.Service) || parts.Index.MayBeNested(request.Service, request.Exchange.Path)
            || MovesAndLocks.HasDestination(request.Exchange.Request) || (plan is not AllPlan && !CollectionOfBatch(request).IsEmpty)
            || MayBeOtherPath(request, plan) || WritesCollectionHereAlone(request, plan);
    }

    /// <inheritdoc/>
    public async ValueTask<(Plan Plan, Problem? Refusal)> CheckAsync(PlannedRequest request, Plan plan)
    {
        await Scheduling.Yield();
        Problem? refusal = null;
        if (MayBeOtherPath(request, plan)) (plan, refusal) = await CheckSpellingAsync(request, plan);
        if (refusal is null && plan is not AllPlan)
            refusal = new MovesAndLocks(parts.Index).WhyNotHereAlone(request) ?? await CheckBatchAsync(request);
        if (refusal is not null) return (plan, refusal);
        WarnOfCollectionWrite(request, plan);

        var named = (plan as AllPlan)?.Replicant;
        if (RequestShape.Of(request, named).Shape is not { Kind: not null } shape) return (plan, null);

        // Such a create is made at the parent's sites.
        var isPart = shape is { Resource.IsOfParent: true, MetaId: "" };
        if (isPart && plan is SpreadPlan && AtParent(request, plan) is { } atParent) return (atParent, null);
        if (SubjectOfAction(request, shape) is { } subject) plan = AtSitesOf(subject);
        if (named is null && !(isPart && (request.MayBeElsewhere || plan is SpreadPlan))) WarnOfOthers(request, plan, shape.Resource);
        var (problem, isOwn) = named?.Record is { } record ? await _unknown.CheckAsync(request, shape, record) : default;
        return (isOwn ? new SitePlan(_site, IsLocal: true) : plan, problem);
    }

    // A path that spells a replicant's in another way, or has its second id, gets that replicant's plan.
    private async ValueTask<(Plan Plan, Problem? Refusal)> CheckSpellingAsync(PlannedRequest request, Plan plan)
    {
        var exchange = request.Exchange;
        parts.Index.Store.Hints.Complete(parts.Index.Store);
        if (request.Match.Kind == PathKind.None && _unknown.WhyNotUndescribed(request) is { } undescribed) return (plan, undescribed);
        var (refusal, isRespelled) = await _spellings.RespellAsync(request) is var isSpelling and not false
            ? (null, isSpelling == true)
            : await _unknown.ResolveAsync(request, namesSeveralSites: plan is AllPlan);
        if (!isRespelled || parts.Index.Find(request.Service, exchange.ResourcePath) is not { } respelled) return (plan, refusal);
        return WhyNotRespelled(request, plan, respelled) is { } elsewhere
            ? (plan, elsewhere)
            : (AtSitesOf(respelled) with { Replicant = respelled }, null);
    }

    // A batch only gets a warning. The error is that of a body which cannot be read.
    private async ValueTask<Problem?> CheckBatchAsync(PlannedRequest request)
    {
        if (CollectionOfBatch(request).IsEmpty) return null;
        var exchange = request.Exchange;
        try
        {
            var isGuess = request.Match.Kind == PathKind.Convention;
            var body = isGuess ? await exchange.PeekBodyAsync(Bounds.BodyMemorySizeMax) : Absent.Bytes;

            // A late body arrives on a socket thread, and the index may read the disk.
            await Scheduling.Yield();
            WarnOfBatch(request, body);
            return null;
        }
        catch (HttpRefusalException refused)
        {
            return ReplicationProblems.BadBody(refused);
        }
        catch (IOException)
        {
            exchange.NoteClientGone();
            return CallProblems.Lost();
        }
    }

    // For a deletion without a scope, CollectionRequests deletes the replicants at all their sites.
    private static bool WritesCollectionHereAlone(in PlannedRequest request, Plan plan) =>
        plan is SitePlan && request.Match.Kind == PathKind.Collection && request.Exchange.Request.Method switch
        {
            HttpMethod.Delete => !request.MayBeElsewhere,
            HttpMethod.Patch or HttpMethod.Put => !OperationRules.IsPost(request.Match, request.Exchange.Request.MethodBytes),
            _ => false,
        }
        && !request.Profile.IsOfSite(request.User?.Name) && !RequestShape.IsDryRun(request, request.Match);

    private void WarnOfCollectionWrite(in PlannedRequest request, Plan plan)
    {
        if (!WritesCollectionHereAlone(request, plan)) return;
        var isDeletion = request.Exchange.Request.Method == HttpMethod.Delete;
        var others = parts.Index.ListCollection(request.Service, request.Exchange.ResourcePath, withNested: isDeletion)
            .SelectMany(static member => member.Sites).Where(site => site != _site).Distinct().Order(StringComparer.Ordinal).ToList();
        if (others.Count == 0) return;

        var text = $"the collection has replicants that are also at {string.Join(", ", others)}, but this request " + (isDeletion
            ? $"deletes only at {_site}. Run 'cheops replicants check' to see the replicas that differ now"
            : $"changes only {_site}. Send one request for each replicant");
        request.Exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Of(_site, text));
    }

    private bool MayBeOtherPath(in PlannedRequest request, Plan plan) =>
        plan is not AllPlan { Replicant: not null }
        && (parts.Index.Store.Hints.MayHaveAny || _unknown.MayApply(request) || PathSpellings.MayBeUnusual(request.Exchange.ResourcePath))
        && !AboutFinder.OnlyReads(request.Exchange, request.Profile);

    // The request was planned, and its user established, for another resource. That holds only where all replicas are meant anyway.
    private static Problem? WhyNotRespelled(in PlannedRequest request, Plan plan, Replicant replicant) =>
        (request.MayBeElsewhere && request.Profile.Identity != IdentityRule.FrontProxy)
        || (plan is AllPlan && Composition.Means(plan, replicant.Sites))
            ? null
            : ReplicationProblems.NotReplicable(
                $"the path is another spelling of {Encoding.ASCII.GetString(request.Exchange.ResourcePath)}, which is replicated at "
                + $"{string.Join(" & ", replicant.Sites)}. Nothing was changed: use that path, and name these sites or none");

    // The replicant on which an undescribed POST is taken for an action. A front proxy's user is established with the plan, and that
    // was for this site alone.
    private Replicant? SubjectOfAction(in PlannedRequest request, RequestShape shape) =>
        request is { MayBeElsewhere: true, Profile.Identity: not IdentityRule.FrontProxy }
        && shape is { Resource.Collection.IsConvention: true, MetaId: "" }
        && parts.Index.FindParent(request.Service, request.Exchange.Path) is { } parent && parts.Policies.Of(parent.Operator).GuessesActions
            ? parent
            : null;

    private AllPlan AtSitesOf(Replicant replicant) =>
        new(replicant.Operator, [.. replicant.Sites.Select(site => new SitePlan(site, site == _site))]);

    // Null unless the parent is a replicant. A scope that lacks some of its sites gets the usual warning.
    private AllPlan? AtParent(in PlannedRequest request, Plan plan)
    {
        if (parts.Index.FindParent(request.Service, request.Exchange.Path) is not { } parent) return null;
        if (parent.Sites.All(Composition.SitesOf(plan).Contains)) return AtSitesOf(parent);
        WarnOfOthers(request, plan, request.Match.Resource!);
        return null;
    }

    // A request to a word in the place of an item may change any item of that collection: if the profile keeps it from replication, or
    // if no profile describes it and it posts JSON. So may such a POST to the collection itself. Empty for others.
    private ReadOnlySpan<byte> CollectionOfBatch(in PlannedRequest request)
    {
        var (head, paths) = (request.Exchange.Request, request.Profile.Paths);
        var path = request.Exchange.Path.TrimEnd((byte)'/');
        var above = path[..Math.Max(0, path.LastIndexOf((byte)'/'))];
        var postsJson = head.Method == HttpMethod.Post
            && head.TryGet(KnownField.ContentType, out var type) && head.Value(type).IndexOf("json"u8) >= 0;
        if (postsJson && paths.Match(path).Kind == PathKind.Convention && parts.Index.Store.IsCollection(request.Service, path))
            return path;
        var isBatch = paths.Match(path) switch
        {
            { Kind: PathKind.Collection, Resource.Instead.Length: > 0 } => paths.Match(above).Kind == PathKind.Collection,
            { Kind: PathKind.Convention } match => postsJson
                && parts.Index.Store.IsCollection(request.Service, above) && IdShape.Of(Encoding.ASCII.GetString(match.Id)) == IdKind.Name,
            _ => false,
        };
        return isBatch ? above : default;
    }

    // Without a profile the request may as well be a search or a create, so its body must name a replicant, or be too large to tell.
    private void WarnOfBatch(in PlannedRequest request, ReadOnlyMemory<byte>? body)
    {
        var (service, collection) = (request.Service, Encoding.ASCII.GetString(CollectionOfBatch(request)));
        var resource = request.Match.Resource!;
        var mayChangeReplica = collection.Length == request.Exchange.Path.TrimEnd((byte)'/').Length
            ? PathCandidates.IdInRequest(resource, body.GetValueOrDefault().Span) is { } id && IsReplica(id)
            : body is { Length: <= Bounds.BodyMemorySizeMax } whole ? PathCandidates.ValuesIn(whole.Span).Any(IsReplica)
            : parts.Index.ListCollection(service, CollectionOfBatch(request)).Any(member => parts.IsShared(member.Record!));
        if (!mayChangeReplica) return;

        var instead = resource.Instead;
        var text = $"{collection} has replicants, and this request reaches {_site} alone: "
            + (instead.Length > 0 ? instead : "if it changes any of them, send one request for each to its own path");
        request.Exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Of(_site, text));

        bool IsReplica(string id) =>
            parts.Index.Store.AtItem(service, IndexKeys.ItemPath(new(service, collection, id), id)) is { } record
            && parts.IsSharedHere(record);
    }

    // The replicants that a write of an undescribed path may change. A deletion may take all that is below its path.
    private ImmutableArray<Replicant> MembersAt(in PlannedRequest request)
    {
        var (service, method, index) = (request.Service, request.Exchange.Request.Method, parts.Index);
        var path = request.Exchange.Path;
        var isDeep = method == HttpMethod.Delete && index.Store.Hints.Collections.HasBelow(service, index.AddressOf(service, path));
        return method != HttpMethod.Post && (isDeep || index.MayBeCollection(service, path))
            ? index.ListCollection(service, path, withNested: isDeep)
            : [];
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
            var scope = parts.Policies.Of(above.Operator).HasUnlistedSites ? "of its fleet" : string.Join(" & ", above.Sites);
            Warn($"this request is below a replicant, and does not reach all of its sites. Give it the scope {scope}{advice}");
        }
        else if (resource.Collection.IsConvention && MembersAt(request) is var members && MissesSites(members))
        {
            var sites = string.Join(", ", members.SelectMany(member => member.Sites).Distinct().Order(StringComparer.Ordinal));
            var advice = exchange.Request.Method == HttpMethod.Delete
                ? $", or put \"collection\": \"{Encoding.ASCII.GetString(exchange.Path)}\" into a profile"
                : "";
            Warn(
                $"the collection has replicants at {sites}, and this request does not reach all of them. Send one request for each "
                + $"replicant{advice}");
        }

        bool MissesSites(ImmutableArray<Replicant> replicants) => replicants.Any(replicant => replicant.Sites.Except(reached).Any()
            || (parts.Policies.Of(replicant.Operator).HasUnlistedSites && (plan as AllPlan)?.Operator != replicant.Operator));

        void Warn(string text) => exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Of(_site, text));
    }
}
