using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread;

/// <summary>
/// Makes something new in a place that is one at several sites: 1. not where another site that is heard has the name: two that were made while sites did not
/// hear each other stay as they are; 2. where its owner is, since other sites would collect it at once; 3. else here.
/// </summary>
/// <param name="site">This site.</param>
/// <param name="bodies">Keeps the body, in which all of that stands.</param>
internal sealed class NewInPlace(string site, SiteClient siteClient, IBodyStore bodies)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Timeouts.NameAskedMs);

    /// <summary>Answers the request, unless it makes nothing that other sites may have, too.</summary>
    /// <param name="request">The request.</param>
    /// <param name="others">The other sites.</param>
    /// <param name="make">Makes it here, and answers the client.</param>
    public async Task<bool> TryAsync(PlannedRequest request, SitesAsked others, Func<PlannedRequest, ValueTask> make)
    {
        var exchange = request.Exchange;
        if (exchange.Request.Framing == BodyFraming.None || ResourceOf(request) is not { Visibility: Visibility.Global, IdChosenBy: IdChooser.Client } resource) return false;
        await using var kept = new ReplayableBody(exchange.Body, bodies);
        request = request with { Kept = kept };
        var (name, body) = await ReadAsync(exchange, kept, resource);
        if (kept.NotKept is { } lost)
        {
            await exchange.RespondAsync(Problems.OfDisk(lost));
            return true;
        }

        // 1.
        var path = Encoding.ASCII.GetString(exchange.Path).TrimEnd('/');
        if (name is not null && await FindAsync(request, others.Names, others, $"{path}/{Uri.EscapeDataString(name)}", "") is { } taken)
        {
            await exchange.RespondAsync(SpreadProblems.NameTaken(name, taken));
            return true;
        }

        // 2.
        var references = new RequestReferences(request.Profile, resource, path, Encoding.ASCII.GetString(exchange.Target), body);
        foreach (var owner in references.Owners())
        {
            if (await FindOwnerAsync(request, others, references, owner) is not { } at || at == site) continue;
            exchange.ResponseEdits.Added.Add("Cheops-Plan"u8, at);
            await (await siteClient.TryAsync(request, at)).AnswerClientAsync();
            return true;
        }

        // 3.
        await make(request);
        return true;
    }

    private static ResourceProfile? ResourceOf(in PlannedRequest request) =>
        request.Profile.Paths.Match(request.Exchange.Path) is { Kind: PathKind.Collection } match ? match.Resource : null;

    // Of a large body only as much as it takes to know the name.
    private static async Task<(string? Name, ReadOnlyMemory<byte> Body)> ReadAsync(Exchange exchange, ReplayableBody kept, ResourceProfile resource)
    {
        var (named, body, reader) = (new BodyIdReader(resource), new ArrayBufferWriter<byte>(), kept.NewReader());
        await exchange.ContinueAsync();
        while (named.ByProfile is null || body.WrittenCount <= Bounds.BodyMemorySizeMax)
        {
            exchange.ArmBody();
            var piece = await reader.ReadAsync();
            if (piece.IsEmpty) break;
            named.Feed(piece.Span);
            if (body.WrittenCount <= Bounds.BodyMemorySizeMax) body.Write(piece.Span);
        }

        exchange.Disarm();
        return (named.ByProfile, body.WrittenCount <= Bounds.BodyMemorySizeMax ? body.WrittenMemory : default);
    }

    private async Task<string?> FindOwnerAsync(
        PlannedRequest request, SitesAsked others, RequestReferences references, OwnerReference owner)
    {
        if (owner.Identity.Length == 0) return null;
        foreach (var path in references.PathsOf(owner))
        {
            if (await FindAsync(request, [site, .. others.Names], others, path, owner.Identity) is { } at) return at;
        }

        return null;
    }

    // The nearest site that has something of a path, in which a word stands.
    private async Task<string?> FindAsync(PlannedRequest request, ImmutableArray<string> sites, SitesAsked known, string path, string word)
    {
        var question = new Question(Encoding.ASCII.GetBytes(path)) { TimeMaxMs = Timeouts.NameAskedMs };
        var asked = await AskedSites.AskAsync(siteClient, request, sites, known.Known, _ => question);
        try
        {
            foreach (var one in asked.All.Where(static one => one.Has))
            {
                if (word.Length == 0 || (await one.Call.KeepAnswerAsync(Limits)).Body.Span.IndexOf(Encoding.UTF8.GetBytes(word)) >= 0) return one.Site;
            }
        }
        catch (IOException)
        {
            // Who breaks off is not heard.
        }
        finally
        {
            asked.Release();
        }

        return null;
    }
}
