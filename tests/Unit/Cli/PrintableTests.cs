using System.Text;
using System.Text.Json;
using Cheops.Agent.Calls.Headers;
using Cheops.Agent.Cli;
using Cheops.Agent.Cli.Core;
using Cheops.Agent.Logging;
using Cheops.Agent.Replication.Model;
using Cheops.Proto;
using Cheops.Proto.Problems;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Time.Testing;

namespace Cheops.Tests.Unit.Cli;

/// <summary>A service's text at each place from which it gets to a terminal.</summary>
public sealed class PrintableTests
{
    private const string Ordinary = "Größe 名前 👩\u200d💻";
    private const string Said = $"a\u001b[2J\r\u007f\u009b\u202e\u2066\nforged {Ordinary}";

    private static readonly Problem Refusal = ReplicationProblems.RefusedInPreflight(new("Site2", 422, Said, AlreadyExists: false));

    [Fact]
    public void Errors_warnings_tables_and_the_log_have_one_harmless_line()
    {
        string[] lines =
        [
            ProblemDocument.MessageOf(Refusal),
            Encoding.UTF8.GetString(WarningHeader.Unattributed(Said)),
            WarningHeader.TextsIn($"299 - \"{Said}\"")[0],
            TextTable.Format(["SAID"], [[Said]]).Split('\n')[1],
            new LineFormat(forJournal: true).Format(default, LogLevel.Warning, "", "", Said, null, null)[..^1],
        ];

        Assert.All(lines, line => Assert.DoesNotContain(line, Printable.IsControl));
        Assert.All(lines, line => Assert.Contains(Ordinary, line, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Json_keeps_its_meaning()
    {
        using var text = new StringWriter();
        using var output = new PrintableWriter(text);

        await output.WriteLineAsync("{\r\n\t\"said\": \"\u007f\u009b\u202e é\"}");

        Assert.Equal("{\r\n\t\"said\": \"\\u007f\\u009b\\u202e é\"}\n", text.ToString());
        using var json = JsonDocument.Parse(text.ToString());
        Assert.Equal("\u007f\u009b\u202e é", json.RootElement.GetProperty("said").GetString());
    }

    [Fact]
    public async Task Every_command_writes_through_the_filter()
    {
        using var text = new StringWriter();
        var environment = new Dictionary<string, string>();
        var context = new CliContext { Out = text, Error = text, Environment = environment, Time = new FakeTimeProvider() };

        await CommandLine.RunAsync(["\u001b[2J"], context);

        Assert.Contains(@"'\u001b[2J'", text.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_name_may_begin_with_a_dash_after_two_dashes()
    {
        var parsed = new ArgumentParser(CommandTable.All, null!).Parse(["replicants", "repair", "--recreate", "--", "-h"]);

        Assert.Equal("-h", Assert.Single(parsed.Invocation!.Positionals));
    }

    [Fact]
    public void The_log_has_no_error_that_quotes_a_service()
    {
        using var text = new StringWriter();
        using (var logs = new LogFactory(text, new LineFormat(true), new FakeTimeProvider(), LogLevel.Information))
            RequestLog.Failed(logs.CreateLogger("requests"), Refusal, "POST"u8, "/things"u8, "");

        Assert.Contains("refused-at-a-site", text.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("forged", text.ToString(), StringComparison.Ordinal);
    }
}
