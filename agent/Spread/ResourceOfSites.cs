using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Translation.Shares;
using Cheops.Agent.Translation.Text;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>
/// Finds one resource at several sites: the own site's, else the nearest that has it. A read is told who else has one of that name; a
/// change is refused then, since nobody knows which is meant.
/// </summary>
internal sealed class ResourceOfSites(string site, SiteClient siteClient, IReplicantIndex replicants, ICollaboration? replicated = null)
{
    /// <summary>Answers the request, unless none of the sites has the resource and there are alternatives.</summary>
    /// <param name="request">The request.</param>
    /// <param name="sites">The sites.</param>
    /// <param name="make">Answers a request that makes or deletes the resource, where none has it; null for the first site.</param>
    /// <param name="parent">The path of the resource below which the request acts (<see cref="ParentOf"/>); null for none.</param>
    public async Task<bool> TryAsync(PlannedRequest request, SitesAsked sites, Func<ValueTask>? make = null, byte[]? parent = null)
    {
        var exchange = request.Exchange;
        var path = parent ?? exchange.ResourcePath.ToArray();
        var isRead = RequestPlanner.IsRead(exchange, request.Profile);
        var match = request.Profile.Paths.Match(path);
        var isDivisible = match.Resource is { Divisible.IsEmpty: false };
        var division = WholeResources.DivisionOf(replicants, request.Service, path);
        var isWhole = exchange.Request.Method == HttpMethod.Get && (match.Kind == PathKind.Item || division is not null) && !exchange.Request.IsUpgrade;
        isWhole &= exchange.About is null;

        var mayBeMade = make is not null && (parent is not null || (sites.Names.Length > 1 && RequestPlanner.MayCreate(exchange, match)));
        var id = Encoding.UTF8.GetString(match.Id);
        var isByConvention = match.Kind == PathKind.Convention;
        mayBeMade |= make is not null && isByConvention && exchange.Request.Method == HttpMethod.Delete;
        var isPlace = parent is not null && mayBeMade && !ListSigns.IsId(id);

        // A UUID names no other resource at any site, so the first site may get the request whatever the others say.
        var isUnique = parent is not null && mayBeMade && IdShape.IsUnique(id);
        var mayBeSeveral = isRead && match.Resource?.HoldsOthers == true;

        // The answer to a plain GET is that of the site which is chosen; else all are asked for the resource first.
        var target = isWhole ? exchange.Target.ToArray() : path[..^match.Action.Length];
        if (!isWhole && ResourcePaths.ReadPathOf(request.Profile.Paths.Match(target)) is { } readAt)
            target = Encoding.UTF8.GetBytes(readAt);
        var accepted = AcceptedTypes.Of(exchange.Request);
        var hasRules = RestStatus.RulesOf(request.Profile, match.Resource) is not null;
        var reads = hasRules && AcceptedTypes.MayBeJson(exchange.Request) ? sites.Wholes : null;
        var whole = isWhole ? WholeReads.Find(request, path, ReplicantAt(request.Service, path), replicants, reads) : null;
        if (whole is not null) accepted = AcceptedTypes.JsonOf(accepted);
        var question = new Question(target) { Accept = isWhole ? accepted : AcceptedTypes.Json };

        // A resource may have no other form than the one in which it is written.
        if (isByConvention && exchange.Request.Method == HttpMethod.Put && exchange.Request.TryGet(KnownField.ContentType, out var type))
            question = question with { Accept = $"{question.Accept}, {Encoding.ASCII.GetString(exchange.Request.Value(type))}" };

        // Without a scope this site has said that it has none, and that will do.
        var asked = await AskedSites.AskAsync(
            siteClient, request, sites.Names, sites.Known, _ => question, mayBeNone: sites.Shown is not null);
        var chosen = asked.Nearest(one => one.Has);

        // Of other sites' replicas, lists and watches show the first.
        if (hasRules && chosen is not null && chosen.Site != site && MembersIn(chosen.Call.Answer) is { Length: > 1 } members)
        {
            chosen = asked.All.Where(one => members.Contains(one.Site) && WholeResources.StatesIn(one).Length > 0)
                .MinBy(static one => one.Site, StringComparer.Ordinal) ?? chosen;
        }

        // What no site has belongs where its parent is. A name that several sites have is one place to make something in.
        if (chosen is null && !isRead && parent is null && asked.All.All(static one => one.HasNone)
            && ParentOf(request.Profile, path) is { } above)
        {
            asked.Release();
            return await TryAsync(request, sites, null, above);
        }

        asked.AddTo(sites.Trail);
        isPlace |= isUnique && asked.All[0].Has && MembersIn(asked.All[0].Call.Answer).Length == 0;
        if (isPlace && asked.All.Count(one => one.Has) > 1) chosen = null;
        if (exchange.ClientGone || (chosen is null && !sites.IsLast))
        {
            if (!exchange.ClientGone && sites.Shown?.Away is { } away && await away.TryAnswerAsync(request, asked)) return true;
            foreach (var warning in sites.Shown is null ? [] : asked.Warnings(site, "search")) exchange.ResponseEdits.Added.Add("Warning"u8, warning);
            asked.Release();
            return exchange.ClientGone;
        }

        // Without a scope, only the index has named the sites of what is divided.
        var ofSites = division is not null && request.Workflow is null ? exchange.ForAdmitted : exchange.ResponseEdits.Added;
        ofSites.Add("Cheops-Plan"u8, sites.Trail.ToString());
        if (chosen is not null && !mayBeSeveral && OthersWith(asked, chosen, request.Service, path, id) is { Length: > 0 } others)
        {
            if (!isRead)
            {
                asked.Release();
                await exchange.RespondAsync(SpreadProblems.Several($"{chosen.Site}, {others}"));
                return true;
            }

            exchange.ResponseEdits.Added.Add("Warning"u8, AnotherAt(chosen.Site, others));
        }

        if (chosen is not null && sites.Shown is null && exchange.Origin.Link is null && MembersIn(chosen.Call.Answer).Length == 0
            && parent is null && RequestPlanner.SetsState(exchange, request.Profile) && ReplicantAt(request.Service, path) is null
            && ScopeFit.OfOwn(ItemOf(request.Profile, path), request.Profile.Paths.Match(path).Resource, chosen.Site, asked.All
                .Where(static one => one.HasNone).Select(static one => one.Site)) is { } alone)
        {
            exchange.ForAdmitted.Add("Warning"u8, WarningHeader.Of(site, alone));
        }

        if (chosen is not null && !isRead && !IdShape.IsUnique(id) && sites.Shown is null && asked.Missing.Any()
            && ReplicantAt(request.Service, path) is null)
        {
            var text = $"the request goes to {chosen.Site}; a site that is missing may have another {id}: {asked.WhoIsMissing()}";
            exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(site, text));
        }

        if (chosen is null && !isUnique && asked.WhyNone() is { Status: 403 or 429 } refusing)
        {
            asked.Release(but: refusing);
            ofSites.Add("Warning"u8, WarningHeader.Of(site, $"this is {refusing.Site}'s response; the resource may be there"));
            await refusing.Call.AnswerClientAsync();
            return true;
        }

        // What only looks like a parent's path may have no GET.
        if (chosen is null && !isUnique && asked.Missing.Any(one => parent is null || one.Status is not (405 or 501)))
        {
            // It may be at a site that is away. But what 'deep' has placed is a replicant, or known at all sites of its scope.
            var isNew = request.IsPlacing && parent is null && siteClient.Sees?.Knows(request.Service, target) != true
                && asked.All.Any(static one => one.HasNone);
            if (!(isRead || isNew) || PartialLists.AreRefused(exchange.Request))
            {
                var problem = SpreadProblems.NotWhole(asked.WhoIsMissing(), sites.Trail.ToString());
                asked.Release();
                await exchange.RespondAsync(problem);
                return true;
            }

            ofSites.Add("Warning"u8, WarningHeader.Of(site, $"it may be at a site that is missing: {asked.WhoIsMissing()}"));
        }

        if (chosen is null && mayBeMade)
        {
            asked.Release();
            await make!();
            return true;
        }

        chosen ??= isRead ? asked.WhyNone() : asked.All.FirstOrDefault(static one => one.HasNone) ?? asked.All[0];

        if (whole is not null && chosen.Has && whole.Sites.Contains(chosen.Site)
            && (whole.IsKnown ? division is not null || !whole.Says(chosen.Site, "missing") : WholeResources.StatesIn(chosen).Length > 0))
        {
            await WholeResources.AnswerAsync(request, siteClient, whole, chosen, () => new(asked));
            asked.Release(but: chosen);
            return true;
        }

        // Of a group that this site is none of, a member carries it out: a change reaches all replicas, and what is divided is seen whole.
        var isMembers = chosen.Site != site && chosen.Call.HasAnswer && chosen.Call.Answer.TryGet("cheops-replicas"u8, out _)
            && (!isRead || (isWhole && (isDivisible || (reads is not null && exchange.Origin.Link is null))));
        isWhole &= !isMembers;
        asked.Release(but: isWhole ? chosen : null);
        if (!isRead) request = request with { Edit = OwnVersionsBody.EditFor(chosen.Site, request.Profile) };
        if (!isRead && parent is null && chosen.Site == site && replicated is not null && ReplicantAt(request.Service, path) is { } own)
        {
            ImmutableArray<Plan> replicas = [.. own.Sites.Select(one => new SitePlan(one, one == site))];
            await replicated.RunAsync(request with { Edit = null }, new AllPlan(own.Operator, replicas, own));
            return true;
        }

        var call = isWhole ? chosen.Call : await siteClient.TryAsync(request with { Replicate = isMembers }, chosen.Site);
        await call.AnswerClientAsync();
        return true;
    }

    /// <summary>
    /// The resource to which a path's last segment belongs: the parent that a profile names, else an id, as in <c>/products/31/sell</c>.
    /// </summary>
    public static byte[]? ParentOf(ServiceProfile profile, ReadOnlySpan<byte> path)
    {
        var segments = Encoding.ASCII.GetString(path).TrimEnd('/').Split('/');
        var match = profile.Paths.Match(path);
        if (segments is not [_, _, .., var id, _]) return null;
        var parent = Encoding.ASCII.GetBytes(string.Join('/', segments[..^1]) + (path.EndsWith("/"u8) ? "/" : ""));
        var isParent = match is { Kind: PathKind.Collection, Resource.IsOfParent: true }
            ? profile.Paths.Match(parent).Kind == PathKind.Item
            : match.Kind == PathKind.Convention && ListSigns.IsId(id);
        return isParent ? parent : null;
    }

    // A replicant is one resource, wherever its replicas are, and what only holds others is meant at all sites.
    private string OthersWith(AskedSites asked, AskedSite chosen, string service, byte[] path, string id)
    {
        // Of a group that this site is none of, another member's agent tells.
        var replicant = ReplicantAt(service, path) is { } found && found.Sites.Contains(chosen.Site) ? found : null;
        var members = MembersIn(chosen.Call.Answer).Concat(replicant?.Sites ?? []);
        return string.Join(", ", asked.All.Where(one => one.Has && one != chosen && !IsReplica(one)).Select(one => one.Site));

        // A site may have its replica under another number, and a resource of its own under this one.
        bool IsReplica(AskedSite other) =>
            members.Contains(other.Site)
            && (!IdShape.IsCounted(id) || id == replicant?.MetaId
                || (replicant?.Record?.LocalIds.GetValueOrDefault(other.Site) is { } localId
                    ? ReplicaAddress.Parse(localId).NumberInPath == id
                    : MembersIn(other.Call.Answer).Length > 0));
    }

    private static string ItemOf(ServiceProfile profile, byte[] path) =>
        Encoding.ASCII.GetString(path, 0, path.Length - profile.Paths.Match(path).Action.Length);

    private Replicant? ReplicantAt(string service, byte[] path) =>
        replicants.MayName(service, path) ? replicants.Find(service, path) : null;

    /// <summary>The warning that other sites have another resource at the same path.</summary>
    public static string AnotherAt(string chosen, string others) =>
        WarningHeader.Of(chosen, $"this is {chosen}'s; there is another one of that name at {others}");

    /// <summary>The sites of the replicant that an answer of its site has; none for something else.</summary>
    public static string[] MembersIn(ResponseHead answer) =>
        answer.TryGet("cheops-replicas"u8, out var line) ? [.. Encoding.ASCII.GetString(answer.Value(line)).Split(';', StringSplitOptions.TrimEntries).Select(static one => one.Split('=')[0])] : [];
}
