using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Pages;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Spread.Aggregates;

/// <summary>Reads the responses of a replicant's sites into its <see cref="Aggregate"/>.</summary>
internal static class AggregateResponses
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Timeouts.ListHeadsMs);

    /// <summary>How what a path names is divided; null when it is not.</summary>
    public static Division? DivisionOf(IReplicantIndex replicants, string service, ReadOnlySpan<byte> path) =>
        replicants.HasDivided(service) && replicants.MayName(service, path)
            ? AggregateReads.DivisionOf(replicants.Find(service, path)) : null;

    /// <summary>Responds with the aggregate.</summary>
    /// <param name="chosen">The site whose representation the client gets.</param>
    /// <param name="ask">Asks the other sites, where that is needed.</param>
    public static async Task RespondAsync(
        Exchange exchange, SiteClient siteClient, Aggregate aggregate, AskedSite chosen, Func<ValueTask<AskedSites>> ask)
    {
        var (version, here) = (chosen.Call.Version, siteClient.Site);
        try
        {
            aggregate.IsAlone = true;
            if (!aggregate.IsKnown) aggregate.Note(chosen.Replicas);
            var response = await KeepAsync(chosen);
            using var others = await aggregate.NeedsPartsAsync(siteClient.Documents, response.Body) ? await ask() : null;
            if (others is not null) await ReadPartsAsync(aggregate, others, chosen.Site);
            var body = await aggregate.CombineAsync(siteClient.Documents, response.Body, chosen.Site, here);
            var missing = others?.Warnings(here, aggregate.Division is null ? "status" : "resource's total")
                ?? OfAway(aggregate, chosen.Site, here);
            ReadResponder.Warn(exchange, missing.Concat(aggregate.Warnings.Select(text => WarningHeader.Of(here, text))));
            await ReadResponder.SendAsync(exchange, response with { Body = body }, version);
        }
        catch (IOException e) when (!exchange.AnswerStarted)
        {
            await ReadResponder.RefuseAsync(exchange, SpreadProblems.Broken(e.Message));
        }
    }

    /// <summary><see cref="Aggregate.NeedsParts"/>, within the budget for parsed documents.</summary>
    public static async ValueTask<bool> NeedsPartsAsync(this Aggregate aggregate, DocumentBudget? budget, ReadOnlyMemory<byte> own)
    {
        using var documents = budget?.Open();
        await DocumentShare.CoverAsync(own);
        return aggregate.NeedsParts(own);
    }

    /// <summary><see cref="Aggregate.Combine"/>, within the budget for parsed documents. No tree outlasts the call.</summary>
    public static async ValueTask<ReadOnlyMemory<byte>> CombineAsync(
        this Aggregate aggregate, DocumentBudget? budget, ReadOnlyMemory<byte> own, string site, string here, TableColumns? columns = null)
    {
        using var documents = budget?.Open();
        var ofParts = aggregate.Parts.Values.Sum(static part => DocumentShare.CostOf(part.Text.Span));
        await DocumentShare.CoverAsync(DocumentShare.CostOf(own.Span) + ofParts);
        var combined = aggregate.Combine(own, site, here, columns);
        foreach (var part in aggregate.Parts.Values) part.DropTree();
        return combined;
    }

    /// <summary>Gives an aggregate what the sites have responded, but for the one that shows it.</summary>
    public static async Task ReadPartsAsync(Aggregate aggregate, AskedSites asked, string but)
    {
        foreach (var one in asked.Each)
        {
            var isPart = one.Site != but && aggregate.Sites.Contains(one.Site);
            if (!aggregate.IsKnown && one.HasReplica && (isPart || one.Site == but)) aggregate.Note(one.Replicas);
            if (!isPart) continue;
            var part = aggregate.HasPartIn(one) ? await ReadPartAsync(one) : new AggregatePart(WhyNoPart(asked, one));
            if (part.Kind == PartKind.Found) aggregate.Parts[one.Site] = part;
            else aggregate.Parts.TryAdd(one.Site, part);
        }
    }

    /// <summary>Reads a response to its end, without its compression.</summary>
    /// <exception cref="IOException">It broke off, or is too large.</exception>
    public static async Task<BufferedResponse> KeepAsync(AskedSite site)
    {
        var answer = await site.KeepAsync(Limits);
        if (!GzipBody.IsGzip(answer.Header("Content-Encoding"))) return answer;
        var headers =
            HeaderLines.Where(answer.Headers.Span, static name => !name.Equals("Content-Encoding", StringComparison.OrdinalIgnoreCase));
        return answer with { Headers = headers, Body = await new GzipBody(new MemoryBody(answer.Body)).ReadAllAsync(Limits.SizeMax) };
    }

    private static async ValueTask<AggregatePart> ReadPartAsync(AskedSite site)
    {
        try
        {
            return new AggregatePart(PartKind.Found, (await KeepAsync(site)).Body);
        }
        catch (IOException)
        {
            return new AggregatePart(PartKind.Silent);
        }
    }

    private static PartKind WhyNoPart(SiteObservations sites, SiteObservation one) =>
        one.HasNone ? PartKind.None : one.IsMissing && sites.IsSilent(one) ? PartKind.Silent : PartKind.LeftOut;

    // Where no other site is asked, only the states show which are away.
    private static IEnumerable<string> OfAway(Aggregate aggregate, string showing, string here) => aggregate.Sites
        .Where(site => site != showing && aggregate.Is(site, ReportedState.Unreachable))
        .Select(away => WarningHeader.Of(here, $"this status omits {away}, which is down"));
}
