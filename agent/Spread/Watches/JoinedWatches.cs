using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Lists;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Translation.Resources;
using Cheops.Agent.Transport;
using Cheops.Proto;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Spread.Watches;

/// <summary>
/// Makes one stream of the changes at several sites: 1. all are asked at once, each from the version that the client has seen of it; 2.
/// missing sites are named in a warning, or the request is refused; 3. <see cref="SiteWatch"/> follows each site, and
/// <see cref="WatchMerger"/> joins their events.
/// </summary>
/// <param name="replicants">What is the same resource at several sites.</param>
internal sealed class JoinedWatches(string site, SiteClient siteClient, IMesh mesh, IReplicantIndex replicants)
{
    /// <summary>Responds that the sites cannot be watched together.</summary>
    public static ValueTask RefuseAsync(Exchange exchange, TargetSites sites)
    {
        var why = exchange.Request.IsUpgrade
            ? "a watch that upgrades the connection, as a WebSocket does, works at one site only"
            : "the profile does not describe the service's watch events ('events')";
        return ReadResponder.RefuseAsync(exchange, SpreadProblems.NoWatch(string.Join(", ", sites.Names), why));
    }

    /// <summary>Responds to the request, unless none of the sites can be watched and there are alternatives.</summary>
    public async Task<bool> TryAsync(PlannedRequest request, TargetSites sites)
    {
        var exchange = request.Exchange;
        var query = new WatchQuery(Encoding.UTF8.GetString(exchange.Target), request.Profile.Lists);
        var questions = new WatchQuestions(siteClient, request, query);
        var from = sites.Names.ToDictionary(name => name, name => query.From is { } version ? version.Of(name) : default(SiteVersion));

        // 1.
        using var asked = await AskedSites.AskAsync(
            siteClient, request, sites.Names, sites.Known, name => questions.For(from[name]), sites.Shown?.Here);
        asked.AddTo(sites.Trail);
        if (exchange.ClientGone || (!sites.IsLast && !asked.Having.Any())) return exchange.ClientGone;

        // 2.
        if (RefusalOf(asked, sites, query, PartialLists.AreRefused(exchange.Request)) is { } refusal)
        {
            await ReadResponder.RespondAsync(exchange, refusal, asked);
            return true;
        }

        // 3.
        ReadResponder.Add(exchange, ResponseNote.Plan(sites.Trail.ToString()));
        ReadResponder.Warn(exchange, asked.Warnings(site, "watch currently"));
        var warnings = WatchWarnings.For(request, query, sites.Aggregates);
        ReadResponder.Add(exchange, (warnings?.Told ?? []).Select(text => ResponseNote.Warning(site, text)));
        await StreamAsync(request, query, questions, from, asked, sites, warnings);
        return true;
    }

    private static Reply? RefusalOf(SiteObservations asked, TargetSites sites, WatchQuery query, bool refusesPartial)
    {
        if (sites.OwnFailureIn(asked) is { } own) return Reply.Relay(own);

        // A client that has seen a version takes for deleted whatever the initial events lack.
        if (asked.Missing.Any() && (refusesPartial || query.Options is { MarksStateEnd: true, Version.IsSpecific: true }))
            return Reply.SitesMissing(asked, sites.Trail.ToString());
        if (asked.Having.Any()) return null;

        // No site lets the client watch, or knows the kind.
        if (asked.Nearest(static one => one is { IsLate: false, HasResponse: true, Status: not 410 }) is { } refusing)
            return Reply.Relay(refusing, ResponseNote.Plan(sites.Trail.ToString()));
        return query.From is null ? Reply.SitesMissing(asked, sites.Trail.ToString()) : null;
    }

    private async Task StreamAsync(
        PlannedRequest request, WatchQuery query, WatchQuestions questions, Dictionary<string, SiteVersion?> from, AskedSites asked,
        TargetSites sites, WatchWarnings? warnings)
    {
        var exchange = request.Exchange;
        var writer = query.Format.CreateWriter(request.Profile.SiteField, questions.Table);
        var merger = new WatchMerger(
            new WatchRules
            {
                Sites = from.Keys,
                SendingState = query.Options.BeginsWithState ? [.. asked.Having.Select(one => one.Site)] : [],
                Answering = [.. asked.All.Where(one => !one.IsMissing).Select(one => one.Site)],
                From = query.From ?? from.Keys.Aggregate(JointVersion.None, (version, name) => version.With(name, default)),
                HasOtherSites = query.From?.IsOf(from.Keys) == false,
                WantsBookmarks = query.Options.WantsBookmarks,
                TellsState = query.Options.MarksStateEnd,
            },
            writer);

        // A replicant's event has this site's version, since this site decides when the client writes it back.
        var shared = new SharedElements(replicants, request, Shown, others: sites.Shown) { Reads = sites.Aggregates };
        var aggregate = new AggregateEvents(siteClient, request, mesh, replicants, shared, questions, writer, merger, Shown)
        {
            AsksMembers = true,
            Reads = sites.Aggregates,
            Warnings = warnings,
        };
        using var stream = new WatchStream(merger, SeeAsync, exchange.Deadlines);

        // The client comes back when the agent is about to stop, or 'everywhere' stands for other sites than before: what that means for it
        // is seen then.
        var isOfAll = request.Workflow?.Scope is { } scope
            && (scope.HasLabels || scope.ToString().Contains(SiteLocation.EverywhereName, StringComparison.Ordinal));
        var before = SitesWith(request);
        await stream.RespondAsync(
            exchange, query.Options.TimeMaxMs,
            () =>
            [
                .. asked.Each.Select(one => new SiteWatch(one.Site, from[one.Site], questions, stream).RunAsync(one.Take())),
                aggregate.FinishAsync(stream, goesOn: query.From is not null),
                stream.EndWhenAsync(() => exchange.IsDraining() || (isOfAll && !SitesWith(request).SetEquals(before))),
                TellAsync(stream, warnings, exchange.Deadlines),
            ]);

        IEnumerable<string> Shown() =>
            from.Keys.Where(merger.Answering.Contains).OrderBy(name => name == site ? "" : name, StringComparer.Ordinal);

        async ValueTask<SeenNews> SeeAsync(SiteNews news)
        {
            if (news.Event is not { Kind: not WatchEventKind.Bookmark } change)
                return await aggregate.SeeAsync(news) ?? new SeenNews(news, null);
            var listed = aggregate.Listed(news.Site, change);
            if (change.Kind == WatchEventKind.Deleted && await shared.IsElsewhereAsync(listed)) return new SeenNews(news, null);
            if (news.Kind == NewsKind.Element && (await shared.SitesOutlivingAsync(listed)).Contains(news.Site))
                return new SeenNews(news, null);

            // This site may have a share of a resource that is not shown here.
            if (!await shared.IsSeenAsync(listed)
                && AggregateReads.DivisionOf(await shared.FindAsync(listed))?.Sites.Contains(site) != true)
                return new SeenNews(news, null);
            return await aggregate.SeeAsync(news) ?? new SeenNews(news, await shared.SitesOfAsync(listed));
        }
    }

    private static Task TellAsync(WatchStream stream, WatchWarnings? warnings, Deadlines deadlines) =>
        warnings is null ? Task.CompletedTask : stream.EndWhenAsync(() => warnings.TryHandOver(deadlines.NowMs), Bounds.WatchPauseMinMs);

    // A site that is not heard from may offer any service, as for a plan.
    private HashSet<string> SitesWith(PlannedRequest request) =>
    [
        .. mesh.Sites.Where(one => one.MayOffer(request.Service))
            .Select(one => request.Workflow?.Scope.HasLabels == true ? $"{one.Name} {mesh.LabelsOf(one.Name)}" : one.Name),
    ];
}
