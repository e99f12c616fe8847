using System.Text;
using Cheops.Agent.Mesh;
using Cheops.Agent.Profiles;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Planning;

/// <summary>
/// Tells which requests a site may make that is allowed only to read. A service may take many spellings of a path, so a path counts as
/// one of the profile's <c>credentials</c> if any service could read it so.
/// </summary>
internal static class NeededAccess
{
    private static readonly string[] ReadMethods = ["HEAD", "OPTIONS", "PROPFIND", "REPORT", "SEARCH", "QUERY"];
    private static readonly string[] CredentialStems = ["token", "secret", "credential", "passw", "keypair", "apikey", "kubeconfig"];
    private static readonly string[] CredentialWords = ["auth", "oauth", "oauth2", "login", "signin", "session", "sessions", "key", "keys"];

    /// <summary>What in its head makes a request more than a read, for a person; empty when its method does. Null for nothing.</summary>
    public static string? WhyNoRead(RequestHead head)
    {
        if (head is { Method: not HttpMethod.Get, IsGrpcRead: false } && !ReadMethods.Contains(Encoding.ASCII.GetString(head.MethodBytes)))
            return "";
        if (head.IsUpgrade) return "an upgrade";
        return head.TryGet("x-http-method-override"u8, out _) || head.TryGet("x-http-method"u8, out _)
            || head.TryGet("x-method-override"u8, out _)
            ? "another method in a header"
            : null;
    }

    /// <summary>The same of its target.</summary>
    public static string? WhyNoRead(this ServiceProfile profile, ReadOnlySpan<byte> target)
    {
        var readings = new PathReadings(TargetParts.PathOf(target));
        var (paths, parameters) = profile.UnsafeReads;
        var isUnsafe = readings.IsAnyOf(paths.AsSpan()) || HasParameter(target, parameters.AsSpan());
        return WhySecret(profile, target, readings) ?? (isUnsafe ? "a read that changes something" : null);
    }

    private static string? WhySecret(ServiceProfile profile, ReadOnlySpan<byte> target, PathReadings readings) =>
        WhyMayGiveAccess(profile, target, readings) ?? (readings.IsAnyOf(profile.Confidential.AsSpan()) ? "confidential data" : null);

    private static string? WhyMayGiveAccess(ServiceProfile profile, ReadOnlySpan<byte> target, PathReadings readings)
    {
        if (HasParameter(target, ["_method"])) return "another method in the query";
        if (readings.Cleaned.Contains("..")) return "a path with '..'";
        if (readings.IsAnyOf(profile.Credentials.AsSpan())) return "credentials";

        // A resource or a namespace may have that name.
        var path = TargetParts.PathOf(target);
        var match = profile.Paths.Match(path);
        var isKnown = match.Kind is PathKind.Collection or PathKind.Item or PathKind.Action && !path.Contains((byte)'%');
        return (isKnown ? new PathReadings(match.Action) : readings).Cleaned.Contains("proxy") ? "a proxy" : null;
    }

    /// <summary>What in a target may give a client the credential of its stand-in, for a person; null for nothing.</summary>
    public static string? WhyNoStandIn(this ServiceProfile profile, ReadOnlySpan<byte> target) =>
        new PathReadings(TargetParts.PathOf(target)) is var readings && profile.Whoami is { } whoami && readings.IsAnyOf([whoami.Path])
            ? "whoami"
            : WhyMayGiveAccess(profile, target, readings);

    /// <summary>Whether a query has one of some parameters, in any spelling.</summary>
    public static bool HasParameter(ReadOnlySpan<byte> target, ReadOnlySpan<string> names)
    {
        if (names.IsEmpty || TargetParts.QueryOf(target).IsEmpty) return false;
        var query = Uri.UnescapeDataString(Encoding.UTF8.GetString(TargetParts.QueryOf(target))).AsSpan();
        foreach (var range in query.SplitAny("?&;"))
        {
            var sent = query[range].IndexOf('=') is >= 0 and var end ? query[range][..end] : query[range];
            foreach (var name in names)
            {
                if (sent.Equals(name, StringComparison.OrdinalIgnoreCase)) return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether the bodies of a request and its response may hold credentials. A profile names only reads, and a service may have no
    /// profile, so the words of the path count too. A wrong guess only keeps a body from being compressed.
    /// </summary>
    public static bool MayHoldCredentials(this ServiceProfile profile, ReadOnlySpan<byte> target) =>
        new PathReadings(TargetParts.PathOf(target)) is var readings
        && (WhySecret(profile, target, readings) is not null || Array.Exists(readings.Cleaned, HasCredentialWord));

    private static bool HasCredentialWord(string segment)
    {
        foreach (var stem in CredentialStems)
        {
            if (segment.Contains(stem, StringComparison.Ordinal)) return true;
        }

        foreach (var range in segment.AsSpan().SplitAny("-_.:"))
        {
            foreach (var word in CredentialWords)
            {
                if (segment.AsSpan(range).SequenceEqual(word)) return true;
            }
        }

        return false;
    }

    /// <summary>Why a grant does not cover a request; null when it does.</summary>
    /// <param name="whyNot">Gives the grant's refusal of an access.</param>
    /// <param name="whyNoRead">What makes the request more than a read; null for nothing.</param>
    public static string? WhyNot(Func<Access, string?> whyNot, string? whyNoRead) =>
        whyNot(whyNoRead is null ? Access.Read : Access.Write) is not { } reason ? null
        : whyNoRead is { Length: > 0 } && whyNot(Access.Read) is null ? $"{reason} for {whyNoRead}"
        : reason;
}
