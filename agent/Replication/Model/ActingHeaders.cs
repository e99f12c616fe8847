using Cheops.Agent.Interception;
using Cheops.Proto;

namespace Cheops.Agent.Replication.Model;

/// <summary>
/// Tells by their names the headers with which a client acts as another user or within a tenant, such as <c>Impersonate-User</c> and
/// <c>Sudo</c>. Every request that the agent makes for that client has them.
/// </summary>
/// <remarks>
/// A header with any other name is sent only with the client's own request, not with the agent's further calls. So is a query parameter
/// other than <c>sudo</c> and credentials.
/// </remarks>
internal static class ActingHeaders
{
    private static readonly string[] OfUser =
        ["impersonat", "sudo", "behalf", "runas", "run-as", "act-as", "acting", "-user", "-group", "-role"];

    private static readonly string[] Words =
        [.. OfUser, "tenant", "orgid", "org-id", "organization", "project-id", "account-id", "workspace"];

    private static readonly Memo<bool> ByName = new(static name =>
        !OperationHeaders.IsForAgents(name) && Array.Exists(Words, word => name.Contains(word, StringComparison.OrdinalIgnoreCase)));

    /// <summary>Whether a header says who acts, and not in which tenant. A stand-in gets none of these: its name covers them.</summary>
    public static bool SaysWho(string name) =>
        !OperationHeaders.IsForAgents(name) && Array.Exists(OfUser, word => name.Contains(word, StringComparison.OrdinalIgnoreCase));

    public static bool SaysTenant(string name) => Has(name) && !SaysWho(name);

    /// <summary>The lines that may choose a tenant, with their names in lower case and in order.</summary>
    public static byte[] TenantIn(ReadOnlyMemory<byte> lines) => lines.IsEmpty ? [] : HeaderLines.Pick(
        lines,
        HeaderLines.Names(lines.Span).Where(SaysTenant).Select(static name => name.ToLowerInvariant()).Order(StringComparer.Ordinal));

    public static bool Has(string name) => ByName.Of(name);
}
