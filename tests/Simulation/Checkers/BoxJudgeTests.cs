namespace Cheops.Tests.Simulation.Checkers;

/// <summary>Each promise about boxes, broken, and kept just so.</summary>
public sealed class BoxJudgeTests
{
    private readonly BoxJudge _judge = new(new());

    [Fact]
    public void What_is_done_everywhere_breaks_nothing()
    {
        Ask("d1", BoxAct.Make, Told.Accepted);
        Do("A", "d1");
        Do("B", "d1");
        Assert.Empty(_judge.Judge());
    }

    [Fact]
    public void What_a_site_has_of_its_own_is_let_be()
    {
        Ask("d1", BoxAct.Make, Told.Accepted);
        Ask("d2", BoxAct.Change, Told.Accepted);
        _judge.OnMeddled("B", "box1");
        foreach (var deed in (string[])["d1", "d2"]) Do("A", deed);
        Assert.Empty(_judge.Judge());
        _judge.OnDone(new BoxDone(1, "B", "d2", IsTrial: false, IsOfSite: true, 1));
        Assert.Equal("what others have is let be", Assert.Single(_judge.Judge()).Promise);
    }

    [Fact]
    public void A_trial_changes_nothing()
    {
        Ask("d1", BoxAct.Make, Told.Nothing);
        _judge.OnDone(new BoxDone(1, "B", "d1", IsTrial: true, IsOfSite: false, 1));
        Assert.Equal("a trial changes nothing", Assert.Single(_judge.Judge()).Promise);
    }

    [Fact]
    public void What_was_refused_is_nowhere()
    {
        Ask("d1", BoxAct.MakeUnwanted, Told.Refused, "B");
        Assert.Empty(_judge.Judge());
        Do("A", "d1");
        Assert.Equal("refused means nowhere", Assert.Single(_judge.Judge()).Promise);
    }

    [Fact]
    public void A_user_gets_nothing_where_a_site_refuses_them()
    {
        Ask("d1", BoxAct.Make, Told.Accepted, "B");
        Do("A", "d1");
        Assert.Empty(_judge.Judge());
        Do("B", "d1");
        Assert.Equal("nobody gets more than a site gives", Assert.Single(_judge.Judge()).Promise);
    }

    [Fact]
    public void Sites_that_could_be_asked_were()
    {
        _judge.OnAsked(new BoxDeed("d1", "box1", BoxAct.MakeUnwanted, ["A", "B"], ["B"]) { IsAskable = true, Told = Told.Accepted });
        Do("A", "d1");
        Assert.Equal("asked first", Assert.Single(_judge.Judge()).Promise);
    }

    [Fact]
    public void What_was_accepted_is_done_in_the_end_unless_it_was_removed()
    {
        Ask("d1", BoxAct.Make, Told.Accepted);
        Do("A", "d1");
        Assert.Equal("nothing sent too early is lost", Assert.Single(_judge.Judge()).Promise);
        Ask("d2", BoxAct.Remove, Told.Accepted);
        Assert.Empty(_judge.Judge());
    }

    [Fact]
    public void A_removal_that_nobody_has_executed_excuses_nothing()
    {
        Ask("d1", BoxAct.Make, Told.Accepted);
        Do("A", "d1");
        Ask("d2", BoxAct.Remove, Told.Nothing);
        Assert.Equal("nothing sent too early is lost", Assert.Single(_judge.Judge()).Promise);
        Do("A", "d2");
        Assert.Empty(_judge.Judge());
    }

    [Fact]
    public void A_refusal_excuses_nothing_that_came_before_it()
    {
        Ask("d1", BoxAct.Make, Told.Accepted);
        Do("A", "d1");
        Ask("d2", BoxAct.MakeUnwanted, Told.Nothing, "B");
        Assert.Equal("nothing sent too early is lost", Assert.Single(_judge.Judge()).Promise);
    }

    [Fact]
    public void Applied_means_finished()
    {
        Ask("d1", BoxAct.Make, Told.Accepted);
        Assert.Contains("not begun", _judge.JudgeApplied("B", "d1", 5), StringComparison.Ordinal);
        _judge.OnDone(new BoxDone(5, "B", "d1", IsTrial: false, IsOfSite: false, 9));
        Assert.Contains("not finished", _judge.JudgeApplied("B", "d1", 8), StringComparison.Ordinal);
        Assert.Null(_judge.JudgeApplied("B", "d1", 9));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void What_is_replaced_or_removed_need_not_be_finished_but_must_be_begun(bool isReplaced)
    {
        Ask("d1", BoxAct.Make, Told.Accepted);
        if (isReplaced) _judge.OnMeddled("B", "box1");
        else Ask("d2", BoxAct.Remove, Told.Nothing);
        Assert.NotNull(_judge.JudgeApplied("B", "d1", 5));
        _judge.OnDone(new BoxDone(5, "B", "d1", IsTrial: false, IsOfSite: false, 9));
        Assert.Null(_judge.JudgeApplied("B", "d1", 8));
    }

    [Fact]
    public void A_refused_create_excuses_only_the_changes_of_that_box()
    {
        Ask("d1", BoxAct.MakeUnwanted, Told.Accepted, "B");
        Ask("d2", BoxAct.Change, Told.Accepted);
        foreach (var deed in (string[])["d1", "d2"]) Do("A", deed);
        Assert.Empty(_judge.Judge());
        Ask("d3", BoxAct.Remove, Told.Accepted);
        Ask("d4", BoxAct.Make, Told.Accepted);
        Do("A", "d4");
        Assert.StartsWith("d4 ", Assert.Single(_judge.Judge()).Detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Told.Accepted, 0)]
    [InlineData(Told.Refused, 1)]
    public void A_box_whose_removal_a_site_has_refused_is_in_the_way_of_the_next(Told removal, int violations)
    {
        Ask("d1", BoxAct.Remove, removal, "B");
        Ask("d2", BoxAct.Make, Told.Accepted);
        Do("A", "d2");
        Assert.Equal(violations, _judge.Judge().Count());
    }

    private void Ask(string id, BoxAct act, Told told, params string[] refusedBy) =>
        _judge.OnAsked(new BoxDeed(id, "box1", act, ["A", "B"], refusedBy) { Told = told });

    private void Do(string site, string deed) => _judge.OnDone(new BoxDone(1, site, deed, IsTrial: false, IsOfSite: false, 1));
}
