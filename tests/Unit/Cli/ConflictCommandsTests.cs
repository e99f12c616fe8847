using System.Net;
using System.Net.Sockets;
using System.Text;
using Cheops.Agent.Api;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;

namespace Cheops.Tests.Unit.Cli;

/// <summary>What <c>conflicts</c>, <c>incidents</c> and <c>operations retry --all</c> ask an agent, and make of its response.</summary>
public sealed class ConflictCommandsTests
{
    private const string Field = """
        {"id":"a1","service":"kube","path":"/deployments/web","kind":"field","field":"spec.replicas","reason":"",
         "lost":{"value":"3","user":"alice","site":"Site1","at":"2026-03-02T10:14:07+01:00"},
         "kept":{"value":"(removed)","user":"","site":"Site2","at":"2026-03-02T09:20:41Z"}}
        """;

    private static string Document(string value) => $$$"""
        {"id":"b2","service":"shop","path":"/items/1","kind":"document","field":"","reason":"it was deleted",
         "lost":{"value":"{{{value}}}","user":"bob","site":"Site2","at":"2026-03-02T09:20:41Z"}}
        """;

    private static string List(params string[] conflicts) => $$"""{"conflicts":[{{string.Join(',', conflicts)}}],"more":false}""";

    [Fact]
    public async Task The_list_has_resource_field_and_each_value_with_its_time_site_and_user()
    {
        var ran = await RunAsync("conflicts --limit 2", $$"""{"conflicts":[{{Field}},{{Document(@"a\nb\u001b")}}],"more":true}""");
        const string Expected = """
            a1  kube  /deployments/web  spec.replicas
              lost  2026-03-02 09:14:07Z  Site1  alice  3
              kept  2026-03-02 09:20:41Z  Site2  -      (removed)

            b2  shop  /items/1  (document)
              lost  2026-03-02 09:20:41Z  Site2  bob  a b\u001b
              it was deleted
            (there are more conflicts than these: --limit N shows more of them)

            """;
        Assert.Equal(new(0, "GET /_cheops/v1/conflicts?limit=2", Expected, ""), ran);
        Assert.Equal("no conflicts\n", (await RunAsync("conflicts", List())).Output);
        Assert.Equal(List(Field), (await RunAsync("conflicts -o json", List(Field))).Output);
        var hidden = await RunAsync("conflicts", List(Document(Confidential.Hidden)));
        Assert.Contains(Confidential.Hidden, hidden.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_long_value_is_cut_between_characters_in_the_list_and_whole_by_its_id()
    {
        var value = new string('x', 59) + "\U0001F375 and more";
        Assert.Contains($" {value[..59]}…\n", (await RunAsync("conflicts", List(Document(value)))).Output, StringComparison.Ordinal);
        var one = await RunAsync("conflicts b2", Document(value));
        Assert.Equal("GET /_cheops/v1/conflicts/b2", one.Request);
        Assert.Contains(value, one.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("conflicts restore a1", "a1/restore", "a1 is restored\n")]
    [InlineData("conflicts dismiss /", "%2F/dismiss", "a1 is dismissed\n")]
    [InlineData("conflicts dismiss --all", "dismiss", "a1 is dismissed\n")]
    public async Task One_or_all_are_ended(string line, string path, string told) =>
        Assert.Equal(new(0, $"POST /_cheops/v1/conflicts/{path}", told, ""), await RunAsync(line, """{"ended":["a1"],"failed":[]}"""));

    [Theory]
    [InlineData("conflicts restore --all", 200, """{"ended":["a1"],"failed":[{"id":"b2","reason":"the reason"}]}""")]
    [InlineData("conflicts restore --all -o json", 200, """{"ended":[],"failed":[{"id":"b2","reason":"the reason"}]}""")]
    [InlineData("conflicts dismiss b2", 404, """{"title":"Unknown","detail":"the reason"}""")]
    [InlineData("operations retry --all", 200, """{"site":"A","retried":1,"leftOut":[],"more":false,"problems":["the reason"]}""")]
    public async Task What_is_not_done_fails_the_command(string line, int status, string body)
    {
        var ran = await RunAsync(line, body, status);
        Assert.Equal(1, ran.ExitCode);
        Assert.Contains("the reason", ran.Output + ran.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("conflicts dismiss")]
    [InlineData("conflicts dismiss ")]
    [InlineData("conflicts restore a1 --all")]
    [InlineData("operations retry")]
    [InlineData("operations retry ")]
    [InlineData("operations retry a1 --all")]
    public async Task Nothing_is_asked_without_exactly_one_of_id_and_all(string line)
    {
        var ran = await RunAsync(line, "{}");
        Assert.Equal((2, ""), (ran.ExitCode, ran.Request));
    }

    [Fact]
    public async Task Retrying_all_says_what_it_leaves_out()
    {
        var ran = await RunAsync(
            "operations retry --all --site B",
            """{"site":"B","retried":7,"leftOut":[{"id":"c3","request":"POST /keys","reason":"a user's"}],"more":false,"problems":[]}""");
        Assert.Equal((0, "POST /_cheops/v1/operations/retry?all=1&site=B"), (ran.ExitCode, ran.Request));
        Assert.Matches("^B may use its own credential for 7 .*\nleft out: c3 POST /keys: a user's\n$", ran.Output);
    }

    [Fact]
    public async Task Incidents_are_listed_and_dismissed_by_id_or_all()
    {
        const string Listed = """{"incidents":[{"id":"a1","at":"2026-03-02T09:20:41Z","summary":"a log is damaged"}]}""";
        var ran = await RunAsync("incidents", Listed);
        Assert.Equal((0, "GET /_cheops/v1/incidents"), (ran.ExitCode, ran.Request));
        Assert.Matches("a1 +2026-03-02 09:20:41Z +a log is damaged", ran.Output);
        Assert.Equal(
            new(0, "POST /_cheops/v1/incidents/a1/dismiss", "a1 is dismissed\n", ""),
            await RunAsync("incidents dismiss a1", """{"ended":["a1"]}"""));
        Assert.Equal(
            new(0, "POST /_cheops/v1/incidents/dismiss", "no incidents\n", ""),
            await RunAsync("incidents dismiss --all", """{"ended":[]}"""));
        Assert.Equal("", (await RunAsync("incidents dismiss", "")).Request);
    }

    [Theory]
    [InlineData("conflicts restore a1", "y\n", 0, "GET a1/preview, GET a1/preview, POST a1/restore")]
    [InlineData("conflicts restore --all", " Yes\n", 0, "GET preview, GET preview, POST restore")]
    [InlineData("conflicts restore a1", "\n", 1, "GET a1/preview")]
    [InlineData("conflicts restore --all", "", 1, "GET preview")]
    [InlineData("conflicts restore a1 --yes", "", 0, "POST a1/restore")]
    [InlineData("conflicts dismiss a1", "", 0, "POST a1/dismiss")]
    public async Task At_a_terminal_a_restore_shows_what_it_removes_and_asks(string line, string typed, int exitCode, string requests)
    {
        const string Body = """
            {"conflicts":[{"id":"a1","service":"dns","path":"/zones/z","removes":["records[name=www]: 1"],"sets":["ttl from 2 to 1"]}],
             "ended":["a1"],"failed":[]}
            """;
        var ran = await RunAsync(line, Body, typed: typed);
        Assert.Equal((exitCode, requests), (ran.ExitCode, ran.Request.Replace("/_cheops/v1/conflicts/", "", StringComparison.Ordinal)));
        const string Asked = "a1  dns  /zones/z\n  removes records[name=www]: 1\n  sets ttl from 2 to 1\nRestore at all sites? [y/N] ";
        Assert.Equal(requests.StartsWith("GET", StringComparison.Ordinal), ran.Error.StartsWith(Asked, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_restore_asks_again_if_it_would_remove_what_was_written_during_the_question()
    {
        const string Before = """{"conflicts":[{"id":"a1","service":"dns","path":"/z","removes":[],"sets":[]}]}""";
        const string After = """{"conflicts":[{"id":"a1","service":"dns","path":"/z","removes":["new: 1"],"sets":[]}]}""";
        var ran = await RunAsync("conflicts restore a1", Before, typed: "y\nn\n", laterBody: After);
        Assert.Equal((1, false), (ran.ExitCode, ran.Request.Contains("POST", StringComparison.Ordinal)));
        Assert.Contains("removes new: 1", ran.Error, StringComparison.Ordinal);
    }

    private static async Task<Ran> RunAsync(string line, string body, int status = 200, string? typed = null, string? laterBody = null)
    {
        using var input = new StringReader(typed ?? "");
        using var agent = new TcpListener(IPAddress.Loopback, 0);
        using StringWriter output = new(), error = new();
        agent.Start();
        var context = new CliContext
        {
            Out = output,
            Error = error,
            Environment = new Dictionary<string, string>(),
            Time = TimeProvider.System,
            In = () => input,
            IsInTerminal = typed is not null,
            ErrorTerminal = typed is null ? null : new(error, new Dictionary<string, string>(), static () => 80),
        };
        var running = CommandLine.RunAsync([.. line.Split(' '), "--api", $"{agent.LocalEndpoint}"], context);
        var requests = new List<string>();
        while (agent.AcceptTcpClientAsync() is var accepted && await Task.WhenAny(running, accepted) == accepted)
        {
            using var client = await accepted;
            using var reader = new StreamReader(client.GetStream());
            requests.Add((await reader.ReadLineAsync())![..^" HTTP/1.1".Length]);
            await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes($"HTTP/1.1 {status} X\r\n\r\n{body}"));
            body = laterBody ?? body;
        }

        return new(await running, string.Join(", ", requests), output.ToString(), error.ToString());
    }

    private sealed record Ran(int ExitCode, string Request, string Output, string Error);
}
