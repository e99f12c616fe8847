using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using Cheops.Agent.Applications;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Ids;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Store.Bodies;

namespace Cheops.Agent.Spread.Changes;

/// <summary>
/// Creates a resource in a place that is one at several sites: 1. not if another site that is heard has the name, though two that were made
/// while the sites did not hear each other stay; 2. at its owner's site, since other sites would collect it at once; 3. else here.
/// </summary>
/// <param name="bodies">Keeps the body, in which all of that stands.</param>
/// <remarks>A role without <c>get</c> does not see the other site's resource, and so can create its name again.</remarks>
internal sealed class NewInPlace(string site, SiteClient siteClient, IBodyStore bodies)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Timeouts.NameAskedMs);

    /// <summary>Answers the request, unless it makes nothing that other sites may have, too.</summary>
    /// <param name="make">Makes it here, and answers the client.</param>
    public async Task<bool> TryAsync(PlannedRequest request, TargetSites others, Func<PlannedRequest, ValueTask> make)
    {
        var exchange = request.Exchange;
        if (exchange.Request.Framing == BodyFraming.None) return false;
        if (ResourceOf(request) is not { Visibility: Visibility.Global, IdChosenBy: IdChooser.Client } resource) return false;
        await using var kept = new ReplayableBody(exchange.Body, bodies);
        request = request with { Kept = kept };
        var (name, body) = await ReadAsync(exchange, kept, resource);
        if (kept.NotKept is { } lost)
        {
            await ReadResponder.RefuseAsync(exchange, Problems.OfDisk(lost));
            return true;
        }

        // 1.
        var path = Encoding.ASCII.GetString(exchange.Path).TrimEnd('/');
        if (name is not null && await FindAsync(request, others.Names, others, $"{path}/{Uri.EscapeDataString(name)}", "") is { } taken)
        {
            await ReadResponder.RefuseAsync(exchange, SpreadProblems.NameTaken(name, taken));
            return true;
        }

        // 2.
        var references = new RequestReferences(request.Profile, resource, path, Encoding.ASCII.GetString(exchange.Target), body);
        foreach (var owner in references.Owners())
        {
            if (await FindOwnerAsync(request, others, references, owner) is not { } at || at == site) continue;
            ReadResponder.Add(exchange, ResponseNote.Plan(at));
            await ReadResponder.ForwardAsync(siteClient, request, at);
            return true;
        }

        // 3.
        await make(request);
        return true;
    }

    private static ResourceProfile? ResourceOf(in PlannedRequest request) =>
        request.Profile.Paths.Match(request.Exchange.Path) is { Kind: PathKind.Collection } match ? match.Resource : null;

    // Of a large body only as much as it takes to know the name.
    private static async Task<(string? Name, ReadOnlyMemory<byte> Body)> ReadAsync(
        Exchange exchange, ReplayableBody kept, ResourceProfile resource)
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
        PlannedRequest request, TargetSites others, RequestReferences references, OwnerReference owner)
    {
        if (owner.Identity.Length == 0) return null;
        foreach (var path in references.PathsOf(owner))
        {
            if (await FindAsync(request, [site, .. others.Names], others, path, owner.Identity) is { } at) return at;
        }

        return null;
    }

    // The nearest site that has something of a path, in which a word stands.
    private async Task<string?> FindAsync(PlannedRequest request, ImmutableArray<string> sites, TargetSites known, string path, string word)
    {
        var question = new Question(Encoding.ASCII.GetBytes(path)) { TimeMaxMs = Timeouts.NameAskedMs };
        using var asked = await AskedSites.AskAsync(siteClient, request, sites, known.Known, _ => question);
        try
        {
            foreach (var one in asked.Each.Where(static one => one.Has))
            {
                if (word.Length == 0 || (await one.KeepAsync(Limits)).Body.Span.IndexOf(Encoding.UTF8.GetBytes(word)) >= 0) return one.Site;
            }
        }
        catch (IOException)
        {
            // A site that breaks off counts as one that is not heard.
        }

        return null;
    }
}
