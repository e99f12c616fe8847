namespace Cheops.Tests.Simulation.Checkers;

/// <summary>Each lie about a site that has come back, and the truth next to it.</summary>
public sealed class ComebackJudgeTests
{
    [Theory]
    [InlineData("applied", "new", "new", "")]
    [InlineData("applied", "old", "new", "not told as complete")]
    [InlineData("applied", null, "new", "not told as complete")]
    [InlineData("applied", "old", null, "")]
    [InlineData("behind", "old", "new", "")]
    [InlineData("missing", null, "new", "")]
    public void A_replica_is_applied_only_if_it_is_right(string told, string? held, string? right, string broken) =>
        Assert.Equal(broken, Broken([new("Site1", "x", told, held, right)], []));

    [Theory]
    [InlineData("", "op2")]
    [InlineData("nothing from before", "op1", "op2")]
    [InlineData("replicates again")]
    [InlineData("replicates again", "op2", "op2")]
    public void It_executes_what_is_asked_since_and_nothing_else(string broken, params string[] executed) =>
        Assert.Equal(broken, Broken([], executed, "op2"));

    private static string Broken(ReturnedReplica[] replicas, string[] executed, params string[] asked) =>
        string.Join(", ", ComebackJudge.Judge("Site2", replicas, executed, asked).Select(violation => violation.Promise));
}
