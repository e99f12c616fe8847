using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Cheops.Proto.Links;

namespace Cheops.Agent.Identity;

/// <summary>A public key for which something is encrypted.</summary>
/// <param name="Text">The key as its site announces it.</param>
/// <param name="IsShared">Whether it is the <see cref="PublicKeys.Shared"/> one, which has the formats of earlier releases.</param>
internal sealed record Recipient(string Text, bool IsShared)
{
    public const int MarkSize = 4;

    /// <summary>What stands for it among wrapped keys.</summary>
    public byte[] Mark { get; } = SHA256.HashData(Encoding.ASCII.GetBytes(Text))[..MarkSize];

    /// <summary>Its point; empty when the text is malformed.</summary>
    public byte[] Point => IsShared
        ? Base64.IsValid(Text) ? Convert.FromBase64String(Text) : []
        : Base64Url.IsValid(Text) ? Base64Url.DecodeFromChars(Text) : [];

    /// <summary>The key for agreements among a site's <see cref="PublicKeys"/>.</summary>
    public static Recipient Of(string publicKeys) => PublicKeys.Parse(publicKeys) is var (shared, separate) && separate.Length > 0
        ? new(separate.Split(',')[0], IsShared: false)
        : new(shared, IsShared: true);
}
