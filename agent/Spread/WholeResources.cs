using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Spread;

/// <summary>Reads the responses of a replicant's sites into its <see cref="Whole"/>.</summary>
internal static class WholeResources
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Timeouts.ListHeadsMs);

    /// <summary>How what a path names is divided; null when it is not.</summary>
    public static Division? DivisionOf(IReplicantIndex replicants, string service, ReadOnlySpan<byte> path) =>
        replicants.HasDivided(service) && replicants.MayName(service, path) ? WholeReads.DivisionOf(replicants.Find(service, path)) : null;

    /// <summary>Responds with the whole. The sites' responses are released.</summary>
    /// <param name="request">The request for the resource.</param>
    /// <param name="whole">The look at it.</param>
    /// <param name="chosen">The site whose representation the client gets.</param>
    /// <param name="ask">Asks the other sites, where that is needed.</param>
    public static async Task AnswerAsync(
        PlannedRequest request, SiteClient siteClient, Whole whole, AskedSite chosen, Func<ValueTask<AskedSites>> ask)
    {
        var (exchange, version, here) = (request.Exchange, chosen.Call.Version, siteClient.Site);
        AskedSites? asked = null;
        try
        {
            whole.IsAlone = true;
            if (!whole.IsKnown) whole.Note(StatesIn(chosen));
            var answer = await KeepAsync(chosen.Call);
            var warnings = new List<string>();
            if (await whole.NeedsPartsAsync(siteClient.Documents, answer.Body))
            {
                await ReadPartsAsync(whole, asked = await ask(), chosen.Site);
                warnings.AddRange(asked.Warnings(here, whole.Division is null ? "status" : "sum"));
            }
            else
            {
                foreach (var away in whole.Sites.Where(site => site != chosen.Site && whole.Says(site, "unreachable")))
                    warnings.Add(WarningHeader.Of(here, $"{away} is missing from this status: it is away"));
            }

            var body = await whole.CombineAsync(siteClient.Documents, answer.Body, chosen.Site, here);
            warnings.AddRange(whole.Warnings.Select(text => WarningHeader.Of(here, text)));
            foreach (var warning in warnings) exchange.ResponseEdits.Added.Add("Warning"u8, warning);
            version?.AddTo(exchange.ResponseEdits);
            await exchange.RespondAsync(answer with { Body = body });
        }
        catch (IOException e) when (!exchange.AnswerStarted)
        {
            await exchange.RespondAsync(SpreadProblems.Broken(e.Message));
        }
        finally
        {
            asked?.Release(but: chosen);
        }
    }

    /// <summary><see cref="Whole.NeedsParts"/>, within the budget for parsed documents.</summary>
    public static async ValueTask<bool> NeedsPartsAsync(this Whole whole, DocumentBudget? budget, ReadOnlyMemory<byte> own)
    {
        using var documents = budget?.Open();
        await DocumentShare.CoverAsync(own);
        return whole.NeedsParts(own);
    }

    /// <summary><see cref="Whole.Combine"/>, within the budget for parsed documents. No tree outlasts the call.</summary>
    public static async ValueTask<ReadOnlyMemory<byte>> CombineAsync(
        this Whole whole, DocumentBudget? budget, ReadOnlyMemory<byte> own, string site, string here, TableColumns? columns = null)
    {
        using var documents = budget?.Open();
        var ofParts = whole.Parts.Values.Sum(static part => DocumentShare.CostOf(part.Text.Span));
        await DocumentShare.CoverAsync(DocumentShare.CostOf(own.Span) + ofParts);
        var combined = whole.Combine(own, site, here, columns);
        foreach (var part in whole.Parts.Values) part.DropTree();
        return combined;
    }

    /// <summary>Gives a whole what the sites have responded, but for the one that shows it.</summary>
    public static async Task ReadPartsAsync(Whole whole, AskedSites asked, string but)
    {
        foreach (var one in asked.All)
        {
            if (one.Site == but && !whole.IsKnown && one.Call.HasAnswer) whole.Note(StatesIn(one));
            if (one.Site == but || !whole.Sites.Contains(one.Site)) continue;
            var part = new WholePart(
                one.HasNone ? PartKind.None : one.IsMissing && asked.IsSilent(one) ? PartKind.Silent : PartKind.LeftOut);
            if (one.Has && (whole.IsKnown ? !whole.Says(one.Site, "missing") : StatesIn(one).Length > 0))
            {
                if (!whole.IsKnown) whole.Note(StatesIn(one));
                try
                {
                    part = new WholePart(PartKind.Found, (await KeepAsync(one.Call)).Body);
                }
                catch (IOException)
                {
                    part = new WholePart(PartKind.Silent);
                }
            }

            if (part.Kind == PartKind.Found) whole.Parts[one.Site] = part;
            else whole.Parts.TryAdd(one.Site, part);
        }
    }

    /// <summary>The <c>Cheops-Replicas</c> of a site's response; empty for a resource that is no replicant there.</summary>
    public static string StatesIn(AskedSite one) =>
        one.Has && one.Call.Answer.TryGet("cheops-replicas"u8, out var line) ? Encoding.ASCII.GetString(one.Call.Answer.Value(line)) : "";

    /// <summary>Reads a response, without its compression. The call is released.</summary>
    /// <exception cref="IOException">It broke off, or is too large.</exception>
    public static async Task<BufferedResponse> KeepAsync(Call call)
    {
        var answer = await call.KeepAnswerAsync(Limits);
        if (!GzipBody.IsGzip(answer.Header("Content-Encoding"))) return answer;
        var headers =
            HeaderLines.Where(answer.Headers.Span, static name => !name.Equals("Content-Encoding", StringComparison.OrdinalIgnoreCase));
        return answer with { Headers = headers, Body = await new GzipBody(new MemoryBody(answer.Body)).ReadAllAsync(Limits.SizeMax) };
    }
}
