using System.Collections.Immutable;

namespace Cheops.Agent.Replication.Instance.Credentials;

/// <summary>The credential with which a request is sent.</summary>
/// <param name="Headers">The headers by which the service knows the user.</param>
/// <param name="AsFrontProxy">Whether the request needs a connection that presents the front proxy's certificate.</param>
/// <param name="IsOwn">Whether the credential is this site's own, and not the user's.</param>
internal readonly record struct Caller(ReadOnlyMemory<byte> Headers, bool AsFrontProxy, bool IsOwn)
{
    /// <summary>The credentials from the query of the user's request (<see cref="QueryCredentials"/>).</summary>
    public ImmutableArray<string> Query { get; init; }

    /// <summary>The user of another site for whom this site's credential stands in, as <c>SITE:name</c>; null for any other.</summary>
    public string? StandsFor { get; init; }

    /// <summary>Why nothing may be sent for the user, who has neither a credential nor a stand-in here; null when it may.</summary>
    public string? Withheld { get; init; }

    /// <summary>Whether the user's own credential has stayed at another site.</summary>
    public bool IsByName => StandsFor is not null || Withheld is not null;

    /// <summary>The site itself, with its own credential.</summary>
    public static Caller Site(ReadOnlyMemory<byte> headers) => new(headers, AsFrontProxy: false, IsOwn: true);
}
