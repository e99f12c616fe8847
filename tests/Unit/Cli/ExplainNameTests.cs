using System.Text.Json;
using System.Text.RegularExpressions;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Cli.Explaining;
using Cheops.Agent.Settings;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Cli;

/// <summary><c>cheops explain</c>, without an agent and with settings that no agent would take.</summary>
public sealed class ExplainNameTests
{
    [Theory]
    [InlineData("signed-request", "signed-request (error)")]
    [InlineData("urn:cheops:problem:signed-request", "signed-request (error)")]
    [InlineData("SignedRequest", "signed-request (error)")]
    [InlineData("CHEOPS_ALLOW", "CHEOPS_ALLOW (setting)")]
    [InlineData("cheops_allow_my_shop", "CHEOPS_ALLOW (setting)")]
    [InlineData("CHEOPS_TLS_CLIENT_CA_KUBE=/etc/ca.crt", "CHEOPS_TLS_CLIENT_CA (setting)")]
    [InlineData("heartbeat", "CHEOPS_HEARTBEAT (setting)")]
    [InlineData("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT (setting)")]
    [InlineData("cheopsdiskfull", "CheopsDiskFull (alert)")]
    [InlineData("DiskFull", "disk-full (error)")]
    [InlineData("settings", "settings (topic)")]
    public async Task A_name_is_found_as_people_meet_it(string name, string heading)
    {
        var (exitCode, output, error) = await RunAsync("explain", name);
        Assert.Equal((0, heading, ""), (exitCode, output.Split('\n')[0], error));
    }

    [Fact]
    public async Task An_error_has_its_status_retry_and_advice() => Assert.Equal(
        """
        answer-late (error)

        The service did not respond within 600 s or a gRPC call's deadline, or failover has left it.

          Status:      504
          Retry:       unsafe: the request may have been executed

        What to do: Check the service.

        """,
        (await RunAsync("explain", "answer-late")).Output);

    [Theory]
    [InlineData("group-unavailble", "Did you mean 'group-unavailable'?")]
    [InlineData("CHEOPS_ALOW", "Did you mean 'CHEOPS_ALLOW'?")]
    [InlineData("hartbeat", "Did you mean 'CHEOPS_HEARTBEAT'?")]
    [InlineData("Site1 & Site2", "run 'cheops scope explain SCOPE'")]
    [InlineData("Site2", "run 'cheops scope explain SCOPE'")]
    [InlineData("everywhere", "run 'cheops scope explain SCOPE'")]
    [InlineData("quite-another-word", "Run 'cheops explain' for the names")]
    [InlineData("PASSWORD_OF_MINE=hush", "Run 'cheops explain' for the names")]
    [InlineData("", "Run 'cheops explain' for the names")]
    public async Task An_unknown_name_exits_with_2_and_a_hint(string name, string hint)
    {
        var (exitCode, output, error) = await RunAsync("explain", name);
        Assert.Equal((2, ""), (exitCode, output));
        Assert.EndsWith(hint + "\n", error, StringComparison.Ordinal);
        Assert.DoesNotContain("hush", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Every_listed_name_explains_itself_within_the_width()
    {
        var rows = (await RunAsync("explain")).Output.TrimEnd().Split('\n')[1..];
        Assert.Equal(Explanations.All().Count, rows.Length);
        foreach (var row in rows.Select(row => row.Split(' ', StringSplitOptions.RemoveEmptyEntries)))
        {
            var lines = (await RunAsync("explain", row[0])).Output.Split('\n');
            Assert.Equal($"{row[0]} ({row[1]})", lines[0]);
            Assert.All(lines.Where(line => !line.Contains('=', StringComparison.Ordinal)), line => Assert.True(line.Length <= 104, line));
        }
    }

    [Fact]
    public async Task Json_has_the_facts()
    {
        using var one = JsonDocument.Parse((await RunAsync("explain", "CHEOPS_DRIFT_KUBE", "-o", "json")).Output);
        Assert.Equal("restart", one.RootElement.GetProperty("appliedBy").GetString());
        Assert.True(one.RootElement.GetProperty("takesSuffix").GetBoolean());
        Assert.False(one.RootElement.TryGetProperty("status", out _));
        using var all = JsonDocument.Parse((await RunAsync("explain", "-o", "json")).Output);
        Assert.Equal(Explanations.All().Count, all.RootElement.GetProperty("explanations").GetArrayLength());
    }

    [Theory]
    [InlineData("bash")]
    [InlineData("fish")]
    public async Task Shells_complete_the_names(string shell) =>
        Assert.Contains(" group-unavailable ", (await RunAsync("completion", shell)).Output, StringComparison.Ordinal);

    [Fact]
    public void Descriptions_name_only_commands_options_and_variables_that_exist()
    {
        var text = string.Join('\n', Explanations.All().Select(one => $"{one.Meaning} {one.Advice} {one.Details}"));
        foreach (var line in Regex.Matches(text, "`cheops ([^`]+)`").Select(match => match.Groups[1].Value + " "))
        {
            var command = CommandTable.All.Where(one => line.StartsWith(one.Name + " ", StringComparison.Ordinal))
                .MaxBy(one => one.Name.Length);
            Assert.True(command is not null || CommandTable.All.Any(one => one.Name.StartsWith(line, StringComparison.Ordinal)), line);
            foreach (var option in Regex.Matches(line, "--(?!help)[a-z-]+").Select(match => match.Value))
                Assert.Contains(option, command!.Options.Select(one => one.Name));
        }

        Assert.All(
            Regex.Matches(text, "CHEOPS_[A-Z_]+"), match => Assert.Contains(Variables.WithoutSuffix(match.Value), Variables.All.ToArray()));
    }

    // A static field would be filled at each start of the agent, or stay in its memory.
    [Theory]
    [InlineData(typeof(Explanations))]
    [InlineData(typeof(ErrorTypes))]
    [InlineData(typeof(SettingDescriptions))]
    [InlineData(typeof(SiteDescriptions))]
    [InlineData(typeof(MeshDescriptions))]
    [InlineData(typeof(TraceDescriptions))]
    public void The_tables_have_no_static_initializer(Type table) => Assert.Null(table.TypeInitializer);

    private static async Task<(int ExitCode, string Output, string Error)> RunAsync(params string[] arguments)
    {
        using StringWriter output = new(), error = new();
        var environment = new Dictionary<string, string> { ["CHEOPS_NO_SUCH"] = "1" };
        var context = new CliContext { Out = output, Error = error, Environment = environment, Time = new FakeTimeProvider() };
        return (await CommandLine.RunAsync(arguments, context), output.ToString(), error.ToString());
    }
}
