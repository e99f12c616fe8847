using Cheops.Agent.Fleets;
using Cheops.Agent.Fleets.State;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Agent.Thefts;
using Cheops.Proto.Operations;
using Cheops.Proto.Scopes;
using Cheops.Store;
using Cheops.Tests.Unit.Replication.Guards;
using static Cheops.Tests.Unit.Membership.Signers;

namespace Cheops.Tests.Unit.Membership;

public sealed class TheftPlanTests
{
    private static readonly MemberState First = Machine("office"), Spare = Machine("spare");

    private MemberState _office = First.Learn(First.Invites(Spare));
    private readonly List<Statement> _labels = [];

    private void Admit(string site)
    {
        _office = _office.Learn(Spare.Invites(Machine(site)));
        Label(site);
    }

    private void Label(string site) =>
        _labels.Add(SiteLabels.Make(site, Labels.Parse("kind=shop")!, 1, Spare.Own.Key, static _ => new byte[64]).Statement);

    private TheftPlan Plan(string keep, TheftPlan? seen = null)
    {
        var files = new SmallFiles(null);
        files.Write("labels", Statement.WriteAll(new EntryWriter(), _labels).Written.Span);
        var trust = new InvitedSite("office", ["office"]);
        var book = new LabelBook(trust, files, TimeProvider.System);
        return new(new(_office, SitePolicy.Open, [Spare.Own.Key]), book, trust, new(keep), seen);
    }

    [Fact]
    public void Only_what_a_person_has_seen_and_named_is_kept()
    {
        foreach (var site in (string[])["shop-1", "shop-2", "box"]) Admit(site);
        Label("office");
        var seen = Plan("");
        Admit("shop-3");

        var plan = Plan("shop-*, !shop-2", seen);
        Assert.Equal(["shop-1"], plan.Admitted.Select(static one => one.Site));
        Assert.Equal(["office", "shop-1"], plan.Labels.Where(static one => one.Result == "kept").Select(static one => one.Site));
        Assert.Equal(["box", "shop-2", "shop-3"], plan.Admissions.Where(static one => one.Result != "kept").Select(static one => one.Site));
    }

    [Fact]
    public void No_pattern_keeps_a_second_machine_with_the_name_of_a_site_that_stays()
    {
        _office = _office.Learn(First.Invites(Machine("shop-1"))).Learn(Spare.Invites(Machine("shop-1")));
        var plan = Plan("*");
        Assert.Equal((0, "removed"), (plan.Admitted.Length, Assert.Single(plan.Admissions).Result));
    }

    [Theory]
    [InlineData("shop-*,!shop-1", null)]
    [InlineData("shop-*,!shop-l", "'shop-l' matches no site")]
    [InlineData("*-1", "neither")]
    public void A_word_that_means_no_site_is_a_mistake(string keep, string? mistake)
    {
        var found = new KeepPatterns(keep).MistakeAmong(["shop-1", "shop-2"]);
        Assert.True(mistake is null ? found is null : found?.Contains(mistake, StringComparison.Ordinal) == true, found);
    }
}
