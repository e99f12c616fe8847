using System.Text;

namespace Cheops.Agent.Workflows;

/// <summary>A call that may be a workflow's, and ran without its scope although that names the called service.</summary>
/// <param name="Warning">The value of the <c>Warning</c> header that says so.</param>
internal readonly record struct UnscopedCall(string Warning)
{
    // Agents find each other's warnings by these words, to pass them on to the workflow's client. Later versions must keep them.
    private const string Beginning = "a call ran without this request's scope: ";

    private static readonly byte[] QuotedBeginning = Encoding.ASCII.GetBytes($" \"{Beginning}");

    /// <summary>The warning of a call at a site. Names of sites and services need no escapes.</summary>
    public static UnscopedCall Of(string site, string caller, string called) => new(
        $"299 {site} \"{Beginning}{caller} at {site} called {called} with no request id, and Cheops cannot tell for which request. "
        + $"Check the result, and make {caller} pass on traceparent\"");

    /// <summary>The call that the value of a <c>Warning</c> header tells of; null for any other warning.</summary>
    public static UnscopedCall? In(ReadOnlySpan<byte> warning) =>
        warning.IndexOf(QuotedBeginning) >= 0 ? new(Encoding.Latin1.GetString(warning)) : null;
}
