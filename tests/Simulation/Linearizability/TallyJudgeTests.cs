namespace Cheops.Tests.Simulation.Linearizability;

public sealed class TallyJudgeTests
{
    // After "a" was made, one request after the other: act, value, expected value and output, with ? for none.
    [Theory]
    [InlineData("Put,b,,b Read,,,b", true)]
    [InlineData("Put,b,,b Read,,,a", false)]
    [InlineData("Put,b,,? Read,,,a Read,,,b", true)]
    [InlineData("Put,b,,? Read,,,b Read,,,a", false)]
    [InlineData("Read,,,b", false)]
    [InlineData("Swap,b,a,b Swap,c,a,no", true)]
    [InlineData("Swap,b,a,b Swap,c,a,c", false)]
    [InlineData("Swap,b,a,no", false)]
    [InlineData("Append,b,,a+b Append,c,,a+b+c", true)]
    [InlineData("Append,b,,a+b Append,c,,a+c", false)]
    [InlineData("Append,b,,? Append,c,,? Read,,,a+c+b", true)]
    [InlineData("Append,b,,? Swap,c,a,no Read,,,a", false)]
    [InlineData("Remove,,, Read,,,no Make,b,,b", true)]
    [InlineData("Remove,,, Make,b,,no", false)]
    [InlineData("Make,b,,b", false)]
    public void Finds_what_no_single_copy_would_say(string history, bool isPossible)
    {
        var judge = new TallyJudge();
        foreach (var (at, call) in $"Make,a,,a {history}".Split(' ').Select(call => call.Split(',')).Index())
            judge.Add("t", new(Enum.Parse<TallyAct>(call[0]), call[1], call[2]), 2 * at, call[3] == "?" ? null : call[3], (2 * at) + 1);
        Assert.Equal(isPossible, !judge.Judge().Any());
    }
}
