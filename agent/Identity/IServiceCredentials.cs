using Cheops.Agent.Applications;
using Cheops.Agent.Settings;

namespace Cheops.Agent.Identity;

/// <summary>This site's own credentials for its services, for requests whose user's credential has expired.</summary>
public interface IServiceCredentials
{
    /// <summary>Whether there is one for a service.</summary>
    bool Has(string service);

    /// <summary>Why there is none for a service, for a person.</summary>
    string WhyNone(string service);

    /// <summary>The field lines that tell who asks, each with its CR LF.</summary>
    /// <param name="service">The service, one that has a credential.</param>
    /// <param name="refused">Field lines that the service has just refused: others are obtained where they can be. Empty for none.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <exception cref="IOException">None could be obtained; the message says why, and holds no secret.</exception>
    ValueTask<ReadOnlyMemory<byte>> GetAsync(string service, ReadOnlyMemory<byte> refused, CancellationToken cancellation);

    /// <summary>
    /// Whether the credential is one of an identity service that tells whose tokens are, and what is made belongs to a project.
    /// </summary>
    bool KnowsUsers(string service) => false;

    /// <summary>The field lines by which what is made belongs to a project, where the credential's user has a role in it.</summary>
    /// <exception cref="IOException">None could be obtained; the message says why, and holds no secret.</exception>
    ValueTask<ReadOnlyMemory<byte>> GetForAsync(string service, string project, CancellationToken cancellation) =>
        throw new IOException($"the credential for {service} does not support projects");

    /// <summary>Whose a user's token is, also when it has expired; null when it is not known at this site, or was withdrawn.</summary>
    /// <exception cref="IOException">It cannot be told; the message says why, and holds no secret.</exception>
    ValueTask<UserToken?> FindUserAsync(string service, string token, CancellationToken cancellation) =>
        throw new IOException($"the credential for {service} cannot look up the owner of a token");
}

/// <summary>The credentials of a site that has none.</summary>
public sealed class NoServiceCredentials : IServiceCredentials
{
    /// <summary>The one there is.</summary>
    public static NoServiceCredentials Instance { get; } = new();

    private NoServiceCredentials()
    {
    }

    /// <inheritdoc/>
    public bool Has(string service) => false;

    /// <inheritdoc/>
    public string WhyNone(string service) => $"no service credential is set ({Variables.ServiceCredential}_{Variables.SuffixOf(service)})";

    /// <inheritdoc/>
    public ValueTask<ReadOnlyMemory<byte>> GetAsync(string service, ReadOnlyMemory<byte> refused, CancellationToken cancellation) =>
        throw new IOException(WhyNone(service));
}
