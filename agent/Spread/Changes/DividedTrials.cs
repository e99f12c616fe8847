using System.Buffers;
using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Aggregates;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread.Changes;

/// <summary>
/// Answers a dry run of a change of something divided with the aggregate, since clients such as <c>kubectl diff</c> hold the answer against
/// what they have read: 1. the service here tries it; 2. what the other sites have is added; 3. a total that the change says stands as it
/// was said.
/// </summary>
/// <param name="bodies">Keeps the body, which may say totals.</param>
/// <param name="replicants">Knows what is divided.</param>
internal sealed class DividedTrials(string site, SiteClient siteClient, IBodyStore bodies, IReplicantIndex replicants)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Bounds.ResponseTimeMaxMs);

    /// <summary>Answers the request, unless this site has no share of what it names.</summary>
    public async Task<bool> TryAsync(PlannedRequest request, ImmutableArray<SiteStatus> known)
    {
        var exchange = request.Exchange;
        var path = exchange.Path.ToArray();
        if (AggregateResponses.DivisionOf(replicants, request.Service, path) is not { } division || !division.Sites.Contains(site))
            return false;
        await using var kept = new ReplayableBody(exchange.Body, bodies);
        var said = await ReadAsync(exchange, kept);
        if (kept.NotKept is { } lost)
        {
            await ReadResponder.RefuseAsync(exchange, Problems.OfDisk(lost));
            return true;
        }

        // 1.
        var tried = request with { Kept = kept, Edit = OwnVersionsBody.EditFor(site, request.Profile) };
        using var own = new AskedSite(site, await siteClient.TryAsync(tried, site));
        if (own.Status != 200)
        {
            await ReadResponder.RelayAsync(own);
            return true;
        }

        BufferedResponse answer;
        try
        {
            answer = await own.KeepAsync(Limits);
        }
        catch (IOException e)
        {
            await ReadResponder.RefuseAsync(exchange, SpreadProblems.Broken(e.Message));
            return true;
        }

        // 2.
        var question = new Question(path);
        var look = new Aggregate(request.Profile, path, division.Sites)
        {
            Division = division,
            IsKnown = true,
            IsUnderWay = replicants.IsUnderWay(request.Service, path),
        };
        var others = division.Sites.Remove(site);
        ReadOnlyMemory<byte> aggregate;
        using (var asked = await AskedSites.AskAsync(siteClient, request, others, known, _ => question, mayBeNone: true))
        {
            await AggregateResponses.ReadPartsAsync(look, asked, site);
            aggregate = await look.CombineAsync(siteClient.Documents, answer.Body, site, site);
            ReadResponder.Warn(exchange, asked.Warnings(site, "resource's total"));
        }

        // 3. What replaces a resource says all of them, in whatever encoding, or means the defaults.
        var fields = request.Profile.Paths.Match(path).Resource?.Divisible ?? [];
        var totals = DividedNumbers.In(exchange.Request.Method == HttpMethod.Put ? answer.Body : said, fields);
        var body = DividedNumbers.Change(aggregate, fields, (field, sum) => totals.FirstOrDefault(one => one.Name == field)?.Number ?? sum);
        await ReadResponder.SendAsync(exchange, answer with { Body = body });
        return true;
    }

    // A larger body is refused when the change is sent without a dry run.
    private static async Task<ReadOnlyMemory<byte>> ReadAsync(Exchange exchange, ReplayableBody kept)
    {
        var (body, reader) = (new ArrayBufferWriter<byte>(), kept.NewReader());
        await exchange.ContinueAsync();
        while (body.WrittenCount <= Bounds.BodyMemorySizeMax)
        {
            exchange.ArmBody();
            var piece = await reader.ReadAsync();
            if (piece.IsEmpty) break;
            body.Write(piece.Span);
        }

        exchange.Disarm();
        return body.WrittenCount <= Bounds.BodyMemorySizeMax ? body.WrittenMemory : default;
    }
}
