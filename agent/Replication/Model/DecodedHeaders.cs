using Cheops.Agent.Interception;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Replication.Model;

/// <summary>What is read from the recorded headers of a <see cref="DecodedOperation"/>. Each part is read at its first use.</summary>
internal sealed class DecodedHeaders(ReadOnlyMemory<byte> lines, ServiceProfile profile)
{
    private static readonly string[] OfSiteOperations = ["Host", "Accept", "Content-Type"];

    private bool? _areOfClient;

    /// <summary>The media type of the body, in lower case and without parameters.</summary>
    public string MediaType => field ??= HeaderLines.MediaType(HeaderLines.ValueOf(lines.Span, "Content-Type"));

    /// <summary>The lines that say by which address the client came (<see cref="OperationHeaders.Address"/>).</summary>
    public byte[] Address => field ??= HeaderLines.Pick(lines, OperationHeaders.Address);

    /// <summary>The lines of <see cref="ActingHeaders"/>, but for those with which the agent asserts the user.</summary>
    public byte[] Acting => field ??=
        HeaderLines.Where(lines.Span, name => ActingHeaders.Has(name) && profile.Rules.FrontProxy?.IsUserHeader(name) != true);

    /// <inheritdoc cref="ActingHeaders.TenantIn"/>
    public byte[] Tenant => field ??= ActingHeaders.TenantIn(Acting);

    /// <summary>Whether any header is a client's. A client's request has at least the client's address.</summary>
    public bool AreOfClient => _areOfClient ??= !Names.All(FitsSiteOperation);

    /// <summary>Whether an operation of the site itself may have a header.</summary>
    public static bool FitsSiteOperation(string name) =>
        OperationHeaders.IsForAgents(name) || OfSiteOperations.Contains(name, StringComparer.OrdinalIgnoreCase)
        || ActingHeaders.SaysTenant(name);

    /// <summary>The names of all headers, in their order.</summary>
    public IReadOnlyList<string> Names => field ??= HeaderLines.Names(lines.Span);

    /// <summary>Whether they were read from these very lines, for this profile.</summary>
    public bool AreFrom(ReadOnlyMemory<byte> other, ServiceProfile byProfile) => lines.Equals(other) && ReferenceEquals(profile, byProfile);
}
