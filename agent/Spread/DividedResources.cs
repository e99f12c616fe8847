using System.Text;
using System.Text.Json.Nodes;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Interception;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Fetching;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Translation.Ids;
using Cheops.Agent.Translation.Json;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;

namespace Cheops.Agent.Spread;

/// <summary>Shows people the whole of what several sites have shares of: numbers are summed, and the rest is one site's.</summary>
internal static class DividedResources
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Bounds.ListHeadsTimeMaxMs);

    /// <summary>How what a path names is divided; null when it is not.</summary>
    public static Division? DivisionOf(IReplicantIndex replicants, string service, ReadOnlySpan<byte> path) =>
        replicants.HasDivided(service) && replicants.MayName(service, path) ? DivisionOf(replicants.Find(service, path)) : null;

    /// <summary>How a replicant is divided; null when it is not.</summary>
    public static Division? DivisionOf(Replicant? replicant) => replicant is { Operator: ReplicationOperator.Divided, Record.Shares: var shares } ? Division.Parse(shares) : null;

    /// <summary>Answers with what all sites have together. Their answers are released.</summary>
    /// <param name="request">The request for the resource.</param>
    /// <param name="asked">The sites.</param>
    /// <param name="chosen">The one whose answer it is, but for what is summed.</param>
    /// <param name="division">Who has which share.</param>
    /// <param name="replicants">Knows what is divided.</param>
    public static async Task AnswerAsync(PlannedRequest request, AskedSites asked, AskedSite chosen, Division division, IReplicantIndex replicants)
    {
        try
        {
            var answer = await KeepAsync(chosen.Call);
            await request.Exchange.RespondAsync(answer with { Body = await SumAsync(request, request.Exchange.Path.ToArray(), answer.Body, asked, chosen.Site, division, replicants) });
        }
        catch (IOException e)
        {
            await request.Exchange.RespondAsync(SpreadProblems.Broken(e.Message));
        }
        finally
        {
            asked.Release();
        }
    }

    /// <summary>Adds to what one site has of a resource what the others have.</summary>
    /// <param name="request">The request.</param>
    /// <param name="path">The resource's path.</param>
    /// <param name="own">What the one site has.</param>
    /// <param name="asked">The others, as far as they were asked: of those that do not answer, what they were asked for counts.</param>
    /// <param name="site">The one site.</param>
    /// <param name="division">Who has which share.</param>
    /// <param name="replicants">Knows what is under way.</param>
    /// <param name="columns">The columns of <paramref name="own"/>, if that is a row of a table.</param>
    public static async Task<ReadOnlyMemory<byte>> SumAsync(
        PlannedRequest request, byte[] path, ReadOnlyMemory<byte> own, AskedSites asked, string site, Division division,
        IReplicantIndex replicants, TableColumns? columns = null)
    {
        var (resource, lists) = (request.Profile.Paths.Match(path).Resource, request.Profile.Lists);
        if (resource is null || JsonTree.TryParse(own.Span) is not { } shown) return own;
        if (lists.Table is { } table) columns ??= new TableColumns(table, own.ToArray());

        // An element of a list lacks the member that wraps a single resource.
        var sum = BodyFields.WrapperOf(resource) is { } wrapper && shown is JsonObject element && element[wrapper] is not JsonObject
            ? new JsonObject { [wrapper] = shown } : shown;
        foreach (var other in division.Whole(site, name => asked.All.Any(one => one.Site == name && !one.IsMissing && !one.HasNone)).Where(one => one != site).ToArray())
        {
            var answer = asked.All.FirstOrDefault(one => one.Site == other && !one.IsMissing);
            if (answer is { HasNone: true }) continue;
            var found = answer is null ? null : await ReadAsync(answer.Call);
            if (found is not null) columns?.FitRows(found);
            if (found is not null) Sums.Add(sum, found, resource, lists.Table);
            else Sums.AddMissing(sum, division, other, resource, lists.Table);
            if (found is not null || division.Totals.Any(total => division.ShareOf(other, total.Name) > 0))
                resource.Rules.Status?.AddShare(sum, found);
        }

        if (replicants.IsUnderWay(request.Service, path)) resource.Rules.Status?.HoldUnfinished(sum);

        return Encoding.UTF8.GetBytes(shown.ToJsonString());
    }

    private static async Task<BufferedResponse> KeepAsync(Call call)
    {
        var answer = await call.KeepAnswerAsync(Limits);
        if (!GzipBody.IsGzip(answer.Header("Content-Encoding"))) return answer;
        var headers =
            HeaderLines.Where(answer.Headers.Span, static name => !name.Equals("Content-Encoding", StringComparison.OrdinalIgnoreCase));
        return answer with { Headers = headers, Body = await new GzipBody(new MemoryBody(answer.Body)).ReadAllAsync(Limits.SizeMax) };
    }

    private static async Task<JsonNode?> ReadAsync(Call call)
    {
        try
        {
            return JsonTree.TryParse((await KeepAsync(call)).Body.Span);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
