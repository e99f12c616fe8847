using Cheops.Agent.Cli.Running;

namespace Cheops.Tests.Unit.Cli;

/// <summary>When <c>cheops profile try</c> calls a run clean.</summary>
public class TryReportTests
{
    [Theory]
    [InlineData(true, "equal", true)]
    [InlineData(true, "", false)]
    [InlineData(false, "", true)]
    public void A_run_that_replicates_is_clean_only_if_it_has_compared_something(bool replicates, string replicas, bool isClean)
    {
        using var output = new StringWriter();
        var report = new TryReport(output, replicates);
        report.Print([new() { Service = "shop", Method = "PUT", Target = "/a/b", Replicas = replicas, Clean = true }]);
        Assert.Equal(isClean, report.Conclude(new() { Id = "1", Requests = [] }, 0));
        Assert.Equal(isClean, !output.ToString().Contains("nothing was compared", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(null, true)]
    [InlineData("{}", false)]
    public void The_run_without_new_lines_says_once_what_cannot_be_replicated(string? lines, bool isLast)
    {
        using var output = new StringWriter();
        var report = new TryReport(output, replicates: true);
        foreach (var target in (string[])["/query?q", "/query?db&q"])
            report.Print([new() { Method = "POST", Target = target, Replicas = "unknown", Detail = "no read", Warnings = ["no path"] }]);
        Assert.False(report.Conclude(new() { Profile = lines }, 0));
        Assert.Equal(isLast ? ["- POST /query: no read; no path"] : [], output.ToString().Split('\n').Where(line => line.StartsWith('-')));
    }
}
