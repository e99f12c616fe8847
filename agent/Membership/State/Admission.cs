using System.Security.Cryptography;
using System.Text;

namespace Cheops.Agent.Membership.State;

/// <summary>
/// Which invited sites a site links with, as its entry tells others: nothing for all, else 1, and four bytes of the SHA-256 of each name
/// that its operator has listed. So as many fit into an entry as a mesh may have.
/// </summary>
/// <remarks>
/// So both sides of an unwanted link know it, and do not try. A site that was struck off or removed while it was down finds a
/// <c>MeshDoor</c> where it dials, and asks there why. Its question has its entry, so a site that has struck off all others can list them
/// again.
/// </remarks>
internal static class Admission
{
    private const int DigestSize = 4;

    /// <summary>Writes it.</summary>
    /// <param name="listed">The sites that are listed; null for all that were invited.</param>
    public static ReadOnlyMemory<byte> Of(IReadOnlyCollection<string>? listed) =>
        listed is null ? default : (byte[])[1, .. listed.Order(StringComparer.Ordinal).SelectMany(Digest)];

    /// <summary>Whether a site is taken.</summary>
    /// <param name="told">What an entry tells.</param>
    /// <param name="site">The site.</param>
    public static bool Takes(ReadOnlySpan<byte> told, string site)
    {
        if (told.IsEmpty) return true;
        var digest = Digest(site);
        for (var rest = told[1..]; rest.Length >= DigestSize; rest = rest[DigestSize..])
        {
            if (rest.StartsWith(digest)) return true;
        }

        return false;
    }

    private static byte[] Digest(string site) => SHA256.HashData(Encoding.UTF8.GetBytes(site))[..DigestSize];
}
