using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Interception;
using Cheops.Agent.Spread.Asking;
using Cheops.Agent.Spread.Responding;
using Cheops.Agent.Spread.Targets;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;

namespace Cheops.Agent.Spread.Lists;

/// <summary>
/// Version discovery for several sites: the nearest site's document, without the versions that another site lacks. A client would else
/// choose a version at which that site has nothing.
/// </summary>
internal sealed class VersionsOfSites(SiteClient siteClient)
{
    private static readonly CallLimits Limits = new(Bounds.SummedAnswerSizeMax, Timeouts.ListHeadsMs);

    /// <summary>Answers the request; false when the nearest site has no such document, and the client is still to be answered.</summary>
    public async Task<bool> TryAsync(PlannedRequest request, TargetSites sites)
    {
        var (exchange, nearest) = (request.Exchange, sites.NearestFirst().First());
        var versions = new CommonVersions(request.Profile.Discovery!);
        var question = new Question(exchange.Target.ToArray()) { Accept = AcceptedTypes.JsonOf(exchange.Request) };
        using var first = new AskedSite(nearest, await siteClient.AskAsync(request, nearest, question));
        if (await ReadAsync(first) is not { } own || JsonTree.TryParse(own.Body.Span) is not { } document || !versions.IsIn(document))
            return false;

        // A site that is away is missing from the lists that follow, too, and they say so.
        var others = sites.Names.Remove(nearest);
        using var asked = await AskedSites.AskAsync(siteClient, request, others, sites.Known, _ => question, mayBeNone: true);
        var isChanged = false;
        foreach (var other in asked.Each)
        {
            if (await ReadAsync(other) is { } theirs) isChanged |= versions.Narrow(document, JsonTree.TryParse(theirs.Body.Span));
        }

        await ReadResponder.SendAsync(exchange, !isChanged ? own : own with
        {
            Headers = HeaderLines.Where(own.Headers.Span, static name => !name.Equals("ETag", StringComparison.OrdinalIgnoreCase)),
            Body = Encoding.UTF8.GetBytes(document.ToJsonString()),
        });
        return true;
    }

    // Some services list their versions with the status 300.
    private static async Task<BufferedResponse?> ReadAsync(AskedSite asked)
    {
        if (asked.Status is not (200 or 300)) return null;
        try
        {
            return await asked.KeepAsync(Limits);
        }
        catch (IOException)
        {
            return null;
        }
    }
}
