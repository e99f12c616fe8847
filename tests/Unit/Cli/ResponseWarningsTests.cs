using System.Text;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Cli.Running;
using Cheops.Agent.Hosting;
using Cheops.Proto.Http;

namespace Cheops.Tests.Unit.Cli;

public sealed class ResponseWarningsTests
{
    [Theory]
    [InlineData("299 Site1 \"Site2 is away\"", "Site2 is away")]
    [InlineData("299 - \"a, \\\"b\\\"\" \"Sun, 27 Dec 2026 06:00:00 GMT\", 110 cache \"stale\", 299 - \"c\"", "a, \"b\"|c")]
    [InlineData("299 - \"red\u009b31m\ttab\u202eturned é\"", "red 31m tab turned é")]
    [InlineData("299 - \"does not end", "does not end")]
    [InlineData("299 - \"\"", "")]
    [InlineData("no warning", "")]
    public void Texts_are_unquoted_and_have_no_control_characters(string value, string expected) =>
        Assert.Equal(expected, string.Join('|', WarningHeader.TextsIn(value)));

    [Fact]
    public void Any_split_gives_the_warnings_of_the_head_and_none_of_the_body()
    {
        var response = Encoding.UTF8.GetBytes(
            "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 201 Created\r\nWarning: 299 - \"one\"\r\nwarning: 299 - \"two\"\r\n\r\n"
            + "HTTP/1.1 200 OK\r\nWarning: 299 - \"of the body\"\r\n\r\n");
        for (var size = 1; size <= response.Length; size++)
        {
            var told = new List<string>();
            var warnings = new ResponseWarnings(told.Add);
            foreach (var piece in response.Chunk(size)) warnings.Feed(piece);
            Assert.Equal(["one", "two"], told);
        }
    }

    [Theory]
    [InlineData(16443, "/", "curl", "kubernetes")]
    [InlineData(8080, "/", "curl", null)]
    [InlineData(8080, "/v2/", "docker/28", "oci-registry")]
    [InlineData(8080, "/api/v2/silences", "amtool", "alertmanager")]
    [InlineData(8080, "/api/v1/repos/ann/shop/issues", "tea", "gitea")]
    public void The_environment_or_the_request_tells_the_form_of_the_proxy_s_errors(int port, string path, string client, string? form)
    {
        var environment = new Dictionary<string, string>
        {
            ["CHEOPS_SERVICES"] = "kube@127.0.0.1:16443=http://127.0.0.1:6443",
            ["CHEOPS_PROFILES"] = "kubernetes",
        };
        var request = new RequestHead();
        var head = Encoding.ASCII.GetBytes($"GET {path} HTTP/1.1\r\nHost: a\r\nUser-Agent: {client}\r\n\r\n");
        new HeadParser().Parse(head, request, out _, out _);
        var expected = KnownApplications.Catalog.ErrorFormats.FirstOrDefault(one => one.Item1 == form).Item2;
        Assert.Same(expected, ProxyErrors.FormOf(environment, port, request));
    }
}
