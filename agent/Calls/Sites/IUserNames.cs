using Cheops.Agent.Interception;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Proto.Problems;

namespace Cheops.Agent.Calls.Sites;

/// <summary>Both ends of a request that goes to a site with <c>CHEOPS_USERS</c>: a name takes the place of the credential.</summary>
internal interface IUserNames
{
    /// <summary>How a request goes to another site. <paramref name="known"/> is what the mesh says of that site.</summary>
    ValueTask<NamedCall> PrepareAsync(in PlannedRequest request, string there, SiteStatus? known);

    /// <summary>Gives the stream of a named user its <see cref="InboundStream.StandIn"/>; or says why there is none.</summary>
    Problem? Admit(Exchange exchange, InboundStream link, ServiceProfile profile);
}

/// <summary>What a request becomes for one other site.</summary>
internal sealed record NamedCall
{
    /// <summary>It keeps its credential.</summary>
    public static NamedCall AsItIs { get; } = new();

    /// <summary>Why it must not be sent; null when it may.</summary>
    public Problem? Problem { get; init; }

    /// <inheritdoc cref="StreamOpening.Named"/>
    public string Named { get; init; } = "";

    /// <inheritdoc cref="StreamOpening.Role"/>
    public string Role { get; init; } = "";

    /// <summary>The names of the headers that stay behind.</summary>
    public IReadOnlyList<byte[]> Withheld { get; init; } = [];

    /// <summary>The target without its credentials; null where it has none.</summary>
    public Rewriting? Rewriting { get; init; }
}
