using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;

namespace Cheops.Tests.Unit.Cli;

/// <summary>What the long commands ask a scripted agent, of this version or an older one, and what they make of its responses.</summary>
public sealed class WaitingTests
{
    private const string AllInSync = "checked, all in sync";
    private const string Unchecked = "more replicants are unchecked: raise --limit";
    private const string Add = "replicants add-site a Site2";
    private const string Post = "POST replicants/a/sites?add=Site2&wait=1";
    private const string Accepted = """202 {"progress":"/_cheops/v1/progress/7"}""";
    private const string Sending = """200 {"phase":"sending","sites":["Site2"],"bytesDone":1024,"bytesTotal":4096}""";
    private const string Moved = """200 {"path":"/a","sites":["Site1","Site2"],"moved":true}""";
    private const string Moving = """202 {"path":"/a","sites":["Site1","Site2"],"moved":false,"problem":"no whole copy yet"}""";
    private const string At = "\"at\":\"2026-01-01T11:00:00+00:00\"";
    private const string Replicated = "/a is replicated at Site1 & Site2\n";
    private const string Same = """{"path":"/a","sites":{"Site2":{"state":"same"}}}""";

    [Fact]
    public async Task Without_wait_and_terminal_there_is_one_request_as_before()
    {
        var ran = await RunAsync(Add, Moving);
        Assert.Equal(new(1, Post, "/a is moving to Site1 & Site2. 'cheops operations' shows the progress (no whole copy yet)\n", ""), ran);
    }

    [Fact]
    public async Task Wait_repeats_what_is_not_final_and_outlasts_a_restart_of_the_agent()
    {
        var ran = await RunAsync($"{Add} --wait", Accepted, Ended(Moving, false), Accepted, Sending, "", "404 {}", Accepted, Ended(Moved));
        Assert.Equal((0, Replicated, ""), (ran.ExitCode, ran.Output, ran.Error));
        Assert.Equal(3, ran.Requests.Split('\n').Count(request => request == $"{Post}&async=1&unlimited=1"));
    }

    [Fact]
    public async Task A_final_failure_ends_the_wait_with_its_reason()
    {
        var ran = await RunAsync($"{Add} --wait", Accepted, Sending, Ended("""503 {"title":"No","detail":"quota; repeat this later"}"""));
        Assert.Equal((1, ""), (ran.ExitCode, ran.Output));
        Assert.Contains("quota", ran.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("200 <html>")]
    [InlineData("200 {}")]
    [InlineData("""200 {"status":202,"final":false,"response":"[]"}""")]
    public async Task Malformed_progress_ends_the_wait(string progress)
    {
        var ran = await RunAsync($"{Add} --wait", Accepted, progress);
        Assert.Equal((3, ""), (ran.ExitCode, ran.Output));
        Assert.Contains(Wording.NotAnAgent, ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_timeout_says_how_far_it_is_and_that_it_goes_on()
    {
        var ran = await RunAsync($"{Add} --timeout 3s", Accepted, Sending);
        Assert.Equal((1, ""), (ran.ExitCode, ran.Output));
        const string Expected = "timed out after 3s while sending to Site2: 1.0 KiB of 4.0 KiB (25%). The copy continues in the agent.";
        Assert.Contains(Expected, ran.Error, StringComparison.Ordinal);
        Assert.Equal(2, (await RunAsync($"{Add} --timeout soon")).ExitCode);
    }

    [Theory]
    [InlineData("", 0, Replicated)]
    [InlineData(
        $$$$"""{"id":"c3","replicant":"/a","request":"PUT /a/f",{{{{At}}}},"finished":true,"sites":{"Site2":{"step":"failed"}}}""",
        1,
        "PUT /a/f has failed at Site2. Remove the cause, and run 'cheops operations retry c3 --site Site2'")]
    public async Task With_an_older_agent_wait_follows_the_operations(string operations, int exitCode, string expected)
    {
        const string Pending = $$$$"""{"id":"c3","replicant":"/a",{{{{At}}}},"finished":false,"sites":{"Site2":{"step":"pending"}}}""";
        static string List(string operations) => $$"""200 {"operations":[{{operations}}],"more":false}""";
        var ran = await RunAsync($"{Add} --wait", Moving, List(Pending), List(operations), Moved);
        Assert.Equal(exitCode, ran.ExitCode);
        Assert.Contains(expected, ran.Output + ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_an_older_agent_a_deep_failure_is_not_repeated()
    {
        var ran = await RunAsync(
            $"{Add} --deep --wait", """202 {"path":"/a","moved":false,"more":false,"added":["/b"],"problems":["/a: refused"]}""");
        Assert.Equal((1, "/b is at Site2\n/a: refused\n"), (ran.ExitCode, ran.Output));
    }

    [Theory]
    [InlineData("", Same, 1, "1 checked, all in sync; the time limit has ended the check early: --wait checks all replicants")]
    [InlineData("", "", 1, "0 checked; the time limit")]
    [InlineData(" -o json", Same, 1, "cheops replicants check: the time limit")]
    [InlineData(" --limit 1", Same, 0, "1 checked, all in sync; more replicants are unchecked: raise --limit\n")]
    [InlineData(" --limit 1 --wait", Same, 0, $"{Unchecked}\n")]
    [InlineData(" --wait", Same, 1, "this agent cannot check more in one run")]
    public async Task A_check_that_is_cut_short_is_no_success(string options, string checkedOnes, int exitCode, string expected)
    {
        var ran = await RunAsync($"replicants check{options}", $$"""200 {"more":true,"replicants":[{{checkedOnes}}]}""");
        Assert.Equal(exitCode, ran.ExitCode);
        Assert.Contains(expected, ran.Output + ran.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_check_that_ends_at_the_default_limit_is_no_success()
    {
        var page = string.Join(',', Enumerable.Repeat(Same, 1000));
        var ran = await RunAsync("replicants check", $$"""200 {"more":true,"replicants":[{{page}}]}""");
        Assert.Equal((1, $"1000 {AllInSync}; {Unchecked}\n"), (ran.ExitCode, ran.Output));
    }

    [Fact]
    public async Task An_older_agent_is_asked_for_more_than_its_first_page()
    {
        var page = string.Join(',', Enumerable.Repeat(Same, 1000));
        var ran = await RunAsync(
            "replicants check --wait",
            $$"""200 {"more":true,"replicants":[{{page}}]}""",
            $$"""200 {"more":false,"replicants":[{{page}},{{Same}}]}""");
        Assert.Equal((0, $"1001 {AllInSync}\n"), (ran.ExitCode, ran.Output));
        Assert.Contains("limit=100000", ran.Requests, StringComparison.Ordinal);
    }

    [Fact]
    public async Task What_a_check_does_not_list_is_counted()
    {
        const string Response = """
            200 {"more":false,"replicants":[{"path":"/a","sites":{"Site2":{"state":"missing"}}}],"unlisted":9,"unlistedWithFindings":2}
            """;
        var ran = await RunAsync("replicants check --wait", Accepted, Ended(Response));
        Assert.Equal(1, ran.ExitCode);
        Assert.EndsWith("10 checked, 3 not in sync (2 of them are not listed)\n", ran.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_check_fails_at_a_site_that_does_not_know_its_replicas()
    {
        var ran = await RunAsync("replicants check --wait", Accepted, Ended("""200 {"more":false,"replicants":[],"incomplete":"why"}"""));
        Assert.Equal((1, "why\n"), (ran.ExitCode, ran.Output));
    }

    [Fact]
    public async Task A_check_says_first_what_its_count_leaves_out()
    {
        var ran = await RunAsync("replicants check", """200 {"more":false,"replicants":[],"unlisted":2,"incomplete":"why"}""");
        Assert.Equal((1, $"why\nApart from that: 2 {AllInSync}\n"), (ran.ExitCode, ran.Output));
    }

    private static string Ended(string response, bool isFinal = true) =>
        $$"""200 {"status":{{response[..3]}},"final":{{(isFinal ? "true" : "false")}},"""
        + $"\"response\":{JsonSerializer.Serialize(response[4..])}}}";

    // Each response is a status and a body; an empty one closes the connection. After the last one the agent is silent.
    private static async Task<Ran> RunAsync(string line, params string[] responses)
    {
        using var agent = new TcpListener(IPAddress.Loopback, 0);
        using StringWriter output = new(), error = new();
        agent.Start();
        var variables = new Dictionary<string, string>();
        var time = new PauselessClock();
        var context = new CliContext { Out = output, Error = error, Environment = variables, Time = time };
        var running = CommandLine.RunAsync([.. line.Split(' '), "--api", $"{agent.LocalEndpoint}"], context);
        var requests = new List<string>();
        foreach (var response in responses)
        {
            var accepting = agent.AcceptTcpClientAsync();
            if (await Task.WhenAny(accepting, running) == running) break;
            using var client = await accepting;
            using var reader = new StreamReader(client.GetStream());
            requests.Add((await reader.ReadLineAsync())![..^" HTTP/1.1".Length].Replace("/_cheops/v1/", "", StringComparison.Ordinal));
            if (response.Length > 0)
                await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes($"HTTP/1.1 {response[..3]} X\r\n\r\n{response[4..]}"));
        }

        if (await Task.WhenAny(agent.AcceptTcpClientAsync(), running) is Task<TcpClient> unanswered)
        {
            using var silent = await unanswered;
            time.RunOn();
            await running.WaitAsync(TimeSpan.FromMinutes(1));
        }

        return new(await running, string.Join('\n', requests), output.ToString(), error.ToString());
    }

    private sealed record Ran(int ExitCode, string Requests, string Output, string Error);
}
