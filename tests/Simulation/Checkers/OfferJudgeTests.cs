namespace Cheops.Tests.Simulation.Checkers;

/// <summary>Each promise about offers, broken, and kept just so.</summary>
public sealed class OfferJudgeTests
{
    private readonly OfferJudge _judge = new(new());

    private void Add(
        string id, OfferAct act, Told told, string doneAt, bool isStale = false, bool isAskable = false, string[]? unfit = null)
    {
        _judge.OnAsked(new OfferDeed(id, "offer1", act, ["A", "B"], unfit ?? []) { Told = told, IsStale = isStale, IsAskable = isAskable });
        foreach (var site in doneAt) _judge.OnDone($"{site}", id);
    }

    private void AssertBroken(params string[] promises) => Assert.Equal(promises, _judge.Judge().Select(violation => violation.Promise));

    [Fact]
    public void A_number_means_the_same()
    {
        _judge.OnStored("A", "offer1", "mill", "mill");
        AssertBroken();
        _judge.OnStored("B", "offer1", "mill", "forge");
        AssertBroken("a number means the same");
    }

    [Fact]
    public void A_change_reaches_each_site_that_has_the_offer()
    {
        Add("o1", OfferAct.Make, Told.Accepted, "AB");
        Add("o2", OfferAct.Change, Told.Accepted, "A", unfit: ["B"]);
        AssertBroken("each site gets its own revision");
        _judge.OnReported("B", "o2");
        AssertBroken();
        Add("o3", OfferAct.Change, Told.Accepted, "A");
        AssertBroken("each site gets its own revision");
        Add("o4", OfferAct.Remove, Told.Accepted, "AB");
        AssertBroken();
    }

    [Fact]
    public void What_does_not_fit_needs_no_person_once_a_change_that_fits_has_replaced_it()
    {
        Add("o1", OfferAct.Make, Told.Accepted, "A", unfit: ["B"]);
        Add("o2", OfferAct.Change, Told.Accepted, "A", unfit: ["B"]);
        AssertBroken("each site gets its own revision");
        Add("o3", OfferAct.Change, Told.Accepted, "AB");
        AssertBroken();
    }

    [Fact]
    public void A_create_that_a_site_lacks_excuses_only_the_changes_of_that_offer()
    {
        Add("o1", OfferAct.Make, Told.Accepted, "A", unfit: ["B"]);
        _judge.OnReported("B", "o1");
        Add("o2", OfferAct.Change, Told.Accepted, "A");
        Add("o3", OfferAct.Remove, Told.Accepted, "A");
        AssertBroken();
        Add("o4", OfferAct.Make, Told.Accepted, "A");
        AssertBroken("each site gets its own revision");
    }

    [Fact]
    public void A_removal_that_nobody_has_executed_excuses_nothing()
    {
        Add("o1", OfferAct.Make, Told.Accepted, "AB");
        Add("o2", OfferAct.Remove, Told.Nothing, "");
        Add("o3", OfferAct.Change, Told.Accepted, "A");
        Add("o4", OfferAct.Remove, Told.Nothing, "");
        AssertBroken("each site gets its own revision");
    }

    [Theory]
    [InlineData(Told.Refused, "", false)]
    [InlineData(Told.Nothing, "B", true)]
    [InlineData(Told.Accepted, "", true)]
    public void A_stale_revision_changes_nothing(Told told, string doneAt, bool isBroken)
    {
        Add("o1", OfferAct.Remove, told, doneAt, isStale: true);
        AssertBroken(isBroken ? ["a stale revision changes nothing"] : []);
    }

    [Fact]
    public void What_does_not_fit_is_refused_where_all_can_be_asked()
    {
        Add("o1", OfferAct.Make, Told.Accepted, "A", unfit: ["B"]);
        _judge.OnReported("B", "o1");
        Add("o2", OfferAct.Change, Told.Refused, "", isAskable: true, unfit: ["B"]);
        AssertBroken();
        Add("o3", OfferAct.Change, Told.Accepted, "A", isAskable: true, unfit: ["B"]);
        Add("o4", OfferAct.Change, Told.Refused, "A");
        AssertBroken("asked first", "refused means nowhere");
    }
}
