using System.Collections.Immutable;
using System.Globalization;
using System.Numerics;
using Cheops.Agent.Membership.State;
using Cheops.Agent.Mesh;
using Cheops.Proto.Operations;
using CsCheck;
using static Cheops.Tests.Unit.Membership.Signers;

namespace Cheops.Tests.Unit.Membership;

public sealed class HonouringTests
{
    private static readonly MemberState Admin = Machine("Admin"), Edge = Machine("Edge"), Other = Machine("Other"), New = Machine("New");
    private static readonly MemberState Here = Machine("Here1").Knowing(Admin, Edge, Other);
    private static readonly SitePolicy Narrow = Admins("Admin"), Wide = Admins("Admin", "Edge");

    // What a stolen Edge can tell with its key and with keys of its own making.
    private static readonly Catalog[] Forgeries = [.. Forge()];

    private static IEnumerable<Catalog> Forge()
    {
        var twin = Machine("Admin");
        var helper = Machine("Helper").Saying(facts => facts with { AdmittedBy = "Admin", InvitedBy = "Admin" });
        foreach (var newcomer in new[] { twin, helper, Machine("Here1"), Machine("other") })
        {
            yield return newcomer.Entry();
            foreach (var signer in new[] { Edge, twin, helper }) yield return signer.Invites(newcomer);
            yield return newcomer.Entry().With([Edge.Sign(DeedKind.Admitted, newcomer), Falsely(DeedKind.Invited, newcomer, Admin)]);
        }

        foreach (var victim in new[] { Admin, Other, Here })
        {
            yield return Mark(victim, "Admin");
            yield return Mark(victim, victim.Own.Site);
            foreach (var signer in new[] { Edge, twin, helper }) yield return signer.Removes(victim);
            yield return Catalog.Unjudged.With([Edge.Sign(DeedKind.Left, victim), Edge.Sign(DeedKind.Renewed, victim)]);
            yield return Catalog.Unjudged.With([Falsely(DeedKind.Left, victim, victim), Falsely(DeedKind.Removed, victim, Admin)]);
            yield return Edge.Saying(facts => facts with { Site = victim.Own.Site }).Entry();
            yield return Edge.Saying(facts => facts with { Site = victim.Own.Site }).Renewed().Entry();
        }
    }

    private static Deed Falsely(DeedKind kind, MemberState about, MemberState claimed) =>
        Deed.Make(kind, about.Own.Key, about.Own.Site, 1, [], claimed.Own.Key, Known.Authorities[0].Sign);

    private static Gen<Catalog> OneOf(Catalog[] all) => Gen.Int[0, all.Length - 1].Select(at => all[at]);

    private static MemberState Restarted(MemberState state) => MemberState.Read(state.Write())!;

    [Fact]
    public void Nothing_that_a_site_without_rights_tells_changes_the_members() =>
        OneOf(Forgeries).Array[1, 4].Array[1, 5].Sample(messages =>
        {
            var state = messages.Aggregate(Here, (now, message) => now.Learn(All(message), Narrow));
            Assert.True(state.Catalog.IsSameAs(Here.Catalog));
            Assert.True(state.Heard.IsSameAs(All([Here.Heard, .. messages.SelectMany(one => one)])), "all is passed on");

            // Nor does a wider setting remove anybody afterwards, or give a name away.
            foreach (var policy in new[] { Wide, SitePolicy.Open })
            {
                var widened = Restarted(state).Review(policy).Learn(All(messages.SelectMany(one => one)), policy);
                Assert.All(Here.Catalog.Members, one => Assert.Equal(one.Key, Assert.Single(widened.Catalog.Called(one.Site)).Key));
            }

            // Nor does it keep an admin from anything.
            Assert.Equal("Admin Edge New", state.Learn(All(Admin.Invites(New), Admin.Removes(Other, at: 9)), Narrow).Names());
        });

    [Fact]
    public void Sites_of_any_policy_and_released_ones_stop_telling_each_other() =>
        OneOf([.. Forgeries, Admin.Invites(New), Admin.Removes(Other), Other.Renewed().Entry()]).Array[0, 6].Array[3].Sample(heard =>
        {
            var (narrow, open) = (Here.Learn(All(heard[0]), Narrow), Admin.Knowing(Here).Learn(All(heard[1])));
            var released = Catalog.Empty.Merge(All(heard[2]));
            for (var round = 0; round < 3; round++)
            {
                Compare(() => narrow.Heard, news => narrow = narrow.Learn(news, Narrow), () => open.Heard, news => open = open.Learn(news));
                Compare(() => narrow.Heard, news => narrow = narrow.Learn(news, Narrow), () => released, Release, isReleased: true);
            }

            Assert.True(narrow.Heard.IsSameAs(open.Heard));
            Assert.True(released.IsSameAs(narrow.Heard.Plain));
            Assert.Equal(1, Compare(() => open.Heard, news => open = open.Learn(news), () => released, Release, isReleased: true));
            Assert.True(Restarted(narrow).Heard.IsSameAs(narrow.Heard));

            void Release(Catalog news) => released = released.Merge(news);
        }, iter: 40);

    // Returns the number of questions. A released agent reads up to the time, and answers without what follows it.
    private static int Compare(
        Func<Catalog> here, Action<Catalog> learn, Func<Catalog> there, Action<Catalog> tell, bool isReleased = false)
    {
        var count = 0;
        for (var question = Telling.Of(here(), Catalog.Empty, compares: true); question is not null; count++)
        {
            var sent = isReleased ? question with { Digest = question.PlainDigest ?? question.Digest, PlainDigest = null } : question;
            Assert.True(question.Write(1).Span.StartsWith(sent.Write(1).Span));
            var read = Telling.Read(sent.Write(1), there())!;
            tell(read.News);
            var answer = Telling.Read(read.Answer(there(), compares: true).Write(1), here())!;
            learn(answer.News);
            question = question.Next(answer, here());
        }

        return count;
    }

    [Fact]
    public void Unsigned_news_count_only_while_nothing_is_narrowed()
    {
        var unsigned = All(New.Entry(), Mark(Other, "Admin"));
        Assert.Equal("Admin Edge New", Here.Learn(unsigned).Names());
        var writers = new SitePolicy { Rules = ImmutableDictionary<string, string>.Empty.Add("Admin", "write").Add("Ed*", "read") };
        Assert.Equal("Admin Edge Other", Here.Learn(unsigned, writers).Learn(All(Edge.Invites(New), Edge.Removes(Other)), writers).Names());

        // The signatures may come later, by another way.
        Assert.Equal("Admin Edge New", Here.Learn(unsigned, writers).Learn(All(Admin.Invites(New), Admin.Removes(Other)), writers).Names());
    }

    [Fact]
    public void What_was_honoured_before_a_narrowing_stays()
    {
        var state = Restarted(Here.Learn(All(Edge.Invites(New), Edge.Removes(Other)))).Review(Narrow)
            .Learn(Other.Saying(facts => facts).Entry(), Narrow);
        Assert.Equal("Admin Edge New", state.Names());
        Assert.Equal(["Other"], state.Catalog.Gone());
        Assert.Equal("Admin Edge New", state.Learn(Edge.Invites(Machine("Early"), at: -1), Narrow).Names());
    }

    [Fact]
    public void A_widening_admits_who_was_invited_and_repeats_no_removal()
    {
        var (removal, gone) = (Edge.Removes(Admin), Machine("Gone"));
        var state = Here.Learn(All(Edge.Invites(New), removal, Edge.Invites(gone), Edge.Removes(gone)), Narrow).Review(Wide);
        Assert.Equal("Admin Edge New Other", state.Names());
        Assert.Contains("removal by Edge is not accepted", Disagreements.OfRemoval(state, Admin.Own), StringComparison.Ordinal);

        // Anybody can make the other valid signature of the same content.
        var written = removal.Deeds[0].Written.ToArray();
        var order = BigInteger.Parse("0FFFFFFFF00000000FFFFFFFFFFFFFFFFBCE6FAADA7179E84F3B9CAC2FC632551", NumberStyles.HexNumber, null);
        var other = (order - new BigInteger(written.AsSpan(^32), isUnsigned: true, isBigEndian: true)).ToByteArray(true, true);
        written.AsSpan(^32).Clear();
        other.CopyTo(written.AsSpan(^other.Length));
        Assert.True(Deed.Read(written)!.IsSignedBy(Edge.Own));
        Assert.Equal("Admin Edge New Other", state.Learn(Catalog.Unjudged.With([Deed.Read(written)!]), Wide).Names());
        Assert.Equal("Edge New Other", state.Learn(Edge.Removes(Admin, at: 2), Wide).Names());
    }

    [Fact]
    public void A_site_whose_removal_is_not_honoured_goes_on_telling_its_addresses()
    {
        var moved = Other.Saying(facts => facts with { Addresses = ["moved:1"] });
        var between = Admin.Knowing(Edge, Other).Learn(Edge.Removes(Other)).Learn(moved.Entry());
        Assert.Equal("Edge", between.Names());
        Assert.Equal<string>(["moved:1"], Here.Learn(between.Heard, Narrow).Other("Other")!.Facts.Addresses);
    }

    [Theory]
    [InlineData("removed")]
    [InlineData("left")]
    [InlineData("renewed")]
    public void An_ended_key_signs_nothing_more_and_its_earlier_deeds_reach_who_was_away(string end)
    {
        var (before, renewed) = (Edge.Invites(New, at: 9), Edge.Renewed());
        var after = All(Edge.Invites(Machine("Evil"), at: 1), Edge.Removes(Other, at: 1));
        var ending = end switch
        {
            "removed" => Admin.Removes(Edge, 5, before),
            "left" => Catalog.Unjudged.With([Edge.Sign(DeedKind.Left, Edge, 5, before)]),
            _ => renewed.Entry().With([renewed.Sign(DeedKind.Renewed, Edge, 5, before)]),
        };
        Catalog[][] ways = [[before, ending, after], [All(before, ending, after)], [ending, after, before], [ending, All(after, before)]];
        foreach (var way in ways)
        {
            var state = way.Aggregate(Here, (now, news) => Restarted(now.Learn(news, Wide)));
            Assert.Equal(end == "renewed" ? "Admin Edge New Other" : "Admin New Other", state.Names());
            Assert.Equal(end == "renewed" ? [] : ["Edge"], state.Catalog.Gone());

            // The key cannot list more by a farewell afterwards.
            Assert.Equal(state.Names(), state.Learn(Catalog.Unjudged.With([Edge.Sign(DeedKind.Left, Edge, 0, after)]), Wide).Names());
        }
    }

    [Fact]
    public void New_keys_are_always_taken_and_are_no_way_out_of_a_removal()
    {
        var second = Edge.Renewed();
        var third = second.Renewed();
        var (renewals, removal) = (All(second.Entry(), third.Entry()), Admin.Removes(Edge));
        Assert.Equal(third.Own.Key, Here.Learn(renewals, Admins()).Other("Edge")!.Key);
        Catalog[][] ways = [[renewals, removal], [removal, renewals], [All(renewals, removal)], [All(renewals, Admin.Removes(third))]];
        foreach (var way in ways)
            Assert.Equal("Admin Other", way.Aggregate(Here, (now, news) => Restarted(now.Learn(news, Narrow))).Names());
    }

    [Fact]
    public void Of_two_admins_that_remove_each_other_the_first_counts_and_both_go_where_that_is_not_known()
    {
        var (one, other) = (Admin.Removes(Edge), All(Edge.Removes(Admin), Edge.Removes(Other)));
        Assert.Equal("Admin Other", Here.Learn(one, Wide).Learn(other, Wide).Names());
        Assert.Equal("Other", Here.Learn(All(one, other), Wide).Names());
    }

    [Fact]
    public void A_removal_may_overtake_the_invitation_of_its_signer()
    {
        var policy = Admins("Admin", "New");
        Assert.Equal("Admin Edge New", Here.Learn(New.Removes(Other), policy).Learn(Admin.Invites(New), policy).Names());
    }

    [Fact]
    public void A_removed_name_is_given_again_by_an_admin_only()
    {
        var (state, next) = (Here.Learn(Admin.Removes(Other), Narrow), Machine("Other"));
        Assert.Equal(["Other"], state.Learn(Edge.Invites(next), Narrow).Catalog.Gone());
        Assert.Empty(state.Learn(Edge.Invites(next), Narrow).Learn(Admin.Invites(next), Narrow).Catalog.Gone());
    }

    [Fact]
    public void A_newcomer_takes_the_members_that_did_not_fit_into_its_welcome_and_a_member_judges_a_welcome()
    {
        var sent = new Welcome(All(Edge.Entry(), Here.Entry()), []) { Further = [Honouring.ExemptionOf(Other.Own.Key, "Other")] };
        var welcome = JoinTalk.ReadWelcome(JoinTalk.Answer(sent), out _)!;
        Assert.Equal("Edge Here1 Other", Restarted(New.Enter(welcome, Narrow)).Learn(All(Other.Entry(), Admin.Entry()), Narrow).Names());
        Assert.Equal("Edge", New.Knowing(Edge).Enter(welcome, Narrow).Learn(Other.Entry(), Narrow).Names());
    }

    [Fact]
    public void What_released_agents_do_not_know_is_stored_in_pieces_that_they_pass_over()
    {
        var (more, back) = (new byte[40_000], new EntryWriter());
        Random.Shared.NextBytes(more);
        var reader = new EntryReader(Here.Catalog.Write(new EntryWriter(), more).Written);
        Assert.True(Catalog.Read(ref reader, more: back).IsSameAs(Here.Catalog));
        Assert.Equal(more, back.Written.ToArray());
    }

    [Fact]
    public void A_deed_with_any_byte_changed_is_none_or_not_signed()
    {
        var written = Admin.Sign(DeedKind.Removed, Edge, 1, Edge.Invites(New)).Written.ToArray();
        Assert.True(Deed.Read(written)!.IsSignedBy(Admin.Own));
        for (var at = 0; at < written.Length; at++)
        {
            byte[] changed = [.. written];
            changed[at] ^= 1;
            Assert.False(Deed.Read(changed)?.IsSignedBy(Admin.Own) ?? false);
            Assert.False(Deed.Read(written.AsMemory(0, at))?.IsSignedBy(Admin.Own) ?? false);
        }
    }
}
