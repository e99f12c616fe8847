using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Shares;
using Cheops.Agent.Translation.Text;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>
/// Finds one resource among the sites of <c>&amp;</c>: 1. the planned site has it, and a replicant is shown as the whole; 2. after a 404
/// there, another site may still have its replica; 3. or a resource of its own, which gets the request if nobody could mean to create it
/// at all sites. Otherwise the 404 stands, so that a client that looks before it creates goes on to create it.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="mesh">The sites.</param>
/// <param name="replicants">What is the same resource at several sites.</param>
/// <param name="users">Tells who asks.</param>
/// <param name="bodies">Keeps the body of a deletion that several sites get.</param>
/// <param name="oneSite">Carries out a read as it is planned.</param>
/// <param name="replicated">Carries out a change as it is planned; null at an agent that does not replicate.</param>
internal sealed class ResourceOfReplicas(
    string site, SiteClient siteClient, IMesh mesh, IReplicants replicants, UserFinder users, IBodyStore bodies, ICollaboration oneSite,
    ICollaboration? replicated) : ICollaboration
{
    private readonly CollectionDeletions _deletions = new(site, siteClient, bodies);

    /// <inheritdoc/>
    public async ValueTask RunAsync(PlannedRequest request, Plan plan)
    {
        var (exchange, known) = (request.Exchange, mesh.Sites);
        var sites = ReplicaSites.Of(request.ReadAmong!, known);
        var match = request.Profile.Paths.Match(exchange.ResourcePath);
        var (kind, item) = (match.Resource, exchange.ResourcePath[..^match.Action.Length].ToArray());
        var id = Encoding.UTF8.GetString(match.Id);
        var (isRead, isUnique) = (plan is SitePlan, IdShape.IsUnique(id));
        var isItem = isRead && !exchange.Request.IsUpgrade && (item.Length == exchange.ResourcePath.Length || exchange.About is not null);
        var hasRules = isItem && exchange.About is null && RestStatus.RulesOf(request.Profile, kind) is not null
            && AcceptedTypes.MayBeJson(exchange.Request);

        // The index may read the disk: not on a thread that serves sockets.
        var mayBeKnown = isRead && replicants.Index.MayName(request.Service, item);
        if (mayBeKnown) await Scheduling.Yield();
        var replicant = mayBeKnown ? replicants.Index.Find(request.Service, item) : null;

        // Where this site has no replica, lists and watches show that of the first site.
        var at = plan is SitePlan planned ? planned.Site : site;
        if (!sites.Contains(at) && replicant is null) at = known.FirstThere(sites) ?? sites[0];
        else if (at != site && hasRules) at = known.FirstThere(sites.Remove(site)) ?? at;

        // 1.
        var reads = new WholeReads(site, replicants, sites);
        var whole = hasRules && replicant is not null ? WholeReads.Find(request, item, replicant, replicants.Index, reads) : null;
        var asJson = new Question(exchange.Target.ToArray()) { Accept = AcceptedTypes.JsonOf(AcceptedTypes.Of(exchange.Request)) };
        var isConditional = exchange.Request.TryGet("if-match"u8, out _) || exchange.Request.TryGet("if-none-match"u8, out _);
        var first = new AskedSite(at, await (
            !isConditional && (whole is not null || (hasRules && at != site)) ? siteClient.AskAsync(request, at, asJson)
            : isItem ? siteClient.TryAsync(request, at)
            : siteClient.AskAsync(request, at, new Question(item) { Accept = "*/*" })));
        if (hasRules && first.Has && at != site) whole ??= WholeOf(first);
        if (first.Has && isItem && at == site && exchange.About is null && kind is not null)
        {
            var ownFields = replicant is null ? null : replicants.OwnFieldsOf(replicant);
            if (UnsentChanges.WarningFor(request, site, sites, kind, ownFields) is { } unsent) Warn(unsent);
        }

        if (first.Has && whole is not null)
        {
            await WholeResources.AnswerAsync(request, siteClient, whole, first, () => AskOthersAsync(whole.Sites.Remove(at), asJson));
            return;
        }

        // A site outside the scope has no resource of its own to change instead.
        var isOutside = !isRead && at != site && first.Has && WholeResources.StatesIn(first).Length == 0 && IsOfItsSite(kind);
        if (first.Has && at == site && exchange.Request.Method == HttpMethod.Delete && IsOfItsSite(kind))
        {
            await DeleteOwnAsync(kind!);
            return;
        }

        if (first.Status != 404)
        {
            await AnswerAsync(isOutside ? at : null);
            return;
        }

        // 2.
        var ending = isRead ? replicant ?? replicants.FindDeleted(request.Service, item) : null;
        var isEnding = ending is not null;
        var opens = IsOfItsSite(kind) || (isRead && (isUnique || request.Profile.Apply?.OnlyShows(exchange.Request) == true));
        var mayBeOwned = kind is { StaysHere.IsEmpty: false };
        var question = new Question(item) { TimeMaxMs = opens || isEnding ? Timeouts.ListHeadsMs : Timeouts.NameAskedMs };
        var asked = await AskOthersAsync(sites.Remove(at), mayBeOwned ? question : question with { Accept = "*/*" });
        var replica = asked.All.FirstOrDefault(one => one.Has && ResourceOfSites.MembersIn(one.Call.Answer).Contains(at));
        var found = replica ?? asked.All.FirstOrDefault(static one => one.Has);
        var isReplicant = found is not null && WholeResources.StatesIn(found).Length > 0;
        whole = hasRules && replica is not null ? whole ?? WholeOf(replica) : null;
        if (found is null && ending is not null && asked.All.FirstOrDefault(IsStillToDelete) is { } late)
        {
            var problem = SpreadProblems.NotGoneYet(late.Site, asked.WhyMissing(late));
            first.Call.Release();
            asked.Release();
            await exchange.RespondAsync(problem);
            return;
        }

        var refusing = found is null && isRead && !isEnding ? asked.All.FirstOrDefault(static one => one.Call.Outcome.RefusesReader) : null;
        foreach (var warning in found is null && refusing is null && (opens || isEnding) ? asked.Warnings(site, "search") : [])
            exchange.ResponseEdits.Added.Add("Warning"u8, warning);
        asked.Release(but: found ?? refusing);
        if (refusing is not null)
        {
            first.Call.Release();
            Warn($"this is {refusing.Site}'s response; the resource may be there");
            await refusing.Call.AnswerClientAsync();
            return;
        }

        // 3.
        var isMeant = found is not null && (isRead ? replica is not null || opens : !isReplicant && opens);
        if (found is not null && !isMeant && !isReplicant && mayBeOwned) isMeant = await IsOwnedAsync(kind!, found);
        else found?.Call.Release();
        if (found is not null && !isMeant && (isRead || !isReplicant))
            Warn($"{at} has no {id}, but {found.Site} has one of its own: the scope {found.Site} reaches it");
        if (isMeant && whole is not null && new AskedSite(found!.Site, await siteClient.AskAsync(request, found.Site, asJson)) is var other)
        {
            if (other.Has)
            {
                first.Call.Release();
                await WholeResources.AnswerAsync(
                    request, siteClient, whole, other, () => AskOthersAsync(whole.Sites.Remove(other.Site), asJson));
                return;
            }

            other.Call.Release();
        }

        await AnswerAsync(isMeant ? found!.Site : null);

        Whole? WholeOf(AskedSite member) => ResourceOfSites.MembersIn(member.Call.Answer) is { Length: > 0 } members
            ? WholeReads.Find(request, item, null, replicants.Index, reads, members)
            : null;

        bool IsStillToDelete(AskedSite one) => one.IsMissing && asked.IsSilent(one) && ending!.Sites.Contains(one.Site)
            && $"; {replicants.Describe(ending)}".Contains($"; {one.Site}=pending", StringComparison.Ordinal);

        void Warn(string text) => exchange.ResponseEdits.Added.Add("Warning"u8, WarningHeader.Of(at, text));

        // This site's service has judged the user's token itself. Other sites are told whose it is.
        async ValueTask<AskedSites> AskOthersAsync(ImmutableArray<string> others, Question what)
        {
            var (user, problem) = request.User is null ? await users.FindAsync(exchange, request.Profile, request.ReadAmong!) : default;
            request = request with { User = user ?? request.User };
            return await AskedSites.AskAsync(siteClient, request, problem is null ? others : [], known, _ => what, mayBeNone: true);
        }

        // What can never be a replicant is deleted at its site alone. Where controllers give the same names, the name means each of them.
        async Task DeleteOwnAsync(ResourceProfile own)
        {
            var isOwned = await IsOwnedAsync(own, first);
            if (!isOwned && own.Visibility != Visibility.Local)
            {
                await replicated!.RunAsync(request, plan);
                return;
            }

            var rest = await AskOthersAsync(sites.Remove(at), new Question(item) { TimeMaxMs = Timeouts.NameAskedMs });
            foreach (var warning in isOwned ? rest.Warnings(site, "deletion") : []) exchange.ForAdmitted.Add("Warning"u8, warning);
            ImmutableArray<string> having = [at];
            foreach (var one in rest.All)
            {
                var (has, mayBeOwned) = (one.Has, one.Has && isOwned);
                if (!mayBeOwned) one.Call.Release();
                if (mayBeOwned && await IsOwnedAsync(own, one)) having = having.Add(one.Site);
                else if (has) Warn($"{one.Site} has another one of that name, which is not deleted; the scope {one.Site} reaches it");
            }

            request = request with { Edit = OwnVersionsBody.EditFor(site, request.Profile) };
            if (having.Length == 1) await oneSite.RunAsync(request, new SitePlan(site, true));
            else await _deletions.DeleteAsync(request, new SitesAsked(having, known, new PlanTrail(), IsLast: true), [.. having], rest);
        }

        // By another site, else as it is planned. What a 401 of another site means, the plan's collaboration knows.
        async Task AnswerAsync(string? by)
        {
            if (by is null && isItem && (first.Status != 401 || at == site))
            {
                await first.Call.AnswerClientAsync();
                return;
            }

            first.Call.Release();
            if (by is not null && !isRead) request = request with { Edit = OwnVersionsBody.EditFor(by, request.Profile) };
            var to = by ?? at;
            await (by is null && !isRead ? replicated!.RunAsync(request, plan) : oneSite.RunAsync(request, new SitePlan(to, to == site)));
        }
    }

    private static bool IsOfItsSite(ResourceProfile? kind) => kind is { IsFoundAnywhere: true } or { Visibility: Visibility.Local };

    // What a site's controller has made never becomes a replicant. The call is released.
    private static async Task<bool> IsOwnedAsync(ResourceProfile kind, AskedSite found)
    {
        try
        {
            return RequestMarks.AnyIn(kind, kind.StaysHere, (await WholeResources.KeepAsync(found.Call)).Body);
        }
        catch (IOException)
        {
            return false;
        }
    }
}
