using Cheops.Agent.Health;

namespace Cheops.Tests.Unit.Health;

public sealed class ErrorStreakTests
{
    private readonly ErrorStreak _streak = new();

    [Fact]
    public void Errors_add_up_until_another_response() =>
        Assert.Equal([0, 2, 2, 5, 0, 1], (long[])[At(0, 0, 7), At(5, 2, 7), At(10, 2, 7), At(15, 5, 7), At(20, 5, 8), At(25, 6, 8)]);

    [Fact]
    public void A_service_that_also_succeeds_has_no_streak() =>
        Assert.Equal([0, 0, 0], (long[])[At(0, 100, 1), At(5, 200, 2), At(10, 200, 2)]);

    [Fact]
    public void A_streak_ends_five_minutes_after_its_last_error() =>
        Assert.Equal([3, 4, 4, 0, 1], (long[])[At(1000, 3, 0), At(1200, 4, 0), At(1500, 4, 0), At(1501, 4, 0), At(1502, 5, 0)]);

    [Theory]
    [InlineData(404, false)]
    [InlineData(500, true)]
    [InlineData(501, false)]
    [InlineData(503, true)]
    public void Only_a_failure_of_the_service_is_an_error(int status, bool isError) => Assert.Equal(isError, ErrorStreak.IsError(status));

    private long At(int seconds, long errors, long others) => _streak.Observe(errors, others, TimeSpan.FromSeconds(seconds));
}
