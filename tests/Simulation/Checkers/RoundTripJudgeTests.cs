namespace Cheops.Tests.Simulation.Checkers;

public sealed class RoundTripJudgeTests
{
    [Theory]
    [InlineData(3, true, 2)]
    [InlineData(3, false, 3)]
    [InlineData(4, true, 3)]
    [InlineData(5, false, 5)]
    public void One_hop_more_is_found_and_so_is_an_answer_that_has_not_waited(int voters, bool isAtLeader, double least)
    {
        Assert.Null(RoundTripJudge.Judge(least, voters, isAtLeader, "A=applied; B=applied"));
        Assert.NotNull(RoundTripJudge.Judge(least + 0.5, voters, isAtLeader, "A=applied; B=applied"));
        Assert.NotNull(RoundTripJudge.Judge(least, voters, isAtLeader, "A=applied; B=pending"));
        Assert.NotNull(RoundTripJudge.Judge(least, voters, isAtLeader, null));
    }
}
