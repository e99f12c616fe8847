using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Calls;
using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Support;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Replication.Writes.Verbatim;

/// <summary>What a site has at a path.</summary>
/// <param name="Status">Its service's status; 0 when the site is away, or gave no response.</param>
/// <param name="Hash">The hash of the bytes; empty unless they were asked for and exist.</param>
internal sealed record SiteContent(string Site, int Status, string Hash = "")
{
    /// <summary>A redirect counts, since services hand out large contents by one.</summary>
    public bool Exists => Status is >= 200 and < 400;
}

/// <summary>
/// Asks sites what they have at a path, as the client of a request. The index is no substitute: services collect garbage past the agent.
/// </summary>
internal sealed class SiteContents(ReplicationContext context, SiteClient siteClient)
{
    private static readonly CallLimits Limits = new(Bounds.VerbatimSizeMax, Timeouts.ProbeMs);

    /// <summary>Asks all sites at once. <paramref name="withHash"/> reads the bytes; otherwise a HEAD is enough.</summary>
    public Task<SiteContent[]> AskAsync(PlannedRequest request, IEnumerable<string> sites, string path, bool withHash = false) =>
        Task.WhenAll(sites.Select(site => AskAsync(request, site, path, withHash)));

    /// <summary>Asks one site.</summary>
    public async Task<SiteContent> AskAsync(PlannedRequest request, string site, string path, bool withHash = false)
    {
        var isOwn = site == context.Site;
        if (!isOwn && !IsUp(site, request.Service)) return new(site, 0);
        var question = new Question(Encoding.ASCII.GetBytes(path))
        {
            IsHead = !withHash,
            TimeMaxMs = isOwn ? Bounds.ResponseTimeMaxMs : Timeouts.ProbeMs,
        };
        using var read = new OwnedCall(await siteClient.AskAsync(request with { Replicate = false }, site, question));
        var status = StatusOf(read.Call);
        if (!withHash || status != 200) return new(site, status);
        try
        {
            return new(site, status, Convert.ToHexString(SHA256.HashData((await read.Take().KeepAnswerAsync(Limits)).Body.Span)));
        }
        catch (IOException)
        {
            return new(site, 0);
        }
    }

    // A site whose agent refuses the user, or to which the user cannot be named, is not away.
    private static int StatusOf(Call call) =>
        call is { HasAnswer: true, Answer.Status: 403 } or { Problem.Status: 401 or 403 } ? 403 : call.Outcome.Status;

    /// <summary>Whether another site is linked, and its service responds.</summary>
    public bool IsUp(string site, string service) =>
        context.Mesh.Sites.Any(known => known.Name == site && known.IsUpAndWritable && !known.Troubles.ContainsKey(service));

    /// <summary>The accepted PUT by which a site is going to get a resource; null for none.</summary>
    public static OperationView? UnderWayTo(string site, ISiteGroup? group, ReplicantKey key) =>
        group?.BacklogOf(key).Queue.LastOrDefault() is { Method: "PUT", Decision: Decision.Accepted } last
        && last.StepAt(site) is SiteStep.Pending or SiteStep.Applied
            ? last
            : null;
}
