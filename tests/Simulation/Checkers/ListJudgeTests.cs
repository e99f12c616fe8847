namespace Cheops.Tests.Simulation.Checkers;

/// <summary>Each promise about a list of several sites, broken, and kept just so.</summary>
public sealed class ListJudgeTests
{
    private static readonly Presence[] There =
    [
        new("A", "one", 0, long.MaxValue), new("B", "one", 0, long.MaxValue), new("A", "two", 0, long.MaxValue),
        new("B", "three", 0, long.MaxValue), new("C", "other", 0, long.MaxValue),
        new("A", "came", 15, long.MaxValue), new("B", "went", 0, 15), new("A", "was", 0, 5), new("A", "comes", 25, long.MaxValue),
    ];

    private static string[] Broken(string names, string missing = "", bool isWhole = true) =>
        [
            .. ListJudge.Judge(
                new JoinedList(names.Split(' '), ["A", "B"], missing.Split(' ', StringSplitOptions.RemoveEmptyEntries), 10, 20, isWhole),
                There).Select(one => one.Promise),
        ];

    [Theory]
    [InlineData("one two three")]
    [InlineData("three came two one went")]
    public void A_list_has_everything_once_and_maybe_what_came_or_went_meanwhile(string names) => Assert.Empty(Broken(names));

    [Fact]
    public void What_stands_twice_is_found() => Assert.Equal(["a list has nothing twice"], Broken("one two three one"));

    [Fact]
    public void What_comes_to_a_site_or_leaves_one_meanwhile_may_stand_twice_or_be_missing()
    {
        var moving = new HashSet<string> { "one" };
        Assert.Empty(
            ListJudge.Judge(new JoinedList(["one", "one", "two", "three"], ["A", "B"], [], 10, 20, true) { Moving = moving }, There));
        Assert.Empty(ListJudge.Judge(new JoinedList(["two", "three"], ["A", "B"], [], 10, 20, true) { Moving = moving }, There));
        Assert.Equal(2, ListJudge.Judge(new JoinedList(["two", "two"], ["A", "B"], [], 10, 20, true) { Moving = moving }, There).Count());
    }

    [Theory]
    [InlineData("one one one two three")]
    [InlineData("one two two three")]
    public void What_moves_stands_no_more_often_than_sites_have_it(string names)
    {
        var list = new JoinedList(names.Split(' '), ["A", "B"], [], 10, 20, true) { Moving = new HashSet<string> { "one", "two" } };
        Assert.Equal("a list has nothing twice", Assert.Single(ListJudge.Judge(list, There)).Promise);
    }

    [Theory]
    [InlineData("one two three other")]
    [InlineData("one two three was")]
    [InlineData("one two three comes")]
    [InlineData("one two three never")]
    public void What_the_sites_do_not_have_is_found(string names) =>
        Assert.Equal(["a list has nothing from outside its scope"], Broken(names));

    [Fact]
    public void What_a_site_has_and_the_list_lacks_is_found_unless_that_site_is_missing()
    {
        Assert.Equal(["a list lacks nothing"], Broken("one two"));
        Assert.Empty(Broken("one two", "B"));
        Assert.Equal(["a list lacks nothing"], Broken("two three", "B"));
    }

    [Fact]
    public void One_that_broke_off_lacks_what_would_have_come() => Assert.Empty(Broken("one", isWhole: false));
}
