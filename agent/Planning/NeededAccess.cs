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
    private static readonly char[] Separators = ['/', '\\'];
    private static readonly string[] ReadMethods = ["HEAD", "OPTIONS", "PROPFIND", "REPORT", "SEARCH", "QUERY"];
    private static readonly string[] CredentialStems = ["token", "secret", "credential", "passw", "keypair", "apikey", "kubeconfig"];
    private static readonly string[] CredentialWords = ["auth", "oauth", "oauth2", "login", "signin", "session", "sessions", "key", "keys"];

    /// <summary>What in its head makes a request more than a read, for a person; empty when its method does. Null for nothing.</summary>
    public static string? WhyNoRead(RequestHead head)
    {
        if (head.Method != HttpMethod.Get && !ReadMethods.Contains(Encoding.ASCII.GetString(head.MethodBytes))) return "";
        if (head.IsUpgrade) return "an upgrade";
        return head.TryGet("x-http-method-override"u8, out _) || head.TryGet("x-http-method"u8, out _)
            || head.TryGet("x-method-override"u8, out _)
            ? "another method in a header"
            : null;
    }

    /// <summary>The same of its target.</summary>
    public static string? WhyNoRead(this ServiceProfile profile, ReadOnlySpan<byte> target) =>
        WhyNoRead(profile, target, SegmentsOf(TargetParts.PathOf(target)));

    private static string? WhyNoRead(ServiceProfile profile, ReadOnlySpan<byte> target, string[] segments) =>
        WhyMayGiveAccess(profile, target, segments) ?? (HasAny(profile.Confidential.AsSpan(), segments) ? "confidential data" : null);

    private static string? WhyMayGiveAccess(ServiceProfile profile, ReadOnlySpan<byte> target, string[] segments)
    {
        var query = Uri.UnescapeDataString(Encoding.UTF8.GetString(TargetParts.QueryOf(target)));
        if (query.Contains("_method=", StringComparison.OrdinalIgnoreCase)
            && query.Split('?', '&', ';').Any(static parameter => parameter.StartsWith("_method=", StringComparison.OrdinalIgnoreCase)))
        {
            return "another method in the query";
        }

        var path = TargetParts.PathOf(target);
        if (segments.Contains("..")) return "a path with '..'";
        for (var at = 0; at < segments.Length; at++)
        {
            // The service may be mounted below a prefix.
            foreach (var credential in profile.Credentials)
            {
                if (Names(credential, segments.AsSpan(at))) return "credentials";
            }
        }

        // A resource or a namespace may have that name.
        var match = profile.Paths.Match(path);
        var isKnown = match.Kind is PathKind.Collection or PathKind.Item or PathKind.Action && !path.Contains((byte)'%');
        return (isKnown ? SegmentsOf(match.Action) : segments).Contains("proxy") ? "a proxy" : null;
    }

    /// <summary>What in a target may give a client the credential of its stand-in, for a person; null for nothing.</summary>
    public static string? WhyNoStandIn(this ServiceProfile profile, ReadOnlySpan<byte> target) =>
        SegmentsOf(TargetParts.PathOf(target)) is var segments && profile.Whoami is { } whoami && HasAny([whoami.Path], segments)
            ? "whoami"
            : WhyMayGiveAccess(profile, target, segments);

    // The service may be mounted below a prefix.
    private static bool HasAny(ReadOnlySpan<SitePath> paths, string[] segments)
    {
        for (var at = 0; at < segments.Length; at++)
        {
            foreach (var path in paths)
            {
                if (Names(path, segments.AsSpan(at))) return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Whether the bodies of a request and its response may hold credentials. A profile names only reads, and a service may have no
    /// profile, so the words of the path count too. A wrong guess only keeps a body from being compressed.
    /// </summary>
    public static bool MayHoldCredentials(this ServiceProfile profile, ReadOnlySpan<byte> target) =>
        SegmentsOf(TargetParts.PathOf(target)) is var segments
        && (WhyNoRead(profile, target, segments) is not null || Array.Exists(segments, HasCredentialWord));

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

    // Proxies and services may each decode a path, ignore its case, and drop empty segments and the parameters after a semicolon.
    private static string[] SegmentsOf(ReadOnlySpan<byte> path)
    {
        var decoded = Uri.UnescapeDataString(Uri.UnescapeDataString(Encoding.UTF8.GetString(path))).ToLowerInvariant();
        var segments = decoded.Split(Separators, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        return !decoded.Contains(';', StringComparison.Ordinal) && !segments.Contains(".")
            ? segments
            : [.. segments.Select(static segment => segment.Split(';')[0].Trim()).Where(static segment => segment is not ("" or "."))];
    }

    // An ending such as .json chooses a format.
    private static bool Names(SitePath credential, ReadOnlySpan<string> segments)
    {
        var wanted = credential.Template.Segments;
        if (segments.Length < wanted.Length || (segments.Length > wanted.Length && !credential.IsTree)) return false;
        for (var at = 0; at < wanted.Length; at++)
        {
            if (wanted[at] != PathTemplate.VariableSegment && !wanted[at].Equals(segments[at], StringComparison.OrdinalIgnoreCase)
                && !segments[at].StartsWith(wanted[at] + ".", StringComparison.OrdinalIgnoreCase))
            {
                return false;
            }
        }

        return true;
    }
}
