using System.Security.Cryptography;

namespace Cheops.Agent.Support;

/// <summary>SHA-256 of short texts. The framework's single call sets the algorithm up anew, which costs more than hashing them.</summary>
internal static class Sha256
{
    [ThreadStatic]
    private static IncrementalHash? OfThread;

    public static void Hash(ReadOnlySpan<byte> bytes, Span<byte> hash) => Hash(bytes, default, hash);

    /// <summary>The hash of some bytes followed by others.</summary>
    public static void Hash(ReadOnlySpan<byte> bytes, ReadOnlySpan<byte> following, Span<byte> hash)
    {
        var state = OfThread ??= IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        state.AppendData(bytes);
        if (!following.IsEmpty) state.AppendData(following);
        state.GetHashAndReset(hash);
    }
}
