namespace Cheops.Agent.Applications;

/// <summary>Interprets the tokens of an identity service that several services share, and in which resources belong to projects.</summary>
public interface IIdentityProvider
{
    /// <summary>The name of the identity service among a site's services.</summary>
    string Service { get; }

    /// <summary>The header with a user's token.</summary>
    string TokenHeader { get; }

    /// <summary>The path variable that names a project.</summary>
    string ProjectVariable { get; }

    /// <summary>The advice for an operator when a service refuses the headers of <see cref="Delegate"/>.</summary>
    string DelegationAdvice { get; }

    /// <summary>Whether this site's identity service accepts a token.</summary>
    /// <exception cref="IOException">The identity service is unreachable.</exception>
    Task<bool> AcceptsAsync(IServiceClient client, string token, CancellationToken cancellation);

    /// <summary>The id and the name of a token's project; empty when the token is unknown or has no project.</summary>
    /// <exception cref="IOException">The identity service is unreachable, or its response is invalid.</exception>
    Task<string[]> FindProjectAsync(IServiceClient client, string token, CancellationToken cancellation);

    /// <summary>The ids of a token's project and user, then the names of its roles; empty when it is unknown or has no project.</summary>
    /// <exception cref="IOException">The identity service is unreachable, or its response is invalid.</exception>
    Task<string[]> FindRightsAsync(IServiceClient client, string token, CancellationToken cancellation);

    /// <summary>The name of a token's user, for people; empty when it is not known.</summary>
    /// <exception cref="IOException">The identity service is unreachable, or its response is invalid.</exception>
    Task<string> FindUserNameAsync(IServiceClient client, string token, CancellationToken cancellation);

    /// <summary>The headers with which this site vouches for a user's expired token by its own credential.</summary>
    ReadOnlyMemory<byte> Delegate(ReadOnlyMemory<byte> userHeaders, ReadOnlyMemory<byte> ownHeaders);

    /// <summary>
    /// Why a request must not be sent with <see cref="Delegate"/>, which would give its user more rights; null when it may.
    /// </summary>
    string? WhyNotDelegated(string method, string target, ReadOnlyMemory<byte> body);
}
