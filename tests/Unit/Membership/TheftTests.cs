using Cheops.Agent.Membership;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using CsCheck;
using static Cheops.Tests.Unit.Membership.Signers;

namespace Cheops.Tests.Unit.Membership;

/// <summary>Office has invited Spare and Shop. Spare, which is stolen, has invited Good and Box, and Box has invited Deep.</summary>
public sealed class TheftTests
{
    private static readonly MemberState First = Machine("Office"), Spare = Machine("Spare"), Shop = Machine("Shop"), Good = Machine("Good"),
        Box = Machine("Box"), Deep = Machine("Deep"), Late = Machine("Late");

    private static readonly Catalog History =
        All(First.Entry(), First.Invites(Spare), First.Invites(Shop), Spare.Invites(Good), Spare.Invites(Box), Box.Invites(Deep));

    private static readonly MemberState Office = First.Learn(History), AtShop = Shop.Learn(History);
    private static readonly SitePolicy Narrow = Admins("Office", "Spare");

    public static TheoryData<bool> Policies => [false, true];

    private static SitePolicy PolicyOf(bool isNarrow) => isNarrow ? Narrow : SitePolicy.Open;

    private static Catalog Shuts(MemberState issuer, MemberState stolen, params string[] kept)
    {
        var review = new TheftReview(issuer, SitePolicy.Open, [stolen.Own.Key]);
        using var authority = SiteAuthority.Open(issuer);
        return Catalog.Unjudged.With(review.Deeds(
            [.. review.Doubted.Where(one => kept.Contains(one.Site))],
            (kind, key, site, details) => Deed.Make(kind, key, site, 5, details, authority.Key, authority.Sign)));
    }

    private static string Linked(MemberState state) => string.Join(
        ' ', state.Others.Where(one => !state.Distrust.Has(one.Key)).Select(static one => one.Site).Order(StringComparer.Ordinal));

    private static string Doubted(MemberState issuer, MemberState stolen) => string.Join(
        ' ', new TheftReview(issuer, SitePolicy.Open, [stolen.Own.Key]).Doubted.Select(static one => one.Site)
            .Order(StringComparer.Ordinal));

    private static Gen<Catalog> OneOf(Catalog[] all) => Gen.Int[0, all.Length - 1].Select(at => all[at]);

    private static MemberState Restarted(MemberState state) => MemberState.Read(state.Write())!;

    [Fact]
    public void The_list_has_whom_only_the_stolen_site_has_admitted()
    {
        var (one, other) = (Machine("One"), Machine("Other"));
        var unsigned = Machine("Unsigned").Saying(static facts => facts with { AdmittedBy = "Spare" });
        var office = Office.Learn(All(Spare.Invites(one), one.Invites(other), other.Invites(one), unsigned.Entry(), First.Invites(Good)));
        Assert.Equal("Box Deep One Other Unsigned", Doubted(office, Spare));
        Assert.Equal("", Doubted(office, Shop));
    }

    [Fact]
    public void The_issuer_stays_with_those_that_it_has_admitted()
    {
        var issuer = Box.Learn(History);
        Assert.Equal("Good", Doubted(issuer, Spare));
        Assert.Equal("Box Deep Office", Linked(AtShop.Learn(Shuts(issuer, Spare))));
    }

    [Theory]
    [MemberData(nameof(Policies))]
    public void The_others_are_suspended_until_an_admin_keeps_them(bool isNarrow)
    {
        var (policy, theft) = (PolicyOf(isNarrow), Shuts(Office, Spare, "Good"));
        var shop = Restarted(AtShop.Learn(theft, policy));
        Assert.Equal(("Good Office", "Spare"), (Linked(shop), Assert.Single(shop.Catalog.Gone())));

        // Neither the stolen site nor a suspended one ends a suspension.
        var pleas = All(Spare.Invites(Box, at: 9), Deep.Invites(Box, at: 9), Box.Invites(Deep, at: 9));
        Assert.Equal("Good Office", Linked(shop.Learn(pleas, policy)));

        var office = Office.Learn(theft);
        Assert.Equal("Box Deep", Doubted(office, Spare));
        Assert.Equal("Deep Good Office", Linked(shop.Learn(Shuts(office, Spare, "Deep"), policy)));
    }

    [Fact]
    public void A_site_whose_admins_lack_the_issuer_changes_nothing()
    {
        var shop = AtShop.Learn(Shuts(Office, Spare), Admins("Spare"));
        Assert.Equal(("Box Deep Good Office Spare", true), (Linked(shop), shop.Distrust.IsEmpty));
    }

    [Theory]
    [MemberData(nameof(Policies))]
    public void Nothing_that_a_thief_tells_before_or_after_keeps_a_machine_of_its_own_linked(bool isNarrow)
    {
        var (policy, theft) = (PolicyOf(isNarrow), Shuts(Office, Spare, "Good"));
        var (renewed, twin, namesake) = (Spare.Renewed(), Machine("Shop"), Machine("Spare"));
        Catalog[] doings =
        [
            Late.Entry(), Spare.Invites(Late), Box.Invites(Late), renewed.Entry(), renewed.Invites(Late), Box.Renewed().Entry(),
            Spare.Invites(twin), Spare.Invites(namesake), Spare.Invites(Machine("Office")),
            Catalog.Unjudged.With([Spare.Sign(DeedKind.Left, Spare, 1, Spare.Invites(Late))]),
            Catalog.Unjudged.With([renewed.Sign(DeedKind.Renewed, Spare, 1, Spare.Invites(Late))]),
        ];
        Catalog[] later = [.. doings, Spare.Removes(Office), Box.Removes(Office), Mark(Shop, "Office"), Shuts(Spare.Learn(History), First)];
        var (before, after) = (OneOf(doings).Array[0, 4], OneOf(later).Array[0, 4]);
        Gen.Select(before, before, after).Sample((first, along, last) =>
        {
            var messages = first.Append(All([theft, .. along])).Concat(last);
            var good = messages.Aggregate(Good.Learn(History), (now, message) => Restarted(now.Learn(message, policy)));
            var linked = good.Others.Where(one => !good.Distrust.Has(one.Key) && !good.Catalog.IsContested(one));
            Assert.Equal(new[] { First.Own.Key, Shop.Own.Key }.Order(), linked.Select(static one => one.Key).Order());
            Assert.Contains("Spare", good.Catalog.Gone());
        }, iter: 60);
    }

    [Fact]
    public void Whom_another_admin_has_invited_meanwhile_stays_and_so_does_a_site_with_new_keys()
    {
        var (theft, renewed) = (Shuts(Office, Spare), Shop.Renewed());
        var good = Good.Learn(History);
        foreach (var messages in (Catalog[][])[[Shop.Invites(Late), renewed.Entry(), theft], [theft, Shop.Invites(Late), renewed.Entry()]])
        {
            var state = messages.Aggregate(good, static (now, message) => now.Learn(message));
            Assert.Equal(("Late Office Shop", renewed.Own.Key), (Linked(state), state.Other("Shop")!.Key));
            Assert.True(state.Distrust.IsSuspended(Good.Own.Key));
        }
    }

    [Fact]
    public void A_site_that_was_off_accepts_the_theft_from_an_issuer_that_has_new_keys_by_now()
    {
        var office = Office.Learn(Shuts(Office, Spare, "Good"));
        var renewed = First.Renewed();
        using var authority = SiteAuthority.Open(renewed);
        var renewal = Deed.Make(
            DeedKind.Renewed, First.Own.Key, "Office", 6, office.InEffectOf(First.Own.Key), authority.Key, authority.Sign);
        var sleeper = Shop.Learn(All(First.Entry(), First.Invites(Spare), Spare.Invites(Box)), SitePolicy.Open);
        Assert.Equal("Good Office", Linked(sleeper.Learn(All(office.Heard, renewed.Entry().With([renewal])), Narrow)));
    }

    [Fact]
    public void A_box_that_has_left_vouches_for_nobody()
    {
        var left = Catalog.Unjudged.With([Box.Sign(DeedKind.Left, Box, 1, Box.Invites(Deep))]);
        var office = Office.Learn(left);
        Assert.Contains(Invitation.MarkOf(Box.Own.Key), new TheftReview(office, SitePolicy.Open, [Spare.Own.Key]).Distrusted([]));
        var shop = AtShop.Learn(left).Learn(Shuts(office, Spare));
        Assert.Equal(("Office", true), (Linked(shop), shop.Distrust.Has(Box.Own.Key)));
    }

    [Fact]
    public void An_issuer_that_has_joined_after_a_renewal_knows_what_the_former_key_has_signed()
    {
        var renewed = Spare.Renewed();
        var office = Office.Learn(renewed.Entry());
        var issuer = Late.Take(new Welcome(office.Catalog, [])).Learn(office.Heard);
        Assert.Equal("Box Deep Good", Doubted(issuer, renewed));
        Assert.True(issuer.Learn(Shuts(issuer, renewed)).Distrust.IsStolen(Spare.Own.Key));
    }

    [Fact]
    public void A_second_theft_offers_no_box_of_the_first_for_keeping()
    {
        var office = Office.Learn(Shuts(Office, Spare)).Learn(Shop.Invites(Late));
        Assert.Equal("Late", Doubted(office, Shop));
        office = office.Learn(Shuts(office, Shop));
        Assert.Equal(("Late", "Box Deep Good"), (Doubted(office, Shop), Doubted(office, Spare)));
    }

    [Fact]
    public void Members_to_whom_no_signatures_lead_are_named()
    {
        var (one, other) = (Machine("One"), Machine("Other"));
        var unsigned = Late.Saying(static facts => facts with { AdmittedBy = "Office" });
        var office = Office.Learn(All(one.Invites(other), other.Invites(one), unsigned.Entry()));
        Assert.Equal(["Late", "One", "Other"], Unvouched(office));
        Assert.Empty(Unvouched(AtShop));
        Assert.Equal(["Office", "One"], Unvouched(AtShop.Learn(one.Entry())));

        static IEnumerable<string> Unvouched(MemberState issuer) =>
            new TheftReview(issuer, SitePolicy.Open, [Spare.Own.Key]).Unvouched.Select(static site => site.Site).Order();
    }

    [Theory]
    [MemberData(nameof(Policies))]
    public void A_box_that_has_joined_with_the_stolen_image_after_the_theft_is_linked_nowhere(bool isNarrow)
    {
        var (policy, stolen, early) = (PolicyOf(isNarrow), Machine("Stolen"), Machine("Early"));
        var (before, after) = (All(History, ByImage(stolen), ByImage(early)), ByImage(Late));
        var theft = Shuts(Spare.Learn(before), stolen);
        foreach (var messages in (Catalog[][])[[before, after, theft], [before, theft, after], [ByImage(stolen), theft, after, before]])
        {
            var state = messages.Aggregate(AtShop, (now, message) => now.Learn(message, policy));
            Assert.Equal("Box Deep Early Good Office Spare", Linked(state));
        }

        var office = Office.Learn(before).Learn(after).Learn(theft);
        Assert.Equal("Late", Doubted(office, stolen));
        var shop = AtShop.Learn(All(before, theft), policy).Learn(All(after, Shuts(office, stolen, "Late")), policy);
        Assert.Equal("Box Deep Early Good Late Office Spare", Linked(shop));

        // The invitation is that of a backup, which has not counted the stolen site.
        Assert.True(office.IsKnownToThief(new() { Id = "image", Site = "*", Until = long.MaxValue, Count = 9 }));

        static Catalog ByImage(MemberState box)
        {
            using var authority = SiteAuthority.Open(First);
            return box.Entry().With(
                [Deed.Make(DeedKind.Invited, box.Own.Key, box.Own.Site, 1, ["image", "9"], authority.Key, authority.Sign)]);
        }
    }

    [Fact]
    public void A_theft_may_follow_a_plain_removal()
    {
        var removal = First.Removes(Spare, 2, History);
        var shop = AtShop.Learn(removal, Narrow);
        Assert.Equal("Box Deep Good Office", Linked(shop));
        Assert.Equal("Office", Linked(shop.Learn(Shuts(Office.Learn(removal), Spare), Narrow).Learn(Spare.Invites(Late), Narrow)));
    }

    [Fact]
    public void An_upgraded_site_applies_the_theft_that_it_had_only_passed_on()
    {
        var theft = Shuts(Office, Spare, "Good");
        var released = AtShop.Learn(Catalog.Unjudged.With(theft.Deeds.Where(static one => one.Kind != DeedKind.Stolen)), Narrow);
        Assert.Equal("Box Deep Good Office", Linked(released));
        Assert.Equal("Good Office", Linked(Restarted(released with { Heard = released.Heard.Merge(theft) }).Review(Narrow)));
    }

    [Theory]
    [MemberData(nameof(Policies))]
    public void A_removal_of_the_issuer_that_is_heard_with_the_theft_does_not_save_the_thief(bool isNarrow)
    {
        foreach (var remover in new[] { Spare, Box })
        {
            var shop = AtShop.Learn(All(Shuts(Office, Spare), remover.Removes(Office)), PolicyOf(isNarrow));
            Assert.Equal(isNarrow && remover == Box ? "Office" : "", Linked(shop));
        }
    }

    [Fact]
    public void A_site_that_hears_the_thief_first_stays_with_it()
    {
        var shop = AtShop.Learn(Spare.Removes(Office), Narrow).Learn(Shuts(Office, Spare), Narrow);
        Assert.Equal("Box Deep Good Spare", Linked(shop));
        var office = Office.Learn(Shuts(Office, Spare)).Learn(shop.Heard);
        Assert.Equal("Shop", Linked(office));
        Wording.AssertNames(Disagreements.OfRemoval(office, office.Own)!, "the stolen Spare", "a new invitation");
    }

    [Fact]
    public void A_newcomer_takes_the_suspensions_and_does_not_judge_the_theft_again()
    {
        var office = Office.Learn(Shuts(Office, Spare, "Good")).Learn(Shop.Invites(Late));
        var told = JoinTalk.ReadWelcome(JoinTalk.Answer(new Welcome(office.Catalog, []) { Distrust = office.Distrust }), out _)!;
        var newcomer = Machine("New").Take(told);
        Assert.Equal("Good Late Office Shop", Linked(newcomer));
        Assert.Equal("Good Late Office Shop", Linked(newcomer.Learn(office.Heard, Admins("Office"))));
    }

    [Fact]
    public void A_suspended_site_learns_of_the_theft_where_it_is_refused()
    {
        var reason = Office.Learn(Shuts(Office, Spare)).WhyRefused(Good.Own.Key, Narrow)!;
        var good = Good.Learn(History).Learn(reason, Narrow);
        Assert.Equal("Office Shop", Linked(good));
        var line = new JoinLine
        {
            Id = "",
            Site = "Good",
            Inviter = "Box",
            InviterKey = Box.Own.Key,
            Addresses = [],
            Key = default,
            Certificate = default,
        };
        Assert.True(Joining.Obstacle(good, null, line)!.IsFinal);
        Wording.AssertNames(Disagreements.OfSuspension(good, good.Own)!, "cheops sites remove Spare --stolen --keep Good");
    }

    [Fact]
    public void Each_site_closes_the_invitations_that_the_stolen_disk_has()
    {
        var open = new Invitation { Id = "", Site = "New", Until = long.MaxValue };
        Invitation[] invitations =
        [
            open with { Id = "asked", AskedBy = "Spare" }, open with { Id = "asked by a box", AskedBy = "Box" },
            open with { Id = "image", Site = "S*", Count = 9, Users = [Invitation.MarkOf(Spare.Own.Key)] },
            open with { Id = "again", Site = "Spare", UsedBy = Spare.Own.Key },
            open with { Id = "other image", Site = "G*", Count = 9, Users = [Invitation.MarkOf(Good.Own.Key)] }, open with { Id = "own" },
        ];
        var shop = Restarted((AtShop with { Invitations = [.. invitations] }).Learn(Shuts(Office, Spare, "Good")));
        Assert.Equal(["other image", "own"], shop.Invitations.Where(static one => one.IsOpen(1)).Select(static one => one.Id));
        Assert.All(shop.Invitations[..4], static one => Assert.NotNull(one.Refusal(Late.Own.Key, 1, "Shop")));
    }
}
