using System.Text;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Replication.Writes.Context;
using Cheops.Agent.Support;
using Cheops.Agent.Translation.Text;
using Cheops.Proto;
using Cheops.Proto.Http;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Replication.Writes.Verbatim;

/// <summary>
/// Refuses a write that relies on something of this site alone, where no profile says how the other sites get their own. Two things show
/// that: a token that this site's service has issued in a <c>Location</c>, and content that the client has found here by its hash.
/// </summary>
/// <remarks>Both are remembered as they pass, for as long as an upload takes. The memory does not survive a restart.</remarks>
internal sealed class SiteBoundValues(ReplicationContext context)
{
    /// <summary>Most tokens that a site has issued, and most hashes that clients have asked for, that are remembered.</summary>
    private const int SiteBoundValuesMax = 4_096;

    /// <summary>How long those are remembered.</summary>
    private const int SiteBoundTimeMaxMs = 3_600_000;

    // Shorter values of a query are options, such as a language or a version.
    private const int TokenLengthMin = 16;

    private readonly ExpiringMap<string, string> _issued = NewMap(context);
    private readonly ExpiringMap<string, string> _probed = NewMap(context);

    public bool MayHaveAny => _issued.MayHaveAny || _probed.MayHaveAny;

    /// <summary>Remembers the tokens in the query of an accepted write's <c>Location</c>.</summary>
    public void NoteResponse(WriteContext write)
    {
        var location = write.Response?.Header("Location") ?? "";
        var (operation, id) = (write.Operation, write.Progress.ResultAt(context.Site)?.LocalId);
        foreach (var (parameter, value) in ParametersOf(location))
        {
            // Ids are translated, and what the client has sent is not the site's.
            var isIssued = value.Length >= TokenLengthMin && value != id && !operation.Target.Contains(parameter, StringComparison.Ordinal)
                && operation.Body.Span.IndexOf(Encoding.UTF8.GetBytes(value)) < 0;
            if (isIssued) _issued.Set($"{write.Request.Service} {value}", $"{operation.Method} {operation.Path}");
        }
    }

    /// <summary>Remembers that a client has asked for content by its hash, to find out whether it must upload it.</summary>
    public void NoteProbe(string service, ReadOnlySpan<byte> path)
    {
        foreach (var hash in ContentHashes.In(path)) _probed.Set($"{service} {hash}", Encoding.ASCII.GetString(path));
    }

    /// <summary>Judges a request's query, before its body is read.</summary>
    public Problem? WhyNotWithToken(WriteContext write)
    {
        foreach (var (parameter, value) in ParametersOf(Encoding.ASCII.GetString(write.Request.Exchange.Target)))
        {
            if (_issued.Find($"{write.Request.Service} {value}") is not { } issuer) continue;
            return VerbatimProblems.NotDescribed(
                $"the parameter '{parameter.Split('=')[0]}' was issued by {write.Request.Service} at {context.Site}, "
                + $"in the Location of {issuer}, and means nothing at other sites");
        }

        return null;
    }

    /// <summary>Judges the hashes in a captured write.</summary>
    public async Task<Problem?> WhyNotWithContentAsync(WriteContext write, VerbatimParts parts)
    {
        if (!_probed.MayHaveAny) return null;
        var (request, operation) = (write.Request, write.Operation);
        var query = TargetParts.QueryOf(request.Exchange.Target);
        var hashes = ContentHashes.In(Encoding.UTF8.GetBytes(Uri.UnescapeDataString(Encoding.ASCII.GetString(query))));
        foreach (var hash in hashes.Union(ContentHashes.In(operation.Body.Span)).Take(Bounds.ReferencedContentsMax))
        {
            if (_probed.Find($"{request.Service} {hash}") is not { } path || path == operation.Path) continue;

            // A replicant is on its way to the sites that lack it.
            if (parts.Index.Find(request.Service, Encoding.ASCII.GetBytes(path)) is not null) continue;
            var found = await parts.Contents.AskAsync(request, write.Sites, path);
            if (!found.Any(site => site.Site == context.Site && site.Exists)) continue;
            if (found.FirstOrDefault(site => !site.Exists) is not { } lacking) continue;
            return VerbatimProblems.NotDescribed(
                $"the request refers to {path}, "
                + $"which {context.Site} has and {lacking.Site} {(lacking.Status is 404 or 410 ? "lacks" : "is not known to have")}");
        }

        return null;
    }

    /// <summary>
    /// Judges an accepted write that no memory has warned of. A site that refuses it by naming one of its hashes lacks that content, and a
    /// client that uploads shows no warning.
    /// </summary>
    public static Problem? WhyNotEverywhere(WriteContext write)
    {
        var operation = write.Progress;
        if (!operation.IsDiverged || write.Shape.Resource is not { References.IsEmpty: true, SiteSpecific.IsEmpty: true }) return null;
        var hashes = ContentHashes.In(write.Operation.Body.Span);
        var isLacking = operation.Sites.Any(site => operation.StepAt(site) == SiteStep.Failed
            && hashes.Any(hash => operation.ResultAt(site)?.Excerpt.Contains(hash, StringComparison.Ordinal) == true));
        return isLacking ? VerbatimProblems.WithAdvice(VerbatimProblems.NotEverywhere(operation)!) : null;
    }

    private static ExpiringMap<string, string> NewMap(ReplicationContext context) =>
        new(SiteBoundValuesMax, TimeSpan.FromMilliseconds(SiteBoundTimeMaxMs), context.Time);

    // Each parameter as it is written, and its decoded value: a client may encode a value anew.
    private static IEnumerable<KeyValuePair<string, string>> ParametersOf(string url) =>
        url.IndexOf('?', StringComparison.Ordinal) is >= 0 and var query
            ? url[(query + 1)..].Split('#')[0].Split('&').Select(static parameter => KeyValuePair.Create(
                parameter, Uri.UnescapeDataString(parameter[(parameter.IndexOf('=', StringComparison.Ordinal) + 1)..])))
            : [];
}
