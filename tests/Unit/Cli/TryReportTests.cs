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
}
