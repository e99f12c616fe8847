using Cheops.Agent.Calls.Sites;
using Cheops.Agent.Mesh;
using Cheops.Proto.Links;

namespace Cheops.Agent.Identity;

/// <summary>Signs with this site's key, and checks with the keys that other sites have announced over their own links.</summary>
internal sealed class SiteSigner(string site, CredentialSeal seal, IMesh mesh, SiteKeys stored) : ISiteSigner
{
    /// <summary>A site's public key; empty when it was never heard. For a site that is down it is the one that it announced last.</summary>
    public string KeyOf(string name) =>
        name == site ? seal.PublicKey
        : mesh.Sites.FirstOrDefault(other => other.Name == name)?.SealingKey is { Length: > 0 } announced ? announced
        : stored.Of(name);

    /// <inheritdoc/>
    /// <remarks>A signature may be passed on to any site, so the key for signatures is used once all are known to check it.</remarks>
    public string Sign(ReadOnlySpan<byte> content) => seal.Sign(content, forEarlierReleases: mesh.Sites.Any(other =>
        !other.IsSelf && !PublicKeys.AreSeparate(other.SealingKey.Length > 0 ? other.SealingKey : stored.Of(other.Name))));

    /// <inheritdoc/>
    bool ISiteSigner.IsSignedBy(string other, ReadOnlySpan<byte> content, string signature) =>
        signature.Length > 0 && CredentialSeal.IsSigned(content, signature, KeyOf(other));
}
