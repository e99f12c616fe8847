using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Cheops.Agent.Profiles;
using Cheops.Agent.Translation.Changes;
using Cheops.Agent.Translation.Json;
using Cheops.Proto;
using Cheops.Proto.Operations;

namespace Cheops.Agent.Translation.Resources;

/// <summary>
/// Puts keyed digests in place of those values of a <see cref="ResourceIdentity"/> that may be secret. Identities stand unsealed in each
/// member's log, but only a replica's own site compares them, so no other site has the key.
/// </summary>
/// <remarks>An identity keeps a line for each value, and its marks. Earlier agents have recorded all values in clear.</remarks>
/// <param name="key">This site's key.</param>
public sealed class IdentityDigests(byte[] key)
{
    private const string Mark = "!digest:";
    private const int KeyIdSize = 6, DigestSize = 15;

    /// <summary>Leaves room for the marks.</summary>
    private const int SizeMax = Bounds.IdentitySizeMax - 32;

    // A site that has lost its key must not take its replicas for other resources. No value is empty, so none has this digest.
    private string Prefix => field ??= $"{Mark}{Hash("", KeyIdSize)}:";

    /// <summary>Whether an identity has a digest, so that no service may get it.</summary>
    public static bool AreIn(string identity) => identity.Contains(Mark, StringComparison.Ordinal);

    /// <summary>Whether an identity has digests, and a former one is in clear or has those of another key.</summary>
    public static bool Supersedes(string identity, string former) =>
        identity.IndexOf(Mark, StringComparison.Ordinal) is >= 0 and var at && identity.IndexOf(':', at + Mark.Length) is > 0 and var end
        && !former.Contains(identity[at..end], StringComparison.Ordinal);

    /// <summary>Whether an identity has a value in clear that may be secret.</summary>
    public static bool IsExposed(ResourceProfile? kind, string identity) =>
        identity.Length > 0 && MayApply(kind) && Replace(kind!, identity, static _ => Mark) != identity;

    /// <summary>Whether identities of a kind may have digests.</summary>
    public static bool MayApply(ResourceProfile? kind) => kind?.Sameness.Any(field => !IsReadable(kind, field)) == true;

    /// <summary>The identity of a representation, as it is recorded.</summary>
    public string Of(ResourceProfile? kind, ReadOnlySpan<byte> body) => Conceal(kind, ResourceIdentity.Of(kind, body));

    /// <summary>An identity as it is recorded. One that has digests stays as it is.</summary>
    public string Conceal(ResourceProfile? kind, string identity) => MayApply(kind) ? Replace(kind!, identity, DigestOf) : identity;

    /// <summary>Whether an identity was recorded under a key that this site does not have any more.</summary>
    public bool IsLost(string identity) => AreIn(identity) && !identity.Contains(Prefix, StringComparison.Ordinal);

    /// <summary>Whether two identities are of the same resource; null when nothing shows that. Either may have digests.</summary>
    public bool? AreSame(string one, string other)
    {
        if (!AreIn(one)) (one, other) = (other, one);
        if (!AreIn(one)) return ResourceIdentity.AreSame(one, other);
        if (ResourceIdentity.WithoutMarks(other) is "" or ResourceIdentity.ByName) return null;

        var lines = ResourceIdentity.WithoutMarks(one).Split('\n');
        var values = ResourceIdentity.WithoutMarks(other).Split('\n', lines.Length);
        var (isSame, isUnknown) = ((bool?)null, false);
        foreach (var (line, value) in lines.Zip(values))
        {
            var found = AreSameValue(line, value);
            if (found == false) return false;
            (isSame, isUnknown) = (isSame ?? found, isUnknown || IsLost(line) || IsLost(value));
        }

        return isUnknown ? null : isSame;
    }

    private bool? AreSameValue(string one, string other) =>
        IsLost(one) || IsLost(other) ? null
        : AreIn(one) || AreIn(other) ? ResourceIdentity.AreSame(AsDigest(one), AsDigest(other))
        : ResourceIdentity.AreSame(one, other);

    private string AsDigest(string value) => AreIn(value) ? value : DigestOf(value);

    // A service may add a line break to a key, or drop one.
    private string DigestOf(string value) => value.Trim('\n') is { Length: > 0 } text ? Prefix + Hash(text, DigestSize) : "";

    private string Hash(string text, int size) =>
        Base64Url.EncodeToString(HMACSHA256.HashData(key, Encoding.UTF8.GetBytes(text)).AsSpan(0, size));

    // Ids and user names are readable in paths and operations anyway, and the agent must be able to send a guard's value.
    private static bool IsReadable(ResourceProfile kind, FieldPath field) => !kind.HandedOn.Contains(field)
        && (field.Segments[^1].ToLowerInvariant() is "id" or "uid" or "uuid" || field == kind.Copy.User || Preconditions.ApplyTo(kind));

    private static string Replace(ResourceProfile kind, string identity, Func<string, string> digest)
    {
        var start = identity.StartsWith(ResourceIdentity.Provisional, StringComparison.Ordinal) ? ResourceIdentity.Provisional.Length : 0;
        var text = ResourceIdentity.WithoutMarks(identity[start..]);
        if (text is "" or ResourceIdentity.ByName or ServiceResult.Given or ServiceResult.OfOtherTenant || AreIn(text)) return identity;

        // Behind a value with line breaks, no line is known to be of its field.
        var values = text.Split('\n', kind.Sameness.Length);
        var (hasBreaks, isShifted) = (values[^1].Contains('\n', StringComparison.Ordinal), false);
        for (var at = 0; at < values.Length; at++)
        {
            // Services round times, so those are not compared for equality.
            var field = kind.Sameness[at];
            var isReadable = IsReadable(kind, field) || (!kind.HandedOn.Contains(field) && ResourceIdentity.IsTime(values[at]));
            if (values[at].Length == 0 || (isReadable && !isShifted && !values[at].Contains('\n', StringComparison.Ordinal))) continue;
            (values[at], isShifted) = (digest(values[at]), hasBreaks);
        }

        var joined = string.Join('\n', values);
        if (joined != text && Encoding.UTF8.GetByteCount(joined) > SizeMax) joined = digest(text);
        return identity[..start] + joined + identity[(start + text.Length)..];
    }
}
