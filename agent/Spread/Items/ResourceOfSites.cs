using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Profiles;
using Cheops.Agent.Requests;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Items;

/// <summary>
/// Carries out a request for one resource under <c>%</c>: asks all sites for the resource, lets <see cref="ItemChoice"/> decide, and
/// responds or hands the request on.
/// </summary>
internal sealed class ResourceOfSites(string site, SiteClient siteClient, IReplicantIndex replicants, ICollaboration? replicated = null)
{
    /// <summary>Responds to the request, unless none of the sites has the resource and there are alternatives.</summary>
    /// <param name="make">
    /// Responds to a request that creates or deletes the resource, where no site has it; null for the first site.
    /// </param>
    /// <param name="parent">
    /// The path of the resource below which the request acts (<see cref="ItemPaths.ParentOf"/>); null for none.
    /// </param>
    /// <param name="join">Responds with the sites' lists as one; null where none are joined.</param>
    public async Task<bool> TryAsync(
        PlannedRequest request, TargetSites sites, Func<ValueTask>? make = null, byte[]? parent = null, Func<ValueTask>? join = null)
    {
        var exchange = request.Exchange;
        var path = parent ?? exchange.ResourcePath.ToArray();
        var facts = FactsOf(request, sites, path, isParent: parent is not null, canMake: make is not null);
        var question = QuestionFor(request, facts, path);
        var (decision, local, above) = (default(ItemDecision), default(LocalKnowledge), default(byte[]));

        // Without a scope this site has said that it has none, and that will do.
        using (var asked = await AskedSites.AskAsync(
            siteClient, request, sites.Names, sites.Known, _ => question, mayBeNone: facts.IsUnscoped))
        {
            if (exchange.ClientGone) return true;
            if (ItemChoice.BelongsToParent(facts, asked)) above = ItemPaths.ParentOf(request.Profile, path);
            if (above is null)
            {
                asked.AddTo(sites.Trail);
                local = KnowledgeOf(request, path, question);
                decision = ItemChoice.Decide(facts, asked, local, sites.Trail.ToString());
                if (await TryRespondAsync(request, sites, facts, decision, asked)) return true;
            }
        }

        if (above is not null) return await TryAsync(request, sites, null, above);
        if (decision.Action == ItemAction.NextAlternative) return false;
        var mayList = join is not null && sites.Names.Length > 1 && decision is { Action: ItemAction.Forward, Site.HasNone: true }
            && exchange.Request is { Method: HttpMethod.Get, IsUpgrade: false, Framing: BodyFraming.None };
        await (decision.Action == ItemAction.Create ? make!()
            : mayList ? ReadWithoutItemAsync(request, decision.Site!.Site, join!)
            : HandOnAsync(request, facts, decision, local.Replicant));
        return true;
    }

    // What a profile takes for a path below an item may be a list that needs no such item. One site's response shows that.
    private async ValueTask ReadWithoutItemAsync(PlannedRequest request, string at, Func<ValueTask> join)
    {
        using (var asked = new AskedSite(at, await siteClient.TryAsync(request, at)))
        {
            if (!asked.Has)
            {
                await ReadResponder.RelayAsync(asked);
                return;
            }
        }

        request.Exchange.ClearEditsButWarnings();
        await join();
    }

    // False where the observed responses do not serve the client.
    private async ValueTask<bool> TryRespondAsync(
        PlannedRequest request, TargetSites sites, ItemFacts facts, ItemDecision decision, AskedSites asked)
    {
        var exchange = request.Exchange;
        if (decision.Action == ItemAction.NextAlternative && sites.Shown?.Away is { } away
            && await away.ReplyAsync(request, asked) is { } mirrored)
        {
            await ReadResponder.RespondAsync(exchange, mirrored, asked);
            return true;
        }

        ReadResponder.Add(exchange, decision.Notes);
        switch (decision.Action)
        {
            case ItemAction.Relay:
                await ReadResponder.RespondAsync(exchange, Reply.Relay(decision.Site!), asked);
                return true;
            case ItemAction.Refuse:
                await ReadResponder.RespondAsync(exchange, Reply.Refuse(decision.Problem!), asked);
                return true;
            case ItemAction.Aggregate:
                await AggregateResponses.RespondAsync(exchange, siteClient, facts.Aggregate!, asked[decision.Site!], () => new(asked));
                return true;
            default:
                return false;
        }
    }

    private ValueTask HandOnAsync(PlannedRequest request, ItemFacts facts, ItemDecision decision, Replicant? replicant)
    {
        if (decision.Action == ItemAction.Replicate)
        {
            ImmutableArray<Plan> replicas = [.. replicant!.Sites.Select(one => new SitePlan(one, one == site))];
            return replicated!.RunAsync(request with { Edit = null }, new AllPlan(replicant.Operator, replicas, replicant));
        }

        var to = decision.Site!.Site;
        if (!facts.IsRead) request = request with { Edit = OwnVersionsBody.EditFor(to, request.Profile) };
        return ReadResponder.ForwardAsync(siteClient, request with { Replicate = decision.Action == ItemAction.ForwardToMember }, to);
    }

    private ItemFacts FactsOf(in PlannedRequest request, TargetSites sites, byte[] path, bool isParent, bool canMake)
    {
        var (exchange, profile) = (request.Exchange, request.Profile);
        var match = profile.Paths.Match(path);
        var isDivided = AggregateResponses.DivisionOf(replicants, request.Service, path) is not null;
        var isPlainGet = exchange is { Request: { Method: HttpMethod.Get, IsUpgrade: false }, About: null }
            && (match.Kind == PathKind.Item || isDivided) && !RequestPlanner.HasQueryInBody(exchange.Request);
        var hasRules = RestStatus.RulesOf(profile, match.Resource) is not null;
        var reads = hasRules && AcceptedTypes.MayBeJson(exchange.Request) ? sites.Aggregates : null;
        var isApplied = !isParent && exchange.Origin.Link is null && RequestPlanner.SetsState(exchange, profile);
        return new ItemFacts
        {
            Here = site,
            Id = Encoding.UTF8.GetString(match.Id),
            Kind = match.Resource,
            IsRead = RequestPlanner.IsRead(exchange, profile),
            IsPlainGet = isPlainGet,
            IsParent = isParent,
            MayCreate = canMake && (isParent || NeedsNoResource(exchange, match, sites)),
            IsPlacing = request.IsPlacing,
            IsLast = sites.IsLast,
            IsUnscoped = sites.Shown is not null,
            HidesSites = isDivided && request.Workflow is null,
            IsFromSite = exchange.Origin.Link is not null,
            RefusesPartial = PartialLists.AreRefused(exchange.Request),
            HasStatusRules = hasRules,
            ReadsAggregates = reads is not null,
            CanReplicate = replicated is not null,
            AppliedPath = isApplied ? Encoding.ASCII.GetString(ItemPaths.ItemOf(profile, path)) : null,
            Aggregate = isPlainGet ? AggregateReads.Find(request, path, ReplicantAt(request.Service, path), replicants, reads) : null,
        };
    }

    private static bool NeedsNoResource(Exchange exchange, in PathMatch match, TargetSites sites) =>
        (sites.Names.Length > 1 && RequestPlanner.MayCreate(exchange, match))
        || (match.Kind == PathKind.Convention && exchange.Request.Method == HttpMethod.Delete);

    private static Question QuestionFor(in PlannedRequest request, ItemFacts facts, byte[] path)
    {
        var (head, profile) = (request.Exchange.Request, request.Profile);
        if (facts.IsPlainGet)
        {
            var accepted = facts.Aggregate is null ? AcceptedTypes.Of(head) : AcceptedTypes.JsonOf(head);
            return new Question(request.Exchange.Target.ToArray()) { Accept = accepted };
        }

        var match = profile.Paths.Match(path);
        var item = path[..^match.Action.Length];
        var target = ResourcePaths.ReadPathOf(profile.Paths.Match(item)) is { } readAt ? Encoding.UTF8.GetBytes(readAt) : item;

        // A resource may have no other form than the one in which it is written.
        return match.Kind == PathKind.Convention && head.Method == HttpMethod.Put && head.TryGet(KnownField.ContentType, out var type)
            ? new Question(target) { Accept = $"{AcceptedTypes.Json}, {Encoding.ASCII.GetString(head.Value(type))}" }
            : new Question(target);
    }

    private LocalKnowledge KnowledgeOf(in PlannedRequest request, byte[] path, Question question) => new(
        ReplicantAt(request.Service, path),
        IsMirrored: request.IsPlacing && siteClient.Sees?.Knows(request.Service, question.Target.Span) == true);

    private Replicant? ReplicantAt(string service, byte[] path) =>
        replicants.MayName(service, path) ? replicants.Find(service, path) : null;
}
