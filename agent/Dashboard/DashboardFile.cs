using System.Buffers.Binary;
using System.IO.Compression;
using Cheops.Agent.Api;
using Cheops.Proto.Http;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Agent.Dashboard;

/// <summary>A file of the dashboard. <c>Compressed.targets</c> embeds each in gzip format, and none is kept in memory.</summary>
internal sealed class DashboardFile
{
    /// <summary>The start of each file's resource name, and of its path after the first slash.</summary>
    public const string Prefix = "dashboard/";

    // The hash is that of the import map in index.html, which cannot be a file of its own.
    private const string Policy = "default-src 'none'; script-src 'self' 'sha256-t18XS2uM03GQMh5y3CPTy6TwjYjJAD8AnbFyDwZW9Yc='; "
        + "style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
        + "require-trusted-types-for 'script'; trusted-types 'none'";

    private readonly string _name;
    private readonly byte[] _gzip;

    private DashboardFile(string name, byte[] gzip) => (_name, _gzip) = (name, gzip);

    private string MediaType => Path.GetExtension(_name) switch
    {
        ".html" => "text/html; charset=utf-8",
        ".css" => "text/css; charset=utf-8",
        ".svg" => "image/svg+xml",
        _ => "text/javascript; charset=utf-8",
    };

    // A gzip file ends with the CRC-32 and the length of its content. The tag is weak, since both encodings have it.
    private string Tag => $"\"{Convert.ToHexString(_gzip.AsSpan(^8))}\"";

    /// <summary>The file at a path; null if there is none.</summary>
    public static DashboardFile? Find(string path)
    {
        // The page's links are relative, so it works at the root alone.
        const string Page = Prefix + "index.html";
        if (path != "/" && (!path.StartsWith("/" + Prefix, StringComparison.Ordinal) || path == "/" + Page)) return null;
        var name = path == "/" ? Page : path[1..];
        using var stream = typeof(DashboardFile).Assembly.GetManifestResourceStream(name);
        if (stream is null) return null;
        var gzip = new byte[stream.Length];
        stream.ReadExactly(gzip);
        return new DashboardFile(name, gzip);
    }

    /// <summary>The response to a request with these headers, each empty if absent. A HEAD gets that of a GET.</summary>
    public ApiAnswer Answer(string site, HttpMethod method, string acceptEncoding, string ifNoneMatch)
    {
        var headers = new FieldLines();
        if (method is not (HttpMethod.Get or HttpMethod.Head))
        {
            headers.Add("Allow"u8, "GET, HEAD"u8);
            return ApiAnswer.Failure(site, 405, "method-not-allowed", "The dashboard is read-only", "use GET or HEAD", headers);
        }

        headers.Add("ETag"u8, "W/" + Tag)
            .Add("Cache-Control"u8, "no-cache"u8)
            .Add("Vary"u8, "Accept-Encoding"u8)
            .Add("Content-Security-Policy"u8, Policy)
            .Add("X-Content-Type-Options"u8, "nosniff"u8)
            .Add("Referrer-Policy"u8, "no-referrer"u8);
        if (ifNoneMatch == "*" || ifNoneMatch.Contains(Tag, StringComparison.Ordinal)) return new ApiAnswer(304, "", default, headers);
        return AcceptsGzip(acceptEncoding)
            ? new ApiAnswer(200, MediaType, _gzip, headers.Add("Content-Encoding"u8, "gzip"u8))
            : new ApiAnswer(200, MediaType, Inflate(), headers);
    }

    // A weight of zero, as in "gzip;q=0.0", refuses the coding.
    private static bool AcceptsGzip(string acceptEncoding)
    {
        foreach (var coding in acceptEncoding.Split(','))
        {
            var parts = coding.Split(';', StringSplitOptions.TrimEntries);
            if (parts[0].Equals("gzip", StringComparison.OrdinalIgnoreCase))
                return parts.Length == 1 || parts[1].AsSpan().ContainsAnyInRange('1', '9');
        }

        return false;
    }

    private byte[] Inflate()
    {
        var content = new byte[BinaryPrimitives.ReadInt32LittleEndian(_gzip.AsSpan(^4))];
        using var gzip = new GZipStream(new MemoryStream(_gzip), CompressionMode.Decompress);
        gzip.ReadExactly(content);
        return content;
    }
}
