using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Cheops.Agent.Api;
using Cheops.Agent.Dashboard;
using HttpMethod = Cheops.Proto.Http.HttpMethod;

namespace Cheops.Tests.Unit.Dashboard;

public sealed class DashboardFileTests
{
    private static readonly string[] Paths =
    [
        .. from name in typeof(DashboardFile).Assembly.GetManifestResourceNames()
           where name.StartsWith(DashboardFile.Prefix, StringComparison.Ordinal)
           select name.EndsWith("/index.html", StringComparison.Ordinal) ? "/" : "/" + name,
    ];

    [Fact]
    public void All_files_together_have_at_most_150_KB_compressed() =>
        Assert.InRange(Paths.Sum(path => Get(path, "gzip").Body.Length), 10_000, 150_000);

    [Fact]
    public void Every_file_that_the_page_names_is_there_and_every_file_is_named()
    {
        var named = Paths.SelectMany(path => Regex.Matches(TextOf(path), "\"(?:\\./)?(?:dashboard/)?(\\w+\\.(?:m?js|css|svg))\""))
            .Select(match => $"/dashboard/{match.Groups[1].Value}");
        Assert.Equal(Paths.Order(StringComparer.Ordinal), named.Append("/").Distinct().Order(StringComparer.Ordinal));
    }

    [Theory]
    [InlineData("/", "text/html; charset=utf-8")]
    [InlineData("/dashboard/app.js", "text/javascript; charset=utf-8")]
    [InlineData("/dashboard/preact.mjs", "text/javascript; charset=utf-8")]
    [InlineData("/dashboard/style.css", "text/css; charset=utf-8")]
    [InlineData("/dashboard/icon.svg", "image/svg+xml")]
    public void A_file_has_its_media_type_and_the_protective_headers(string path, string mediaType)
    {
        var answer = Get(path);
        Assert.Equal((200, mediaType), (answer.Status, answer.MediaType));
        Assert.Equal("nosniff", Header(answer, "X-Content-Type-Options"));
        Assert.Equal("no-referrer", Header(answer, "Referrer-Policy"));
        Assert.Equal("no-cache", Header(answer, "Cache-Control"));
        var policy = Header(answer, "Content-Security-Policy")!.Split("; ");
        foreach (var directive in (string[])["default-src", "frame-ancestors", "base-uri", "form-action"])
            Assert.Contains($"{directive} 'none'", policy);
        Assert.All(policy, directive => Assert.DoesNotMatch(@"unsafe|\*|:", directive));
    }

    [Fact]
    public void The_policy_has_the_hash_of_the_import_map()
    {
        var map = Regex.Match(TextOf("/"), "<script type=\"importmap\">(.+?)</script>").Groups[1].Value;
        var hash = Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(map)));
        Assert.Contains($"script-src 'self' 'sha256-{hash}'", Header(Get("/"), "Content-Security-Policy")!.Split("; "));
    }

    [Theory]
    [InlineData("gzip, deflate, br", true)]
    [InlineData("br;q=1.0, GZIP ; q=0.5", true)]
    [InlineData("", false)]
    [InlineData("identity", false)]
    [InlineData("gzip;q=0", false)]
    [InlineData("br, gzip;q=0.000", false)]
    public void Only_a_client_that_accepts_gzip_gets_it(string acceptEncoding, bool isCompressed)
    {
        var answer = Get("/", acceptEncoding);
        Assert.Equal(isCompressed ? "gzip" : null, Header(answer, "Content-Encoding"));
        Assert.Equal("Accept-Encoding", Header(answer, "Vary"));
        using var body = new MemoryStream(answer.Body.ToArray());
        using var reader = new StreamReader(isCompressed ? new GZipStream(body, CompressionMode.Decompress) : body);
        Assert.Matches(@"(?s)^<!doctype html>.*</html>\n$", reader.ReadToEnd());
    }

    [Fact]
    public void A_file_is_not_sent_again_to_a_client_that_has_it()
    {
        var (own, other) = (Header(Get("/"), "ETag")!, Header(Get("/dashboard/app.js"), "ETag")!);
        var again = Get("/", ifNoneMatch: $"{other}, {own}");
        Assert.Equal((304, 0, own), (again.Status, again.Body.Length, Header(again, "ETag")));
        Assert.Equal(200, Get("/", ifNoneMatch: other).Status);
    }

    [Fact]
    public void Other_methods_are_refused()
    {
        var answer = DashboardFile.Find("/")!.Answer("Site1", HttpMethod.Post, "", "");
        Assert.Equal((405, "GET, HEAD"), (answer.Status, Header(answer, "Allow")));
    }

    [Theory]
    [InlineData("/metrics")]
    [InlineData("/dashboard/")]
    [InlineData("/dashboard/types.d.ts")]
    [InlineData("/dashboard/../cheops_scope.py")]
    [InlineData("/cheops_scope.py")]
    public void Other_paths_are_left_to_the_API(string path) => Assert.Null(DashboardFile.Find(path));

    private static ApiAnswer Get(string path, string acceptEncoding = "", string ifNoneMatch = "") =>
        DashboardFile.Find(path)!.Answer("Site1", HttpMethod.Get, acceptEncoding, ifNoneMatch);

    private static string TextOf(string path) => Encoding.UTF8.GetString(Get(path).Body.Span);

    private static string? Header(ApiAnswer answer, string name) => Encoding.ASCII.GetString(answer.Fields!.Written).Split("\r\n")
        .SingleOrDefault(line => line.StartsWith(name + ": ", StringComparison.Ordinal))?[(name.Length + 2)..];
}
