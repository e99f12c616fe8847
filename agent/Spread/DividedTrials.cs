using System.Buffers;
using System.Collections.Immutable;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Planning;
using Cheops.Agent.Spread.Merging;
using Cheops.Agent.Translation.Shares;
using Cheops.Proto;
using Cheops.Store.Bodies;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Spread;

/// <summary>
/// Answers a dry run of a change of something divided with the whole, since clients such as <c>kubectl diff</c> hold the answer against what they
/// have read: 1. the service here tries it; 2. what the other sites have is added; 3. a total that the change says stands as it was said.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="bodies">Keeps the body, which may say totals.</param>
/// <param name="replicants">Knows what is divided.</param>
internal sealed class DividedTrials(string site, SiteClient siteClient, IBodyStore bodies, IReplicantIndex replicants)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Bounds.ResponseTimeMaxMs);

    /// <summary>Answers the request, unless this site has no share of what it names.</summary>
    /// <param name="request">The dry run.</param>
    /// <param name="known">What is known of the sites.</param>
    public async Task<bool> TryAsync(PlannedRequest request, ImmutableArray<SiteStatus> known)
    {
        var exchange = request.Exchange;
        var path = exchange.Path.ToArray();
        if (WholeResources.DivisionOf(replicants, request.Service, path) is not { } division || !division.Sites.Contains(site))
            return false;
        await using var kept = new ReplayableBody(exchange.Body, bodies);
        var said = await ReadAsync(exchange, kept);
        if (kept.NotKept is { } lost)
        {
            await exchange.RespondAsync(Problems.OfDisk(lost));
            return true;
        }

        // 1.
        var call = await siteClient.TryAsync(request with { Kept = kept, Edit = OwnVersionsBody.EditFor(site, request.Profile) }, site);
        if (call is not { HasAnswer: true, Outcome.Status: 200 })
        {
            await call.AnswerClientAsync();
            return true;
        }

        BufferedResponse answer;
        try
        {
            answer = await call.KeepAnswerAsync(Limits);
        }
        catch (IOException e)
        {
            await exchange.RespondAsync(SpreadProblems.Broken(e.Message));
            return true;
        }

        // 2.
        var question = new Question(path);
        var look = new Whole(request.Profile, path, division.Sites)
        {
            Division = division,
            IsKnown = true,
            IsUnderWay = replicants.IsUnderWay(request.Service, path),
        };
        var asked = await AskedSites.AskAsync(siteClient, request, division.Sites.Remove(site), known, _ => question, mayBeNone: true);
        ReadOnlyMemory<byte> whole;
        try
        {
            await WholeResources.ReadPartsAsync(look, asked, site);
            whole = await look.CombineAsync(siteClient.Documents, answer.Body, site, site);
            foreach (var warning in asked.Warnings(site, "sum")) exchange.ResponseEdits.Added.Add("Warning"u8, warning);
        }
        finally
        {
            asked.Release();
        }

        // 3. What replaces a resource says all of them, in whatever encoding, or means the defaults.
        var fields = request.Profile.Paths.Match(path).Resource?.Divisible ?? [];
        var totals = DividedNumbers.In(exchange.Request.Method == HttpMethod.Put ? answer.Body : said, fields);
        await exchange.RespondAsync(answer with { Body = DividedNumbers.Change(whole, fields, (field, sum) => totals.FirstOrDefault(one => one.Name == field)?.Number ?? sum) });
        return true;
    }

    // A larger one is refused when it is sent in earnest.
    private static async Task<ReadOnlyMemory<byte>> ReadAsync(Exchange exchange, ReplayableBody kept)
    {
        var (body, reader) = (new ArrayBufferWriter<byte>(), kept.NewReader());
        await exchange.ContinueAsync();
        exchange.ArmBody();
        for (ReadOnlyMemory<byte> piece; body.WrittenCount <= Bounds.BodyMemorySizeMax && !(piece = await reader.ReadAsync()).IsEmpty; exchange.ArmBody()) body.Write(piece.Span);
        exchange.Disarm();
        return body.WrittenCount <= Bounds.BodyMemorySizeMax ? body.WrittenMemory : default;
    }
}
