using System.Buffers;
using System.IO.Compression;
using System.Text;
using Cheops.Agent.Calls.Bodies;
using Cheops.Agent.Interception;
using Cheops.Agent.Requests.Links;

namespace Cheops.Tests.Unit.Collaboration;

/// <summary>Which URLs get the prefix. In the texts, <c>^</c> stands where it is to come.</summary>
public sealed class ListLinksTests
{
    private static readonly LinkPrefix Rule = new() { Prefix = "/@Site2", Path = "/api/products/", Public = ["shop.test"] };

    private static string Without(string text) => text.Replace("^", "", StringComparison.Ordinal);

    private static string With(string text) => text.Replace("^", "/@Site2", StringComparison.Ordinal);

    private static string Filtered(string json, bool isList, int size)
    {
        var (filter, output) = (new ListLinks(Rule, isList, null), new ArrayBufferWriter<byte>());
        foreach (var piece in Encoding.UTF8.GetBytes(json).Chunk(size)) filter.Feed(piece, output);
        filter.Complete(output);
        return Encoding.UTF8.GetString(output.WrittenSpan);
    }

    [Theory]
    [InlineData("http://shop.test^/a?b=http://shop.test/c")]
    [InlineData("HTTPS://Shop.Test:443^/a")]
    [InlineData("//shop.test^/a")]
    [InlineData("http://shop.test:8080/a")]
    [InlineData("http://shop.test.example/a")]
    [InlineData("http://shop.test/@Site2/a")]
    [InlineData("http://shop.test/%40Site1%2520%26%2520Site2/a")]
    [InlineData("ftp://shop.test/a")]
    [InlineData("/v2/images?marker=//shop.test/a")]
    public void A_URL_gets_it_if_it_names_the_listener_and_lacks_it(string url) =>
        Assert.Equal(With(url), Rule.Absolute(Without(url), out _) ?? url);

    [Theory]
    [InlineData("/api/products/", "https://shop.test/api/x", "https://shop.test/eu/@Site2/api/x")]
    [InlineData("/api/products/", "https://shop.test/eu/api/x", "https://shop.test/eu/@Site2/api/x")]
    [InlineData("/api/products/", "https://shop.test/eu/@Site2/api/x", null)]
    [InlineData("/api/products/", "http://10.0.0.1:8080/api/x", "http://10.0.0.1:8080/@Site2/api/x")]
    [InlineData("/eu/products/", "https://shop.test/eu/products/2", "https://shop.test/eu/@Site2/eu/products/2")]
    [InlineData("/eu/products/", "https://shop.test/eu/eu/products/2", "https://shop.test/eu/@Site2/eu/products/2")]
    [InlineData("/eu/products/", "https://shop.test/eu/@Site2/eu/products/2", null)]
    public void It_follows_the_prefix_of_a_proxy(string path, string url, string? expected) =>
        Assert.Equal(expected, (Rule with { Path = path, Outer = "/eu", Inner = ["10.0.0.1:8080"] }).Absolute(url, out _));

    [Fact]
    public void A_link_header_may_have_several_and_quoted_text()
    {
        const string link = "<http://shop.test^/a?x=1,2>; rel=next; title=\"\\\"<http://shop.test/b>\", </c>; rel=up,<http://shop.test^/d>";
        Assert.Equal(With(link), Rule.InLinkHeader(Without(link)));
    }

    [Theory]
    [InlineData("""{"count": 9, "next": "http://shop.test^/api/products/?page=3", "previous": "http://shop.test^/api/products/" }""")]
    [InlineData("""{"data":[{"id":1}],"links":{"next":{"href":"http://shop.test^/api/products?p=2"},"help":"http://shop.test/doc"}}""")]
    [InlineData("""{"products":[],"products_links":[{"href":"http://shop.test^/api/products/?marker=a","rel":"next"}]}""")]
    [InlineData("""{"next":"http://shop.test^/api/products/page/2"}""")]
    [InlineData("""{"next":"/api/products/?page=2","query":"http://shop.test/api/products/?page=2"}""")]
    [InlineData("""{"results":[{"next":"http://shop.test/api/products/?page=2","note":"http://shop.test/api/products/1/","n":1e3}]}""")]
    [InlineData("""[{"url":"http://shop.test^/api/products/1/"},{"id":2,"_links":{"self":{"href":"http://shop.test^/api/products/2"}}}]""")]
    [InlineData("""[{"id":1,"url":"http://shop.test/api/products/7/"},{"url":"http://shop.test/a"},"http://shop.test/api/products/1"]""")]
    [InlineData("""[{"spec":{"url":"http://shop.test/api/products/1/","links":[{"href":"http://shop.test/api/products/1/"}]}}]""")]
    [InlineData("""{"next":"http://shop.test^/api/products/?page=2"} is not JSON {"next":"http://shop.test/api/products/?page=2"}""")]
    public void Links_of_a_list_get_it_and_data_do_not(string json)
    {
        foreach (var isList in (bool[])[true, false])
        {
            for (var size = 1; size <= json.Length; size++) Assert.Equal(With(json), Filtered(Without(json), isList, size));
        }
    }

    [Theory]
    [InlineData("""{"id":"a","tags":[],"next":"http://shop.test^/api/products/?page=2"}""")]
    [InlineData("""{"next":"http://shop.test^/api/chapters/2"}""")]
    [InlineData("""{"url":"http://shop.test^/api/products/"}""")]
    public void What_may_be_a_document_stays_unless_the_profile_says_that_it_is_a_list(string json)
    {
        Assert.Equal(Without(json), Filtered(Without(json), isList: false, 7));
        Assert.Equal(With(json), Filtered(Without(json), isList: true, 7));
    }

    [Fact]
    public void Escapes_and_long_values_are_read()
    {
        var json = $$"""{"results":["{{new string('x', 20_000)}}"],"next":"http:\/\/shop.test\/api\/products\/?a=1\u0026page=2"}""";
        var expected = json[..json.IndexOf("http", StringComparison.Ordinal)] + "http://shop.test/@Site2/api/products/?a=1&page=2\"}";
        foreach (var size in (int[])[1, 1000, 30_000]) Assert.Equal(expected, Filtered(json, isList: false, size));
    }

    [Fact]
    public async Task Gzip_is_decoded_and_anything_else_under_its_name_fails()
    {
        var plain = Encoding.ASCII.GetBytes(string.Join(',', Enumerable.Range(0, 30_000)));
        using var packed = new MemoryStream();
        await using (var gzip = new GZipStream(packed, CompressionLevel.Fastest)) await gzip.WriteAsync(plain);
        Assert.Equal(plain, (await new GzipBody(new MemoryBody(packed.ToArray())).ReadAllAsync(plain.Length)).ToArray());
        await Assert.ThrowsAsync<IOException>(async () => await new GzipBody(new MemoryBody(plain)).ReadAllAsync(plain.Length));
    }
}
