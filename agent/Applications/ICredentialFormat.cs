using System.Diagnostics.CodeAnalysis;

namespace Cheops.Agent.Applications;

/// <summary>Reads the file of a service credential that holds an account at an application's identity service.</summary>
public interface ICredentialFormat
{
    /// <summary>Parses the file's text. On failure, <paramref name="mistake"/> says what is wrong and quotes none of the text.</summary>
    bool TryRead(string text, [NotNullWhen(true)] out IServiceAccount? account, out string mistake);
}

/// <summary>A site's own account at an identity service. It holds a secret, which no message of it contains.</summary>
public interface IServiceAccount
{
    /// <summary>The address of the identity service. The client that the methods get is connected to it.</summary>
    Uri Issuer { get; }

    /// <summary>Obtains a credential for a service. <paramref name="project"/> is a project's id, or empty for the account's own.</summary>
    /// <exception cref="IOException">The identity service issues none.</exception>
    Task<IssuedCredential> ObtainAsync(IServiceClient issuer, string service, string project, CancellationToken cancellation);

    /// <summary>Asks whose a token is, even an expired one; null when it is unknown or revoked.</summary>
    /// <exception cref="UnauthorizedAccessException">The identity service refuses <paramref name="ownHeaders"/>.</exception>
    /// <exception cref="IOException">The identity service gives no usable response.</exception>
    Task<UserToken?> FindUserAsync(
        IServiceClient issuer, string service, ReadOnlyMemory<byte> ownHeaders, string token, CancellationToken cancellation);
}

/// <summary>The headers that authenticate a request, each with its CR LF, and the time when they expire.</summary>
public readonly record struct IssuedCredential(ReadOnlyMemory<byte> Headers, DateTimeOffset ExpiresAt);

/// <summary>A user's token as a site's identity service describes it.</summary>
/// <param name="User">The user's id.</param>
/// <param name="Project">The id of the token's project; empty for none.</param>
/// <param name="ExpiresAt">The end of the token's validity.</param>
/// <param name="CarriedUntil">
/// The last time at which the site may vouch for the token. Later the identity service may have forgotten a revocation.
/// </param>
/// <param name="IsRestricted">
/// Whether the token is limited to some requests. Services do not check those limits when the site vouches for it.
/// </param>
public sealed record UserToken(string User, string Project, DateTimeOffset ExpiresAt, DateTimeOffset CarriedUntil, bool IsRestricted);
