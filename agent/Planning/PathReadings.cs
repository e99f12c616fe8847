using System.Text;
using Cheops.Agent.Profiles;

namespace Cheops.Agent.Planning;

/// <summary>The ways in which a service, and a proxy before it, may cut one path into segments. All are in lower case.</summary>
/// <remarks>
/// What one service drops or takes for a separator is a variable's value to another. Kubernetes reads <c>namespaces//secrets</c> as the
/// Secrets of all namespaces, and PowerDNS reads <c>zones/ex\097mple.org/cryptokeys</c> as the keys of one zone.
/// </remarks>
internal readonly struct PathReadings
{
    private static readonly char[] Separators = ['/', '\\'];

    private readonly string[][] _literal;

    public PathReadings(ReadOnlySpan<byte> path)
    {
        var sent = Encoding.UTF8.GetString(path);
        var decoded = Decode(Decode(sent)).ToLowerInvariant();
        var segments = decoded.Split(Separators, StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        Cleaned = !decoded.Contains(';', StringComparison.Ordinal) && !segments.Contains(".")
            ? segments
            : [.. segments.Select(static segment => segment.Split(';')[0].Trim()).Where(static segment => segment is not ("" or "."))];

        var isPlain = path.IndexOfAny("%\\;"u8) < 0 && path.TrimEnd((byte)'/').Count((byte)'/') == Cleaned.Length;
        _literal = isPlain ? [] : [AtSlashes(sent), AtSlashes(Decode(sent)), AtSlashes(decoded)];
    }

    /// <summary>The path as it is after two decodings, without empty segments, dots, and the parameters after a semicolon.</summary>
    public string[] Cleaned { get; }

    /// <summary>Whether any reading is one of some paths. The service may be mounted below a prefix.</summary>
    public bool IsAnyOf(ReadOnlySpan<SitePath> paths)
    {
        foreach (var path in paths)
        {
            if (EndsIn(Cleaned, path)) return true;
            foreach (var segments in _literal)
            {
                if (EndsIn(segments, path)) return true;
            }
        }

        return false;
    }

    private static string Decode(string text) => Uri.UnescapeDataString(text);

    private static string[] AtSlashes(string path) =>
        Array.ConvertAll(path.TrimEnd('/').Split('/'), static segment => Decode(Decode(segment)).ToLowerInvariant().Split(';')[0].Trim());

    private static bool EndsIn(string[] segments, SitePath path)
    {
        for (var at = 0; at < segments.Length; at++)
        {
            if (Names(path, segments.AsSpan(at))) return true;
        }

        return false;
    }

    private static bool Names(SitePath path, ReadOnlySpan<string> segments)
    {
        var wanted = path.Template.Segments;
        if (segments.Length < wanted.Length || (segments.Length > wanted.Length && !path.IsTree)) return false;
        for (var at = 0; at < wanted.Length; at++)
        {
            if (wanted[at] != PathTemplate.VariableSegment && !Spells(wanted[at], segments[at])) return false;
        }

        return true;
    }

    // An ending such as .json chooses a format, and Neutron takes an underscore for a hyphen.
    private static bool Spells(string wanted, string segment)
    {
        if (segment.Length < wanted.Length || (segment.Length > wanted.Length && segment[wanted.Length] != '.')) return false;
        for (var at = 0; at < wanted.Length; at++)
        {
            if (char.ToLowerInvariant(wanted[at]) != segment[at] && (wanted[at], segment[at]) is not ('-', '_')) return false;
        }

        return true;
    }
}
