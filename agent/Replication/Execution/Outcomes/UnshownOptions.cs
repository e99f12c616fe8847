using Cheops.Agent.Interception;
using Cheops.Agent.Replication.Instance.Credentials;
using Cheops.Agent.Replication.Model;
using Cheops.Agent.Translation.Changes;

namespace Cheops.Agent.Replication.Execution.Outcomes;

/// <summary>Finds what a PUT may write beside its body, by a parameter or a header, as object stores take metadata and tags.</summary>
internal static class UnshownOptions
{
    private static readonly string[] OfData = ["X-", "Content-", "Cache-Control", "Expires"];

    // These describe the request, and not the resource.
    private static readonly string[] OfRequest =
    [
        "Forwarded", "X-Real-", "Request", "Trace", "X-B3-", "Correlation", "Csrf", "-Version", "-Date", "Length",
        "MD5", "Digest", "Sha256", "Checksum", "Trailer", "User-Agent", "Content-Type",
    ];

    /// <summary>Whether a read shows each such value. An unknown header counts as one.</summary>
    /// <param name="put">The request.</param>
    /// <param name="read">The response to the read.</param>
    /// <param name="isData">Whether the body is stored as it is, and so with its media type.</param>
    public static bool AreNone(DecodedOperation put, BufferedResponse read, bool isData)
    {
        var stored = HeaderLines.MediaType(read.Header("Content-Type"));
        if (isData && stored is not ("" or "application/octet-stream") && put.MediaType() is [_, ..] sent && sent != stored) return false;

        return put.Query.Split(['?', '&'], StringSplitOptions.RemoveEmptyEntries).All(IsOfRequest)
            && HeaderLines.Names(put.Headers.Span).Where(name => MayBeStored(name) && put.Rules.FrontProxy?.IsUserHeader(name) != true)
                .All(name => read.Header(name) == put.Header(name));

        bool IsOfRequest(string parameter) => Forms.ValueOf(parameter) == QueryCredentials.Redacted
            || put.ResourceProfile?.Revision?.Parameters.Contains(Forms.NameOf(parameter)) == true;
    }

    private static bool MayBeStored(string name) => name.Contains("-meta-", StringComparison.OrdinalIgnoreCase)
        || (Array.Exists(OfData, start => name.StartsWith(start, StringComparison.OrdinalIgnoreCase)) && !ActingHeaders.Has(name)
            && !Array.Exists(OfRequest, word => name.Contains(word, StringComparison.OrdinalIgnoreCase)));
}
