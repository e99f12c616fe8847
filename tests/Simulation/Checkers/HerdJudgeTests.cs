namespace Cheops.Tests.Simulation.Checkers;

/// <summary>Each promise about what is divided between sites, broken, and kept just so.</summary>
public sealed class HerdJudgeTests
{
    private static readonly HashSet<string> None = [];

    private readonly HerdJudge _judge = new("herd1", ["B", "A"]);

    // Shares as "3 at A, 4 at B"; marked by the last deed that marks.
    private string[] Broken(string shares, string mark = "h1", HerdJudge? judge = null, params string[] lost) =>
        [.. (judge ?? _judge).Judge([.. Shares(shares, mark)], lost.Length > 0 ? lost.ToHashSet() : None).Select(one => one.Promise)];

    private static IEnumerable<HerdShare> Shares(string text, string mark) => text.Split(", ", StringSplitOptions.RemoveEmptyEntries)
        .Select(one => one.Split(" at "))
        .Select(one => new HerdShare(one[1], long.Parse(one[0], System.Globalization.CultureInfo.InvariantCulture), mark));

    private void Ask(HerdAct act, long heads, Told told, HerdJudge? judge = null, string id = "h1")
    {
        var deed = new HerdDeed(id, act, heads);
        (judge ?? _judge).OnAsked(deed);
        (judge ?? _judge).OnTold(deed, told);
    }

    [Fact]
    public void Shares_add_up_and_the_first_site_of_the_scope_has_one_more()
    {
        Ask(HerdAct.Make, 7, Told.Accepted);
        Assert.Empty(Broken("3 at A, 4 at B"));
        Assert.Equal(["weights hold"], Broken("4 at A, 3 at B"));
        Assert.Equal(["weights hold"], Broken("2 at A, 5 at B"));
        Assert.Equal(["shares add up"], Broken("3 at A, 3 at B"));
        Assert.Equal(["shares add up"], Broken("7 at A, 7 at B"));
    }

    [Fact]
    public void The_last_total_that_was_told_counts_and_any_of_which_nobody_was_told()
    {
        Ask(HerdAct.Make, 7, Told.Accepted);
        Ask(HerdAct.Scale, 4, Told.Accepted);
        Ask(HerdAct.Scale, 8, Told.Refused);
        Assert.Empty(Broken("2 at A, 2 at B"));
        Assert.Equal(["shares add up"], Broken("3 at A, 4 at B"));
        Assert.Equal(["shares add up"], Broken("4 at A, 4 at B"));
        Ask(HerdAct.Scale, 2, Told.Nothing);
        Assert.Empty(Broken("2 at A, 2 at B"));
        Assert.Empty(Broken("1 at A, 1 at B"));
        Assert.Equal(["shares add up"], Broken("3 at A, 4 at B"));
    }

    [Fact]
    public void It_is_at_all_of_its_sites_and_nowhere_else()
    {
        Ask(HerdAct.Make, 2, Told.Accepted);
        Assert.Equal(["shares are at all sites"], Broken(""));
        Assert.Equal(["shares are at all sites", "weights hold"], Broken("2 at A"));
        Assert.Equal(["nothing outside the scope"], Broken("1 at A, 1 at B, 0 at C"));
    }

    [Fact]
    public void What_may_have_been_made_anew_is_at_the_sites_of_its_scope()
    {
        Ask(HerdAct.Make, 4, Told.Accepted);
        _judge.OnMoving("C");
        _judge.OnMoved(["A", "B", "C"]);
        Ask(HerdAct.Remove, 0, Told.Accepted);
        Ask(HerdAct.Make, 2, Told.Nothing, id: "h2");
        Assert.Empty(Broken(""));
        Assert.Empty(Broken("1 at A, 1 at B", "h2"));
        Assert.Contains("nothing outside the scope", Broken("1 at A, 1 at B, 0 at C", "h2"));
    }

    [Fact]
    public void A_move_in_doubt_excuses_only_its_own_site()
    {
        Ask(HerdAct.Make, 4, Told.Accepted);
        _judge.OnMoving("C");
        Assert.Empty(Broken("2 at A, 1 at B, 1 at C"));
        Assert.Equal(["shares are at all sites"], Broken("3 at A, 1 at C"));
    }

    [Fact]
    public void What_was_removed_is_gone_unless_nobody_was_told()
    {
        Ask(HerdAct.Make, 2, Told.Accepted);
        Ask(HerdAct.Remove, 0, Told.Nothing);
        Assert.False(_judge.IsThere);
        Assert.Empty(Broken(""));
        Assert.Empty(Broken("1 at A, 1 at B"));
        Ask(HerdAct.Remove, 0, Told.Accepted);
        Assert.Empty(Broken(""));
        Assert.Equal(["what is removed is gone"], Broken("1 at A, 1 at B"));
    }

    [Fact]
    public void Any_other_change_reaches_all_shares()
    {
        Ask(HerdAct.Make, 2, Told.Accepted);
        Ask(HerdAct.Mark, 0, Told.Accepted, id: "h2");
        Assert.Empty(Broken("1 at A, 1 at B", "h2"));
        Assert.Equal(["a change reaches all shares"], Broken("1 at A, 1 at B"));
        Assert.Equal(["a change reaches all shares"],
            _judge.Judge([new HerdShare("A", 1, "h2"), new HerdShare("B", 1, "h1")], None).Select(one => one.Promise));
    }

    [Fact]
    public void Weights_stay_when_the_total_changes_and_sites_come_and_go()
    {
        Ask(HerdAct.Make, 6, Told.Accepted);
        _judge.OnWeights([new Weighed("A", 2)], isSure: true);
        Assert.Empty(Broken("6 at A, 0 at B"));
        Assert.Equal(["weights hold"], Broken("3 at A, 3 at B"));
        _judge.OnMoving("C");
        Assert.Empty(Broken("3 at A, 3 at B"));
        _judge.OnMoved(["A", "B", "C"]);
        Assert.Empty(Broken("4 at A, 0 at B, 2 at C"));
        Ask(HerdAct.Scale, 9, Told.Accepted);
        Assert.Empty(Broken("6 at A, 0 at B, 3 at C"));
        Assert.Equal(["weights hold"], Broken("3 at A, 3 at B, 3 at C"));

        // Who is left shares what a lost site had.
        Assert.Empty(Broken("9 at A, 0 at B", lost: "C"));
        Assert.Equal(["weights hold"], Broken("5 at B, 4 at C", lost: "A"));
        _judge.OnMoved(["B"]);
        Assert.Empty(Broken("9 at B"));
    }

    [Fact]
    public void Weights_of_which_nobody_was_told_may_hold()
    {
        Ask(HerdAct.Make, 6, Told.Accepted);
        _judge.OnWeights([new Weighed("A", 2), new Weighed("B", 1)], isSure: false);
        Assert.Empty(Broken("3 at A, 3 at B"));
        Assert.Empty(Broken("4 at A, 2 at B"));
        Assert.Equal(["weights hold"], Broken("5 at A, 1 at B"));
    }

    [Fact]
    public void What_is_made_anew_is_at_its_first_sites_with_its_first_weights()
    {
        Ask(HerdAct.Make, 6, Told.Accepted);
        _judge.OnWeights([new Weighed("A", 2)], isSure: true);
        _judge.OnMoved(["A", "C"]);
        Ask(HerdAct.Remove, 0, Told.Accepted);
        Ask(HerdAct.Make, 4, Told.Accepted);
        Assert.Empty(Broken("2 at A, 2 at B"));
    }

    [Fact]
    public void What_is_not_divided_is_whole_everywhere()
    {
        var flock = new HerdJudge("flock1", ["A", "B"], isDivided: false);
        Ask(HerdAct.Make, 6, Told.Accepted, flock);
        Assert.Empty(Broken("6 at A, 6 at B", judge: flock));
        Assert.Equal(["all have the same"], Broken("6 at A, 3 at B", judge: flock));
        Assert.Equal(["all have the same"], Broken("3 at A, 3 at B", judge: flock));
    }

    [Fact]
    public void A_site_may_be_lost_when_another_one_surely_stays()
    {
        Assert.True(_judge.StaysWithout("A"));
        _judge.OnMoving("B");
        Assert.False(_judge.StaysWithout("A"));
    }
}
